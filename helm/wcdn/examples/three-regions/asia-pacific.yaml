region: asia-pacific
keys: {existingSecret: wcdn-keys}
edge:
  url: https://asia-pacific.cdn.example.com
  service:
    # external-dns creates this DNS record. Without external-dns, point the name at the Service's address.
    annotations: {external-dns.alpha.kubernetes.io/hostname: asia-pacific.cdn.example.com}
  tls:
    issuer: {name: letsencrypt, kind: ClusterIssuer}
    names: [cdn.example.com, asia-pacific.cdn.example.com]
controlPlane:
  enabled: false
  endpoints:
    - https://control-us-west.cdn.example.com:4501
