{{/* What things are called, and by which labels they are found. `part` is edge, control-plane or valkey. */}}

{{- define "wcdn.fullname" -}}
{{- $name := .Values.nameOverride | default .Chart.Name -}}
{{- $own := contains $name .Release.Name | ternary .Release.Name (printf "%s-%s" .Release.Name $name) -}}
{{- .Values.fullnameOverride | default $own | trunc 36 | trimSuffix "-" -}}
{{- end }}

{{- define "wcdn.part" -}}
{{- printf "%s-%s" (include "wcdn.fullname" .root) .part -}}
{{- end }}

{{/* A service in this cluster, as others call it. */}}
{{- define "wcdn.host" -}}
{{- printf "%s.%s.svc" (include "wcdn.part" .) .root.Release.Namespace -}}
{{- end }}

{{- define "wcdn.selector" -}}
app.kubernetes.io/name: {{ .root.Values.nameOverride | default .root.Chart.Name }}
app.kubernetes.io/instance: {{ .root.Release.Name }}
app.kubernetes.io/component: {{ .part }}
{{- end }}

{{- define "wcdn.labels" -}}
{{ include "wcdn.selector" . }}
app.kubernetes.io/version: {{ .root.Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .root.Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .root.Chart.Name .root.Chart.Version | replace "+" "_" }}
{{- with .root.Values.commonLabels }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{/* One of our images. With a digest that is what counts, and the tag is for readers. */}}
{{- define "wcdn.image" -}}
{{- $image := .root.Values.image -}}
{{- $digest := dig "digests" (eq .name "wcdn-node" | ternary "edge" "controlPlane") "" $image -}}
{{- range list ($image.registry | default (.root.Values.global | default dict).imageRegistry) $image.repository | compact -}}
{{- trimSuffix "/" . }}/
{{- end }}{{ .name }}:{{ $image.tag | default .root.Chart.AppVersion -}}
{{- with $digest }}@{{ . }}{{ end -}}
{{- end }}

{{/* A third-party image. global.imageRegistry replaces Docker Hub. */}}
{{- define "wcdn.image.mirrored" -}}
{{- $registry := (.root.Values.global | default dict).imageRegistry | default "docker.io" | trimSuffix "/" -}}
{{- regexReplaceAllLiteral "^docker\\.io/" .image (print $registry "/") -}}
{{- end }}

{{- define "wcdn.keys" -}}
{{- .Values.keys.existingSecret | default (printf "%s-keys" (include "wcdn.fullname" .)) -}}
{{- end }}

{{/*
The secret with the control planes' certificate and the authority that signed it. Charts before this one put it among the keys
they made, where it stays: edges of other regions may believe that authority.
*/}}
{{- define "wcdn.controlPlane.certificate" -}}
{{- $keys := include "wcdn.keys" . -}}
{{- $isAmongKeys := or .Values.keys.existingSecret (lookup "v1" "Secret" .Release.Namespace $keys | dig "data" "tls.crt" "") -}}
{{- $own := printf "%s-tls" (include "wcdn.part" (dict "root" . "part" "control-plane")) -}}
{{- .Values.controlPlane.tls.existingSecret | default (empty $isAmongKeys | ternary $own $keys) -}}
{{- end }}
