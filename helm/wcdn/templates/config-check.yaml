{{- /*
Jobs that run `--check-config` with the new image and values before Helm changes anything else. Running pods share a ConfigMap
with their replacements, so an invalid value would otherwise stop every container that restarts.

Each Job is derived from the rendered workload, so that it has the same variables and files.
*/}}
{{- $parts := dict }}
{{- if dig "enabled" true (.Values.configCheck | default dict) }}
{{- $_ := set $parts "edge" .Values.edge }}
{{- if .Values.controlPlane.enabled }}{{ $_ := set $parts "control-plane" .Values.controlPlane }}{{ end }}
{{- end }}

{{- /* Helm applies extraObjects after the hooks, so the check cannot rely on anything that they name. */}}
{{- $later := include (print .Template.BasePath "/extra.yaml") . }}
{{- range .Values.image.pullSecrets }}
{{- /* On a first install, a parent chart may also create the Secret after the hooks. */}}
{{- $mayComeLater := or $.Release.IsInstall (include "wcdn.isNamedIn" (list .name $later)) }}
{{- if and $mayComeLater (not (lookup "v1" "Secret" $.Release.Namespace .name)) }}{{ $parts = dict }}{{ end }}
{{- end }}

{{- /* Secrets that earlier hooks create. */}}
{{- $generated := list }}
{{- if not .Values.keys.existingSecret }}
{{- $generated = append $generated (include "wcdn.keys" .) }}
{{- if not .Values.controlPlane.tls.existingSecret }}{{ $generated = append $generated (include "wcdn.controlPlane.certificate" .) }}{{ end }}
{{- end }}
{{- if include "wcdn.masterKey.isGenerated" . }}{{ $generated = append $generated (include "wcdn.masterKey.defaultName" .) }}{{ end }}
{{- if not .Values.publisher.token.existingSecret }}{{ $generated = append $generated (include "wcdn.publisher.token" .) }}{{ end }}

{{- range $part, $values := $parts }}
{{- $name := include "wcdn.part" (dict "root" $ "part" $part) }}
{{- $at := dict "root" $ "part" "config-check" "values" $values }}
{{- $pod := (include (printf "%s/%s/workload.yaml" $.Template.BasePath $part) $ | fromYaml).spec.template.spec }}
{{- $files := (include (printf "%s/%s/configmap.yaml" $.Template.BasePath $part) $ | fromYaml).data }}
{{- $file := keys $files | sortAlpha | first }}
{{- $container := first $pod.containers }}

{{- /* Secret files are checked only if all of them are available now. Injectors and other containers may write some. */}}
{{- $skipSecrets := or $values.podAnnotations $values.extraInitContainers $values.extraContainers }}
{{- $volumes := list }}
{{- range $pod.volumes }}
{{- $source := .secret | default .configMap }}
{{- if eq .name "config" }}
{{- $item := dict "path" $file "fieldRef" (dict "fieldPath" "metadata.annotations['wcdn/config']") }}
{{- $volumes = append $volumes (dict "name" .name "downwardAPI" (dict "items" (list $item))) }}
{{- else if $source }}
{{- $object := $source.secretName | default $source.name }}
{{- $exists := or (has $object $generated) (lookup "v1" (empty .secret | ternary "ConfigMap" "Secret") $.Release.Namespace $object) }}
{{- if or (not $exists) (include "wcdn.isNamedIn" (list $object $later)) }}{{ $skipSecrets = true }}{{ end }}
{{- $_ := set $source "optional" true }}
{{- $volumes = append $volumes . }}
{{- else if not (has .name (list "state" "tmp" "disk-cache" "upload-spool" "backup-destination")) }}
{{- $skipSecrets = true }}
{{- end }}
{{- end }}
{{- $mounts := list }}
{{- range $mount := $container.volumeMounts }}
{{- range $volumes }}{{ if eq .name $mount.name }}{{ $mounts = append $mounts $mount }}{{ end }}{{ end }}
{{- end }}

