{{- /* What a schema cannot say: values that do not fit each other. All that is wrong is told at once. */}}
{{- $edge := .Values.edge }}
{{- $plane := .Values.controlPlane }}
{{- $wrong := list }}

{{- if not .Values.region }}
{{- $wrong = append $wrong "region is empty; set the name of this region, for example --set region=us-west" }}
{{- end }}

{{- if not $plane.enabled }}
{{- if not $plane.endpoints }}
{{- $wrong = append $wrong "controlPlane.enabled is false, and controlPlane.endpoints is empty; list the control planes of other regions, such as https://control-eu-west.example.com:4501" }}
{{- end }}
{{- if not .Values.keys.existingSecret }}
{{- $wrong = append $wrong "controlPlane.enabled is false, and keys.existingSecret is empty; this region needs the same keys as the control plane's region, so generate the Secret with helm/regions" }}
{{- end }}
{{- end }}
{{- if and (gt (int $plane.replicas) 1) (not $plane.postgres.url) }}
{{- $wrong = append $wrong (printf "controlPlane.replicas is %v, and controlPlane.postgres.url is empty; SQLite supports only one control plane, so set a PostgreSQL URL or use 1 replica" $plane.replicas) }}
{{- end }}
{{- if and $plane.external.type (not $plane.tls.enabled) }}
{{- $wrong = append $wrong (printf "controlPlane.external.type is %s without controlPlane.tls.enabled; enable TLS, or edges would send their credentials unencrypted" $plane.external.type) }}
{{- end }}

{{- /* The certificate of control planes: without it pods wait for a secret, or for what it lacks. */}}
{{- if include "wcdn.controlPlane.isEncrypted" . }}
{{- $secret := include "wcdn.controlPlane.certificate" . }}
{{- $serves := and $plane.enabled $plane.tls.enabled }}
{{- $kept := lookup "v1" "Secret" .Release.Namespace $secret }}
{{- $lacks := list }}
{{- range $file := $serves | ternary (list "ca.crt" "tls.crt" "tls.key") (list "ca.crt") }}
{{- if not (dig "data" $file "" $kept) }}{{ $lacks = append $lacks $file }}{{ end }}
{{- end }}
{{- if and $kept $lacks }}
{{- $wrong = append $wrong (printf "the Secret %s has no %s, which control plane TLS requires; add them with helm/regions, or set controlPlane.tls.existingSecret to a Secret that contains them" $secret (join ", " $lacks)) }}
{{- end }}
{{- if not (or $serves $plane.tls.existingSecret .Values.keys.existingSecret) }}
{{- $wrong = append $wrong "controlPlane.endpoints has an https:// URL, and keys.existingSecret is empty; this region needs the keys and CA certificate of the other regions, so generate the Secret with helm/regions" }}
{{- end }}
{{- end }}

{{- /* The region is part of edges' names, and a node refuses what another one has kept. */}}
{{- $name := include "wcdn.part" (dict "root" . "part" "edge") }}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- $claimed := dict }}
{{- range dig "spec" "volumeClaimTemplates" list $running }}{{ $_ := set $claimed .metadata.name .spec }}{{ end }}
{{- if $claimed.state }}
{{- range (index $running.spec.template.spec.containers 0).env }}
{{- $was := .value | default "" | trimSuffix "-$(POD_INDEX)" }}
{{- if and (eq .name "WCDN_NODE__ID") (ne $was $.Values.region) }}
{{- $claims := printf "kubectl --namespace %s delete pvc --selector app.kubernetes.io/instance=%s,app.kubernetes.io/component=edge" $.Release.Namespace $.Release.Name }}
{{- $wrong = append $wrong (printf "region is %s, but the edge volumes belong to region %s; to change the region, run helm uninstall, then %s, and install again" $.Values.region $was $claims) }}
{{- end }}
{{- end }}
{{- end }}

