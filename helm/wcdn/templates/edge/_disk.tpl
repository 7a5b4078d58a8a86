{{/*
`edge.diskCache` as JSON, or an empty map if it is disabled. The defaults are repeated here, because
`helm upgrade --reuse-values` does not read the defaults of a newer chart.
*/}}
{{- define "wcdn.edge.diskCache" -}}
{{- $disk := merge (deepCopy (.Values.edge.diskCache | default dict)) (dict "size" "100Gi" "storageClass" "" "hostPath" "") -}}
{{- if include "wcdn.isWarmInstall" . }}{{ $_ := set $disk "enabled" true }}{{ end -}}
{{- toJson (empty $disk.enabled | ternary (dict) $disk) -}}
{{- end }}

{{/* The `[cache.disk]` section. The file leaves a tenth of the volume to the file system. */}}
{{- define "wcdn.edge.diskCache.config" -}}
{{- $volume := include "wcdn.bytes" (include "wcdn.edge.diskCache" . | fromJson).size | int64 -}}
{{- toJson (dict
      "path" "/var/cache/wcdn"
      "size" (printf "%d MiB" (div (mul $volume 9) 10485760))
      "index_memory" (printf "%d MiB" (div (include "wcdn.edge.memory.limit" .) 8))) -}}
{{- end }}

{{/* The spec of the volume claim. Takes the result of wcdn.edge.diskCache. */}}
{{- define "wcdn.edge.diskCache.claim" -}}
accessModes: [ReadWriteOnce]
{{- with .storageClass }}
storageClassName: {{ . }}
{{- end }}
resources: {requests: {storage: {{ .size }}}}
{{- end }}
