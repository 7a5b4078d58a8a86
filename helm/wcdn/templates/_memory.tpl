{{/*
MiB of a size: 2Gi and 2G as Kubernetes has them, or "2 GiB" as the programs do. Decimal units count as binary ones, which
errs by 7 % at most.
*/}}
{{- define "wcdn.mebibytes" -}}
{{- $text := kindIs "string" . | ternary . (printf "%.0f" (float64 .)) | nospace -}}
{{- $number := regexFind "^[0-9.]+" $text | float64 -}}
{{- $unit := regexFind "[KkMGT]" $text | upper -}}
{{- $each := dict "" 0.00000095367431640625 "K" 0.0009765625 "M" 1.0 "G" 1024.0 "T" 1048576.0 -}}
{{- mulf $number (get $each $unit) | floor | int64 -}}
{{- end }}

{{/* What an edge keeps blobs in: half of what it may have, since connections and checks need the rest. */}}
{{- define "wcdn.edge.memory" -}}
{{- $limit := dig "limits" "memory" "2Gi" .Values.edge.resources -}}
{{- printf "%d MiB" (div (include "wcdn.mebibytes" $limit | int64) 2) -}}
{{- end }}

{{/* MiB for all image workers together: what the cache leaves, less a fifth of the limit for the rest of the edge. */}}
{{- define "wcdn.edge.imageMemory" -}}
{{- $limit := include "wcdn.mebibytes" (dig "limits" "memory" "2Gi" .resources) | int64 -}}
{{- $free := sub $limit (div $limit 5) -}}
{{- range list .cache.memory (dig "pinned_memory" "64 MiB" .cache) (dig "disk" "index_memory" "0" .cache) -}}
{{- $free = sub $free (include "wcdn.mebibytes" .) -}}
{{- end -}}
{{- $free -}}
{{- end }}
