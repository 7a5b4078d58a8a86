# One edge per selected node, on the host network, behind a load balancer that uses the PROXY protocol.
region: eu-west
edge:
  kind: DaemonSet
  hostNetwork: true
  nodeSelector: {example.com/edge: "true"}
  diskCache: {enabled: true}
  service: {type: ClusterIP}
  config: {proxy: {trusted: [10.0.0.0/8], protocol: true}}
controlPlane: {hostNetwork: true}
valkey: {enabled: false}
