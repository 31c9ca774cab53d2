# Without keys and certificates, anyone who reaches the ports for nodes can change everything.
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
