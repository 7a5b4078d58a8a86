# Values for one WCDN region. Only `region` has no default.
#
# A comment that starts with "# --" describes the value below it. After a change, run `make references` to update README.md.

# -- Name of the region, such as `us-west`: 1 to 63 characters from `a-z 0-9 . - _`. Required.
region: ""
# -- Walrus network to serve: `mainnet` or `testnet`.
network: mainnet
# -- URL that all regions share, such as `https://cdn.example.com`. The control plane uses it in file URLs, signed URLs and S3
# redirects. Every region's certificate, Ingress or route must include its host. If empty, URLs name one region.
publicUrl: ""
# -- Keep live sites warm in a new release: enable `edge.diskCache` and `sites.keep_warm`, and allow each tenant a tenth of
# `edge.diskCache.size`. A release that was installed without this value ignores it. Argo CD and `helm template` treat every
# release as new.
warmNewInstall: false

global:
  # -- Registry for the WCDN images if `image.registry` is empty. Third-party images from `docker.io` are also pulled from this
  # registry.
  imageRegistry: ""

image:
  # -- Registry of the WCDN images, with an optional path: `registry.example.com/wcdn`.
  registry: ""
  # -- Path after the registry. The images are `REGISTRY/REPOSITORY/wcdn-node` and `REGISTRY/REPOSITORY/wcdn-control-plane`.
  repository: ""
  # -- Image tag. Defaults to the chart's `appVersion`.
  tag: ""
  # -- Image digests (`sha256:…`), which take precedence over the tag.
  digests: {edge: "", controlPlane: ""}
  # -- Pull policy of the WCDN images.
  pullPolicy: IfNotPresent
  # -- Image pull secrets for all pods, such as `[{name: registry}]`.
  pullSecrets: []

# -- Replaces the chart name in resource names and labels.
nameOverride: ""
# -- Replaces the prefix of all resource names.
fullnameOverride: ""
# -- Labels for all resources.
commonLabels: {}
# -- Labels for all pods.
podLabels: {}
# -- Overrides fields of every pod's security context. By default, pods run as the non-root user and group 65532. To remove a
# default field from the security context, set the field to `""`. Choose `runAsUser` before the first install, because changing it
# later does not change the owner of files on existing volumes.
podSecurityContext: {}
# -- Overrides fields of every container's security context. By default, containers have a read-only root filesystem and no Linux
# capabilities.
securityContext: {}
# -- Log filter of edges and control planes, such as `debug` or `info,wcdn_node=debug`. Defaults to `info`.
logLevel: ""
# -- Set to `IPv6` if pods have no IPv4 addresses.
ipFamily: IPv4

serviceAccount:
  # -- Create a ServiceAccount for the pods. The pods never mount the ServiceAccount's token.
  create: false
  # -- Name of the ServiceAccount. Defaults to the release's full name if `serviceAccount.create` is true, and to `default`
  # otherwise.
  name: ""
  # -- Annotations of the created ServiceAccount.
  annotations: {}

configCheck:
  # -- Validate the configuration in a Job before each install, upgrade and rollback.
  enabled: true
  # -- Resource requests and limits of the chart's short-lived pods: the configuration checks, `helm test` and the cleanup after
  # the test. By default, each pod requests 50m of CPU and 64Mi of memory, with a memory limit of 128Mi. By default, the
  # configuration check and test pods inherit any CPU limit that you set for the edge or control plane. Set
  # `configCheck.resources` if a LimitRange in your namespace rejects the default requests or limits.
  resources: {}

keys:
  # -- Name of a Secret that contains `cluster.key` and `issuer.key`. In a region with a control plane, the Secret must also
  # contain `signing.key` and `api.key`. If empty, the first install generates the Secret. You must create this Secret yourself if
  # you run several regions or deploy with Argo CD.
  existingSecret: ""

encryption:
  # -- Name of a Secret that contains `master.key`, the master key of server-side encryption (64 hex digits). If empty, the chart
  # uses the Secret `wcdn-master-key` (for the release `wcdn`), and generates it unless `keys.existingSecret` is set. Argo CD and
  # `helm template` never generate it, so create the Secret and set this value. Every control plane needs the same key.
  existingSecret: ""
  # -- Name of a Secret with a second `master.key`, which control planes only decrypt with. Set it during a key rotation.
  previousSecret: ""

