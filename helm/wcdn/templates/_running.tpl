{{/* What an upgrade must know of what is there. Without a cluster nothing is. */}}

{{/* Bytes of a quantity, exactly: Kubernetes hands 1000M back as 1G, 1.5Gi as 1536Mi, and 0.1Gi in thousandths. */}}
{{- define "wcdn.bytes" -}}
{{- $text := kindIs "string" . | ternary . (printf "%.0f" (float64 .)) -}}
{{- $unit := regexFind "[a-zA-Z]*$" $text -}}
{{- $each := dict "m" 0.001 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 -}}
{{- mulf (trimSuffix $unit $text | float64) (get $each $unit | default 1) | ceil | int64 -}}
{{- end }}

{{/* The fields of an object that Helm has applied on the server, as JSON; nothing where it sends patches, as Helm 3 does. */}}
{{- define "wcdn.applied" -}}
{{- range dig "metadata" "managedFields" list . -}}
{{- if and (hasPrefix "helm" .manager) (eq .operation "Apply") }}{{ toJson .fieldsV1 }}{{ end -}}
{{- end -}}
{{- end }}
