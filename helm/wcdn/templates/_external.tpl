{{/*
A Service for each replica, by which other regions reach that one and no other. `ports` are those of its container; one by
UDP is opened only where there are addresses, since it is of no use unless nodes can tell it to each other.
`{replica}` in an annotation becomes the replica's number, which gives each Service its own DNS name.
*/}}
{{- define "wcdn.external" -}}
{{- $external := .values.external }}
{{- $name := include "wcdn.part" . }}
{{- if $external.type }}
{{- range $n := until (int .values.replicas) }}
{{- $address := "" }}
{{- range $at, $one := $external.addresses }}{{ if eq $at $n }}{{ $address = $one }}{{ end }}{{ end }}
{{- $number := $address | regexFind "[0-9]+$" }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-{{ $n }}
  labels:
    {{- include "wcdn.labels" $ | nindent 4 }}
  {{- with $external.annotations }}
  annotations:
    {{- toYaml . | replace "{replica}" (toString $n) | nindent 4 }}
  {{- end }}
spec:
  type: {{ $external.type }}
  externalTrafficPolicy: Local
  {{- if and $address (eq $external.type "LoadBalancer") }}
  loadBalancerIP: {{ $address | trimSuffix (printf ":%s" $number) | trimAll "[]" | quote }}
  {{- end }}
  selector:
    {{- include "wcdn.selector" $ | nindent 4 }}
    statefulset.kubernetes.io/pod-name: {{ $name }}-{{ $n }}
  ports:
    {{- range $port := $.ports }}
    {{- if or $address (ne $port.protocol "UDP") }}
    - name: {{ $port.name }}
      port: {{ if and $address (eq $external.type "LoadBalancer") }}{{ $number }}{{ else }}{{ $port.port }}{{ end }}
      targetPort: {{ $port.name }}
      protocol: {{ $port.protocol }}
      {{- if and $address (eq $external.type "NodePort") }}
      nodePort: {{ $number }}
      {{- end }}
    {{- end }}
    {{- end }}
{{- end }}
{{- end }}
{{- end }}
