{{/* The upgrade steps, if the values have settings that the programs no longer accept. */}}
{{- define "wcdn.removedSettings.problem" -}}
{{- $config := .Values.controlPlane.config -}}
{{- $found := list -}}
{{- range list "api" "tenants" -}}
{{- if hasKey $config . }}{{ $found = append $found (print "controlPlane.config." .) }}{{ end -}}
{{- end -}}
{{- range list "uploads.encrypt_private" "storing.renew_by_default" "storing.batch_by_default" -}}
{{- $path := splitList "." . -}}
{{- if hasKey (get $config (first $path) | default dict) (last $path) }}{{ $found = append $found (print "controlPlane.config." .) }}{{ end -}}
{{- end -}}
{{- range .Values.controlPlane.extraEnv -}}
{{- if regexMatch "^WCDN_(API__|TENANTS__|UPLOADS__ENCRYPT_PRIVATE|STORING__(RENEW|BATCH)_BY_DEFAULT)" .name -}}
{{- $found = append $found (printf "%s in controlPlane.extraEnv" .name) -}}
{{- end -}}
{{- end -}}
{{- if eq (dig "verify" "mode" "" .Values.edge.config | toString) "auto" }}{{ $found = append $found "edge.config.verify.mode: auto" }}{{ end -}}
{{- with $found -}}
these settings were removed, because their safe values now always apply: {{ join ", " . }}; delete them from your values file (helm get values {{ $.Release.Name }} --namespace {{ $.Release.Namespace }} --output yaml prints it), and upgrade with --values and without --reuse-values; do not apply those values to the installed version, which would then store the files of new private vaults unencrypted
{{- end -}}
{{- end }}