backup:
  # -- Where the control plane stores backups: a bucket, such as `s3://BUCKET/PREFIX?endpoint=https://s3.example.com&region=auto`
  # (omit `endpoint` for AWS), or a directory in the pod, such as `/backup`. Use `none` for no backups. A new release needs this value
  # if it has a publisher or uses testnet. Backups start once you create the recovery file; the release notes show the command. Set
  # intervals and retention in `controlPlane.config.backup`.
  destination: ""
  # -- For a bucket: name of a Secret whose `backup.credentials` entry has the lines `AWS_ACCESS_KEY_ID=ID` and
  # `AWS_SECRET_ACCESS_KEY=SECRET`. If empty, the control plane uses its `AWS_*` environment variables.
  existingSecret: ""
  # -- For a directory: name of the PersistentVolumeClaim to mount there. Its storage must outlive the cluster. Several control
  # planes need a ReadWriteMany claim.
  existingClaim: ""

edge:
  # -- Workload type of the edges: `StatefulSet` (stable names and volumes), `DaemonSet` (one edge per selected node) or
  # `Deployment` (for trials).
  kind: StatefulSet
  # -- Number of edges.
  replicas: 2
  # -- Configuration of the edges (`wcdn-node`), such as `{verify: {recheck: 0.05}}`. You can omit listen addresses, TLS, Redis and
  # keys, because the chart configures them. Edges use BBR congestion control if their Kubernetes node allows it. To keep the
  # node's default, set `{listen: {congestion_control: system}}`.
  config: {}
  # -- Public URL of this region, used in file URLs. Defaults to the first Ingress host or the first DNS name of the TLS
  # certificate. Without an Ingress host or a certificate name, file URLs use a pod's address.
  url: ""
  # -- Resource requests and limits. The chart reserves an eighth of the memory limit for the process and its connections. Unless
  # `edge.config.cache.memory` is set, the cache gets what the other budgets leave, between a quarter and half of the limit. There
  # is no CPU limit by default, because throttling delays all requests.
  resources:
    requests: {cpu: 500m, memory: 2Gi}
    limits: {memory: 2Gi}
  # -- A stopping edge accepts connections for `delay` seconds, then has `timeout` seconds to finish requests in progress. Set
  # `delay` higher than the time that your load balancer takes to remove a backend.
  drain: {delay: 35, timeout: 30}
  # -- Volume for each edge's blocklist, purge history, site manifests, and the TLS certificates and keys of ACME and custom
  # domains. Used only if `edge.kind` is `StatefulSet`. If edges cannot reach Walrus storage nodes, add three times the size of
  # your largest blob.
  persistence: {enabled: true, size: 1Gi, storageClass: ""}

  diskCache:
    # -- Give each edge a disk cache on its own volume. Its index uses up to an eighth of the memory limit, unless
    # `edge.config.cache.disk.index_memory` is set.
    enabled: false
    # -- Size of the volume. The cache file takes 90% of it. Changing the size empties the cache.
    size: 100Gi
    # -- Storage class, preferably of local NVMe. Unless `edge.kind` is `StatefulSet`, the volume is deleted with its pod.
    storageClass: ""
    # -- Directory on each Kubernetes node to use instead of a volume claim. It must exist, and be writable by the pod's user.
    # Requires `edge.kind: DaemonSet`.
    hostPath: ""

  regionFills:
    # -- Fetch cached blobs from other regions, and serve them to other regions on TCP port 4515.
    # `edge.config.region_fills.max_egress` limits each edge's rate. `helm/regions --region-fills` generates these values.
    enabled: false
    # -- Addresses of the other regions, such as `{eu-west: ["fills-eu-west.cdn.example.com:4515"]}`.
    regions: {}
    # -- Service that other regions connect to. Its load balancer must pass TCP through, without the PROXY protocol. Set
    # `loadBalancerSourceRanges` to the egress addresses of the other regions.
    service: {type: LoadBalancer, loadBalancerClass: "", loadBalancerSourceRanges: [], annotations: {}}

  service:
    # -- Type of the Kubernetes Service that receives viewer traffic.
    type: LoadBalancer
    # -- External traffic policy of the Service. `Local` preserves client IP addresses, which rate limits depend on.
    externalTrafficPolicy: Local
    # -- Load balancer class.
    loadBalancerClass: ""
    # -- Client networks that the load balancer accepts.
    loadBalancerSourceRanges: []
    # -- Annotations of the Service.
    annotations: {}
    # -- Ports of the Service.
    ports: {http: 80, https: 443}
  # -- IP family policy of the Service, such as `PreferDualStack`.
  ipFamilyPolicy: ""
  # -- IP families of the Service, such as `[IPv4, IPv6]`.
  ipFamilies: []

  tls:
    # -- Name of a Secret with the certificate (`tls.crt`) and key (`tls.key`) for serving HTTPS to viewers. Set only one of
    # `existingSecret`, `issuer` and `acme`.
    existingSecret: ""
    # -- cert-manager issuer, such as `{name: letsencrypt, kind: ClusterIssuer}`.
    issuer: {}
    # -- DNS names of the certificate.
    names: []
    # -- Settings with which the edge obtains its own certificate through ACME, such as
    # `{names: [cdn.example.com], agree_to_terms: true}`. ACME works only with a single edge replica.
    acme: {}
    # -- Name of a Secret with the wildcard certificate (`tls.crt`) and key (`tls.key`) for the subdomains of
    # `controlPlane.config.sites.domain` and `controlPlane.config.walrus_sites.domain`. Set it in every region. It can be
    # combined with the other `edge.tls` values.
    sitesSecret: ""

  # -- Ingress for viewers. To use the Ingress, set `edge.config.proxy.trusted` to the network of the ingress controller's pods.
  ingress: {enabled: false, className: "", annotations: {}, hosts: [], tlsSecret: ""}
  # -- Gateway API route for viewers. Requires `edge.config.proxy.trusted`. Add `timeouts` to set those of the HTTPRoute, or
  # `timeouts: {}` for none. If the cluster has Envoy Gateway, the default is `{request: 0s}`, so that long downloads finish.
  gateway: {enabled: false, parentRefs: [], hostnames: []}
  # -- Run edges in the host network of their Kubernetes node, on ports 4510, 4511, 4513, 4515 (`regionFills`), 4519 and 4543.
  hostNetwork: false
  # -- Create a `LoadBalancer` or `NodePort` Service for each edge, so that other regions can send events such as purges to the
  # edge over UDP (gossip). Set `edge.external.addresses` to a list with one external `IP:PORT` for each edge replica.
  external: {type: "", addresses: [], annotations: {}}
  # -- Scale the number of edges based on requests per second per pod. Autoscaling requires a Kubernetes metrics adapter that
  # provides the request rate metric named in `edge.autoscaling.metric`.
  autoscaling: {enabled: false, minReplicas: 2, maxReplicas: 10, requestsPerSecond: 2000, metric: wcdn_requests_per_second}

  # -- Overrides the chart-wide `logLevel`.
  logLevel: ""
  # -- Update strategy of the workload.
  updateStrategy: {}
  # -- PodDisruptionBudget settings: `enabled`, and either `minAvailable` or `maxUnavailable`. The default is
  # `maxUnavailable: 1` if there are several replicas.
  podDisruptionBudget: {}
  # -- Additional pod labels.
  podLabels: {}
  # -- Pod annotations.
  podAnnotations: {}
  # -- Overrides fields of the chart-wide `podSecurityContext`.
  podSecurityContext: {}
  # -- Overrides fields of the chart-wide `securityContext`.
  securityContext: {}
  # -- Node selector.
  nodeSelector: {}
  # -- Tolerations.
  tolerations: []
  # -- Affinity rules.
  affinity: {}
  # -- Topology spread constraints of the edge pods. By default, pods are spread across zones and nodes where possible. A
  # constraint without a `labelSelector` selects the edge pods.
  topologySpreadConstraints: []
  # -- Priority class.
  priorityClassName: ""
  # -- Additional environment variables.
  extraEnv: []
  # -- Secrets and ConfigMaps to load environment variables from, such as `[{secretRef: {name: more}}]`.
  extraEnvFrom: []
  # -- Init containers.
  extraInitContainers: []
  # -- Sidecar containers.
  extraContainers: []
  # -- Additional volumes.
  extraVolumes: []
  # -- Additional volume mounts.
  extraVolumeMounts: []

