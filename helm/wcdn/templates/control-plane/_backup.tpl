{{/* The backup values, or none without a destination. After `--reuse-values` from an older chart, `backup` is absent. */}}
{{- define "wcdn.backup" -}}
{{- $values := .Values.backup | default dict -}}
{{- if and .Values.controlPlane.enabled $values.destination }}{{ toJson $values }}{{ else }}{}{{ end -}}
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
{{- if hasPrefix "/" $destination -}}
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
{{- else if and $destination (not (hasPrefix "s3://" $destination)) -}}
backup.destination is {{ $destination }}; use an absolute directory, or s3://BUCKET/PREFIX?endpoint=https://s3.example.com&region=REGION
{{- else if and $destination $values.existingClaim -}}
backup.existingClaim is set, but backup.destination is a bucket; remove the claim, or use a directory such as /backup
{{- end -}}
{{- end }}
