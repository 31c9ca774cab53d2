{{- with .Values.prometheusRule }}
{{- if .enabled -}}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "timbala.name" $ }}
  labels: {{ .labels | default dict | toJson }}
  annotations: {{ .annotations | default dict | toJson }}
spec:
  {{- /* The nodes serve the runbooks. If a Prometheus evaluates these rules, $externalURL would be its own address. */}}
  {{- $url := printf "http%s://%s.%s.svc:9080" (empty $.Values.security.https | ternary "" "s") (include "timbala.name" $) $.Release.Namespace }}
  {{- if $.Values.ingress.host }}{{ $url = include "timbala.ingressUrl" $ }}{{ end }}
  {{- $url = get ($.Values.options | default dict) "web-external-url" | default $url | trimSuffix "/" }}
  {{- $.Files.Get "files/alerts.yml" | replace "{{ $externalURL }}" $url | trim | nindent 2 }}
{{- end }}
{{- end }}
