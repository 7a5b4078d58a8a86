# Upload alerts that need more than a day to fire. The inputs are constant, so a long evaluation interval is enough.
rule_files: [../../../../helm/wcdn/rules/uploads.yaml]
evaluation_interval: 15m

tests:
  - name: the funds run out, the full node has been down for a day, and files have expired
    interval: 1m
    input_series:
      - {series: 'wcdn_storing_renewals_failing', values: "3x1500"}
      - {series: 'wcdn_storing_budget_shortfall_frost', values: "250000000x1500"}
      - {series: 'wcdn_storing_funded_until_timestamp_seconds', values: "4000000x1500"}
      - {series: 'wcdn_control_epoch_confirmed_timestamp_seconds', values: "1x1500"}
      - {series: 'wcdn_storing_renewing_files_expired', values: "2x1500"}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 1500m
        exp_samples:
          - {labels: '{alertname="WcdnRenewalsFailing"}', value: 1}
          - {labels: '{alertname="WcdnRenewalBudgetShort"}', value: 1}
          - {labels: '{alertname="WcdnRenewalFundsRunOut"}', value: 1}
          - {labels: '{alertname="WcdnEpochStale"}', value: 1}
          - {labels: '{alertname="WcdnRenewingFilesExpired"}', value: 1}
