{{- if include "timbala.hasRole" . -}}
{{- /* These objects have no namespace, so their name tells releases apart. */}}
{{- $name := printf "%s:%s" .Release.Namespace (include "timbala.name" .) -}}
# Without nodes/proxy, which would also let a pod run commands in any container.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $name | quote }}
rules:
  - apiGroups: ['']
    resources: [nodes, pods, services, endpoints, namespaces]
    verbs: [list, watch]
  {{- range $group, $resource := dict "discovery.k8s.io" "endpointslices" "networking.k8s.io" "ingresses" "apps" "replicasets" "batch" "jobs" }}
  - apiGroups: [{{ $group }}]
    resources: [{{ $resource }}]
    verbs: [list, watch]
  {{- end }}
  {{- if include "timbala.hasScrapeRole" . }}
  - apiGroups: ['']
    resources: [nodes/metrics]
    verbs: [get]
  - nonResourceURLs: [/metrics]
    verbs: [get]
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ $name | quote }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ $name | quote }}}
subjects:
  - kind: ServiceAccount
    name: {{ (include "timbala.plainFields" . | fromJson).serviceAccountName | quote }}
    namespace: {{ .Release.Namespace | quote }}
{{- end }}
