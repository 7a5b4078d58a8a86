{{/* Where edges find control planes, and what those are told. */}}

{{/* A name with the address of each of this region's. */}}
{{- define "wcdn.controlPlane.host" -}}
{{- printf "%s-nodes.%s.svc" (include "wcdn.part" (dict "root" . "part" "control-plane")) .Release.Namespace -}}
{{- end }}

{{- define "wcdn.controlPlane.endpoints" -}}
{{- $all := .Values.controlPlane.endpoints -}}
{{- if .Values.controlPlane.enabled -}}
{{- $scheme := .Values.controlPlane.tls.enabled | ternary "https" "http" -}}
{{- /* DNS caches keep a replaced pod's address for up to 30 s, but the ClusterIP does not change. Edges keep one session. */ -}}
{{- $service := include "wcdn.host" (dict "root" . "part" "control-plane") -}}
{{- $own := list (printf "%s://%s:4501" $scheme (include "wcdn.controlPlane.host" .)) (printf "%s://%s:4501" $scheme $service) -}}
{{- /* Edges reject a duplicate, and the operator may have listed these URLs too. */ -}}
{{- range $own }}{{ $all = without ($all | default list) . (print . "/") }}{{ end -}}
{{- $all = concat $own $all -}}
{{- end -}}
{{- toJson $all -}}
{{- end }}

{{/* Whether edges need the authority that signs the certificates of control planes. */}}
{{- define "wcdn.controlPlane.isEncrypted" -}}
{{- if contains "https://" (include "wcdn.controlPlane.endpoints" .) }}yes{{ end -}}
{{- end }}

{{/* MiB of the largest file that is taken in, and one more for whoever has to let it through. */}}
{{- define "wcdn.controlPlane.largestFile" -}}
{{- add1 (include "wcdn.mebibytes" (include "wcdn.controlPlane.largestSetting" . | fromJson).size | int64) -}}
{{- end }}

{{/* uploads.part_size in MiB; empty if files are not split. */}}
{{- define "wcdn.controlPlane.partSize" -}}
{{- with include "wcdn.mebibytes" (dig "uploads" "part_size" 0 .Values.controlPlane.config) | int64 }}{{ . }}{{ end -}}
{{- end }}

{{/* The publisher's body limit in MiB. Renewals send older files whole, so enabling splitting never lowers it; storing.max_blob can. */}}
{{- define "wcdn.controlPlane.largestBlob" -}}
{{- with include "wcdn.controlPlane.partSize" . -}}
{{- $stated := include "wcdn.mebibytes" (dig "storing" "max_blob" 0 $.Values.controlPlane.config) | int64 -}}
{{- max 101 (add1 (int64 .)) ($stated | default (include "wcdn.controlPlane.largestFile" $ | int64)) -}}
{{- else -}}
{{- include "wcdn.controlPlane.largestFile" . -}}
{{- end -}}
{{- end }}

{{/* The `key` and `size` of the setting that allows the largest file, and whether it `isSet` in the values. */}}
{{- define "wcdn.controlPlane.largestSetting" -}}
{{- $config := .Values.controlPlane.config -}}
{{- $file := dig "uploads" "max_file" "" $config -}}
{{- if eq (toString $file) "auto" }}{{ $file = "" }}{{ end -}}
{{- $largest := dict "key" "uploads.max_file" "size" ($file | default "100 MiB") "isSet" (not (empty $file)) -}}
{{- with and (include "wcdn.controlPlane.s3" . | fromJson).enabled (dig "s3" "max_object" "" $config) -}}
{{- if gt (include "wcdn.mebibytes" . | int64) (include "wcdn.mebibytes" $largest.size | int64) -}}
{{- $largest = dict "key" "s3.max_object" "size" . "isSet" true -}}
{{- end -}}
{{- end -}}
{{- toJson $largest -}}
{{- end }}

{{/* controlPlane.s3 and the name of the spool's claim. After `--reuse-values` from an older chart, these values are absent. */}}
{{- define "wcdn.controlPlane.s3" -}}
{{- .Values.controlPlane.s3 | default dict | toJson -}}
{{- end }}

