# Any one node may be away, so a drain must wait until the last one is back.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "timbala.name" . }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{ include "timbala.label" . }}
