{{/* Selects the Secrets with the master keys. After `--reuse-values` from an older chart, `encryption` is absent. */}}

{{- define "wcdn.masterKey.defaultName" -}}
{{- include "wcdn.part" (dict "root" . "part" "master-key") -}}
{{- end }}

{{/* Whether the operator supplies the key, as a Secret or as a file. */}}
{{- define "wcdn.masterKey.isSupplied" -}}
{{- if or (.Values.encryption | default dict).existingSecret (dig "encryption" "master_key_file" "" .Values.controlPlane.config) }}yes{{ end -}}
{{- end }}

{{/*
Whether this install or upgrade creates the key. With keys.existingSecret, another region may share the database, and both need
the same key. The last lookup detects a cluster: it returns a list object even if there are no Secrets, and nothing offline.
*/}}
{{- define "wcdn.masterKey.isGenerated" -}}
{{- if and .Values.controlPlane.enabled (not .Values.keys.existingSecret) (not (include "wcdn.masterKey.isSupplied" .))
      (not (lookup "v1" "Secret" .Release.Namespace (include "wcdn.masterKey.defaultName" .)))
      (lookup "v1" "Secret" .Release.Namespace "") }}yes{{ end -}}
{{- end }}

{{/* The names of the Secrets to mount, by volume name. */}}
{{- define "wcdn.masterKey.secrets" -}}
{{- $values := .Values.encryption | default dict -}}
{{- $default := include "wcdn.masterKey.defaultName" . -}}
{{- $secrets := dict -}}
{{- if include "wcdn.masterKey.isSupplied" . -}}
{{- with $values.existingSecret }}{{ $_ := set $secrets "master-key" . }}{{ end -}}
{{- else if or $values.previousSecret (dig "uploads" "encrypt_private" false .Values.controlPlane.config)
      (lookup "v1" "Secret" .Release.Namespace $default) (include "wcdn.masterKey.isGenerated" .) -}}
{{- $_ := set $secrets "master-key" $default -}}
{{- end -}}
{{- with $values.previousSecret }}{{ $_ := set $secrets "previous-master-key" . }}{{ end -}}
{{- toJson $secrets -}}
{{- end }}
