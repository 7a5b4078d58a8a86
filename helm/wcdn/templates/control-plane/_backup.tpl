{{/* The backup values, or none without a destination. After `--reuse-values` from an older chart, `backup` is absent. */}}
{{- define "wcdn.backup" -}}
{{- $values := .Values.backup | default dict -}}
{{- if and .Values.controlPlane.enabled $values.destination (not (include "wcdn.backup.isDeclined" .)) }}{{ toJson $values }}{{ else }}{}{{ end -}}
{{- end }}

{{/* Whether the operator has chosen no backups. */}}
{{- define "wcdn.backup.isDeclined" -}}
{{- if eq (dig "destination" "" (.Values.backup | default dict) | toString) "none" }}yes{{ end -}}
{{- end }}

{{/*
Whether this is a new release that accepts uploads. Argo CD and `helm template` always render an install, and need
keys.existingSecret. With them, the control plane decides instead, because it can see whether its database is new.
*/}}
{{- define "wcdn.backup.needsChoice" -}}
{{- $hasPublisher := or .Values.publisher.enabled .Values.controlPlane.config.publisher (eq .Values.network "testnet") -}}
{{- if and $hasPublisher .Release.IsInstall -}}
{{- if or (not .Values.keys.existingSecret) (lookup "v1" "Secret" .Release.Namespace "") }}yes{{ end -}}
{{- end -}}
{{- end }}

{{/* The URL of an S3 destination's server, for the egress policy. AWS has private addresses behind a VPC endpoint. */}}
{{- define "wcdn.backup.endpoint" -}}
{{- $destination := (include "wcdn.backup" . | fromJson).destination | default "" -}}
{{- if hasPrefix "s3://" $destination -}}
{{- $endpoint := regexFind "endpoint=[^&]+" $destination | trimPrefix "endpoint=" | lower -}}
{{- $endpoint | replace "%3a" ":" | replace "%2f" "/" | default "https://s3.amazonaws.com" -}}
{{- end -}}
{{- end }}

{{/* The reason why the backup values are invalid, if they are. */}}
{{- define "wcdn.backup.problem" -}}
{{- $values := .Values.backup | default dict -}}
{{- $destination := $values.destination | default "" -}}
{{- if not $destination -}}
{{- if include "wcdn.backup.needsChoice" . -}}
backup.destination is empty, and only the database has the names and keys of uploaded files; set it to s3://BUCKET/PREFIX or a directory, or to none if you want no automatic backups
{{- end -}}
{{- else if include "wcdn.backup.isDeclined" . -}}
{{- else if hasPrefix "/" $destination -}}
{{- $directory := printf "%s/" (clean $destination | trimSuffix "/") -}}
{{- $isMounted := $values.existingClaim -}}
{{- range .Values.controlPlane.extraVolumeMounts -}}
{{- if hasPrefix (printf "%s/" (clean .mountPath)) $directory }}{{ $isMounted = true }}{{ end -}}
{{- end -}}
{{- $overlap := "" -}}
{{- range list "/etc/" "/run/" "/tmp/" "/usr/" "/var/lib/wcdn/" "/var/spool/wcdn/" -}}
{{- if or (hasPrefix . $directory) (hasPrefix $directory .) }}{{ $overlap = . }}{{ end -}}
{{- end -}}
{{- if $overlap -}}
backup.destination is {{ $destination }}, which overlaps the pod's own {{ $overlap }}; use another directory, such as /backup
{{- else if not $isMounted -}}
backup.destination is the directory {{ $destination }}, but no volume is mounted there; set backup.existingClaim to a claim whose storage outlives this cluster
{{- end -}}
{{- else if regexMatch "://[^/?&]*@" $destination -}}
backup.destination contains credentials; put them in the Secret named by backup.existingSecret
{{- else if not (hasPrefix "s3://" $destination) -}}
backup.destination is {{ $destination }}; use an absolute directory, none, or s3://BUCKET/PREFIX?endpoint=https://s3.example.com&region=REGION
{{- else if $values.existingClaim -}}
backup.existingClaim is set, but backup.destination is a bucket; remove the claim, or use a directory such as /backup
{{- end -}}
{{- end }}
