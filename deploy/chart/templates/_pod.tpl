{{/*
The fields of a pod in which values meet defaults of the chart. The defaults are here and not in values.yaml, which
`helm upgrade --reuse-values` does not read. For the same reason, any value that was added later than a release was installed may be missing.
*/}}

{{/* Takes a list: a map of defaults, and a map of values that add to them or replace them. A null removes a field. */}}
{{- define "timbala.overlay" -}}
{{- $given := last . | default dict }}
{{- $result := mergeOverwrite (first . | deepCopy) (deepCopy $given) }}
{{- range $key, $value := $given }}
  {{- if kindIs "invalid" $value }}{{ $_ := unset $result $key }}{{ end }}
{{- end }}
{{- toYaml $result }}
{{- end }}

{{- define "timbala.image" -}}
{{- $image := .Values.image | default "timbala" }}
{{- if kindIs "string" $image -}}
image: {{ quote $image }}
{{- else -}}
image: {{ printf "%s:%s" (list $image.registry $image.repository | compact | join "/") ($image.tag | default .Chart.AppVersion) | quote }}
{{- with $image.pullPolicy }}
imagePullPolicy: {{ . }}
{{- end }}
{{- end }}
{{- end }}

{{- define "timbala.resources" -}}
{{- $memory := include "timbala.memory" . }}
{{- $defaults := dict "requests" (dict "cpu" (toString .Values.cpu) "memory" $memory) "limits" (dict "memory" $memory) }}
{{- include "timbala.overlay" (list $defaults .Values.resources) }}
{{- end }}

{{- define "timbala.securityContext" -}}
{{- $defaults := dict "allowPrivilegeEscalation" false "readOnlyRootFilesystem" true "capabilities" (dict "drop" (list "ALL")) }}
{{- include "timbala.overlay" (list $defaults .Values.securityContext) }}
{{- end }}

{{/* OpenShift refuses a pod that names its user. If it was told to accept ours, the files are that user's, and it stays. */}}
{{- define "timbala.podSecurityContext" -}}
{{- $adapt := .Values.global | default dict | dig "compatibility" "openshift" "adaptSecurityContext" "auto" }}
{{- $isUserChosen := eq $adapt "force" }}
{{- if and (eq $adapt "auto") (.Capabilities.APIVersions.Has "security.openshift.io/v1") }}
  {{- $isUserChosen = true }}
  {{- range include "timbala.runningSets" . | fromJson }}
    {{- if dig "template" "spec" "securityContext" "runAsUser" 0 . | int | eq 1000 }}{{ $isUserChosen = false }}{{ end }}
  {{- end }}
{{- end }}
{{- $defaults := dict "runAsNonRoot" true "fsGroupChangePolicy" "OnRootMismatch" "seccompProfile" (dict "type" "RuntimeDefault") }}
{{- if not $isUserChosen }}
  {{- $defaults = dict "runAsUser" 1000 "runAsGroup" 1000 "fsGroup" 1000 | merge $defaults }}
{{- end }}
{{- include "timbala.overlay" (list $defaults .Values.podSecurityContext) }}
{{- end }}

{{/* Two nodes on one machine would be away together. Each given constraint takes the fields that it lacks from this one. */}}
{{- define "timbala.spread" -}}
{{- $default := dict "maxSkew" 1 "topologyKey" "kubernetes.io/hostname" "whenUnsatisfiable" "ScheduleAnyway" }}
{{- $selector := dict "matchLabels" (include "timbala.label" . | fromYaml) }}
{{- $given := .Values.topologySpreadConstraints }}
{{- $constraints := list }}
{{- range kindIs "slice" $given | ternary $given (list ($given | default dict)) }}
  {{- $defaults := merge (dict "labelSelector" (.labelSelector | default $selector)) $default }}
  {{- $constraints = include "timbala.overlay" (list $defaults .) | fromYaml | append $constraints }}
{{- end }}
{{- toYaml $constraints }}
{{- end }}

{{/* Takes a list: the value affinity, and a zone. A machine may fit any one of the terms, so each of them demands the zone. */}}
{{- define "timbala.affinity" -}}
{{- $affinity := first . | default dict | deepCopy }}
{{- with last . }}
  {{- $inZone := dict "key" "topology.kubernetes.io/zone" "operator" "In" "values" (list .) }}
  {{- $required := "requiredDuringSchedulingIgnoredDuringExecution" }}
  {{- $terms := dig "nodeAffinity" $required "nodeSelectorTerms" list $affinity | default (list dict) }}
  {{- range $terms }}
    {{- $_ := append (.matchExpressions | default list) $inZone | set . "matchExpressions" }}
  {{- end }}
  {{- $affinity = dict "nodeAffinity" (dict $required (dict "nodeSelectorTerms" $terms)) | mergeOverwrite $affinity }}
{{- end }}
{{- toYaml $affinity }}
{{- end }}

{{/* The values that a pod takes as they are. */}}
{{- define "timbala.plainFields" -}}
{{- range $name, $value := .Values.pod }}
  {{- if $value }}{{ fail (printf "pod.%s: this value is gone. The upgrade notes of 0.9.0 name the one that replaces it" $name) }}{{ end }}
{{- end }}
{{- $fields := dict }}
{{- $given := pick .Values "imagePullSecrets" "initContainers" "nodeSelector" "priorityClassName" "tolerations" }}
{{- $given = dict "annotations" .Values.podAnnotations "labels" .Values.podLabels | merge $given }}
{{- $_ := include "timbala.accountName" . | set $given "serviceAccountName" }}
{{- range $field, $value := $given }}
  {{- if $value }}{{ $_ := set $fields $field $value }}{{ end }}
{{- end }}
{{- /* A node asks Kubernetes only for targets. */}}
{{- $token := .Values.serviceAccount | default dict | dig "automountToken" nil }}
{{- if and (or (include "timbala.hasRole" .) (include "timbala.operator" .)) (not (kindIs "bool" $token)) }}{{ $token = true }}{{ end }}
{{- $_ := $token | default false | set $fields "automountServiceAccountToken" }}
{{- toJson $fields }}
{{- end }}

{{/* A command that asks the pod's own node. Takes a list: the values of security, a path, and the seconds to wait for a 200. */}}
{{- define "timbala.ask" -}}
{{- $security := first . -}}
node /etc/timbala/ask.mjs {{ if not $security.https }}http://localhost:9080{{ end }}{{ rest . | join " " }}
{{- if $security.clientCertificates }} /etc/timbala/{{ $security.certFile }} /etc/timbala/{{ $security.keyFile }}{{ end }}
{{- end }}

{{/* Takes a list: the values of security, a path, the default times, and the value of this probe. */}}
{{- define "timbala.probe" -}}
{{- $security := first . }}
{{- $path := index . 1 }}
{{- $defaults := index . 2 }}
{{- $given := last . | default dict }}
{{- if not (or $given.exec $given.tcpSocket) }}
  {{- if $security.clientCertificates }}
    {{- $_ := include "timbala.ask" (list $security $path 0) | splitList " " | dict "command" | set $defaults "exec" }}
  {{- else }}
    {{- $_ := dict "path" $path "port" "http" "scheme" (ternary "HTTPS" "HTTP" $security.https) | set $defaults "httpGet" }}
  {{- end }}
{{- end }}
{{- include "timbala.overlay" (list $defaults $given) }}
{{- end }}