{{- /* Kubernetes refuses other volumes for a StatefulSet, but only when the rest of the release has been changed. */}}
{{- range $part, $isKept := dict "edge" $edge.persistence.enabled "publisher" true "scanner" true }}
{{- $values := get $.Values $part }}
{{- $set := include "wcdn.part" (dict "root" $ "part" $part) }}
{{- if or $values.enabled (eq ($values.kind | default "") "StatefulSet") }}
{{- with lookup "apps/v1" "StatefulSet" $.Release.Namespace $set }}
{{- $was := list }}
{{- range .spec.volumeClaimTemplates }}
{{- if ne .metadata.name "disk-cache" }}
{{- $was = list (include "wcdn.bytes" .spec.resources.requests.storage) (.spec.storageClassName | default "") (first .spec.accessModes) }}
{{- end }}
{{- end }}
{{- $is := list (include "wcdn.bytes" $values.persistence.size) ($values.persistence.storageClass | default "") ($values.persistence.accessMode | default "ReadWriteOnce") }}
{{- if not (deepEqual $was (empty $isKept | ternary (list) $is)) }}
{{- $wrong = append $wrong (printf "%s.persistence has changed, but the volume settings of a StatefulSet are immutable; run kubectl --namespace %s delete statefulset %s --cascade=orphan, which keeps the pods and volumes, then upgrade again" $part $.Release.Namespace $set) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- /* The disk cache. */}}
{{- $disk := include "wcdn.edge.diskCache" . | fromJson }}
{{- if and $running (eq $edge.kind "StatefulSet") }}
{{- $was := list }}
{{- with get $claimed "disk-cache" }}{{ $was = list (include "wcdn.bytes" .resources.requests.storage) (.storageClassName | default "") }}{{ end }}
{{- $is := list }}
{{- with $disk }}{{ $is = list (include "wcdn.bytes" .size) .storageClass }}{{ end }}
{{- if not (deepEqual $was $is) }}
{{- $wrong = append $wrong (printf "edge.diskCache has changed, but the volume settings of a StatefulSet are immutable; run kubectl --namespace %s delete statefulset %s --cascade=orphan, which keeps the pods and volumes, resize any existing disk-cache claims, upgrade again, then delete the edge pods one at a time" .Release.Namespace $name) }}
{{- end }}
{{- end }}
{{- if and $disk.hostPath (ne $edge.kind "DaemonSet") }}
{{- $wrong = append $wrong (printf "edge.diskCache.hostPath is set, but edge.kind is %s; two edges cannot share a directory, so use DaemonSet, or a storage class of local volumes" $edge.kind) }}
{{- end }}
{{- if and $disk (lt (include "wcdn.bytes" $disk.size | int64) 1000000000) }}
{{- $wrong = append $wrong (printf "edge.diskCache.size is %v; use at least 1Gi" $disk.size) }}
{{- end }}

{{- /* A patch tells ports apart by their numbers alone: of TCP and UDP at one number it loses one without a word. */}}
{{- if and $plane.enabled $plane.external.type }}
{{- range $n := until (int $plane.replicas) }}
{{- $service := printf "%s-%d" (include "wcdn.part" (dict "root" $ "part" "control-plane")) $n }}
{{- $there := lookup "v1" "Service" $.Release.Namespace $service }}
{{- if and $there (not (include "wcdn.applied" $there)) }}
{{- $is := "" }}
{{- range $at, $address := $plane.external.addresses }}
{{- if eq $at $n }}{{ $is = printf "%s %s" $plane.external.type (regexFind "[0-9]+$" $address) }}{{ end }}
{{- end }}
{{- $was := "" }}
{{- range $there.spec.ports }}
{{- if eq .protocol "UDP" }}{{ $was = printf "%s %v" $there.spec.type (eq $there.spec.type "NodePort" | ternary .nodePort .port) }}{{ end }}
{{- end }}
{{- if ne $is $was }}
{{- $wrong = append $wrong (printf "controlPlane.external changes the ports of the Service %s, and Helm would drop one of them; run kubectl --namespace %s delete service %s, then upgrade again" $service $.Release.Namespace $service) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- /* Whoever may read ConfigMaps reads what the programs are told. */}}
{{- range list
      (list "controlPlane.postgres.url" $plane.postgres.url "a Secret and set controlPlane.postgres.existingSecret")
      (list "redis.urls" .Values.redis.urls "a Secret and set redis.existingSecret")
      (list "controlPlane.config.limits.redis_url" (dig "limits" "redis_url" "" $plane.config) "a Secret, mount it with controlPlane.extraVolumes and set controlPlane.config.limits.redis_password_file") }}
{{- if regexMatch "://[^/?@\"]*:[^\"]*@" (index . 1 | toJson) }}
{{- $wrong = append $wrong (printf "%s has a password, which would be stored unprotected in a ConfigMap; put the password in %s" (index . 0) (index . 2)) }}
{{- end }}
{{- end }}

