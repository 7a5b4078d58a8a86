# Site hosting with only a wildcard certificate, and a private certificate authority and DNS server for custom domains.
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
