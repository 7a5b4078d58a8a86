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

{{/* The edge's memory limit in MiB. */}}
{{- define "wcdn.edge.memory.limit" -}}
{{- include "wcdn.mebibytes" (dig "limits" "memory" "2Gi" .Values.edge.resources) -}}
{{- end }}

{{/*
MiB of the cache, the pins and the disk index. An unset cache.memory counts with its largest default, half of the limit, so
that the checks and the image workers' share do not depend on the other budgets.
*/}}
{{- define "wcdn.edge.memory.caches" -}}
{{- $config := .Values.edge.config -}}
{{- $half := printf "%d MiB" (div (include "wcdn.edge.memory.limit" .) 2) -}}
{{- $sizes := list (dig "cache" "memory" $half $config) (dig "cache" "pinned_memory" "64 MiB" $config) -}}
{{- if include "wcdn.edge.diskCache" . | fromJson -}}
{{- $index := (include "wcdn.edge.diskCache.config" . | fromJson).index_memory -}}
{{- $sizes = append $sizes (dig "cache" "disk" "index_memory" $index $config) -}}
{{- end -}}
{{- $total := 0 -}}
{{- range $sizes }}{{ $total = add $total (include "wcdn.mebibytes" .) }}{{ end -}}
{{- $total -}}
{{- end }}

{{/* The most MiB that all image workers may use: what the caches leave of four fifths of the limit. */}}
{{- define "wcdn.edge.memory.forImages" -}}
{{- $limit := include "wcdn.edge.memory.limit" . -}}
{{- sub (sub $limit (div $limit 5)) (include "wcdn.edge.memory.caches" .) -}}
{{- end }}

{{/* MiB of a size in edge.config, whose unit may be in lower case. */}}
{{- define "wcdn.edge.memory.size" -}}
{{- include "wcdn.mebibytes" (kindIs "string" . | ternary (toString . | upper) .) -}}
{{- end }}

{{/*
Divides the memory limit. Returns JSON, with sizes in MiB:

  cache, worker  cache.memory and images.worker_memory. A value from edge.config is never changed.
  reserve        An eighth of the limit, for the process, its connections and short-lived buffers.
  excess         The amount by which all budgets and the reserve exceed the limit, or 0.

Only the cache shrinks, because that only lowers the hit rate, while a smaller worker rejects large images. The defaults
below repeat those of node/config.example.toml.
*/}}
{{- define "wcdn.edge.memory.plan" -}}
{{- $config := .Values.edge.config -}}
{{- $limit := include "wcdn.edge.memory.limit" . -}}
{{- $reserve := div $limit 8 -}}
{{- $budgets := list
      (dig "cache" "pinned_memory" "64 MiB" $config)
      (dig "names" "memory" "64 MiB" $config)
      (dig "names" "vault_memory" "32 MiB" $config)
      (dig "names" "id_memory" "128 MiB" $config)
      (dig "sites" "memory" "128 MiB" $config)
      (dig "ipfs" "memory" "64 MiB" $config) -}}
{{- if include "wcdn.edge.diskCache" . | fromJson -}}
{{- $index := (include "wcdn.edge.diskCache.config" . | fromJson).index_memory -}}
{{- $diskBuffers := "60 MiB" -}}
{{- $warmIndex := "8 MiB" -}}
{{- $budgets = concat $budgets (list (dig "cache" "disk" "index_memory" $index $config) $diskBuffers $warmIndex) -}}
{{- end -}}
{{- $free := sub $limit $reserve -}}
{{- range $budgets }}{{ $free = sub $free (include "wcdn.edge.memory.size" .) }}{{ end -}}

{{- $workers := max 1 (dig "images" "workers" 1 $config) -}}
{{- $worker := div (include "wcdn.edge.memory.forImages" .) $workers | min 512 | max 64 -}}
{{- with dig "images" "worker_memory" "" $config }}{{ $worker = include "wcdn.edge.memory.size" . | int64 }}{{ end -}}

{{- /* An edge does not start unless its cache holds 16 slices. The slice size is rounded up. */ -}}
{{- $slices := mul 16 (add1 (include "wcdn.edge.memory.size" (dig "fetch" "slice" "4 MiB" $config))) -}}
{{- $cache := sub $free (mul $workers $worker) | max (div $limit 4) $slices | min (div $limit 2) -}}
{{- with dig "cache" "memory" "" $config }}{{ $cache = include "wcdn.edge.memory.size" . | int64 }}{{ end -}}
{{- $free = sub $free $cache -}}

{{- toJson (dict "cache" $cache "worker" $worker "reserve" $reserve "excess" (sub (mul $workers $worker) $free | max 0)) -}}
{{- end }}
