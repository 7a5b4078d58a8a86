# A region that accepts uploads from browsers, scans them for viruses and runs its own publisher. See
# docs/guides/uploads.md.
region: us-west
controlPlane:
  persistence: {size: 50Gi}
  ingress: {enabled: true, className: nginx, hosts: [uploads.example.com], tlsSecret: uploads}
  config:
    # Network of the ingress controller's pods.
    proxy: {trusted: [10.244.0.0/16]}
    cors: {origins: ["https://app.example.com"]}
    uploads: {max_file: 150 MiB, allow: ["image/*", "video/*"]}
    api:
      require_explicit_targets: true
    tenants:
      reject_unknown: true
    storing:
      # Storage budget of 20 WAL per day.
      max_frost_per_day: 20000000000
      # New vaults renew their storage and batch small files, unless the request says otherwise.
      renew_by_default: true
      batch_by_default: true
      # To see until when renewals are funded, list the addresses of the publisher's wallets. Without quotes, YAML reads
      # an address as a number.
      # wallets: ["0x…", "0x…"]
networkPolicy:
  controlPlaneFrom: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: ingress-nginx}}}]
publisher: {enabled: true}
scanner: {enabled: true}