{{- /* The check runs as the first replica. */}}
{{- $fixed := dict "POD_NAME" (printf "%s-0" $name) "POD_INDEX" "0" }}
{{- $config := get $files $file }}
{{- $env := list }}
{{- if $skipSecrets }}
{{- $env = list (dict "name" "WCDN_SKIP_SECRETS" "value" "true") }}
{{- if and (eq $part "control-plane") (include "wcdn.masterKey.isDue" $) }}
{{- $env = append $env (dict "name" "WCDN_CHECK_MASTER_KEY" "value" "true") }}
{{- end }}
{{- /* Any valid public key will do: this one is from the test vectors of RFC 8032. */}}
{{- $_ := set $fixed "ISSUER_KEY" "d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a" }}
{{- $config = regexReplaceAll "(?m)^committee_file = .*$" $config "" }}
{{- end }}
{{- range $container.env }}
{{- with .valueFrom }}{{ with .secretKeyRef | default .configMapKeyRef }}{{ $_ := set . "optional" true }}{{ end }}{{ end }}
{{- $env = append $env (hasKey $fixed .name | ternary (dict "name" .name "value" (get $fixed .name)) .) }}
{{- end }}
{{- range $container.envFrom }}{{ $_ := set (.secretRef | default .configMapRef) "optional" true }}{{ end }}
{{- $template := include "wcdn.configCheck.pod" (dict "at" $at "pod" $pod "container" $container "config" $config "env" $env "mounts" $mounts "volumes" $volumes) }}

{{- /* A Job's pod template is immutable, and `helm template` always renders revision 1, so the name includes a hash. */}}
{{- $suffix := printf "-%s-check-%d-%s" $part $.Release.Revision (sha256sum $template | trunc 8) }}
---
apiVersion: batch/v1
kind: Job
metadata:
  # Each revision has its own Job, so that an automatic rollback does not delete the log of the failed check.
  name: {{ include "wcdn.fullname" $ | trunc (sub 63 (len $suffix) | int) | trimAll "-." }}{{ $suffix }}
  labels:
    {{- include "wcdn.labels" $at | nindent 4 }}
  annotations:
    helm.sh/hook: pre-install,pre-upgrade,pre-rollback
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  activeDeadlineSeconds: 900
  ttlSecondsAfterFinished: 3600
  template:
    {{- $template | nindent 4 }}
{{- end }}

{{- /* The pod template of a check Job. */}}
{{- define "wcdn.configCheck.pod" -}}
metadata:
  labels:
    {{- include "wcdn.pod.labels" .at | nindent 4 }}
  annotations:
    # A service mesh's sidecar would keep the Job from completing.
    sidecar.istio.io/inject: "false"
    linkerd.io/inject: disabled
    wcdn/config: {{ toJson .config }}
spec:
  restartPolicy: Never
  {{- pick .pod "automountServiceAccountToken" "enableServiceLinks" "securityContext" "imagePullSecrets" "nodeSelector" "tolerations" | toYaml | nindent 2 }}
  {{- with dig "affinity" "nodeAffinity" "" .pod }}
  affinity: {nodeAffinity: {{ toJson . }}}
  {{- end }}
  {{- /* An account that the chart creates may not exist yet. */}}
  {{- if and .pod.serviceAccountName (lookup "v1" "ServiceAccount" .at.root.Release.Namespace (.pod.serviceAccountName | default "default")) }}
  serviceAccountName: {{ .pod.serviceAccountName }}
  {{- end }}
  containers:
    - name: check
      {{- pick .container "image" "imagePullPolicy" "securityContext" "envFrom" | toYaml | nindent 6 }}
      args: [--check-config]
      terminationMessagePolicy: FallbackToLogsOnError
      env: {{ toJson .env }}
      volumeMounts: {{ toJson .mounts }}
      {{- include "wcdn.hook.resources" .at | nindent 6 }}
  volumes: {{ toJson .volumes }}
{{- end }}

{{- /* Whether a name appears as a YAML value in a text. Takes the list (name, text). */}}
{{- define "wcdn.isNamedIn" -}}
{{- if regexMatch (printf "(?m): ['\"]?%s['\"]?$" (first . | regexQuoteMeta)) (last .) }}yes{{ end -}}
{{- end }}
