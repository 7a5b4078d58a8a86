{{/*
Security contexts. The defaults are here and not in values.yaml, because `helm upgrade --reuse-values` does not read the defaults
of a newer chart.
*/}}

{{/* `defaults`, overridden field by field by the chart-wide value `key`, then by the component's. An empty string removes a field. */}}
{{- define "wcdn.securityContext" -}}
{{- $context := .defaults -}}
{{- range $values := list .at.root.Values.AsMap .at.values -}}
{{- range $field, $value := get $values $.key | default dict -}}
{{- if or (kindIs "invalid" $value) (eq (toString $value) "") -}}
{{- $_ := unset $context $field -}}
{{- else -}}
{{- $_ := set $context $field $value -}}
{{- end -}}
{{- end -}}
{{- end -}}
securityContext:
  {{- toYaml $context | nindent 2 }}
{{- end }}

{{/* The user is that of the WCDN images; the other images work with it too. */}}
{{- define "wcdn.pod.securityContext" -}}
{{- $defaults := dict "runAsNonRoot" true "runAsUser" 65532 "runAsGroup" 65532 "fsGroup" 65532
      "fsGroupChangePolicy" "OnRootMismatch" "seccompProfile" (dict "type" "RuntimeDefault") -}}
{{- include "wcdn.securityContext" (dict "at" . "key" "podSecurityContext" "defaults" $defaults) -}}
{{- end }}

{{- define "wcdn.container.manners" -}}
{{- $defaults := dict "allowPrivilegeEscalation" false "readOnlyRootFilesystem" true "capabilities" (dict "drop" (list "ALL")) -}}
{{- include "wcdn.securityContext" (dict "at" . "key" "securityContext" "defaults" $defaults) -}}
{{- end }}

{{/* The ServiceAccount of all pods; empty for the namespace's default. */}}
{{- define "wcdn.serviceAccount" -}}
{{- with .Values.serviceAccount }}{{ .name | default (empty .create | ternary "" (include "wcdn.fullname" $)) }}{{ end -}}
{{- end }}
