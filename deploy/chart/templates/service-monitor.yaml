{{- with .Values.serviceMonitor }}
{{- if .enabled }}
{{- $job := dict "targetLabel" "job" "replacement" "timbala" }}
{{- $instance := dict "targetLabel" "instance" "sourceLabels" (list "__meta_kubernetes_pod_name") "replacement" "$1:9080" }}
{{- $endpoint := merge (dict "port" "http") .endpoint (dict "scheme" (ternary "https" "http" $.Values.security.https)) }}
{{- $_ := .endpoint.relabelings | default list | concat (list $job $instance) | set $endpoint "relabelings" -}}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "timbala.name" $ }}
  labels: {{ toJson .labels }}
spec:
  selector:
    matchLabels:
      {{ include "timbala.label" $ }}
  # With the job and the instance under which a node stores its own metrics, so that alerts and dashboard count it once.
  endpoints:
    {{- list $endpoint | toYaml | nindent 4 }}
{{- end }}
{{- end }}
