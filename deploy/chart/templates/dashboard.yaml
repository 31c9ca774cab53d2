{{- with .Values.dashboards }}
{{- if .enabled -}}
# The sidecar of Grafana's chart finds dashboards by a label.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "timbala.name" $ }}-dashboard
  labels:
    {{- include "timbala.overlay" (list (dict "grafana_dashboard" "1") .labels) | nindent 4 }}
  annotations: {{ .annotations | default dict | toJson }}
data:
  timbala.json: |
    {{- $.Files.Get "files/dashboard.json" | trim | nindent 4 }}
{{- end }}
{{- end }}
