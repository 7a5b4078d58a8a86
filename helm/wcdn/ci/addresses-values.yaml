# Edges with external addresses for other regions, and no local control plane.
region: asia-pacific
keys: {existingSecret: wcdn-keys}
encryption: {existingSecret: wcdn-master-key}
edge:
  external: {type: NodePort, addresses: ["203.0.113.11:30419", "203.0.113.12:30420"]}
controlPlane:
  enabled: false
  endpoints: ["https://control-us-west.example.com:4501"]
gossip:
  seeds: ["gossip-us-west.example.com:4519"]
  annotations: {external-dns.alpha.kubernetes.io/hostname: gossip-asia-pacific.example.com}