{{- /* Services for each replica. */}}
{{- range $name, $part := dict "edge" $edge "controlPlane" $plane }}
{{- $addresses := $part.external.addresses }}
{{- if $addresses }}
{{- if not $part.external.type }}
{{- $wrong = append $wrong (printf "%s.external.addresses is set without %s.external.type; set the type to LoadBalancer or NodePort" $name $name) }}
{{- end }}
{{- if and $part.replicas (ne (len $addresses) (int $part.replicas)) }}
{{- $wrong = append $wrong (printf "%s.external.addresses lists %d, and %s.replicas is %v; list exactly one address per replica" $name (len $addresses) $name $part.replicas) }}
{{- end }}
{{- if $part.hostNetwork }}
{{- $wrong = append $wrong (printf "%s.external.addresses cannot be combined with %s.hostNetwork, which uses the Kubernetes node's address; set only one" $name $name) }}
{{- end }}
{{- end }}
{{- end }}
{{- if and $edge.external.type (not $edge.external.addresses) }}
{{- $wrong = append $wrong "edge.external.type is set without edge.external.addresses; list the external IP:PORT that each edge should advertise" }}
{{- end }}
{{- if and $edge.external.addresses (or $edge.autoscaling.enabled (ne $edge.kind "StatefulSet")) }}
{{- $wrong = append $wrong "edge.external.addresses requires edge.kind StatefulSet and no edge.autoscaling, because each address belongs to one replica" }}
{{- end }}
{{- if and $edge.autoscaling.enabled (eq $edge.kind "DaemonSet") }}
{{- $wrong = append $wrong "edge.autoscaling.enabled is true, but edge.kind is DaemonSet, which cannot be autoscaled; use StatefulSet" }}
{{- end }}

{{- /* Certificates. */}}
{{- with $edge.tls }}
{{- if gt (len (compact (list .existingSecret (.issuer | empty | ternary "" "issuer") (.acme | empty | ternary "" "acme")))) 1 }}
{{- $wrong = append $wrong "edge.tls has several of existingSecret, issuer and acme; set only one" }}
{{- end }}
{{- if and .issuer (not .names) }}
{{- $wrong = append $wrong "edge.tls.issuer is set without edge.tls.names; list the certificate's DNS names, such as [cdn.example.com]" }}
{{- end }}
{{- if .acme }}
{{- if or (ne $edge.kind "StatefulSet") (ne (int $edge.replicas) 1) $edge.autoscaling.enabled }}
{{- $wrong = append $wrong "edge.tls.acme requires a single edge, because only the edge that ordered a certificate can answer the ACME challenge; use edge.tls.issuer (cert-manager), or a StatefulSet with edge.replicas 1 and no autoscaling" }}
{{- end }}
{{- if not $edge.persistence.enabled }}
{{- $wrong = append $wrong "edge.tls.acme requires edge.persistence.enabled; otherwise each new pod orders a certificate and soon reaches the certificate authority's rate limit" }}
{{- end }}
{{- end }}
{{- end }}

{{- /* What stands in front of edges. */}}
{{- $trusted := dig "proxy" "trusted" list $edge.config }}
{{- range $name, $lacks := dict "ingress" "hosts" "gateway" "parentRefs" }}
{{- $way := get $edge $name }}
{{- if $way.enabled }}
{{- if not $trusted }}
{{- $wrong = append $wrong (printf "edge.%s.enabled is true, and edge.config.proxy.trusted is empty, so all viewers would share one client's rate limits; set it to the network of the controller's pods, such as [10.244.0.0/16]" $name) }}
{{- end }}
{{- if not (get $way $lacks) }}
{{- $wrong = append $wrong (printf "edge.%s.enabled is true, but edge.%s.%s is empty; add at least one entry" $name $name $lacks) }}
{{- end }}
{{- end }}
{{- end }}