controlPlane:
  # -- Run a control plane in this region. If false, set `controlPlane.endpoints`.
  enabled: true
  # -- Number of control planes. More than one requires `postgres.url`.
  replicas: 1
  # -- Stop the control plane process, but keep its pods and their volume. Use maintenance mode to restore a backup or migrate to
  # PostgreSQL.
  maintenance: false
  # -- gRPC URLs of other regions' control planes, such as `https://control-eu-west.example.com:4501`.
  endpoints: []
  # -- Configuration of the control plane (`wcdn-control-plane`), such as `{audit: {retention: 800d}}`. To host sites, set
  # `{sites: {domain: example.net}}`. To serve Walrus Sites, set `{walrus_sites: {domain: wal.example.net}}`. To watch the
  # publisher's balance, set `{storing: {wallets: ["0x…"]}}`. For single
  # sign-on, set `sso`, and mount the client secret with `controlPlane.extraVolumes` and `controlPlane.extraVolumeMounts`.
  config: {}
  # -- Resource requests and limits.
  resources:
    requests: {cpu: 100m, memory: 512Mi}
    limits: {memory: 512Mi}
  # -- Volume for the SQLite database and for uploads that are waiting to be stored on Walrus. By default, waiting uploads can
  # fill up to half of the volume. Backups need free space for another copy of the database. The volume is kept when you uninstall
  # the chart. With PostgreSQL, no volume is used.
  persistence: {existingClaim: "", size: 10Gi, storageClass: ""}
  # -- Name of a ReadWriteMany PersistentVolumeClaim in which the control planes keep uploads until they are on Walrus. Without
  # one, control planes that use PostgreSQL keep them in the database. Size it for `config.uploads.max_spool` (10 GiB), plus a tenth
  # of that for renewals, plus three times the largest file.
  spool: {existingClaim: ""}
  s3:
    # -- Serve the S3-compatible API on port 4550 of the control plane's Service. Objects can be as large as
    # `config.uploads.max_file`, unless you set `config.s3.max_object`.
    enabled: false
    # -- Host names that `controlPlane.ingress` or `controlPlane.gateway` routes to the S3 API, such as
    # `[s3.example.com, "*.s3.example.com"]`. Also set `config.s3.public_url`.
    hosts: []
    # -- Name of a Secret whose `s3.key` entry is the key from which secret access keys are derived. If empty, they are derived
    # from the cluster key, and change when you rotate it.
    existingSecret: ""
  postgres:
    # -- PostgreSQL URL without the password, such as `postgres://wcdn@db.example.com/wcdn?sslmode=verify-full`.
    url: ""
    # -- Name of a Secret with the PostgreSQL password and, optionally, a CA certificate (`ca.crt`). The Secret is mounted at
    # `/run/secrets/postgres`.
    existingSecret: ""
    # -- Key under which the password is stored in `existingSecret`.
    existingSecretKey: password
    # -- Keep the edges' caches when a PostgreSQL standby is promoted. Enable this setting only with synchronous replication.
    keepEpochOnFailover: false
  tls:
    # -- Serve gRPC, REST and S3 over TLS. TLS is required if edges in other regions connect over the internet.
    enabled: false
    # -- Name of a Secret with `tls.crt`, `tls.key` and `ca.crt`. The certificate must be valid for `localhost`,
    # `FULLNAME-control-plane.NAMESPACE.svc` and `FULLNAME-control-plane-nodes.NAMESPACE.svc`. If this value is empty, the chart
    # uses the TLS certificate from the Secret named in `keys.existingSecret`, or else generates a certificate.
    existingSecret: ""
    # -- Additional DNS names for the certificate that the chart generates.
    names: []
  # -- Ingress for the REST API and the dashboard. Requires `controlPlane.config.proxy.trusted` and
  # `networkPolicy.controlPlaneFrom`. For the nginx ingress controller, the chart disables the upload size limit and buffering.
  # For other ingress controllers, add annotations that disable the upload size limit and buffering.
  # With `tlsSecret`, `config.uploads.public_url` defaults to the first host that is not a wildcard.
  ingress: {enabled: false, className: "", annotations: {}, hosts: [], tlsSecret: ""}
  # -- Gateway API routes to the control plane, as an alternative to `controlPlane.ingress`. Requires
  # `controlPlane.config.proxy.trusted` and `networkPolicy.controlPlaneFrom`. `grpcHostnames` must differ from `hostnames`. If
  # `controlPlane.tls.enabled` is true, add a BackendTLSPolicy. `timeouts` works as in `edge.gateway`, for REST and S3 but not gRPC.
  gateway: {enabled: false, parentRefs: [], hostnames: [], grpcHostnames: []}
  # -- IP family policy of the Service, such as `PreferDualStack`.
  ipFamilyPolicy: ""
  # -- IP families of the Service, such as `[IPv4, IPv6]`.
  ipFamilies: []
  # -- Run control planes in the host network of their Kubernetes node, on ports 4500, 4501, 4550 (S3) and 4600.
  hostNetwork: false
  # -- Create a `LoadBalancer` or `NodePort` Service for each control plane, so that edges in other regions can connect. To also
  # send purges to other regions over UDP, set `controlPlane.external.addresses` to one external `IP:PORT` per replica.
  # `{replica}` in an annotation is replaced with the replica's number.
  external: {type: "", addresses: [], annotations: {}}

  # -- Overrides the chart-wide `logLevel`.
  logLevel: ""
  # -- Update strategy of the StatefulSet.
  updateStrategy: {}
  # -- PodDisruptionBudget settings, in the same format as `edge.podDisruptionBudget`.
  podDisruptionBudget: {}
  # -- Additional pod labels.
  podLabels: {}
  # -- Pod annotations.
  podAnnotations: {}
  # -- Overrides fields of the chart-wide `podSecurityContext`.
  podSecurityContext: {}
  # -- Overrides fields of the chart-wide `securityContext`.
  securityContext: {}
  # -- Node selector.
  nodeSelector: {}
  # -- Tolerations.
  tolerations: []
  # -- Affinity rules.
  affinity: {}
  # -- Topology spread constraints, with the same defaults as `edge.topologySpreadConstraints`.
  topologySpreadConstraints: []
  # -- Priority class.
  priorityClassName: ""
  # -- Additional environment variables.
  extraEnv: []
  # -- Secrets and ConfigMaps to load environment variables from.
  extraEnvFrom: []
  # -- Init containers.
  extraInitContainers: []
  # -- Sidecar containers.
  extraContainers: []
  # -- Additional volumes.
  extraVolumes: []
  # -- Additional volume mounts.
  extraVolumeMounts: []

