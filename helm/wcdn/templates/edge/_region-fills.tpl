{{/* `edge.regionFills` as JSON, or an empty map if it is disabled. `--reuse-values` from an older chart lacks the defaults. */}}
{{- define "wcdn.edge.regionFills" -}}
{{- $defaults := dict "regions" (dict) "service" (dict "type" "LoadBalancer") -}}
{{- $fills := merge (deepCopy (.Values.edge.regionFills | default dict)) $defaults -}}
{{- toJson (empty $fills.enabled | ternary (dict) $fills) -}}
{{- end }}
