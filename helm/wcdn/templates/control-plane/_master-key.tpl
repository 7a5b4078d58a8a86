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
{{- $secrets := dict -}}
{{- if include "wcdn.masterKey.isSupplied" . -}}
{{- with $values.existingSecret }}{{ $_ := set $secrets "master-key" . }}{{ end -}}
{{- else -}}
{{- $_ := set $secrets "master-key" (include "wcdn.masterKey.defaultName" .) -}}
{{- end -}}
{{- with $values.previousSecret }}{{ $_ := set $secrets "previous-master-key" . }}{{ end -}}
{{- toJson $secrets -}}
{{- end }}

{{/*
The reason why the control planes would lack the master key, if they would. On a first install, a Secret that the values name
may be created later. Maintenance mode needs no key, so that a recovery can start without one.
*/}}
{{- define "wcdn.masterKey.problem" -}}
{{- $name := get (include "wcdn.masterKey.secrets" . | fromJson) "master-key" -}}
{{- if and $name (not .Values.controlPlane.maintenance) -}}
{{- $secret := lookup "v1" "Secret" .Release.Namespace $name -}}
{{- $isNamed := include "wcdn.masterKey.isSupplied" . -}}
{{- $comesLater := or .Release.IsInstall (include "wcdn.isNamedIn" (list $name (include (print .Template.BasePath "/extra.yaml") .))) -}}
{{- $advice := printf "private vaults need the master key, the same on every control plane; copy the Secret from another region, or restore it from the recovery file; only if the deployment has never had a key, create one with openssl rand -hex 32 > master.key and kubectl --namespace %s create secret generic %s --from-file=master.key" .Release.Namespace $name -}}
{{- if $secret -}}
{{- if not (dig "data" "master.key" "" $secret) }}the Secret {{ $name }} has no master.key; {{ $advice }}{{ end -}}
{{- else if include "wcdn.masterKey.isGenerated" . -}}
{{- /* A new key could not decrypt what the installed release has encrypted. */ -}}
{{- $installed := lookup "v1" "ConfigMap" .Release.Namespace (include "wcdn.part" (dict "root" . "part" "control-plane")) -}}
{{- if contains "/run/secrets/master-key/" (toJson $installed) }}the installed release uses a master key, but the Secret {{ $name }} does not exist; {{ $advice }}{{ end -}}
{{- else if and (not $isNamed) .Values.keys.existingSecret -}}
keys.existingSecret is set, but there is no master key; {{ $advice }}; then set encryption.existingSecret to {{ $name }}
{{- else if and $isNamed (not $comesLater) (lookup "v1" "Secret" .Release.Namespace "") -}}
the Secret {{ $name }} in encryption.existingSecret does not exist; {{ $advice }}
{{- end -}}
{{- end -}}
{{- end }}

{{/*
Whether the check Job requires the master key even if it skips other secrets. Argo CD cannot look the Secret up, and cannot tell
an install from an upgrade, so there a Secret that the values name must always exist before the Job runs.
*/}}
{{- define "wcdn.masterKey.isDue" -}}
{{- $name := get (include "wcdn.masterKey.secrets" . | fromJson) "master-key" -}}
{{- $later := include (print .Template.BasePath "/extra.yaml") . -}}
{{- if and $name (not .Values.controlPlane.maintenance) (not (include "wcdn.isNamedIn" (list $name $later))) -}}
{{- $isOffline := not (lookup "v1" "Secret" .Release.Namespace "") -}}
{{- if or (lookup "v1" "Secret" .Release.Namespace $name) (and $isOffline (include "wcdn.masterKey.isSupplied" .)) }}yes{{ end -}}
{{- end -}}
{{- end }}
