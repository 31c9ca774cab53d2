{{/* Renders nothing. Refuses values that values.schema.json allows, and that would give a broken or an open cluster. */}}
{{- define "timbala.check" }}
{{- $replicas := int .Values.replicas }}
{{- $zonesCount := len .Values.zones }}
{{- if eq $replicas 2 }}
  {{- fail "replicas: with two nodes, writes stop while one is down. Use 1, or 3 and more" }}
{{- end }}
{{- if has $zonesCount (list 1 2) }}
  {{- fail "zones: the three copies of a sample need three zones. Name three or more, or none" }}
{{- end }}
{{- if and $zonesCount (mod $replicas $zonesCount) }}
  {{- fail (printf "replicas: all zones need the same number of nodes. Use a multiple of %d" $zonesCount) }}
{{- end }}
{{- range .Values.zones | default (list "") }}
  {{- $set := list (include "timbala.name" $) . | compact | join "-" }}
  {{- if not (regexMatch "^[a-z][a-z0-9-]{0,51}$" $set) }}
    {{- fail (printf "%s: a StatefulSet needs a name of at most 52 characters, with a letter first and no dot. Choose another name for the release" $set) }}
  {{- end }}
{{- end }}

{{- with .Values.security }}
  {{- $peerFiles := list .certFile .keyFile .caFile | compact }}
  {{- if has (len $peerFiles) (list 1 2) }}
    {{- fail "security: TLS between nodes needs certFile, keyFile and caFile. Set all three" }}
  {{- end }}
  {{- if and (or .webConfigFile .gossipKeyFile .certFile) (not $.Values.secrets) }}
    {{- fail "secrets: the files of security come from Secrets. Name them" }}
  {{- end }}
  {{- if and .https (not .webConfigFile) }}
    {{- fail "security.https: it is tls_server_config that turns on HTTPS. Name its file in security.webConfigFile" }}
  {{- end }}
  {{- if and .clientCertificates (not (and .https .certFile)) }}
    {{- fail "security.clientCertificates: probes show the certificate of the node. Set security.https and security.certFile" }}
  {{- end }}
  {{- if and $.Values.ingress.host (not (or .webConfigFile $.Values.ingress.hasLogIn)) }}
    {{- fail "ingress: anyone could read, write and delete. Set security.webConfigFile, or ingress.hasLogIn if the proxy has a log-in" }}
  {{- end }}
{{- end }}

{{- if and .Values.ruleFiles (not (toJson .Values.config | contains "rule_files")) }}
  {{- fail "ruleFiles: no node would read them. Add `rule_files: [/etc/timbala-rules/*]` to config" }}
{{- end }}
{{- range $option, $_ := .Values.options }}
  {{- if regexMatch "^(peers|zone|retention|data-directory|http-bind-addr|(web-)?config-file|gossip-.*|peer-tls-.*)$" $option }}
    {{- fail (printf "options.%s: the chart sets this option from its other values. Remove it" $option) }}
  {{- end }}
{{- end }}
{{- if hasKey (.Values.pod.labels | default dict) "app.kubernetes.io/name" }}
  {{- fail "pod.labels: the chart selects its pods by app.kubernetes.io/name. Remove it" }}
{{- end }}
{{- end }}
