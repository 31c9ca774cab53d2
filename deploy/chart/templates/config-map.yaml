# The pods have no checksum of this: nodes read their files again, and need no restart.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "timbala.name" . }}
data:
  {{- with include "timbala.config" . }}
  timbala.yml: {{ . }}
  {{- end }}
  ask.mjs: |
    {{- .Files.Get "files/ask.mjs" | trim | nindent 4 }}
{{- if .Values.config }}
---
# Also without a rule file, so that the first one restarts no pod.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "timbala.name" . }}-rules
data:
  {{- range $file, $rules := .Values.ruleFiles }}
  {{ quote $file }}: {{ include "timbala.document" $rules }}
  {{- end }}
{{- end }}
