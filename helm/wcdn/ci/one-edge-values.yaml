# A single edge that obtains its certificate with ACME.
region: home
edge:
  replicas: 1
  tls: {acme: {names: [cdn.example.com], contact: ["mailto:ops@example.com"], agree_to_terms: true}}
valkey: {enabled: false}
