# Values for one WCDN region. Only `region` has no default.
#
# A comment that starts with "# --" describes the value below it. After a change, run `make references` to update README.md.

# -- Name of the region, such as `us-west`: 1 to 63 characters from `a-z 0-9 . - _`. Required.
region: ""
# -- Walrus network to serve: `mainnet` or `testnet`.
network: mainnet

global:
  # -- Registry for the WCDN images if `image.registry` is empty. It also replaces `docker.io` in all other images.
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
# -- Overrides fields of every pod's security context. The default is non-root, user and group 65532. `""` removes a field.
# Set `runAsUser` before the first install: files on existing volumes belong to the old user.
podSecurityContext: {}
# -- Overrides fields of every container's security context. The default is a read-only root and no capabilities.
securityContext: {}
# -- Log filter of edges and control planes, such as `debug` or `info,wcdn_node=debug`. Defaults to `info`.
logLevel: ""
# -- Set to `IPv6` if pods have no IPv4 addresses.
ipFamily: IPv4

serviceAccount:
  # -- Create a ServiceAccount for the pods. They never mount its token.
  create: false
  # -- Name of the ServiceAccount. Defaults to the release's full name with `create`, and to `default` without it.
  name: ""
  # -- Annotations of the created ServiceAccount.
  annotations: {}

configCheck:
  # -- Validate the configuration in a Job before each install, upgrade and rollback.
  enabled: true
  # -- Resources of the check Jobs, the test pod and its cleanup Job. If empty, they request 50m of CPU and 64Mi, with a limit of
  # 128Mi and the workload's CPU limit, if it has one. Set this to meet a LimitRange.
  resources: {}

keys:
  # -- Secret with `cluster.key` and `issuer.key`, plus `signing.key` and `api.key` for a control plane. If empty, the first install
  # generates one. Required for several regions and for Argo CD.
  existingSecret: ""

