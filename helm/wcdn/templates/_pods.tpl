{{/* What all pods have alike. `values` is the part's section of the values. */}}

{{- define "wcdn.pod.metadata" -}}
labels:
  {{- include "wcdn.pod.labels" . | nindent 2 }}
annotations:
  {{- with .config }}
  # Pods are replaced when their configuration changes.
  checksum/config: {{ sha256sum . }}
  {{- end }}
  kubectl.kubernetes.io/default-container: {{ .part }}
  {{- with .values.podAnnotations }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
{{- end }}

{{/* The chart's own labels win, because selectors depend on them. */}}
{{- define "wcdn.pod.labels" -}}
{{- merge (include "wcdn.labels" . | fromYaml) (.values.podLabels | default dict) (.root.Values.podLabels | default dict) | toYaml -}}
{{- end }}

{{/* No program needs privileges or the Kubernetes API. */}}
{{- define "wcdn.pod.manners" -}}
{{- with include "wcdn.serviceAccount" .root -}}
serviceAccountName: {{ . }}
# Kubernetes copies the name to this deprecated field. Unless Helm removes both, pods keep an account that was deleted.
serviceAccount: {{ . }}
{{ end -}}
automountServiceAccountToken: false
# A service called wcdn would set variables that look like configuration.
enableServiceLinks: false
{{ include "wcdn.pod.securityContext" . }}
{{- with .root.Values.image.pullSecrets }}
imagePullSecrets:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- include "wcdn.pod.place" . }}
{{- end }}

{{/* Where a part's pods go: apart from each other, as far as there is room. */}}
{{- define "wcdn.pod.place" }}
{{- if .values.hostNetwork }}
hostNetwork: true
dnsPolicy: ClusterFirstWithHostNet
{{- end }}
{{- range $key := list "priorityClassName" "nodeSelector" "tolerations" "affinity" }}
{{- with get $.values $key }}
{{ $key }}: {{ toJson . }}
{{- end }}
{{- end }}
{{- if .values.topologySpreadConstraints }}
topologySpreadConstraints:
  {{- $own := dict "labelSelector" (dict "matchLabels" (include "wcdn.selector" . | fromYaml)) }}
  {{- range .values.topologySpreadConstraints }}
  - {{ hasKey . "labelSelector" | ternary . (merge (deepCopy .) $own) | toJson }}
  {{- end }}
{{- else if not (or (eq .part "test") (eq (.values.kind | default "") "DaemonSet")) }}
topologySpreadConstraints:
  {{- range $key := list "topology.kubernetes.io/zone" "kubernetes.io/hostname" }}
  - topologyKey: {{ $key }}
    maxSkew: 1
    whenUnsatisfiable: ScheduleAnyway
    labelSelector:
      matchLabels:
        {{- include "wcdn.selector" $ | nindent 8 }}
  {{- end }}
{{- end }}
{{- end }}

{{/* Resources of hook containers. A ResourceQuota may require a CPU limit, so the default has that of the workload, or of the edges. */}}
{{- define "wcdn.hook.resources" -}}
{{- $default := dict "requests" (dict "cpu" "50m" "memory" "64Mi") "limits" (dict "memory" "128Mi") -}}
{{- with (.values.resources | default .root.Values.edge.resources).limits.cpu -}}
{{- $_ := set $default.limits "cpu" . -}}
{{- /* A request must not exceed its limit. */ -}}
{{- $millicores := mulf (toString . | trimSuffix "m") (toString . | hasSuffix "m" | ternary 1 1000) -}}
{{- if lt $millicores 50.0 }}{{ $_ := set $default.requests "cpu" . }}{{ end -}}
{{- end -}}
resources: {{ (.root.Values.configCheck | default dict).resources | default $default | toJson }}
{{- end }}

