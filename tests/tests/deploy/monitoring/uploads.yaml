# When alerts about uploads and publishers fire, and when they do not. Each situation names all that fire.
rule_files: [../../../../helm/wcdn/rules/uploads.yaml]
evaluation_interval: 1m

tests:
  - name: files are stored, and a try fails now and then
    interval: 1m
    input_series:
      - {series: 'wcdn_storing_failing{publisher="a"}', values: "0 1 1 0x200"}
      - {series: 'wcdn_storing_open', values: "5x200"}
      - {series: 'wcdn_storing_renewals_overdue', values: "0x200"}
      - {series: 'wcdn_storing_renewals_failing', values: "0 1x10 0x200"}
      - {series: 'wcdn_storing_budget_shortfall_frost', values: "0x200"}
      - {series: 'wcdn_storing_funded_until_timestamp_seconds{instance="leader"}', values: "30000000x200"}
      - {series: 'wcdn_storing_funded_until_timestamp_seconds{instance="other"}', values: "0x200"}
      - {series: 'wcdn_control_epoch_confirmed_timestamp_seconds', values: "1+60x200"}
      - {series: 'wcdn_storing_renewing_files_expired', values: "0x200"}
      - {series: 'wcdn_storing_files_expiring', values: "0x200"}
      - {series: 'wcdn_storing_seconds_count{publisher="a"}', values: "0+1x200"}
      - {series: 'up{job="wcdn-publisher",instance="publisher:31416"}', values: "1x200"}
      - series: 'http_server_request_duration_seconds_count{job="wcdn-publisher",instance="publisher:31416",http_route="/v1/blobs",http_response_status_code="200",http_response_part="headers"}'
        values: "0+1x200"
    promql_expr_test:
      - {expr: 'count_over_time(ALERTS{alertstate="firing"}[1d])', eval_time: 200m, exp_samples: []}

  - name: the wallet is empty, and another publisher does not answer
    interval: 1m
    input_series:
      - {series: 'wcdn_storing_failing{publisher="a"}', values: "1x200"}
      - {series: 'wcdn_storing_open', values: "5x200"}
      - {series: 'wcdn_storing_seconds_count{publisher="a"}', values: "7x200"}
      - {series: 'up{job="wcdn-publisher",instance="other:31416"}', values: "0x200"}
      - series: 'http_server_request_duration_seconds_count{job="wcdn-publisher",instance="publisher:31416",http_route="/v1/blobs",http_response_status_code="500",http_response_part="headers"}'
        values: "0+1x200"
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 100m
        exp_samples:
          - {labels: '{alertname="WcdnPublisherFails"}', value: 1}
          - {labels: '{alertname="WcdnUploadsWait"}', value: 1}
          - {labels: '{alertname="WcdnPublisherGone"}', value: 1}
          - {labels: '{alertname="WcdnPublisherErrors"}', value: 1}

  - name: the spool rejects its first upload, and another one later
    interval: 1m
    input_series:
      - {series: 'wcdn_control_refused_calls_total{reason="UPLOADS_FULL"}', values: "_x20 1x29 2x30"}
      - {series: 'wcdn_control_refused_calls_total{reason="OVERLOADED"}', values: "0+1x80"}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 15m, exp_samples: []}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 25m
        exp_samples:
          - {labels: '{alertname="WcdnUploadsRejected"}', value: 1}
      - {expr: ALERTS, eval_time: 45m, exp_samples: []}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 55m
        exp_samples:
          - {labels: '{alertname="WcdnUploadsRejected"}', value: 1}
      - {expr: ALERTS, eval_time: 75m, exp_samples: []}

  - name: renewals fail, and other files are about to expire
    interval: 1m
    input_series:
      - {series: 'wcdn_storing_renewals_overdue{instance="a"}', values: "3x200"}
      - {series: 'wcdn_storing_renewals_overdue{instance="b"}', values: "0x200"}
      - {series: 'wcdn_storing_files_expiring', values: "7x200"}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 100m
        exp_samples:
          - {labels: '{alertname="WcdnRenewalsOverdue"}', value: 1}
          - {labels: '{alertname="WcdnFilesExpiring"}', value: 1}

  - name: a full node is configured after an hour, and never responds
    interval: 1m
    input_series:
      - {series: 'wcdn_control_epoch_confirmed_timestamp_seconds', values: "0x120"}
      - {series: 'wcdn_control_committee_failures_total', values: "_x60 1+1x60"}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 50m, exp_samples: []}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 100m
        exp_samples:
          - {labels: '{alertname="WcdnEpochStale"}', value: 1}