{{- define "wcdn.controlPlane.spoolClaim" -}}
{{- dig "existingClaim" "" (.Values.controlPlane.spool | default dict) -}}
{{- end }}

{{/* Publishers, and what they want to see: the region's own before those of controlPlane.config. */}}
{{- define "wcdn.controlPlane.publishers" -}}
{{- $config := .Values.controlPlane.config -}}
{{- $own := list (dict "name" .Values.region "url" (printf "http://%s:31415" (include "wcdn.host" (dict "root" . "part" "publisher")))) -}}
{{- $token := list (dict "publisher" .Values.region "file" "/run/secrets/publisher/jwt") -}}
{{- $storing := deepCopy ($config.storing | default dict) -}}
{{- $_ := set $storing "tokens" (concat $token ($storing.tokens | default list)) -}}
{{- $balance := .Values.publisher.payers.balance | int64 -}}
{{- if and (ne $balance 6) (not (hasKey $storing "refill_frost")) -}}
{{- $_ := set $storing "refill_frost" (mul $balance 1000000000) -}}
{{- end -}}
{{- /* Other publishers may accept larger blobs than the region's own. */ -}}
{{- if not (or $config.publisher (hasKey $storing "max_blob")) -}}
{{- $_ := set $storing "max_blob" (printf "%s MiB" (include "wcdn.controlPlane.largestBlob" .)) -}}
{{- end -}}
{{- toJson (dict "publisher" (concat $own ($config.publisher | default list)) "storing" $storing) -}}
{{- end }}

