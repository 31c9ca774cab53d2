{{- with .Values.serviceAccount }}
{{- if .create -}}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "timbala.accountName" $ | quote }}
  annotations: {{ .annotations | default dict | toJson }}
automountServiceAccountToken: {{ .automountToken | default false }}
{{- end }}
{{- end }}