{{/*
The admin port tells how a process is. That it lives does not depend on anything but itself; it is ready until it is told to
stop, whatever befalls control planes, Redis and origins.

It is probed while it drains, too, and once it has failed often enough nobody is led to it any more: not even those whom a
balancer sends that has not noticed. So that comes after `delay`, the seconds in which it still takes connections.
*/}}
{{- define "wcdn.container.probes" -}}
startupProbe:
  httpGet: {path: /livez, port: http-admin}
  periodSeconds: 2
  timeoutSeconds: 2
  failureThreshold: 60
livenessProbe:
  httpGet: {path: /livez, port: http-admin}
  periodSeconds: 10
  timeoutSeconds: 5
  failureThreshold: 6
readinessProbe:
  httpGet: {path: /readyz, port: http-admin}
  periodSeconds: 5
  timeoutSeconds: 2
  failureThreshold: {{ add (div (add .delay 4) 5) 2 }}
{{- end }}

{{/* Its name, and where others reach it: the gossip port is `port`. Variables go before the file. */}}
{{- define "wcdn.container.identity" -}}
{{- $six := eq .root.Values.ipFamily "IPv6" -}}
- name: POD_NAME
  valueFrom: {fieldRef: {fieldPath: metadata.name}}
- name: POD_IP
  valueFrom: {fieldRef: {fieldPath: status.podIP}}
{{- if eq (.values.kind | default "StatefulSet") "StatefulSet" }}
- name: POD_INDEX
  valueFrom: {fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}}
{{- else if eq .values.kind "DaemonSet" }}
- name: MACHINE
  valueFrom: {fieldRef: {fieldPath: spec.nodeName}}
{{- end }}
- name: WCDN_CONFIG
  value: /etc/wcdn/{{ .values.external.addresses | empty | ternary (printf "%s.toml" .part) "$(POD_NAME).toml" }}
{{- with .values.logLevel | default .root.Values.logLevel }}
- name: WCDN_LOG
  value: {{ quote . }}
{{- end }}
{{- if not .values.external.addresses }}
- name: WCDN_GOSSIP__ADVERTISE
  value: {{ printf ($six | ternary "[$(POD_IP)]:%v" "$(POD_IP):%v") .port | quote }}
{{- end }}
{{- if .values.hostNetwork }}
# The machine's own address, not all that it has: this port is not for everybody.
- name: WCDN_LISTEN__ADMIN
  value: {{ printf ($six | ternary "[$(POD_IP)]:%v" "$(POD_IP):%v") .admin | quote }}
{{- end }}
{{- end }}

{{/* `0.0.0.0:4510`, or `[::]:4510`, which takes IPv4 as well. `values` are given for ports whose service may have both. */}}
{{- define "wcdn.everywhere" -}}
{{- $service := .values | default dict -}}
{{- $isDual := or (contains "DualStack" ($service.ipFamilyPolicy | default "")) (has "IPv6" ($service.ipFamilies | default list)) -}}
{{- printf "%s:%v" (or $isDual (eq .root.Values.ipFamily "IPv6") | ternary "[::]" "0.0.0.0") .port -}}
{{- end }}

{{/* Which addresses the service has by which a part is called. */}}
{{- define "wcdn.families" }}
{{- range $key := list "ipFamilyPolicy" "ipFamilies" }}
{{- with get $.values $key }}
  {{ $key }}: {{ toJson . }}
{{- end }}
{{- end }}
{{- end }}

{{/* The files that a part reads: one, or one for each replica where each has an address of its own. */}}
{{- define "wcdn.configs" -}}
{{- if .values.external.addresses }}
{{- range $n, $address := .values.external.addresses }}
{{- $table := deepCopy $.table }}
{{- $_ := set $table.gossip "advertise" $address }}
{{ include "wcdn.part" $ }}-{{ $n }}.toml: |
  {{- include "wcdn.toml" (dict "table" $table) | trim | nindent 2 }}
{{- end }}
{{- else }}
{{ .part }}.toml: |
  {{- include "wcdn.toml" (dict "table" .table) | trim | nindent 2 }}
{{- end }}
{{- end }}
