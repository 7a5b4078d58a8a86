region: us-west
publicUrl: https://cdn.example.com
keys: {existingSecret: wcdn-keys}
encryption: {existingSecret: wcdn-master-key}
# Keeps live sites warm, on a disk cache volume for each edge (edge.diskCache).
warmNewInstall: true
edge:
  url: https://us-west.cdn.example.com
  service:
    # external-dns creates this DNS record. Without external-dns, point the name at the Service's address.
    annotations:
      external-dns.kubernetes.io/hostname: us-west.cdn.example.com
      external-dns.alpha.kubernetes.io/hostname: us-west.cdn.example.com
  tls:
    issuer: {name: letsencrypt, kind: ClusterIssuer}
    names: [cdn.example.com, us-west.cdn.example.com]
controlPlane:
  tls: {enabled: true}
  external:
    type: LoadBalancer
    annotations:
      external-dns.kubernetes.io/hostname: control-us-west.cdn.example.com
      external-dns.alpha.kubernetes.io/hostname: control-us-west.cdn.example.com
