{{/* The end of the notes: values that are right for some releases, and harm others. The chart can't tell which this one is. */}}
{{- define "timbala.warnings" }}
{{- $wanted := include "timbala.wantedSets" . | fromJson }}
{{- range $set, $running := include "timbala.runningSets" . | fromJson }}
  {{- $staysCount := get $wanted $set | int }}
  {{- $going := list }}
  {{- range untilStep $staysCount (int $running.replicas) 1 }}{{ $going = printf "%s-%d" $set . | append $going }}{{ end }}
  {{- if or (gt (len $going) 1) (and $going (not $staysCount)) }}

WARNING: this upgrade removes {{ join ", " $going }} at once. Unless each of them was decommissioned and had the state "left",
samples are missing now. In that case run `helm rollback {{ $.Release.Name }} -n {{ $.Release.Namespace }}`, and do not delete their claims: the volumes still have them.
  {{- end }}
{{- end }}

{{- if ge (include "timbala.optionBytes" .Values.retention | int64) (include "timbala.bytes" .Values.volume.size | int64) }}

WARNING: the retention {{ .Values.retention }} does not fit into the volume.size of {{ .Values.volume.size }}, and a full volume refuses writes. Lower it, unless
you have enlarged all claims. The claim of each pod that you add begins with {{ .Values.volume.size }} again.
{{- end }}

{{- with include "timbala.operator" . }}
{{- if not (lookup "v1" "Secret" $.Release.Namespace .) }}

WARNING: the namespace {{ $.Release.Namespace }} has no Secret {{ . }}, so the nodes have no jobs and rules from the Operator yet.
Install this chart in the namespace of the Prometheus object. `kubectl get prometheus -A` shows its name.
{{- end }}
{{- end }}

{{- if or (include "timbala.isOpen" .) (contains "peers" (.Values.allowAnonymous | default "")) }}

WARNING: allowAnonymous is {{ .Values.allowAnonymous }}, so anyone who reaches the pods needs no credential for that. The Status page says when you can set it to none.
{{- end }}
{{- end }}
