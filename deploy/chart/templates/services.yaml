{{- $name := include "timbala.name" . }}
{{- $service := .Values.service | default dict -}}
# For Prometheus and Grafana: any node that is ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels:
    {{- include "timbala.overlay" (list ($service.labels | default dict) (include "timbala.label" . | fromYaml)) | nindent 4 }}
  {{- with $service.annotations }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  {{- with omit $service "annotations" "labels" "nodePort" }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
  selector:
    {{ include "timbala.label" . }}
  ports:
    - name: http
      port: 9080
      {{- with $service.nodePort }}
      nodePort: {{ int . }}
      {{- end }}
      {{- if .Values.security.https }}
      appProtocol: https
      {{- end }}
---
# Names for the nodes themselves. They must find each other before any is ready: the first start waits for all three.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-nodes
  labels:
    {{ include "timbala.label" . }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{ include "timbala.label" . }}
  ports:
    - name: gossip
      port: 7946
    - name: gossip-udp
      port: 7946
      protocol: UDP
    - name: peers
      port: 7947
