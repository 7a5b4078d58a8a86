# Browser uploads with a virus scanner and a publisher.
region: us-west
controlPlane:
  tls: {enabled: true}
  ingress: {enabled: true, className: nginx, hosts: [uploads.example.com], tlsSecret: uploads}
  config:
    proxy: {trusted: [10.244.0.0/16]}
    uploads: {max_file: 150 MiB, deny: [application/x-msdownload]}
    storing: {max_frost_per_day: 5000000000}
    publisher: [{name: other, url: "https://publisher.example.com"}]
publisher:
  enabled: true
  fullNode: https://sui.example.com:443
  payers: {count: 3, balance: 5}
scanner: {enabled: true, replicas: 2}
networkPolicy:
  controlPlaneFrom: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: ingress-nginx}}}]
backup: {destination: /backup, existingClaim: wcdn-backup}