{{- /* Memory. */}}
{{- $limit := dig "limits" "memory" "" $edge.resources }}
{{- if not $limit }}
{{- $wrong = append $wrong "edge.resources.limits.memory is missing; set it, because the cache size is derived from it" }}
{{- else }}
{{- $held := include "wcdn.edge.memory.caches" . | int64 }}
{{- $keys := empty $disk | ternary "memory plus pinned_memory" "memory, pinned_memory and disk.index_memory" }}
{{- $most := div (mul 3 (include "wcdn.mebibytes" $limit | int64)) 4 }}
{{- if gt $held $most }}
{{- $wrong = append $wrong (printf "edge.config.cache needs %d MiB (%s), and edge.resources.limits.memory is %v; keep the cache within three quarters of the limit, or the pod may run out of memory" $held $keys $limit) }}
{{- else if $edge.config.images }}
{{- $images := (include "wcdn.edge.config" . | fromJson).images }}
{{- $needed := mul (dig "workers" 1 $images) (include "wcdn.mebibytes" (dig "worker_memory" "512 MiB" $images)) }}
{{- $free := include "wcdn.edge.memory.forImages" . | int64 }}
{{- if gt $needed $free }}
{{- $wrong = append $wrong (printf "edge.config.images needs %d MiB (workers times worker_memory), but only %d MiB are free; raise edge.resources.limits.memory or lower edge.config.cache.memory" $needed $free) }}
{{- end }}
{{- end }}
{{- end }}

{{- /* Uploads. */}}
{{- if and .Values.publisher.enabled (not $plane.enabled) }}
{{- $wrong = append $wrong "publisher.enabled is true, and controlPlane.enabled is false; only control planes use a publisher, so enable it in a region that has one" }}
{{- end }}
{{- if and .Values.scanner.enabled (not $plane.enabled) }}
{{- $wrong = append $wrong "scanner.enabled is true, and controlPlane.enabled is false; only control planes accept uploads, so enable the scanner in a region that has one" }}
{{- end }}
{{- $largest := include "wcdn.controlPlane.largestFile" . | int64 }}
{{- $setting := include "wcdn.controlPlane.largestSetting" . | fromJson }}
{{- $settingName := splitList "." $setting.key | last }}
{{- $memory := include "wcdn.mebibytes" .Values.publisher.resources.limits.memory | int64 }}
{{- if include "wcdn.controlPlane.partSize" . }}
{{- $blob := include "wcdn.controlPlane.largestBlob" . | int64 }}
{{- if and .Values.publisher.enabled (gt (mul 24 $blob) $memory) }}
{{- $wrong = append $wrong (printf "publisher.resources.limits.memory is %s, but blobs of %d MiB need %d MiB, because the publisher stores four at once and each uses six times its size; raise the memory limit, or use parts of at most 100 MiB and set controlPlane.config.storing.max_blob to the size of the largest stored blob" .Values.publisher.resources.limits.memory (sub $blob 1) (mul 24 $blob)) }}
{{- end }}
{{- else if and .Values.publisher.enabled (gt (mul 24 $largest) $memory) }}
{{- $wrong = append $wrong (printf "publisher.resources.limits.memory is %s, but files of %d MiB (controlPlane.config.%s) need %d MiB, because the publisher stores four at once and each uses six times its size; raise the memory limit or lower %s" .Values.publisher.resources.limits.memory (sub $largest 1) $setting.key (mul 24 $largest) $settingName) }}
{{- end }}
{{- if and $plane.enabled (not $plane.postgres.url) (not $plane.persistence.existingClaim) (not (include "wcdn.controlPlane.spoolClaim" .)) }}
{{- $room := include "wcdn.mebibytes" $plane.persistence.size | int64 }}
{{- $spool := include "wcdn.mebibytes" (dig "uploads" "max_spool" (printf "%d MiB" (div $room 2)) $plane.config) | int64 }}
{{- if gt (mul 4 $spool) (mul 3 $room) }}
{{- $wrong = append $wrong (printf "controlPlane.config.uploads.max_spool is %d MiB, and controlPlane.persistence.size is %v; keep max_spool within three quarters of the volume, which also holds the database" $spool $plane.persistence.size) }}
{{- end }}
{{- if and (lt $spool $largest) $setting.isSet }}
{{- $wrong = append $wrong (printf "controlPlane.persistence.size is %v, and its share for pending uploads (half by default) is too small for files of %d MiB (controlPlane.config.%s); use a larger volume or lower %s" $plane.persistence.size (sub $largest 1) $setting.key $settingName) }}
{{- end }}
{{- end }}