# publisher, scanner and valkey also accept nodeSelector, tolerations, affinity, topologySpreadConstraints, priorityClassName,
# podLabels, podAnnotations, podSecurityContext and securityContext. scanner and valkey accept podDisruptionBudget.
publisher:
  # -- Run a Walrus publisher, which stores uploads on Walrus and pays for the storage from its own wallet. The publisher starts
  # once its wallet is funded.
  enabled: false
  # -- Publisher image. Defaults to `docker.io/mysten/walrus-service:NETWORK`, which is pulled at every start because its tag
  # moves. An image that you set has the default pull policy of Kubernetes. To pin it, add a digest to its name.
  image: ""
  # -- Secret with a Sui wallet: `client.yaml` and `sui.keystore`. If empty, the publisher creates a wallet.
  wallet: {existingSecret: ""}
  # -- `count` is the number of wallets that the publisher uses to pay for storage. The publisher refills its paying wallets from
  # its main wallet. `balance` is the amount that each paying wallet holds in each of two cryptocurrencies: WAL for storage and
  # SUI for transaction fees. Set `balance` higher than four times the cost of storing your largest file. If `count` is above 1,
  # the publisher may pay twice for an upload that is retried.
  payers: {count: 1, balance: 6}
  # -- gRPC URL of a Sui full node with higher rate limits than the public one, such as `https://sui.example.com:443`.
  fullNode: ""
  # -- Secret that authenticates control planes to the publisher. The Secret's `jwt` entry holds the JWT signing key. If
  # `existingSecret` is empty, the chart generates the Secret.
  token: {existingSecret: ""}
  # -- Volume for the publisher's wallet. The volume is kept when you uninstall the chart.
  persistence: {size: 1Gi, storageClass: "", accessMode: ReadWriteOncePod}
  # -- Resource requests and limits. The publisher processes four files at once, and each file needs six times its size in memory.
  resources:
    requests: {cpu: 500m, memory: 1Gi}
    limits: {memory: 4Gi}

