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
    storing:
      # Storage budget of 20 WAL per day.
      max_frost_per_day: 20000000000
      # To see until when renewals are funded, list the addresses of the publisher's wallets. Without quotes, YAML reads
      # an address as a number.
      # wallets: ["0x…", "0x…"]
# A bucket for backups, and the Secret with its credentials. Use `destination: none` for no backups.
backup: {destination: "s3://my-backups/wcdn", existingSecret: wcdn-backup}
networkPolicy:
  controlPlaneFrom: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: ingress-nginx}}}]
publisher: {enabled: true}
scanner: {enabled: true}