{{- define "wcdn.controlPlane.config" -}}
{{- $values := .Values.controlPlane -}}
{{- $store := dict "path" "/var/lib/wcdn/control-plane.db" -}}
{{- if $values.postgres.url -}}
{{- $store = dict "url" $values.postgres.url -}}
{{- if $values.postgres.keepEpochOnFailover }}{{ $_ := set $store "keep_epoch_on_failover" true }}{{ end -}}
{{- if $values.postgres.existingSecret -}}
{{- $_ := set $store "password_file" (printf "/run/secrets/postgres/%s" $values.postgres.existingSecretKey) -}}
{{- end -}}
{{- end -}}
{{- $tls := dict -}}
{{- if $values.tls.enabled -}}
{{- $tls = dict "certificate" "/run/secrets/tls/tls.crt" "key" "/run/secrets/tls/tls.key" -}}
{{- end -}}
{{- $uploads := dict -}}
{{- if include "wcdn.controlPlane.spoolClaim" . -}}
{{- $_ := set $uploads "spool_dir" "/var/spool/wcdn/uploads" -}}
{{- else if not (or $values.postgres.url $values.persistence.existingClaim) -}}
{{- /* What Walrus does not have yet lies beside the log, and leaves it room. */ -}}
{{- $room := div (include "wcdn.mebibytes" $values.persistence.size | int64) 2 -}}
{{- $_ := set $uploads "max_spool" (printf "%d MiB" $room) -}}
{{- if lt $room 100 }}{{ $_ := set $uploads "max_file" (printf "%d MiB" $room) }}{{ end -}}
{{- end -}}
{{- /* Without tlsSecret the scheme is unknown, and an upload URL is a credential. */ -}}
{{- if and $values.ingress.enabled $values.ingress.tlsSecret -}}
{{- range $values.ingress.hosts -}}
{{- if not (or $uploads.public_url (contains "*" .)) }}{{ $_ := set $uploads "public_url" (print "https://" .) }}{{ end -}}
{{- end -}}
{{- end -}}
{{- $splits := include "wcdn.controlPlane.partSize" . -}}
{{- if .Values.scanner.enabled -}}
{{- /* The scanner receives whole files, and is sized for max_file. */ -}}
{{- if and $splits (not $uploads.max_file) }}{{ $_ := set $uploads "max_file" "100 MiB" }}{{ end -}}
{{- $_ := set $uploads "scanner" (printf "tcp://%s:3310" (include "wcdn.host" (dict "root" . "part" "scanner"))) -}}
{{- end -}}
{{- $given := deepCopy $values.config -}}
{{- /* "auto" is the same as no value, so the chart's defaults apply. */ -}}
{{- range $section, $key := dict "uploads" "max_file" "s3" "max_object" -}}
{{- if eq (dig $section $key "" $given | toString) "auto" }}{{ $_ := unset (get $given $section) $key }}{{ end -}}
{{- end -}}
{{- if .Values.publisher.enabled -}}
{{- $given = mustMergeOverwrite $given (include "wcdn.controlPlane.publishers" . | fromJson) -}}
{{- end -}}
{{- /* A new pod finds the edges at once; they would look up its address only a minute later. */ -}}
{{- $edges := printf "%s:4519" (include "wcdn.host" (dict "root" . "part" "edge-nodes")) -}}
{{- $seeds := concat (list (printf "%s:4501" (include "wcdn.controlPlane.host" .)) $edges) .Values.gossip.seeds -}}
{{- $own := dict
      "listen" (dict
        "grpc" (include "wcdn.everywhere" (dict "root" . "port" 4501 "values" $values))
        "http" (include "wcdn.everywhere" (dict "root" . "port" 4500 "values" $values))
        "admin" (include "wcdn.everywhere" (dict "root" . "port" 4600))
        "gossip" (include "wcdn.everywhere" (dict "root" . "port" 4501)))
      "gossip" (dict "region" .Values.region "seeds" $seeds)
      "tls" $tls
      "store" $store
      "cluster" (dict "key_file" "/run/secrets/wcdn/cluster.key" "signing_key_file" "/run/secrets/wcdn/signing.key" "create_keys" false)
      "keys" (dict "fixed_key_file" "/run/secrets/wcdn/api.key")
      "walrus" (dict "network" .Values.network)
      "uploads" $uploads
      "limits" (dict "replicas" (max 1 $values.replicas) "drain_delay" "5s" "drain_timeout" "10s") -}}
{{- with .Values.publicUrl }}{{ $_ := set $own "cdn" (dict "public_url" (trimSuffix "/" .)) }}{{ end -}}
{{- $s3 := include "wcdn.controlPlane.s3" . | fromJson -}}
{{- if $s3.enabled -}}
{{- $_ := set $own.listen "s3" (include "wcdn.everywhere" (dict "root" . "port" 4550 "values" $values)) -}}
{{- /* Without splitting, the publisher's memory and the temporary volume are sized for max_file. */ -}}
{{- $_ := set $own "s3" (dict "max_object" (dig "uploads" "max_file" ($uploads.max_file | default (empty $splits | ternary "100 MiB" "auto")) $given)) -}}
{{- if $s3.existingSecret }}{{ $_ := set $own.s3 "key_file" "/run/secrets/s3/s3.key" }}{{ end -}}
{{- end -}}
{{- range $volume, $_ := include "wcdn.masterKey.secrets" . | fromJson -}}
{{- $setting := printf "%s_file" (replace "-" "_" $volume) -}}
{{- $own = merge $own (dict "encryption" (dict $setting (printf "/run/secrets/%s/master.key" $volume))) -}}
{{- end -}}
{{- with include "wcdn.backup" . | fromJson -}}
{{- $_ := set $own "backup" (dict "destination" .destination) -}}
{{- if .existingSecret }}{{ $_ := set $own.backup "credentials_file" "/run/secrets/backup/backup.credentials" }}{{ end -}}
{{- end -}}
{{- if include "wcdn.backup.isDeclined" . }}{{ $_ := set $own "backup" (dict "destination" "none") }}{{ end -}}
{{- if include "wcdn.isWarmInstall" . -}}
{{- $volume := include "wcdn.bytes" (include "wcdn.edge.diskCache" . | fromJson).size | int64 -}}
{{- /* `merge` would overwrite an explicit false or 0. */ -}}
{{- $_ := set $own "sites" (dict "keep_warm" (dig "sites" "keep_warm" true $given)) -}}
{{- $allowance := dig "keep_warm" "default_allowance" (printf "%d MiB" (div $volume 10485760)) $given -}}
{{- $_ := set $own "keep_warm" (dict "default_allowance" $allowance) -}}
{{- end -}}
{{- toJson (merge $given $own) -}}
{{- end }}
