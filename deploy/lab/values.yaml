# Points the chart at the lab's Walrus simulator. Pass it to `helm template` after a region's values. See
# docs/production/kubernetes.md.

edge:
  config:
    walrus:
      storage_nodes: ["http://198.51.100.5:4594", "http://198.51.100.5:4595", "http://198.51.100.5:4596"]
    origin: &origins
      - {name: aggregator-1, url: "http://198.51.100.5:4591"}
      - {name: aggregator-2, url: "http://198.51.100.5:4592"}
      - {name: aggregator-3, url: "http://198.51.100.5:4593"}

controlPlane:
  config:
    origin: *origins
    # The simulator uses an address range that is reserved for documentation.
    health: {allow_private: true}
    # The lab has no Sui full node to list storage nodes.
    walrus: {proofs: false}
  extraEnv:
    - {name: WCDN_WALRUS__NETWORK, value: local}
