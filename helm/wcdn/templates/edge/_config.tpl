{{/* What an edge is told: by the chart, and under the same names by edge.config. */}}
{{- define "wcdn.edge.config" -}}
{{- $values := .Values.edge -}}
{{- $at := dict "root" . "part" "edge" -}}
{{- $listen := dict
      "edge" (include "wcdn.everywhere" (dict "root" . "port" 4510 "values" $values))
      "admin" (include "wcdn.everywhere" (dict "root" . "port" 4511))
      "peer" (include "wcdn.everywhere" (dict "root" . "port" 4513)) -}}
{{- $tls := dict -}}
{{- if include "wcdn.edge.tls" . -}}
{{- $_ := set $listen "tls" (include "wcdn.everywhere" (dict "root" . "port" 4543 "values" $values)) -}}
{{- if $values.tls.acme -}}
{{- $tls = dict "acme" $values.tls.acme -}}
{{- else if or $values.tls.existingSecret $values.tls.issuer -}}
{{- $tls = dict "certificate" "/run/secrets/tls/tls.crt" "key" "/run/secrets/tls/tls.key" -}}
{{- end -}}
{{- if $values.tls.sitesSecret -}}
{{- $tls = merge $tls (dict "sites_certificate" "/run/secrets/sites-tls/tls.crt" "sites_key" "/run/secrets/sites-tls/tls.key") -}}
{{- end -}}
{{- end -}}
{{- $endpoints := include "wcdn.controlPlane.endpoints" . | fromJsonArray -}}
{{- $control := dict "endpoints" $endpoints -}}
{{- if include "wcdn.controlPlane.isEncrypted" . -}}
{{- $_ := set $control "ca_file" "/run/secrets/control-plane/ca.crt" -}}
{{- end -}}
{{- $seeds := list (printf "%s-nodes.%s.svc:4519" (include "wcdn.part" $at) .Release.Namespace) -}}
{{- if .Values.controlPlane.enabled -}}
{{- $seeds = append $seeds (printf "%s:4501" (include "wcdn.controlPlane.host" .)) -}}
{{- end -}}
{{- $node := dict "region" .Values.region "state_dir" "/var/lib/wcdn" -}}
{{- with include "wcdn.edge.url" . -}}
{{- $_ := set $node "url" . -}}
{{- end -}}
{{- $memory := include "wcdn.edge.memory.plan" . | fromJson -}}
{{- $cache := dict "memory" (printf "%d MiB" (int64 $memory.cache)) -}}
{{- if include "wcdn.edge.diskCache" . | fromJson -}}
{{- $_ := set $cache "disk" (include "wcdn.edge.diskCache.config" . | fromJson) -}}
{{- end -}}
{{- $own := dict
      "node" $node
      "listen" $listen
      "tls" $tls
      "walrus" (dict "network" .Values.network)
      "cache" $cache
      "redis" (include "wcdn.redis.config" . | fromJson)
      "cluster" (dict "key_file" "/run/secrets/wcdn/cluster.key")
      "control" $control
      "gossip" (dict "listen" (include "wcdn.everywhere" (dict "root" . "port" 4519)) "seeds" (concat $seeds .Values.gossip.seeds))
      "limits" (dict "drain_delay" (printf "%vs" $values.drain.delay) "drain_timeout" (printf "%vs" $values.drain.timeout)) -}}
{{- with include "wcdn.edge.regionFills" . | fromJson -}}
{{- $address := include "wcdn.everywhere" (dict "root" $ "port" 4515 "values" $values) -}}
{{- $_ := set $own "region_fills" (dict "listen" $address "regions" .regions) -}}
{{- end -}}
{{- /* Kubernetes may kill the whole container at its limit, so a worker must reach its own limit first. */ -}}
{{- if lt (int64 $memory.worker) 512 -}}
{{- $_ := set $own "images" (dict "worker_memory" (printf "%d MiB" (int64 $memory.worker))) -}}
{{- end -}}
{{- toJson (merge (deepCopy $values.config) $own) -}}
{{- end }}

{{/* Where viewers reach the region, as far as values tell. A name with a star is that of no one place. */}}
{{- define "wcdn.edge.url" -}}
{{- $values := .Values.edge -}}
{{- $scheme := "https" -}}
{{- $port := "" -}}
{{- $names := list -}}
{{- if $values.ingress.enabled -}}
{{- $names = $values.ingress.hosts -}}
{{- $scheme = $values.ingress.tlsSecret | empty | ternary "http" "https" -}}
{{- else if or $values.tls.existingSecret $values.tls.issuer $values.tls.acme -}}
{{- $names = $values.tls.names -}}
{{- with $values.tls.acme }}{{ $names = .names }}{{ end -}}
{{- $port = eq (int $values.service.ports.https) 443 | ternary "" (printf ":%v" $values.service.ports.https) -}}
{{- end -}}
{{- $url := $values.url | default "" -}}
{{- range $names -}}
{{- if not (or $url (contains "*" .)) }}{{ $url = printf "%s://%s%s" $scheme . $port }}{{ end -}}
{{- end -}}
{{- $url -}}
{{- end }}

{{/* Whether viewers are served over TLS by the edge itself. */}}
{{- define "wcdn.edge.tls" -}}
{{- with .Values.edge.tls }}{{ if or .existingSecret .issuer .acme .sitesSecret }}yes{{ end }}{{ end -}}
{{- end }}
