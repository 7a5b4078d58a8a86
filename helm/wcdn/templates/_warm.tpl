{{/*
Whether `warmNewInstall` applies: the release is new, or was installed with it. A running StatefulSet cannot get another
volume. The edges' ConfigMap records the decision, because some upgrades delete the workload or change its kind.
*/}}
{{- define "wcdn.isWarmInstall" -}}
{{- if .Values.warmNewInstall -}}
{{- $installed := lookup "v1" "ConfigMap" .Release.Namespace (include "wcdn.part" (dict "root" . "part" "edge")) -}}
{{- if or (not $installed) (dig "metadata" "annotations" "wcdn/warm-install" "" $installed) }}yes{{ end -}}
{{- end -}}
{{- end }}
