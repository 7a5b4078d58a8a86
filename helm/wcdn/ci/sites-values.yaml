# Site hosting with only a wildcard certificate, and a private certificate authority, DNS server and Sui full node.
region: us-west
edge:
  tls: {sitesSecret: sites-wildcard}
  config: {sites: {memory: 256 MiB}, cache: {compress_by_id: true}}
controlPlane:
  config:
    sites:
      domain: example.net
      reserved_hosts: [example.com]
      dns_servers: ["10.0.0.53:1053"]
      acme: {agree_to_terms: true, directory: "https://ca.internal:9000/acme/directory", contact: ["mailto:ops@example.com"]}
    walrus_sites:
      domain: wal.example.net
      allow: [docs.sui]
      block: ["0xbad"]
      full_nodes: [{url: "http://sui.internal:9100", requests_per_second: 50}]
