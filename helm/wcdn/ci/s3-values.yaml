# The S3 API behind an Ingress, on two control planes that share a spool volume.
region: us-west
controlPlane:
  replicas: 2
  postgres: {url: "postgres://wcdn@db.example.com/wcdn"}
  spool: {existingClaim: wcdn-spool}
  s3: {enabled: true, hosts: [s3.example.com, "*.s3.example.com"]}
  ingress: {enabled: true, hosts: [api.example.com], tlsSecret: api-tls}
  config:
    proxy: {trusted: [10.244.0.0/16]}
    s3: {public_url: "https://s3.example.com", max_object: 1 GiB}
networkPolicy:
  controlPlaneFrom: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: ingress-nginx}}}]
backup:
  destination: s3://backups/wcdn?endpoint=http://10.0.0.9:3900&region=garage
  existingSecret: wcdn-backup
