# Only members need the ports for nodes. While allowAnonymous has peers, nothing else protects them.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "timbala.name" . }}
spec:
  podSelector:
    matchLabels:
      {{ include "timbala.label" . }}
  policyTypes: [Ingress]
  ingress:
    - ports:
        - port: http
        {{- range .Values.extraContainers }}
        {{- range .ports }}
        - port: {{ int .containerPort }}
          protocol: {{ .protocol | default "TCP" | quote }}
        {{- end }}
        {{- end }}
    - from:
        - podSelector:
            matchLabels:
              {{ include "timbala.label" . }}
