{{/* Ways in and out that pods need, for network policies. */}}

{{/* TCP ports of URLs and of host:port, as JSON. */}}
{{- define "wcdn.ports" -}}
{{- $known := dict "https" 443 "http" 80 "redis" 6379 "rediss" 6379 "postgres" 5432 "postgresql" 5432 -}}
{{- $ports := list -}}
{{- range . -}}
{{- $scheme := regexFind "^[a-z]+" . -}}
{{- $authority := regexReplaceAll "^[a-z]+://([^/?]*@)?" . "" | regexFind "^[^/?]*" -}}
{{- range splitList "," $authority -}}
{{- $port := regexFind ":[0-9]+$" . | trimPrefix ":" | default (get $known $scheme) -}}
{{- with int $port }}{{ $ports = append $ports . }}{{ end -}}
{{- end -}}
{{- end -}}
{{- $ports | uniq | toJson -}}
{{- end }}

{{/*
Names, and everything in the internet, since storage nodes and aggregators stand at any port of any address. Not what is
private, nor the metadata of clouds.
*/}}
{{- define "wcdn.egress.public" -}}
- ports: [{port: 53, protocol: UDP}, {port: 53}, {port: 5353, protocol: UDP}, {port: 5353}]
- to:
    - ipBlock:
        cidr: 0.0.0.0/0
        except: [10.0.0.0/8, 100.64.0.0/10, 169.254.0.0/16, 172.16.0.0/12, 192.168.0.0/16]
    - ipBlock: {cidr: "::/0", except: ["fc00::/7", "fe80::/10"]}
{{- with .root.Values.networkPolicy.extraEgress }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{/* The same, nodes of this release, gossip, and `urls` wherever they are. */}}
{{- define "wcdn.egress" -}}
{{ include "wcdn.egress.public" . }}
- to:
    - podSelector:
        matchLabels:
          app.kubernetes.io/instance: {{ .root.Release.Name }}
{{- $ports := include "wcdn.ports" .urls | fromJsonArray }}
- to:
    {{- include "wcdn.egress.anywhere" . | nindent 4 }}
  ports:
    - {port: 1024, endPort: 65535, protocol: UDP}
    {{- range $ports }}
    - {port: {{ . }}}
    {{- end }}
{{- end }}

{{/* Every destination except link-local addresses. Cilium never matches a pod by ipBlock, so pods need their own entry. */}}
{{- define "wcdn.egress.anywhere" -}}
- ipBlock: {cidr: 0.0.0.0/0, except: [169.254.0.0/16]}
- ipBlock: {cidr: "::/0", except: ["fe80::/10"]}
- namespaceSelector: {}
{{- end }}

{{- define "wcdn.from" -}}
- podSelector:
    matchLabels:
      {{- include "wcdn.selector" . | nindent 6 }}
{{- end }}
