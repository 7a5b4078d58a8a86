{{- /* What a schema cannot say: values that do not fit each other. All that is wrong is told at once. */}}
{{- $edge := .Values.edge }}
{{- $plane := .Values.controlPlane }}
{{- $wrong := list }}

{{- if not .Values.region }}
{{- $wrong = append $wrong "region is empty; name it as operators will see it, such as --set region=us-west" }}
{{- end }}

{{- if not $plane.enabled }}
{{- if not $plane.endpoints }}
{{- $wrong = append $wrong "controlPlane.enabled is false, and controlPlane.endpoints is empty; name the control planes of other regions, such as https://control-eu-west.example.com:4501" }}
{{- end }}
{{- if not .Values.keys.existingSecret }}
{{- $wrong = append $wrong "controlPlane.enabled is false, and keys.existingSecret is empty; this region needs the keys of the one that has the control plane: helm/regions makes them" }}
{{- end }}
{{- end }}
{{- if and (gt (int $plane.replicas) 1) (not $plane.postgres.url) }}
{{- $wrong = append $wrong (printf "controlPlane.replicas is %v, and controlPlane.postgres.url is empty; several control planes share a PostgreSQL, an SQLite file has one" $plane.replicas) }}
{{- end }}
{{- if and $plane.external.type (not $plane.tls.enabled) }}
{{- $wrong = append $wrong (printf "controlPlane.external.type is %s without controlPlane.tls.enabled; edges would send the key that lets them in for everybody to read" $plane.external.type) }}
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
{{- $wrong = append $wrong (printf "the secret %s has no %s, for control planes with TLS; helm/regions adds them, or name a secret that has them in controlPlane.tls.existingSecret" $secret (join ", " $lacks)) }}
{{- end }}
{{- if not (or $serves $plane.tls.existingSecret .Values.keys.existingSecret) }}
{{- $wrong = append $wrong "controlPlane.endpoints has https://, and keys.existingSecret is empty; this region needs the keys of the others, and the authority that is among them: helm/regions makes them" }}
{{- end }}
{{- end }}

{{- /* The region is part of edges' names, and a node refuses what another one has kept. */}}
{{- $name := include "wcdn.part" (dict "root" . "part" "edge") }}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- if dig "spec" "volumeClaimTemplates" "" $running }}
{{- range (index $running.spec.template.spec.containers 0).env }}
{{- $was := .value | default "" | trimSuffix "-$(POD_INDEX)" }}
{{- if and (eq .name "WCDN_NODE__ID") (ne $was $.Values.region) }}
{{- $claims := printf "kubectl --namespace %s delete pvc --selector app.kubernetes.io/instance=%s,app.kubernetes.io/component=edge" $.Release.Namespace $.Release.Name }}
{{- $wrong = append $wrong (printf "region is %s, and was %s, whose edges own their volumes; to change it, run helm uninstall, then %s, and install again" $.Values.region $was $claims) }}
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
{{- $was = list (include "wcdn.bytes" .spec.resources.requests.storage) (.spec.storageClassName | default "") (first .spec.accessModes) }}
{{- end }}
{{- $is := list (include "wcdn.bytes" $values.persistence.size) ($values.persistence.storageClass | default "") ($values.persistence.accessMode | default "ReadWriteOnce") }}
{{- if not (deepEqual $was (empty $isKept | ternary (list) $is)) }}
{{- $wrong = append $wrong (printf "%s.persistence is not what it was, and a StatefulSet keeps its volumes; run kubectl --namespace %s delete statefulset %s --cascade=orphan, which leaves pods and claims as they are, and upgrade again" $part $.Release.Namespace $set) }}
{{- end }}
{{- end }}
{{- end }}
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
{{- $wrong = append $wrong (printf "controlPlane.external has other ports than the service %s, of which Helm would lose one; run kubectl --namespace %s delete service %s, and upgrade again" $service $.Release.Namespace $service) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- /* Whoever may read ConfigMaps reads what the programs are told. */}}
{{- range list
      (list "controlPlane.postgres.url" $plane.postgres.url "a secret, and its name into controlPlane.postgres.existingSecret")
      (list "redis.urls" .Values.redis.urls "a secret, and its name into redis.existingSecret")
      (list "controlPlane.config.limits.redis_url" (dig "limits" "redis_url" "" $plane.config) "a secret of controlPlane.extraVolumes, and its file into controlPlane.config.limits.redis_password_file") }}
{{- if regexMatch "://[^/?@\"]*:[^\"]*@" (index . 1 | toJson) }}
{{- $wrong = append $wrong (printf "%s has a password, which would lie in a ConfigMap; put it into %s" (index . 0) (index . 2)) }}
{{- end }}
{{- end }}

