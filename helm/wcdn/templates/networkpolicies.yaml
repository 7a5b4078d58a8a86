{{- if .Values.networkPolicy.enabled }}
{{- $edge := dict "root" . "part" "edge" }}
{{- /* Edges and control planes both contact aggregators and storage nodes, which may have private addresses. */}}
{{- $origins := dig "walrus" "storage_nodes" list .Values.edge.config }}
{{- range .Values.edge.config.origin }}{{ $origins = append $origins .url }}{{ end }}
{{- /* Control planes in the network of their machines have no labels there, and are reached by port. */}}
{{- $planes := .Values.controlPlane.hostNetwork | ternary (include "wcdn.controlPlane.endpoints" . | fromJsonArray) .Values.controlPlane.endpoints }}
{{- $urls := concat .Values.redis.urls $planes $origins (dig "ipfs" "gateways" list .Values.edge.config) }}
{{- $fills := include "wcdn.edge.regionFills" . | fromJson }}
{{- range $fills.regions }}{{ $urls = concat $urls . }}{{ end }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "wcdn.part" $edge }}
  labels:
    {{- include "wcdn.labels" $edge | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "wcdn.selector" $edge | nindent 6 }}
  policyTypes: [Ingress, Egress]
  ingress:
    # Viewers, and sealed datagrams of nodes anywhere.
    - ports: [{port: http}, {{ if include "wcdn.edge.tls" . }}{port: https}, {{ end }}{port: udp-gossip, protocol: UDP}]
    {{- if $fills }}
    # Edges of other regions, which authenticate with mutual TLS.
    - ports: [{port: tcp-fills}]
    {{- end }}
    - ports: [{port: tcp-peer}]
      from:
        {{- include "wcdn.from" $edge | nindent 8 }}
    - ports: [{port: http-admin}]
      from:
        {{- include "wcdn.from" (dict "root" . "part" "test") | nindent 8 }}
    {{- with .Values.networkPolicy.metricsFrom }}
    - ports: [{port: http-admin}]
      from: {{ toJson . }}
    {{- end }}
  egress:
    {{- include "wcdn.egress" (dict "root" . "urls" $urls) | nindent 4 }}
{{- if .Values.controlPlane.enabled }}
{{- $plane := dict "root" . "part" "control-plane" }}
{{- $config := .Values.controlPlane.config }}
{{- range concat ($config.origin | default list) ($config.publisher | default list) }}{{ $origins = append $origins .url }}{{ end }}
{{- /* Pods in the network of their machine have no labels there. */}}
{{- $isOpen := or .Values.controlPlane.external.type .Values.edge.hostNetwork }}
{{- $urls = concat $origins (list .Values.controlPlane.postgres.url (dig "limits" "redis_url" "" $config) (dig "walrus" "full_node" "" $config) (dig "walrus" "archive" "" $config)) | compact }}
{{- range dig "walrus_sites" "full_nodes" list $config }}{{ $urls = append $urls .url }}{{ end }}
{{- $urls = append $urls (include "wcdn.backup.endpoint" .) }}
{{- $urls = append $urls (dig "sso" "issuer" "" $config) }}
{{- /* The certificate authority and the DNS servers for custom domains may be private too. */}}
{{- $urls = concat $urls (list (dig "sites" "acme" "directory" "" $config)) (dig "sites" "dns_servers" list $config) | compact }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "wcdn.part" $plane }}
  labels:
    {{- include "wcdn.labels" $plane | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "wcdn.selector" $plane | nindent 6 }}
  policyTypes: [Ingress, Egress]
  ingress:
    - ports: [{port: udp-gossip, protocol: UDP}{{ if $isOpen }}, {port: grpc}{{ end }}]
    - ports: [{port: grpc}, {port: http}{{ if (include "wcdn.controlPlane.s3" . | fromJson).enabled }}, {port: http-s3}{{ end }}]
      from:
        {{- include "wcdn.from" $edge | nindent 8 }}
        {{- include "wcdn.from" (dict "root" . "part" "test") | nindent 8 }}
        {{- with .Values.networkPolicy.controlPlaneFrom }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    {{- with .Values.networkPolicy.metricsFrom }}
    - ports: [{port: http-admin}]
      from: {{ toJson . }}
    {{- end }}
  egress:
    {{- include "wcdn.egress" (dict "root" . "urls" $urls) | nindent 4 }}
{{- end }}
{{- /* What pays and what scans: control planes alone reach it. */}}
{{- range $part, $values := dict "publisher" .Values.publisher "scanner" .Values.scanner }}
{{- if $values.enabled }}
{{- $at := dict "root" $ "part" $part }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "wcdn.part" $at }}
  labels:
    {{- include "wcdn.labels" $at | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "wcdn.selector" $at | nindent 6 }}
  policyTypes: [Ingress, Egress]
  ingress:
    - ports: [{port: {{ $part }}}]
      {{- /* In the network of their machines they have no labels. */}}
      {{- if not $.Values.controlPlane.hostNetwork }}
      from:
        {{- include "wcdn.from" (dict "root" $ "part" "control-plane") | nindent 8 }}
      {{- end }}
    {{- if eq $part "publisher" }}
    {{- with $.Values.networkPolicy.metricsFrom }}
    - ports: [{port: http-admin}]
      from: {{ toJson . }}
    {{- end }}
    {{- end }}
  egress:
    {{- include "wcdn.egress.public" $at | nindent 4 }}
    {{- range include "wcdn.ports" (list $values.fullNode | compact) | fromJsonArray }}
    - to:
        {{- include "wcdn.egress.anywhere" $at | nindent 8 }}
      ports: [{port: {{ . }}}]
    {{- end }}
{{- end }}
{{- end }}
{{- if include "wcdn.valkey.isHere" . }}
{{- $valkey := dict "root" . "part" "valkey" }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "wcdn.part" $valkey }}
  labels:
    {{- include "wcdn.labels" $valkey | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "wcdn.selector" $valkey | nindent 6 }}
  policyTypes: [Ingress, Egress]
  ingress:
    {{- if .Values.edge.hostNetwork }}
    # Edges in the network of their machines have no labels there.
    - ports: [{port: tcp-redis}]
    {{- end }}
    - from:
        {{- include "wcdn.from" $edge | nindent 8 }}
        {{- include "wcdn.from" $valkey | nindent 8 }}
  egress:
    - ports: [{port: 53, protocol: UDP}, {port: 53}, {port: 5353, protocol: UDP}, {port: 5353}]
    - to:
        {{- include "wcdn.from" $valkey | nindent 8 }}
{{- end }}
{{- end }}
