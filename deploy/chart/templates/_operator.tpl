{{/* What the value prometheusOperator adds. With --reuse-values, an earlier release has no defaults for it. */}}

{{/* The beginning of the names of all that the Operator writes. Empty without the value. */}}
{{- define "timbala.operator" -}}
{{- with (.Values.prometheusOperator).prometheus }}prometheus-{{ . }}{{ end }}
{{- end }}

{{/* The configuration file, as a text of JSON. Empty if there is none. */}}
{{- define "timbala.config" -}}
{{- $config := .Values.config }}
{{- if include "timbala.operator" . }}
  {{- $keys := dict "prometheus_operator" "/etc/prometheus" }}
  {{- with .Values.prometheusOperator.directories }}{{ $_ := set $keys "prometheus_operator_directories" . }}{{ end }}
  {{- if not (and $config (kindIs "string" $config)) }}
    {{- $config = mergeOverwrite ($config | default dict | deepCopy) (dict "timbala" $keys) }}
  {{- else if ne (toJson (fromYaml $config)) (mergeOverwrite (fromYaml $config) (dict "timbala" $keys) | toJson) }}
    {{- /* To parse and print the text would change values such as `on` and `010`. */}}
    {{- $added := print $config "\ntimbala: " (toJson $keys) "\n" }}
    {{- if or (hasKey (fromYaml $config) "timbala") (not (fromYaml $added).timbala) }}
      {{- fail (printf "config: the chart can't add to this text. Write this below `timbala:` in it:\n%s" (toYaml $keys)) }}
    {{- end }}
    {{- $config = $added }}
  {{- end }}
{{- end }}
{{- with $config }}{{ include "timbala.document" . }}{{ end }}
{{- end }}

{{/*
By the folder below /etc/prometheus, the sources of its volume, as JSON. The Operator moves files between the numbered objects, so these
share a folder. All are optional, because a node must start and ingest without them.
*/}}
{{- define "timbala.operatorFolders" -}}
{{- $folders := dict }}
{{- with $prefix := include "timbala.operator" . }}
  {{- $objects := list (list "config" "secret" $prefix) }}
  {{- range until 32 }}{{ $objects = list "rules" "configMap" (printf "%s-rulefiles-%d" $prefix .) | append $objects }}{{ end }}
  {{- range until 4 }}{{ $objects = list "certs" "secret" (printf "%s-tls-assets-%d" $prefix .) | append $objects }}{{ end }}
  {{- range $.Values.prometheusOperator.secrets }}{{ $objects = list (print "secrets/" .) "secret" . | append $objects }}{{ end }}
  {{- range $.Values.prometheusOperator.configMaps }}{{ $objects = list (print "configmaps/" .) "configMap" . | append $objects }}{{ end }}
  {{- range $objects }}
    {{- $source := dict (index . 1) (dict "name" (last .) "optional" true) }}
    {{- $_ := append (get $folders (first .) | default list) $source | set $folders (first .) }}
  {{- end }}
{{- end }}
{{- toJson $folders }}
{{- end }}

{{/* Takes such a folder. The name of a Secret may be too long for a volume, or have dots. */}}
{{- define "timbala.operatorVolume" -}}
operator-{{ contains "/" . | ternary (print (dir .) "-" (sha256sum . | trunc 8)) . }}
{{- end }}

{{- define "timbala.checkOperator" }}
{{- $given := .Values.prometheusOperator | default dict }}
{{- $pod := include "timbala.plainFields" . | fromJson }}
{{- if $given.prometheus }}
  {{- if not $pod.serviceAccountName }}
    {{- fail "prometheusOperator: the default account may not discover targets. Set serviceAccount.name to spec.serviceAccountName of the Prometheus object, or set serviceAccount.create" }}
  {{- end }}
  {{- if not $pod.automountServiceAccountToken }}
    {{- fail "serviceAccount.automountToken: the jobs of the Operator need the token to discover and scrape targets. Remove this value" }}
  {{- end }}
  {{- range $given.secrets }}
    {{- if or (has . $.Values.secrets) (eq . ($.Values.keySecret | toString)) }}
      {{- fail (printf "prometheusOperator.secrets: anyone who can create a monitor could read the nodes' own Secret %s. Put what monitors need into another Secret" .) }}
    {{- end }}
  {{- end }}
  {{- range .Values.extraVolumeMounts }}
    {{- if regexMatch "^/etc/prometheus(/(config|rules|certs)(/.*)?)?$" (clean .mountPath) }}
      {{- fail (printf "extraVolumeMounts: %s is for the files of the Operator. Use prometheusOperator.secrets or prometheusOperator.configMaps" .mountPath) }}
    {{- end }}
  {{- end }}
  {{- range $directory := $given.directories }}
    {{- $path := print (clean . | trimSuffix "/") "/" }}
    {{- range list "/etc/timbala/" "/etc/prometheus/config/" "/var/lib/timbala/" "/proc/" }}
      {{- if or (hasPrefix $path .) (hasPrefix . $path) }}
        {{- fail (printf "prometheusOperator.directories: with %s, anyone who can create a monitor could read the nodes' own files in %s. Mount the certificates elsewhere" $directory .) }}
      {{- end }}
    {{- end }}
  {{- end }}
{{- else if or $given.secrets $given.configMaps $given.directories }}
  {{- fail "prometheusOperator: secrets, configMaps and directories are for the jobs of a Prometheus object. Name it in prometheusOperator.prometheus" }}
{{- end }}
{{- end }}
