{{/* The name of the objects. It is part of the names of the nodes, which never change. */}}
{{- define "timbala.name" -}}
{{ contains "timbala" .Release.Name | ternary .Release.Name (print .Release.Name "-timbala") }}
{{- end }}

{{/* One label selects the pods, and tells releases apart: the selector of a StatefulSet can't get another. */}}
{{- define "timbala.label" -}}
app.kubernetes.io/name: {{ include "timbala.name" . }}
{{- end }}

{{/* The host names of all nodes, with commas. The zones take turns, so that more replicas leave the first names as they are. */}}
{{- define "timbala.hosts" -}}
{{- $name := include "timbala.name" . }}
{{- $zones := .Values.zones | default (list "") }}
{{- $hosts := list }}
{{- range $ordinal := div .Values.replicas (len $zones) | int | until }}
  {{- range $zones }}
    {{- $hosts = printf "%s-%d.%s-nodes" (list $name . | compact | join "-") $ordinal $name | append $hosts }}
  {{- end }}
{{- end }}
{{- join "," $hosts }}
{{- end }}

{{/* A full volume refuses writes, so there is always a size. The WAL and merges need the rest. */}}
{{- define "timbala.retention" -}}
{{- $size := .Values.volume.size }}
{{- $gib := regexFind "[0-9]+" $size | atoi | mul (hasSuffix "Ti" $size | ternary 1024 1) }}
{{- .Values.retention }}
{{- if not (regexMatch "(?i)[BGTP]|(?-i)M" .Values.retention) }},{{ div (mul $gib 7) 10 }}GB{{ end }}
{{- end }}

{{/* The options that are the same on all nodes, as items of a list. */}}
{{- define "timbala.options" -}}
{{- if eq (int .Values.replicas) 1 -}}
# With this, a single node founds a cluster, which others can join later.
- --gossip-bind-addr=:7946
{{- else -}}
# Only the first three, so that more replicas restart no pod.
- --peers={{ slice (include "timbala.hosts" . | splitList ",") 0 3 | join "," }}
{{- end }}
- --gossip-advertise-addr=$(POD_NAME).{{ include "timbala.name" . }}-nodes:7946
- {{ include "timbala.retention" . | print "--retention=" | quote }}
{{- if .Values.config }}
- --config-file=/etc/timbala/timbala.yml
{{- end }}
{{- with .Values.security }}
{{- $files := dict "web-config-file" .webConfigFile "gossip-key-file" .gossipKeyFile }}
{{- range $option, $file := dict "peer-tls-cert" .certFile "peer-tls-key" .keyFile "peer-tls-ca" .caFile | merge $files }}
{{- if $file }}
- --{{ $option }}=/etc/timbala/{{ $file }}
{{- end }}
{{- end }}
{{- end }}
{{- if and .Values.ingress.host (not (hasKey .Values.options "web-external-url")) }}
- {{ printf "--web-external-url=http%s://%s" (empty .Values.ingress.tlsSecret | ternary "" "s") .Values.ingress.host | quote }}
{{- end }}
{{- range $option, $value := .Values.options }}
{{- /* Helm reads an unquoted on or off as true or false. */}}
{{- if kindIs "bool" $value }}{{ $value = ternary "on" "off" $value }}{{ end }}
- {{ printf "--%s=%v" $option $value | quote }}
{{- end }}
{{- end }}

{{/* A command that asks the pod's own node by HTTPS. Takes a list: the values of security, a path, and the seconds to wait for a 200. */}}
{{- define "timbala.ask" -}}
{{- $security := first . -}}
node /etc/timbala/ask.mjs {{ rest . | join " " }}
{{- if $security.clientCertificates }} /etc/timbala/{{ $security.certFile }} /etc/timbala/{{ $security.keyFile }}{{ end }}
{{- end }}

{{/* How a probe asks. Takes a list: the values of security, and a path. */}}
{{- define "timbala.probe" -}}
{{- $security := first . }}
{{- if $security.clientCertificates -}}
exec:
  command: {{ include "timbala.ask" (append . 0) | splitList " " | toJson }}
{{- else -}}
httpGet:
  path: {{ last . }}
  port: http
  {{- if $security.https }}
  scheme: HTTPS
  {{- end }}
{{- end }}
{{- end }}

{{/* A file that was given as a map or as text. Never through `tpl`: the templates of alerts have the same braces. */}}
{{- define "timbala.document" -}}
{{ if kindIs "string" . }}{{ toJson . }}{{ else }}{{ toYaml . | toJson }}{{ end }}
{{- end }}
