{{/*
A table as TOML: {{ include "wcdn.toml" (dict "table" $table) }}. Helm's own toToml writes every number of a values file
with a point, and the programs want whole ones.
*/}}
{{- define "wcdn.toml" -}}
{{- $at := .at | default "" -}}
{{- range $key, $value := .table }}
{{- if not (or (kindIs "invalid" $value) (kindIs "map" $value) (include "wcdn.toml.isTables" $value)) }}
{{- /* A region's name can have dots, and a claim's can be a URL. */}}
{{ regexMatch "^[A-Za-z0-9_-]+$" $key | ternary $key (toJson $key) }} = {{ toJson $value }}
{{- end }}
{{- end }}
{{- range $key, $value := .table }}
{{- $name := list $at $key | compact | join "." }}
{{- if and (kindIs "map" $value) $value }}

[{{ $name }}]
{{- include "wcdn.toml" (dict "table" $value "at" $name) }}
{{- else if include "wcdn.toml.isTables" $value }}
{{- range $value }}

[[{{ $name }}]]
{{- include "wcdn.toml" (dict "table" . "at" $name) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- define "wcdn.toml.isTables" -}}
{{- if kindIs "slice" . }}{{ if . }}{{ if kindIs "map" (first .) }}yes{{ end }}{{ end }}{{ end -}}
{{- end }}
