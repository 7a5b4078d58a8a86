# When alerts about nodes, regions and control planes fire, and when they do not. Each situation names all that fire.
rule_files: [../../../../helm/wcdn/rules/wcdn.yaml]
evaluation_interval: 1m

tests:
  - name: all is well, and things come and go
    interval: 1m
    input_series:
      - {series: 'up{job="wcdn-edge-nodes",instance="edge:4511"}', values: "1x10 0 0 0 1x1000"}
      - {series: 'up{job="other",instance="other:1"}', values: "0x1000"}
      - {series: 'wcdn_connections{region="eu-west",node="eu-west-1"}', values: "3x1000"}
      - {series: 'wcdn_shed_total{region="eu-west",node="eu-west-1",reason="memory"}', values: "0+30x1000"}
      - {series: 'wcdn_origin_passing{region="eu-west",node="eu-west-1",origin="a"}', values: "0x1000"}
      - {series: 'wcdn_origin_passing{region="eu-west",node="eu-west-1",origin="b"}', values: "1x1000"}
      - {series: 'wcdn_disk_state{region="eu-west",node="eu-west-1",state="ready"}', values: "0 1x10 0 1x1000"}
      - {series: 'wcdn_disk_state{region="eu-west",node="eu-west-1",state="failing"}', values: "0 0x10 1 0x1000"}
      # This one was never told of a Redis, and 0 is what it says.
      - {series: 'wcdn_redis_available{region="eu-west",node="eu-west-1"}', values: "0x1000"}
      - {series: 'wcdn_gossip_plane_up{region="eu-west",node="eu-west-1"}', values: "1x1000"}
      - {series: 'wcdn_events_known_seq{region="eu-west",node="eu-west-1"}', values: "8 9 9 9 9 9 9 9 9 9x1000"}
      - {series: 'wcdn_events_applied_seq{region="eu-west",node="eu-west-1"}', values: "8 8 9 9 9 9 9 9 9 9x1000"}
      - {series: 'wcdn_control_store_up{instance="control:4600"}', values: "1 0 1x1000"}
      - {series: 'wcdn_control_audit_rewritten{instance="control:4600"}', values: "0x1000"}
      - {series: 'wcdn_certificate_expires_timestamp_seconds{region="eu-west",node="eu-west-1"}', values: "7776000x1000"}
    promql_expr_test:
      - {expr: 'count_over_time(ALERTS{alertstate="firing"}[1d])', eval_time: 1000m, exp_samples: []}

  - name: nodes are ill
    interval: 1m
    input_series:
      - {series: 'up{job="wcdn-edge-nodes",instance="edge:4511"}', values: "1 0x30"}
      - {series: 'up{job="wcdn-control-plane-nodes",pod="wcdn-control-plane-0",instance="10.0.0.1:4600"}', values: "1 0x30"}
      - {series: 'wcdn_shed_total{region="eu-west",node="eu-west-1",reason="memory"}', values: "0+90x30"}
      - {series: 'wcdn_origin_passing{region="eu-west",node="eu-west-1",origin="a"}', values: "0x30"}
      - {series: 'wcdn_origin_passing{region="eu-west",node="eu-west-1",origin="b"}', values: "1 0x30"}
      - {series: 'wcdn_redis_available{region="eu-west",node="eu-west-1"}', values: "1 0.5x30"}
      - {series: 'wcdn_disk_state{region="eu-west",node="eu-west-1",state="failing"}', values: "1 0 1 0 1 0 1 0 1 0 1 0 1 0 1 0 1 0 1 0 1 0 1 0"}
      - {series: 'wcdn_gossip_plane_up{region="eu-west",node="eu-west-1"}', values: "1 0x30"}
      - {series: 'wcdn_events_known_seq{region="eu-west",node="eu-west-1"}', values: "8 9x30"}
      - {series: 'wcdn_events_applied_seq{region="eu-west",node="eu-west-1"}', values: "8x31"}
    promql_expr_test:
      - {expr: 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 1m, exp_samples: []}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="WcdnNodeGone"}', value: 2}
          - {labels: '{alertname="WcdnRefusesWork"}', value: 1}
          - {labels: '{alertname="WcdnOriginsFail"}', value: 1}
          - {labels: '{alertname="WcdnRedisGone"}', value: 1}
          - {labels: '{alertname="WcdnDiskCacheFailing"}', value: 1}
          - {labels: '{alertname="WcdnHearsNoEvents"}', value: 1}
          - {labels: '{alertname="WcdnLagsBehind"}', value: 1}
    # Whoever is gone is called by its pod, or else by its address.
    alert_rule_test:
      - alertname: WcdnNodeGone
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, job: wcdn-edge-nodes, instance: "edge:4511"}
            exp_annotations:
              summary: "edge:4511 is down or unreachable"
              description: "Check that it is running and that Prometheus can reach its admin port. Other edges take over a failed edge's viewers and pins."
              runbook: docs/operations/troubleshooting.md#an-edge-is-not-ready
          - exp_labels: {severity: warning, job: wcdn-control-plane-nodes, pod: wcdn-control-plane-0, instance: "10.0.0.1:4600"}
            exp_annotations:
              summary: "wcdn-control-plane-0 is down or unreachable"
              description: "Check that it is running and that Prometheus can reach its admin port. Other edges take over a failed edge's viewers and pins."
              runbook: docs/operations/troubleshooting.md#an-edge-is-not-ready

  - name: one region goes dark, another loses one edge of two
    interval: 1m
    input_series:
      - {series: 'wcdn_connections{region="eu-west",node="eu-west-1"}', values: "3x10 stale"}
      - {series: 'wcdn_connections{region="eu-west",node="eu-west-2"}', values: "3x10 stale"}
      - {series: 'wcdn_connections{region="us-west",node="us-west-1"}', values: "3x10 stale"}
      - {series: 'wcdn_connections{region="us-west",node="us-west-2"}', values: "3x60"}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 15m
        exp_samples:
          - labels: ALERTS{alertname="WcdnRegionGone",alertstate="firing",region="eu-west",severity="critical"}
            value: 1

  - name: control planes are ill, and a certificate ends
    interval: 1m
    input_series:
      - {series: 'wcdn_control_store_up{instance="control:4600"}', values: "0x90"}
      - {series: 'wcdn_control_audit_rewritten{instance="control:4600"}', values: "1x90"}
      # Six days from the begin.
      - {series: 'wcdn_certificate_expires_timestamp_seconds{region="eu-west",node="eu-west-1"}', values: "518400x90"}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 80m
        exp_samples:
          - {labels: '{alertname="WcdnStoreGone"}', value: 1}
          - {labels: '{alertname="WcdnAuditRewritten"}', value: 1}
          - {labels: '{alertname="WcdnCertificateEnds"}', value: 1}

  - name: one job keeps failing, and another recovers in time
    interval: 1m
    input_series:
      - {series: 'wcdn_control_job_failing{instance="a",name="renew-files"}', values: "1x10"}
      - {series: 'wcdn_control_job_failing{instance="a",name="prune-alerts"}', values: "1x3 0x7"}
    promql_expr_test:
      - expr: count by (alertname, name) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="WcdnJobFailing",name="renew-files"}', value: 1}
