{{/* Sizes. Kubernetes and the nodes write them differently: 1G is 10^9 bytes for the first, and 2^30 for the second. */}}

{{/* The bytes of a quantity of Kubernetes, such as 500G or 1.5Ti. */}}
{{- define "timbala.bytes" -}}
{{- $unit := regexFind "[A-Za-z]*$" . }}
{{- $bytes := trimSuffix $unit . | float64 }}
{{- range get (dict "K" 1 "M" 2 "G" 3 "T" 4 "P" 5) (trunc 1 $unit) | int | until }}
  {{- $bytes = hasSuffix "i" $unit | ternary 1024 1000 | mulf $bytes }}
{{- end }}
{{- int64 $bytes }}
{{- end }}

{{/* The bytes of the size in an option of a node, such as 5y,500GB. Empty if it has none. A lone m means minutes. */}}
{{- define "timbala.optionBytes" -}}
{{- with regexFind "[0-9.]+((?i:[BKGTP]|M[IB])|M(,|$))" (nospace .) | upper }}
  {{- print (regexFind "[0-9.]+" .) (regexFind "[KMGTP]" .) "i" | include "timbala.bytes" }}
{{- end }}
{{- end }}

{{/* The whole GiB of a volume that samples can take. The WAL and merges need the rest. */}}
{{- define "timbala.samplesGib" -}}
{{ div (include "timbala.bytes" .Values.volume.size | mul 7) 10737418240 }}
{{- end }}

{{/* The limit of a node's memory. There is always one, because a node divides what its container may use. */}}
{{- define "timbala.memory" -}}
{{- $resources := .Values.resources | default dict }}
{{- $request := dig "requests" "memory" .Values.memory $resources }}
{{- $isMore := gt (include "timbala.bytes" $request | int64) (include "timbala.bytes" .Values.memory | int64) }}
{{- dig "limits" "memory" (ternary $request .Values.memory $isMore) $resources }}
{{- end }}
