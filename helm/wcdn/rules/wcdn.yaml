# Alerts for edges, regions and control planes. `runbook` is a path in the WCDN repository.
groups:
  - name: wcdn
    rules:
      - alert: WcdnNodeGone
        expr: up{job=~".*-(edge|control-plane)-nodes"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ or $labels.pod $labels.instance }} is down or unreachable"
          description: "Check that it is running and that Prometheus can reach its admin port. Other edges take over a failed edge's viewers and pins."
          runbook: docs/operations/troubleshooting.md#an-edge-is-not-ready
      # A region without edges reports no failed requests, so the SLO alerts do not fire.
      - alert: WcdnRegionGone
        expr: count by (region) (last_over_time(wcdn_connections[1d])) unless count by (region) (wcdn_connections)
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "All edges in {{ $labels.region }} are down or unreachable"
          description: >-
            Check the region's hosts, and route viewers to another region in the meantime. If you removed the region on purpose, silence
            this alert. It resolves after one day.
          runbook: docs/operations/troubleshooting.md#an-edge-is-not-ready
      - alert: WcdnRefusesWork
        expr: sum by (region, node) (rate(wcdn_shed_total[5m])) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node }} is overloaded and rejecting requests; add replicas or memory"
          description: "The edge rejects {{ $value | printf \"%.0f\" }} requests per second with 429 or 503. wcdn_shed_total shows which limit was reached."
          runbook: docs/operations/troubleshooting.md#an-edge-returns-429-or-503
      - alert: WcdnOriginsFail
        expr: max by (region, node) (wcdn_origin_passing) == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "All aggregators are failing for {{ $labels.node }}; cache misses get 502 or 504"
          description: >-
            Cached content is still served. `wcdn origins list` shows the errors across all edges. If only this edge is affected, check its
            internet access.
          runbook: docs/internals/fetching.md#aggregators
      - alert: WcdnRedisGone
        expr: wcdn_redis_available < 1 and max_over_time(wcdn_redis_available[1d]) == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node }} cannot reach some or all Redis servers in {{ $labels.region }}"
          description: "Viewers are still served, but peers and origins get more requests. The edge uses Redis again as soon as it responds."
          runbook: docs/internals/caches.md#redis
      # The window also catches a disk that keeps failing and recovering.
      - alert: WcdnDiskCacheFailing
        expr: max by (region, node) (max_over_time(wcdn_disk_state{state=~"failing|locked"}[2m])) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The disk cache of {{ $labels.node }} is failing or locked by another process"
          description: "Viewers are still served, but peers and origins get more requests. `wcdn edges list` shows the cause. The edge uses the disk again as soon as it recovers."
          runbook: docs/internals/caches.md#disk-cache
      - alert: WcdnHearsNoEvents
        expr: wcdn_gossip_plane_up == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ or $labels.node $labels.instance }} has stopped receiving purges and blocks; restart it"
          description: "The edge may keep serving content that is purged or blocked from now on. Its log shows why gossip stopped. Restart it or delete its pod."
          runbook: docs/operations/troubleshooting.md#a-purge-is-not-complete
      - alert: WcdnLagsBehind
        expr: wcdn_events_known_seq > wcdn_events_applied_seq
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node }} is behind on applying purges and blocks"
          description: >-
            Check that the edge can reach the control planes over TCP, and over UDP for gossip. `wcdn edges list` shows its progress.
          runbook: docs/operations/troubleshooting.md#a-purge-is-not-complete
      - alert: WcdnStoreGone
        expr: wcdn_control_store_up == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "A control plane cannot reach its database, so it cannot accept purges or blocks"
          description: "{{ or $labels.pod $labels.instance }} cannot read its database. Its log shows the cause. Edges keep serving."
          runbook: docs/operations/postgres.md
      - alert: WcdnJobFailing
        expr: max by (name) (wcdn_control_job_failing) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The background job {{ $labels.name }} is failing"
          description: "Run `wcdn status --jobs` to see its error and its last success. WCDN retries automatically once you fix the cause."
          runbook: docs/operations/troubleshooting.md#a-background-job-fails
      - alert: WcdnAuditRewritten
        expr: wcdn_control_audit_rewritten == 1
        labels: {severity: critical}
        annotations:
          summary: "The audit log is missing entries that {{ or $labels.pod $labels.instance }} saw earlier"
          description: "A database standby was promoted, an older backup was restored, or the log was tampered with. Read the runbook before you stop any control plane."
          runbook: docs/operations/troubleshooting.md#the-audit-export-fails
      - alert: WcdnCertificateEnds
        expr: wcdn_certificate_expires_timestamp_seconds - time() < 7 * 86400
        for: 1h
        labels: {severity: critical}
        annotations:
          summary: "The TLS certificate of {{ $labels.node }} expires within a week"
          description: "The certificate expires in {{ $value | humanizeDuration }}. With ACME, the edge's /readyz shows why renewal fails. Otherwise, replace the certificate file; it is reloaded automatically."
          runbook: docs/production/tls.md#edge-certificates
