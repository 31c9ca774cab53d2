{{/* Renders nothing. Refuses values that values.schema.json allows, and that would give a broken or an open cluster. */}}
{{- define "timbala.check" }}
{{- $replicas := int .Values.replicas }}
{{- $zonesCount := len .Values.zones }}
{{- if eq $replicas 2 }}
  {{- fail "replicas: with two nodes, writes stop while one is down. Use 1, or at least 3" }}
{{- end }}
{{- if has $zonesCount (list 1 2) }}
  {{- fail "zones: the three copies of a sample need three zones. Name three or more, or none" }}
{{- end }}
{{- if and $zonesCount (mod $replicas $zonesCount) }}
  {{- fail (printf "replicas: all zones need the same number of nodes. Use a multiple of %d" $zonesCount) }}
{{- end }}
{{- $wanted := include "timbala.wantedSets" . | fromJson }}
{{- range $set, $_ := $wanted }}
  {{- if not (regexMatch "^[a-z][a-z0-9-]{0,51}$" $set) }}
    {{- fail (printf "%s: a StatefulSet needs a name of at most 52 characters, with a letter first and no dot. Choose another name for the release" $set) }}
  {{- end }}
{{- end }}
{{- with include "timbala.runningSets" . | fromJson }}
  {{- $isAnyKept := false }}
  {{- range $set, $_ := . }}{{ $isAnyKept = or $isAnyKept (hasKey $wanted $set) }}{{ end }}
  {{- if not $isAnyKept }}
    {{- fail (printf "zones: all pods of %s would be replaced by others with empty volumes. Leave zones as they were. For other zones, or none, install a second release, and copy the samples with `timbala sync`" (keys . | sortAlpha | join ", ")) }}
  {{- end }}
{{- end }}

{{- /* As memoryBytesMin of the program. */}}
{{- $memoryMin := "384Mi" }}
{{- $memoryBytesMin := include "timbala.bytes" $memoryMin | int64 }}
{{- $memory := include "timbala.memory" . }}
{{- if lt (include "timbala.bytes" $memory | int64) $memoryBytesMin }}
  {{- fail (printf "memory: a node needs at least %s, and its limit would be %s. Give it 1Gi or more" $memoryMin $memory) }}
{{- end }}
{{- with (.Values.options).memory | toString | include "timbala.optionBytes" }}
  {{- if lt (int64 .) $memoryBytesMin }}
    {{- fail (printf "options.memory: a node needs at least %sB. Remove it, and the node uses the limit of its container" $memoryMin) }}
  {{- end }}
{{- end }}
{{- if eq (include "timbala.samplesGib" .) "0" }}
  {{- fail (printf "volume.size: %s leaves less than 1Gi for samples. Use 2Gi or more" .Values.volume.size) }}
{{- end }}

{{- with .Values.security }}
  {{- $peerFiles := list .certFile .keyFile .caFile | compact }}
  {{- if has (len $peerFiles) (list 1 2) }}
    {{- fail "security: TLS between nodes needs certFile, keyFile and caFile. Set all three" }}
  {{- end }}
  {{- if and (or .webConfigFile .gossipKeyFile .certFile) (not $.Values.secrets) }}
    {{- fail "secrets: the files named in security come from Secrets. List those Secrets here" }}
  {{- end }}
  {{- if and .https (not .webConfigFile) }}
    {{- fail "security.https: HTTPS is enabled by tls_server_config in the web configuration file. Name that file in security.webConfigFile" }}
  {{- end }}
  {{- if and .clientCertificates (not (and .https .certFile)) }}
    {{- fail "security.clientCertificates: the probes use the node's certificate as their client certificate. Set security.https and security.certFile" }}
  {{- end }}
  {{- if and .gossipKeyFile $.Values.keySecret }}
    {{- fail "keySecret: security.gossipKeyFile names a key already. Set only one of them" }}
  {{- end }}
  {{- $anonymous := $.Values.allowAnonymous | default "" }}
  {{- $missing := list }}
  {{- if not (or .gossipKeyFile $.Values.keySecret) }}
    {{- $missing = printf "keySecret: the nodes need a key. Set keySecret=timbala-key after this command:\n  kubectl -n %s create secret generic timbala-key --from-literal=timbala.key=\"$(openssl rand -base64 32)\"\nTo upgrade a release that runs without a key, also add peers to allowAnonymous." $.Release.Namespace | append $missing }}
  {{- end }}
  {{- /* Tools that use `helm template` do not tell an upgrade from an installation, so no default is safe for both. */}}
  {{- if not (or .webConfigFile (include "timbala.isOpen" $) (contains "none" $anonymous)) }}
    {{- $missing = append $missing "allowAnonymous: set it to none for a new release, so that every client needs a token. To upgrade a release without a login, set it to peers,admin, which serves its clients as before." }}
  {{- end }}
  {{- with $missing }}{{ fail (join "\n" .) }}{{ end }}
{{- end }}
{{- if include "timbala.isOpen" . }}
  {{- if and .Values.ingress.host (not .Values.ingress.hasLogIn) }}
    {{- fail "ingress: anyone could use the roles of allowAnonymous. Set that to none, or set ingress.hasLogIn if the proxy authenticates users" }}
  {{- end }}
  {{- $service := .Values.service | default dict }}
  {{- if and (eq ($service.type | toString) "LoadBalancer") (not $service.loadBalancerSourceRanges) }}
    {{- fail "service.type: anyone could use the roles of allowAnonymous. Set that to none, or set service.loadBalancerSourceRanges" }}
  {{- end }}
{{- end }}
{{- with .Values.serviceAccount }}
  {{- if and .annotations (not .create) }}
    {{- fail "serviceAccount.annotations: they apply only to a service account that the chart creates. Set serviceAccount.create" }}
  {{- end }}
{{- end }}

{{- include "timbala.checkOperator" . }}
{{- if and (.Values.scrape).enabled (not (include "timbala.operator" .)) (not (toJson .Values.config | contains "scrape_config")) }}
  {{- fail "scrape: there is no job. Add scrape_configs to config" }}
{{- end }}
{{- if and (include "timbala.hasRole" .) (not (include "timbala.plainFields" . | fromJson).serviceAccountName) }}
  {{- fail (printf "%s.clusterRole: all pods of the namespace would get the role. Set serviceAccount.create, or turn it off if you use no Kubernetes service discovery" (ternary "alerting" "scrape" (empty (include "timbala.hasScrapeRole" .)))) }}
{{- end }}
{{- if and .Values.ruleFiles (not (toJson .Values.config | contains "rule_files")) }}
  {{- fail "ruleFiles: no node would read them. Add `rule_files: [/etc/timbala-rules/*]` to config" }}
{{- end }}
{{- range $option, $_ := .Values.options }}
  {{- if regexMatch "^(peers|scrape|zone|retention|data-directory|http-bind-addr|key-file|allow-anonymous|(web-)?config-file|gossip-.*|peer-tls-.*)$" $option }}
    {{- fail (printf "options.%s: the chart sets this flag from its other values. Remove it" $option) }}
  {{- end }}
{{- end }}
{{- range $label, $_ := (include "timbala.plainFields" . | fromJson).labels }}
  {{- if or (eq $label "app.kubernetes.io/name") (and $zonesCount (eq $label "timbala/zone")) }}
    {{- fail (printf "podLabels: the chart selects its pods by %s. Remove it" $label) }}
  {{- end }}
{{- end }}
{{- end }}
