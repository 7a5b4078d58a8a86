# Service level objectives (SLOs) for each region over 30 days, with burn rate alerts:
#   availability  99.9% of requests get a response other than 5xx, and its source does not fail during the transfer
#   latency       99% of cache hits from memory, disk or Redis start their response within 100 ms
# The allowed failures are the error budget. A burn rate of 1 uses it up in exactly 30 days.
groups:
  - name: wcdn-slo
    rules:
      - record: region:wcdn_slo_missed:rate5m
        labels: {slo: availability}
        # The two metrics have different labels, so `or` keeps both. Unlike `+`, it also works if older edges lack the second.
        expr: sum by (region) (rate(wcdn_requests_total{status="5xx"}[5m]) or rate(wcdn_failed_transfers_total[5m]))
      - record: region:wcdn_slo_allowed:rate5m
        labels: {slo: availability}
        expr: 0.001 * sum by (region) (rate(wcdn_requests_total[5m]))
      - record: region:wcdn_slo_missed:rate5m
        labels: {slo: latency}
        expr: >-
          sum by (region) (rate(wcdn_response_head_seconds_count{source=~"memory|disk|redis"}[5m]))
          - sum by (region) (rate(wcdn_response_head_seconds_bucket{source=~"memory|disk|redis",le="0.1"}[5m]))
      - record: region:wcdn_slo_allowed:rate5m
        labels: {slo: latency}
        expr: 0.01 * sum by (region) (rate(wcdn_response_head_seconds_count{source=~"memory|disk|redis"}[5m]))
      # Longer windows reuse the recorded series, because days of per-edge series exceed Prometheus's query limits.
      - record: region:wcdn_slo_burn:rate5m
        expr: region:wcdn_slo_missed:rate5m / region:wcdn_slo_allowed:rate5m
      - record: region:wcdn_slo_burn:rate30m
        expr: sum_over_time(region:wcdn_slo_missed:rate5m[30m]) / sum_over_time(region:wcdn_slo_allowed:rate5m[30m])
      - record: region:wcdn_slo_burn:rate1h
        expr: sum_over_time(region:wcdn_slo_missed:rate5m[1h]) / sum_over_time(region:wcdn_slo_allowed:rate5m[1h])
      - record: region:wcdn_slo_burn:rate6h
        expr: sum_over_time(region:wcdn_slo_missed:rate5m[6h]) / sum_over_time(region:wcdn_slo_allowed:rate5m[6h])
      - record: region:wcdn_slo_burn:rate3d
        expr: sum_over_time(region:wcdn_slo_missed:rate5m[3d]) / sum_over_time(region:wcdn_slo_allowed:rate5m[3d])
      - record: region:wcdn_slo_burn:rate30d
        expr: sum_over_time(region:wcdn_slo_missed:rate5m[30d]) / sum_over_time(region:wcdn_slo_allowed:rate5m[30d])
      # The long window shows that the burn is significant, the short one that it continues. Ten or fewer failed
      # requests are ignored as noise.
      - alert: WcdnBudgetBurnsFast
        expr: >-
          (region:wcdn_slo_burn:rate1h > 14.4 and region:wcdn_slo_burn:rate5m > 14.4
          or region:wcdn_slo_burn:rate6h > 6 and region:wcdn_slo_burn:rate30m > 6)
          and sum_over_time(region:wcdn_slo_missed:rate5m[6h:5m]) * 300 > 10
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.region }} will use up its 30-day {{ $labels.slo }} error budget within five days"
          description: >-
            The burn rate is {{ $value | printf "%.0f" }} times the sustainable rate. Check the dashboard to see whether one edge, one
            origin or all of them are failing. Route viewers to another region in the meantime.
          runbook: docs/operations/monitoring.md#service-level-objectives
      - alert: WcdnBudgetBurnsSlowly
        expr: >-
          region:wcdn_slo_burn:rate3d > 1 and region:wcdn_slo_burn:rate6h > 1
          and sum_over_time(region:wcdn_slo_missed:rate5m[1d:5m]) * 300 > 10
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.region }} is on track to miss its 30-day {{ $labels.slo }} objective"
          description: >-
            The burn rate is {{ $value | printf "%.1f" }} times the sustainable rate. This is not urgent. Check errors and latency on the
            dashboard within a day or two.
          runbook: docs/operations/monitoring.md#service-level-objectives