{{- /* Services for each replica. */}}
{{- range $name, $part := dict "edge" $edge "controlPlane" $plane }}
{{- $addresses := $part.external.addresses }}
{{- if $addresses }}
{{- if not $part.external.type }}
{{- $wrong = append $wrong (printf "%s.external.addresses is given without %s.external.type; it is LoadBalancer or NodePort" $name $name) }}
{{- end }}
{{- if and $part.replicas (ne (len $addresses) (int $part.replicas)) }}
{{- $wrong = append $wrong (printf "%s.external.addresses names %d, and %s.replicas is %v; each replica needs one of its own" $name (len $addresses) $name $part.replicas) }}
{{- end }}
{{- if $part.hostNetwork }}
{{- $wrong = append $wrong (printf "%s.external.addresses and %s.hostNetwork exclude each other; in the network of its machine a node is reached there" $name $name) }}
{{- end }}
{{- end }}
{{- end }}
{{- if and $edge.external.type (not $edge.external.addresses) }}
{{- $wrong = append $wrong "edge.external.type is given without edge.external.addresses; nodes must know the address that they tell others" }}
{{- end }}
{{- if and $edge.external.addresses (or $edge.autoscaling.enabled (ne $edge.kind "StatefulSet")) }}
{{- $wrong = append $wrong "edge.external.addresses needs edge.kind StatefulSet and no edge.autoscaling; each address belongs to one replica" }}
{{- end }}
{{- if and $edge.autoscaling.enabled (eq $edge.kind "DaemonSet") }}
{{- $wrong = append $wrong "edge.autoscaling.enabled is true, and edge.kind is DaemonSet, which has one pod for each machine; use StatefulSet" }}
{{- end }}

{{- /* Certificates. */}}
{{- with $edge.tls }}
{{- if gt (len (compact (list .existingSecret (.issuer | empty | ternary "" "issuer") (.acme | empty | ternary "" "acme")))) 1 }}
{{- $wrong = append $wrong "edge.tls has several of existingSecret, issuer and acme; a certificate comes from one of them" }}
{{- end }}
{{- if and .issuer (not .names) }}
{{- $wrong = append $wrong "edge.tls.issuer is given without edge.tls.names; say what the certificate is for, such as [cdn.example.com]" }}
{{- end }}
{{- if .acme }}
{{- if or (ne $edge.kind "StatefulSet") (ne (int $edge.replicas) 1) $edge.autoscaling.enabled }}
{{- $wrong = append $wrong "edge.tls.acme is for a single edge: an authority asks any of them, and only one knows the answer; use edge.tls.issuer (cert-manager), or edge.replicas 1" }}
{{- end }}
{{- if not $edge.persistence.enabled }}
{{- $wrong = append $wrong "edge.tls.acme needs edge.persistence.enabled; authorities give few certificates a week, and each new pod would order one" }}
{{- end }}
{{- end }}
{{- end }}

{{- /* What stands in front of edges. */}}
{{- $trusted := dig "proxy" "trusted" list $edge.config }}
{{- range $name, $lacks := dict "ingress" "hosts" "gateway" "parentRefs" }}
{{- $way := get $edge $name }}
{{- if $way.enabled }}
{{- if not $trusted }}
{{- $wrong = append $wrong (printf "edge.%s.enabled is true, and edge.config.proxy.trusted is empty; all viewers would share the limits of one: name the network of the controller's pods, such as [10.244.0.0/16]" $name) }}
{{- end }}
{{- if not (get $way $lacks) }}
{{- $wrong = append $wrong (printf "edge.%s.enabled is true, and edge.%s.%s is empty" $name $name $lacks) }}
{{- end }}
{{- end }}
{{- end }}

{{- /* Memory. */}}
{{- $limit := dig "limits" "memory" "" $edge.resources }}
{{- if not $limit }}
{{- $wrong = append $wrong "edge.resources.limits.memory is missing; the cache is made to fit it" }}
{{- else }}
{{- $cache := dig "cache" "memory" (include "wcdn.edge.memory" .) $edge.config }}
{{- $pinned := dig "cache" "pinned_memory" "64 MiB" $edge.config }}
{{- $held := add (include "wcdn.mebibytes" $cache) (include "wcdn.mebibytes" $pinned) }}
{{- $most := div (mul 3 (include "wcdn.mebibytes" $limit | int64)) 4 }}
{{- if gt $held $most }}
{{- $wrong = append $wrong (printf "edge.config.cache holds %d MiB (memory and pinned_memory), and edge.resources.limits.memory is %v; three quarters of it are the most, or the pod is killed when connections and checks need theirs" $held $limit) }}
{{- end }}
{{- end }}