scanner:
  # -- Scan every upload with ClamAV. Uploads are rejected while no scanner is ready.
  enabled: false
  # -- Number of scanners.
  replicas: 1
  # -- ClamAV image.
  image: docker.io/clamav/clamav:1.4
  # -- Volume for virus signatures.
  persistence: {size: 2Gi, storageClass: ""}
  # -- Resource requests and limits.
  resources:
    requests: {cpu: 100m, memory: 3Gi}
    limits: {memory: 3Gi}

gossip:
  # -- Gossip addresses of servers in other regions, such as `[gossip-eu-west.example.com:4519]`. Peer-to-peer messaging (gossip)
  # between regions is optional, but delivers purges faster.
  seeds: []
  # -- Annotations of the edges' headless Service. For example, an external-dns annotation can give this region's edges a DNS
  # name. Other regions can list the edges' DNS name in `gossip.seeds` to contact this region.
  annotations: {}

redis:
  # -- URLs of your own Redis, which the region's edges share as a cache. If empty, the chart deploys Valkey, a Redis-compatible
  # server.
  urls: []
  # -- Whether `redis.urls` lists nodes of a Redis Cluster.
  cluster: false
  # -- Redis user name.
  username: ""
  # -- Name of a Secret with the Redis password. If `redis.ca` is true, the Secret must also contain `ca.crt`.
  existingSecret: ""
  # -- Key under which the password is stored in `existingSecret`.
  existingSecretKey: password
  # -- Verify the Redis server's certificate with `ca.crt` from `existingSecret`.
  ca: false

