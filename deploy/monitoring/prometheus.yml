# Prometheus configuration for WCDN outside Kubernetes. Replace the targets, which are the admin ports of `make run`.
global:
  scrape_interval: 30s
  evaluation_interval: 30s

rule_files: [rules/*.yaml]

# The rules match on the suffixes of these job names. Do not add region or node labels: the metrics already have them.
scrape_configs:
  - job_name: wcdn-edge-nodes
    static_configs:
      - targets: ["127.0.0.1:4511", "127.0.0.1:4521", "127.0.0.1:4531"]
  - job_name: wcdn-control-plane-nodes
    static_configs:
      - targets: ["127.0.0.1:4600"]
  # Your own Walrus publishers, if any.
  - job_name: wcdn-publisher
    static_configs:
      - targets: []

# alerting:
#   alertmanagers:
#     - static_configs:
#         - targets: ["127.0.0.1:9093"]