{{- /* Uploads. */}}
{{- if and .Values.publisher.enabled (not $plane.enabled) }}
{{- $wrong = append $wrong "publisher.enabled is true, and controlPlane.enabled is false; only control planes use a publisher: enable it in their regions" }}
{{- end }}
{{- if and .Values.scanner.enabled (not $plane.enabled) }}
{{- $wrong = append $wrong "scanner.enabled is true, and controlPlane.enabled is false; only control planes take uploads: enable it in their regions" }}
{{- end }}
{{- $largest := include "wcdn.controlPlane.largestFile" . | int64 }}
{{- $memory := include "wcdn.mebibytes" .Values.publisher.resources.limits.memory | int64 }}
{{- if and .Values.publisher.enabled (gt (mul 24 $largest) $memory) }}
{{- $wrong = append $wrong (printf "publisher.resources.limits.memory is %s; files of %d MiB (controlPlane.config.uploads.max_file) need %d MiB, six times the size of four of them" .Values.publisher.resources.limits.memory (sub $largest 1) (mul 24 $largest)) }}
{{- end }}
{{- if and $plane.enabled (not $plane.postgres.url) (not $plane.persistence.existingClaim) }}
{{- $room := include "wcdn.mebibytes" $plane.persistence.size | int64 }}
{{- $spool := include "wcdn.mebibytes" (dig "uploads" "max_spool" (printf "%d MiB" (div $room 2)) $plane.config) | int64 }}
{{- if gt (mul 4 $spool) (mul 3 $room) }}
{{- $wrong = append $wrong (printf "controlPlane.config.uploads.max_spool is %d MiB, and controlPlane.persistence.size is %v; three quarters of it are the most, since the log is there, too" $spool $plane.persistence.size) }}
{{- end }}
{{- if and (lt $spool $largest) (dig "uploads" "max_file" "" $plane.config) }}
{{- $wrong = append $wrong (printf "controlPlane.persistence.size is %v, half of which is for uploads; files of %d MiB (controlPlane.config.uploads.max_file) need more" $plane.persistence.size (sub $largest 1)) }}
{{- end }}
{{- end }}

{{- /* What stands in front of control planes. */}}
{{- range $name, $lacks := dict "ingress" "hosts" "gateway" "parentRefs" }}
{{- $way := get $plane $name }}
{{- if and $plane.enabled $way.enabled }}
{{- if not (dig "proxy" "trusted" list $plane.config) }}
{{- $wrong = append $wrong (printf "controlPlane.%s.enabled is true, and controlPlane.config.proxy.trusted is empty; all callers would share the limits of one: name the network of the controller's pods, such as [10.244.0.0/16]" $name) }}
{{- end }}
{{- if not (get $way $lacks) }}
{{- $wrong = append $wrong (printf "controlPlane.%s.enabled is true, and controlPlane.%s.%s is empty" $name $name $lacks) }}
{{- end }}
{{- if and $.Values.networkPolicy.enabled (not $.Values.networkPolicy.controlPlaneFrom) }}
{{- $wrong = append $wrong (printf "controlPlane.%s.enabled is true, and networkPolicy.controlPlaneFrom is empty; the controller would not get in: name its pods, such as [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: ingress-nginx}}}]" $name) }}
{{- end }}
{{- end }}
{{- end }}
{{- if and $plane.enabled $plane.ingress.enabled $plane.gateway.enabled }}
{{- $wrong = append $wrong "controlPlane.ingress and controlPlane.gateway are both enabled; control planes have one way in: choose one of them" }}
{{- end }}
{{- /* A listener gives a name to routes of one kind, and refuses the other. */}}
{{- if and $plane.gateway.enabled $plane.gateway.grpcHostnames }}
{{- if not $plane.gateway.hostnames }}
{{- $wrong = append $wrong "controlPlane.gateway.grpcHostnames is given without controlPlane.gateway.hostnames; REST would have all names, and gRPC none" }}
{{- end }}
{{- range $grpc := $plane.gateway.grpcHostnames }}
{{- range $http := $plane.gateway.hostnames }}
{{- $isWithin := or (and (hasPrefix "*." $http) (hasSuffix (trimPrefix "*" $http) $grpc)) (and (hasPrefix "*." $grpc) (hasSuffix (trimPrefix "*" $grpc) $http)) }}
{{- if or (eq $grpc $http) $isWithin }}
{{- $wrong = append $wrong (printf "controlPlane.gateway.grpcHostnames has %s, and controlPlane.gateway.hostnames %s; a gateway gives a name to REST or to gRPC: use two" $grpc $http) }}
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

{{- if eq (int .Values.valkey.replicas) 2 }}
{{- $wrong = append $wrong "valkey.replicas is 2; a cluster has 3 at least, and a single server is 1" }}
{{- end }}
{{- if and .Values.redis.ca (not .Values.redis.existingSecret) }}
{{- $wrong = append $wrong "redis.ca is true without redis.existingSecret, which has the authority as ca.crt" }}
{{- end }}

{{- if $wrong }}
{{- fail (printf "\n\n  %s\n" (join "\n  " $wrong)) }}
{{- end }}
