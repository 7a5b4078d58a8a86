# Several control planes on PostgreSQL, a Valkey cluster, cert-manager, autoscaling and Prometheus monitoring.
region: us-west
commonLabels: {team: cdn}
image: {registry: registry.example.com/wcdn/, pullSecrets: [{name: registry}]}
edge:
  config:
    cache: {memory: 20 GiB, pinned_memory: 2 GiB, disk: {index_memory: 1 GiB, write_rate: 40 MiB}}
    region_fills: {max_egress: 200 MiB}
    verify: {recheck: 0.05}
    cors: {origins: ["https://app.example.com"]}
    tls: {hsts: {max_age: 365d}}
    origin:
      - {name: mine, url: "https://aggregator.example.com", trusted: true}
      - {name: other, url: "http://10.1.2.3:31415", weight: 50}
  resources:
    requests: {cpu: "8", memory: 32Gi}
    limits: {memory: 32Gi}
  tls: {issuer: {name: letsencrypt, kind: ClusterIssuer}, names: [cdn.example.com]}
  diskCache: {enabled: true, size: 2Ti, storageClass: local-nvme}
  regionFills:
    enabled: true
    regions: {eu-west: ["fills-eu-west.cdn.example.com:4515"], asia.1: ["10.2.0.1:4515", "10.2.0.2:4515"]}
  autoscaling: {enabled: true}
  priorityClassName: high
  tolerations: [{key: cdn, operator: Exists}]
controlPlane:
  replicas: 3
  postgres: {url: "postgres://wcdn@db.example.com/wcdn?sslmode=verify-full&sslrootcert=/run/secrets/postgres/ca.crt", existingSecret: postgres, keepEpochOnFailover: true}
  tls: {enabled: true, names: ["*.example.com"]}
  external: {type: LoadBalancer}
  config: {audit: {retention: 800d}, limits: {redis_url: "redis://counts.example:6380"}}
valkey: {replicas: 3}
monitoring:
  serviceMonitor: {enabled: true, labels: {release: prometheus}}
  rules: {enabled: true}
  dashboards: {enabled: true}
extraObjects:
  - apiVersion: v1
    kind: ConfigMap
    metadata: {name: "{{ .Release.Name }}-extra"}
