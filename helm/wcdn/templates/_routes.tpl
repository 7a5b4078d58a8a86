{{/* An Ingress before the service of a part. `annotations` are those that it needs, unless the values say otherwise. */}}
{{- define "wcdn.ingress" -}}
{{- $ingress := .values.ingress }}
{{- $s3Hosts := .s3Hosts | default list }}
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: {{ include "wcdn.part" . }}
  labels:
    {{- include "wcdn.labels" . | nindent 4 }}
  {{- with merge (deepCopy $ingress.annotations) (.annotations | default dict) }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- with $ingress.className }}
  ingressClassName: {{ . }}
  {{- end }}
  {{- with $ingress.tlsSecret }}
  tls: [{secretName: {{ . }}, hosts: {{ toJson (concat $ingress.hosts $s3Hosts) }}}]
  {{- end }}
  rules:
    {{- range concat $ingress.hosts $s3Hosts }}
    - host: {{ . | quote }}
      http:
        paths:
          - path: /
            pathType: Prefix
            backend: {service: {name: {{ include "wcdn.part" $ }}, port: {name: {{ has . $s3Hosts | ternary "http-s3" "http" }}}}}
    {{- end }}
{{- end }}

{{/* A route of the Gateway API to a port of a part's service. */}}
{{- define "wcdn.route" -}}
apiVersion: gateway.networking.k8s.io/v1
kind: {{ .kind }}
metadata:
  name: {{ include "wcdn.part" . }}{{ .suffix | default "" }}
  labels:
    {{- include "wcdn.labels" . | nindent 4 }}
spec:
  parentRefs: {{ toJson .values.gateway.parentRefs }}
  {{- with .hostnames }}
  hostnames: {{ toJson . }}
  {{- end }}
  rules:
    - backendRefs: [{name: {{ include "wcdn.part" . }}, port: {{ .port }}}]
      {{- /* Envoy Gateway aborts responses after 15 s, while other gateways, such as GKE's, reject a route with timeouts. */}}
      {{- $timeouts := .values.gateway.timeouts }}
      {{- if and (not (kindIs "map" $timeouts)) (.root.Capabilities.APIVersions.Has "gateway.envoyproxy.io/v1alpha1") }}
      {{- $timeouts = dict "request" "0s" }}
      {{- end }}
      {{- /* A GRPCRoute has no timeouts field. */}}
      {{- with and (eq .kind "HTTPRoute") $timeouts }}
      timeouts: {{ toJson . }}
      {{- end }}
{{- end }}
