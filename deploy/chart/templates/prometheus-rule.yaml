{{- with .Values.prometheusRule }}
{{- if .enabled -}}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "timbala.name" $ }}
  labels: {{ .labels | default dict | toJson }}
  annotations: {{ .annotations | default dict | toJson }}
spec:
  {{- $.Files.Get "files/alerts.yml" | trim | nindent 2 }}
{{- end }}
{{- end }}