{{- $s3 := include "wcdn.controlPlane.s3" . | fromJson }}
{{- if and $plane.enabled $s3.enabled $s3.hosts }}
{{- if not (or $plane.ingress.enabled $plane.gateway.enabled) }}
{{- $wrong = append $wrong "controlPlane.s3.hosts is set, but nothing routes these host names; enable controlPlane.ingress or controlPlane.gateway" }}
{{- end }}
{{- range $s3.hosts }}
{{- if has . (concat $plane.ingress.hosts $plane.gateway.hostnames $plane.gateway.grpcHostnames) }}
{{- $wrong = append $wrong (printf "%s in controlPlane.s3.hosts is also a host name of the REST or gRPC API; give the S3 API its own" .) }}
{{- end }}
{{- end }}
{{- end }}

{{- /* What stands in front of control planes. */}}
{{- range $name, $lacks := dict "ingress" "hosts" "gateway" "parentRefs" }}
{{- $way := get $plane $name }}
{{- if and $plane.enabled $way.enabled }}
{{- if not (dig "proxy" "trusted" list $plane.config) }}
{{- $wrong = append $wrong (printf "controlPlane.%s.enabled is true, and controlPlane.config.proxy.trusted is empty, so all API clients would share one address's rate limits; set it to the network of the controller's pods, such as [10.244.0.0/16]" $name) }}
{{- end }}
{{- if not (get $way $lacks) }}
{{- $wrong = append $wrong (printf "controlPlane.%s.enabled is true, but controlPlane.%s.%s is empty; add at least one entry" $name $name $lacks) }}
{{- end }}
{{- if and $.Values.networkPolicy.enabled (not $.Values.networkPolicy.controlPlaneFrom) }}
{{- $wrong = append $wrong (printf "controlPlane.%s.enabled is true, and networkPolicy.controlPlaneFrom is empty, so the NetworkPolicy would block the controller; allow its pods, for example with [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: ingress-nginx}}}]" $name) }}
{{- end }}
{{- end }}
{{- end }}
{{- if and $plane.enabled $plane.ingress.enabled $plane.gateway.enabled }}
{{- $wrong = append $wrong "controlPlane.ingress and controlPlane.gateway are both enabled; enable only one" }}
{{- end }}
{{- /* A listener gives a name to routes of one kind, and refuses the other. */}}
{{- if and $plane.gateway.enabled $plane.gateway.grpcHostnames }}
{{- if not $plane.gateway.hostnames }}
{{- $wrong = append $wrong "controlPlane.gateway.grpcHostnames is set without controlPlane.gateway.hostnames; set both, or the REST route would match every hostname" }}
{{- end }}
{{- range $grpc := $plane.gateway.grpcHostnames }}
{{- range $http := $plane.gateway.hostnames }}
{{- $isWithin := or (and (hasPrefix "*." $http) (hasSuffix (trimPrefix "*" $http) $grpc)) (and (hasPrefix "*." $grpc) (hasSuffix (trimPrefix "*" $grpc) $http)) }}
{{- if or (eq $grpc $http) $isWithin }}
{{- $wrong = append $wrong (printf "%s in controlPlane.gateway.grpcHostnames overlaps with %s in controlPlane.gateway.hostnames; use separate hostnames for REST and gRPC" $grpc $http) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- range $name := list "edge" "controlPlane" "valkey" "scanner" }}
{{- $budget := (get $.Values $name).podDisruptionBudget | default dict }}
{{- if and (hasKey $budget "minAvailable") (hasKey $budget "maxUnavailable") }}
{{- $wrong = append $wrong (printf "%s.podDisruptionBudget has both minAvailable and maxUnavailable; set only one" $name) }}
{{- end }}
{{- end }}

{{- range $subject := $plane.enabled | ternary (list "removedSettings" "masterKey" "backup") (list "removedSettings") }}
{{- with include (printf "wcdn.%s.problem" $subject) $ }}
{{- $wrong = append $wrong . }}
{{- end }}
{{- end }}

{{- if eq (int .Values.valkey.replicas) 2 }}
{{- $wrong = append $wrong "valkey.replicas is 2; use 1 for a single server, or at least 3 for a cluster" }}
{{- end }}
{{- if and .Values.redis.ca (not .Values.redis.existingSecret) }}
{{- $wrong = append $wrong "redis.ca is true, but redis.existingSecret is empty; set it to a Secret that contains the CA certificate as ca.crt" }}
{{- end }}

{{- if $wrong }}
{{- fail (printf "\n\n  %s\n" (join "\n  " $wrong)) }}
{{- end }}