valkey:
  # -- Deploy Valkey, a Redis-compatible server, as the region's shared cache if `redis.urls` is empty.
  enabled: true
  # -- Number of Valkey servers: 1 for a single server, or at least 3 for a cluster.
  replicas: 1
  # -- Valkey image.
  image: docker.io/valkey/valkey:8.1-alpine
  # -- Resource requests and limits. The cache uses three quarters of the memory limit.
  resources:
    requests: {cpu: 100m, memory: 1Gi}
    limits: {memory: 1Gi}

networkPolicy:
  # -- Create NetworkPolicies for ingress and egress.
  enabled: true
  # -- Sources that may scrape metrics, as NetworkPolicy `from` entries.
  metricsFrom: [{namespaceSelector: {}}]
  # -- Additional sources that may connect to the control plane, as NetworkPolicy `from` entries. Edges and `kubectl port-forward`
  # can always connect to the control plane.
  controlPlaneFrom: []
  # -- Additional NetworkPolicy egress rules. The chart automatically lets pods connect to the ports of the URLs in your Helm
  # values, at private addresses and in any namespace. Add a rule for any other private destination, and for a Service whose
  # target port differs from its port.
  extraEgress: []

monitoring:
  # -- ServiceMonitor for the Prometheus operator.
  serviceMonitor: {enabled: false, interval: 30s, labels: {}}
  # -- PrometheusRule with the chart's alerts.
  rules: {enabled: false, labels: {}}
  # -- Create ConfigMaps with Grafana dashboards, which Grafana's dashboard sidecar loads.
  dashboards: {enabled: false, labels: {grafana_dashboard: "1"}}

test:
  # -- ID of the blob that `helm test` downloads and purges. The default blob exists on mainnet and testnet.
  blob: bfH-ZqYV5faXTiq2-FVBT2cLQD61VYRuDje0cIkMWMo
  # -- Image for `helm test`. The image must contain `curl`, `sh` and `getent`.
  image: docker.io/curlimages/curl:8.11.1

# -- Additional manifests. Manifests in `extraObjects` may use Helm template syntax.
extraObjects: []