edge:
  # -- `StatefulSet` (stable names and volumes), `DaemonSet` (one edge per selected node) or `Deployment` (for trials).
  kind: StatefulSet
  # -- Number of edges.
  replicas: 2
  # -- Settings of `wcdn-node`, such as `{verify: {mode: strict}}`. The chart sets addresses, TLS, Redis and keys itself.
  config: {}
  # -- Public URL of this region, used in file URLs. Defaults to the first ingress host or certificate name, else a pod address.
  url: ""
  # -- Resource requests and limits. The cache uses half of the memory limit unless `config.cache.memory` is set. There
  # is no CPU limit by default, because throttling delays all requests.
  resources:
    requests: {cpu: 500m, memory: 2Gi}
    limits: {memory: 2Gi}
  # -- A stopping edge accepts connections for `delay` seconds, then has `timeout` seconds to finish. Keep `delay` longer than your
  # load balancer takes to remove a backend.
  drain: {delay: 35, timeout: 30}
  # -- Volume for each edge's blocklist, purge history and ACME certificates. StatefulSet only.
  persistence: {enabled: true, size: 1Gi, storageClass: ""}

  service:
    # -- Type of the Service for viewers.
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
    # -- Secret with `tls.crt` and `tls.key` for viewers. Set only one of `existingSecret`, `issuer` and `acme`.
    existingSecret: ""
    # -- cert-manager issuer, such as `{name: letsencrypt, kind: ClusterIssuer}`.
    issuer: {}
    # -- DNS names of the certificate.
    names: []
    # -- The edge orders its own certificate: `{names: [cdn.example.com], agree_to_terms: true}`. One replica only.
    acme: {}

  # -- Ingress for viewers. Requires `config.proxy.trusted` with the network of the controller's pods.
  ingress: {enabled: false, className: "", annotations: {}, hosts: [], tlsSecret: ""}
  # -- Gateway API route for viewers. Requires `config.proxy.trusted`.
  gateway: {enabled: false, parentRefs: [], hostnames: []}
  # -- Use the node's network, on ports 4510, 4511, 4513, 4519 and 4543.
  hostNetwork: false
  # -- A `LoadBalancer` or `NodePort` Service per edge, for UDP gossip from other regions. `addresses` has one `IP:PORT` per replica.
  external: {type: "", addresses: [], annotations: {}}
  # -- Scale by requests per second per pod. Requires a metrics adapter that serves `metric`.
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
  # -- Replaces the default, best-effort spread over zones and nodes. `labelSelector` defaults to these pods.
  topologySpreadConstraints: []
  # -- Priority class.
  priorityClassName: ""
  # -- Additional environment variables.
  extraEnv: []
  # -- Secrets and ConfigMaps to load variables from, such as `[{secretRef: {name: more}}]`.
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
  # -- Run a control plane in this region. Without one, set `endpoints`.
  enabled: true
  # -- Number of control planes. More than one requires `postgres.url`.
  replicas: 1
  # -- Keep the pods and their volume, but stop the control plane, so that you can restore a backup or migrate to PostgreSQL.
  maintenance: false
  # -- gRPC URLs of other regions' control planes, such as `https://control-eu-west.example.com:4501`.
  endpoints: []
  # -- Settings of `wcdn-control-plane`, such as `{audit: {retention: 800d}}`.
  config: {}
  # -- Resource requests and limits.
  resources:
    requests: {cpu: 100m, memory: 512Mi}
    limits: {memory: 512Mi}
  # -- Volume for the SQLite database and pending uploads, which may use half of it. Kept on uninstall. Not used with
  # PostgreSQL.
  persistence: {existingClaim: "", size: 10Gi, storageClass: ""}
  postgres:
    # -- PostgreSQL URL without the password, such as `postgres://wcdn@db.example.com/wcdn?sslmode=verify-full`.
    url: ""
    # -- Secret with the password and, optionally, `ca.crt`. It is mounted at `/run/secrets/postgres`.
    existingSecret: ""
    # -- Key of the password in that Secret.
    existingSecretKey: password
    # -- Keep the edges' caches when a standby is promoted. Only safe with synchronous replication.
    keepEpochOnFailover: false
  tls:
    # -- Serve gRPC and REST over TLS. Required if edges of other regions connect over the internet.
    enabled: false
    # -- Secret with `tls.crt`, `tls.key` and `ca.crt`; the certificate must include `localhost`,
    # `FULLNAME-control-plane.NAMESPACE.svc` and `FULLNAME-control-plane-nodes.NAMESPACE.svc`. If empty, the chart uses
    # `keys.existingSecret` or generates one.
    existingSecret: ""
    # -- Additional DNS names for a generated certificate.
    names: []
  # -- Ingress for the REST API and the dashboard. Requires `config.proxy.trusted` and `networkPolicy.controlPlaneFrom`. The chart
  # disables nginx's upload size limit and buffering; other controllers need their own annotations.
  ingress: {enabled: false, className: "", annotations: {}, hosts: [], tlsSecret: ""}
  # -- Gateway API routes instead of the ingress, with the same requirements. `grpcHostnames` must differ from `hostnames`. With
  # `tls.enabled`, add a BackendTLSPolicy.
  gateway: {enabled: false, parentRefs: [], hostnames: [], grpcHostnames: []}
  # -- IP family policy of the Service, such as `PreferDualStack`.
  ipFamilyPolicy: ""
  # -- IP families of the Service, such as `[IPv4, IPv6]`.
  ipFamilies: []
  # -- Use the node's network, on ports 4500, 4501 and 4600.
  hostNetwork: false
  # -- A `LoadBalancer` or `NodePort` Service per control plane, for edges of other regions. `addresses` adds UDP gossip.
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
  # -- Secrets and ConfigMaps to load variables from.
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
  # -- Run a Walrus publisher, which stores uploads and pays from its wallet. It starts once the wallet is funded.
  enabled: false
  # -- Publisher image. Defaults to `docker.io/mysten/walrus-service:NETWORK`. Add a digest to pin it.
  image: ""
  # -- Secret with a Sui wallet: `client.yaml` and `sui.keystore`. If empty, the publisher creates a wallet.
  wallet: {existingSecret: ""}
  # -- Number of sub-wallets that pay for storage, and the amount of WAL and of SUI to keep in each. The balance must
  # exceed the cost of four files. With several sub-wallets, a retried upload may be paid for twice.
  payers: {count: 1, balance: 6}
  # -- gRPC URL of a Sui full node with higher rate limits than the public one, such as `https://sui.example.com:443`.
  fullNode: ""
  # -- Secret with `jwt`, the key with which control planes sign their requests. If empty, the chart generates one.
  token: {existingSecret: ""}
  # -- Volume for the wallet. Kept on uninstall.
  persistence: {size: 1Gi, storageClass: "", accessMode: ReadWriteOncePod}
  # -- Resource requests and limits. The publisher stores four files at once, and each needs six times its size in
  # memory.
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
  # -- Gossip addresses in other regions, such as `[gossip-eu-west.example.com:4519]`. Optional: gossip makes purges faster.
  seeds: []
  # -- Annotations of the headless edge Service, for example to publish a seed name with external-dns.
  annotations: {}

redis:
  # -- URLs of your own Redis, which the region's edges share as a cache. If empty, the chart runs Valkey.
  urls: []
  # -- Whether `urls` lists nodes of a Redis Cluster.
  cluster: false
  # -- Redis user name.
  username: ""
  # -- Secret with the Redis password, plus `ca.crt` if `ca` is true.
  existingSecret: ""
  # -- Key of the password in that Secret.
  existingSecretKey: password
  # -- Verify the Redis server's certificate with `ca.crt` from `existingSecret`.
  ca: false

valkey:
  # -- Run Valkey if `redis.urls` is empty.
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
  # -- NetworkPolicy peers that may read metrics.
  metricsFrom: [{namespaceSelector: {}}]
  # -- NetworkPolicy peers that may call the control plane, besides edges and `kubectl port-forward`.
  controlPlaneFrom: []
  # -- Additional egress rules, for private addresses that the chart cannot derive from other values.
  extraEgress: []

monitoring:
  # -- ServiceMonitor for the Prometheus operator.
  serviceMonitor: {enabled: false, interval: 30s, labels: {}}
  # -- PrometheusRule with the chart's alerts.
  rules: {enabled: false, labels: {}}
  # -- ConfigMaps with dashboards for Grafana's sidecar.
  dashboards: {enabled: false, labels: {grafana_dashboard: "1"}}

test:
  # -- Blob that `helm test` reads and purges. The default exists on mainnet and testnet.
  blob: bfH-ZqYV5faXTiq2-FVBT2cLQD61VYRuDje0cIkMWMo
  # -- Image for `helm test`. It needs `curl`, `sh` and `getent`.
  image: docker.io/curlimages/curl:8.11.1

# -- Additional manifests. They may contain templates.
extraObjects: []
