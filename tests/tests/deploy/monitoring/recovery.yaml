# Tests of the alerts about backups, unrelated event logs and the master key. Each lists all alerts that fire.
rule_files: [../../../../helm/wcdn/rules/recovery.yaml]
evaluation_interval: 1m

tests:
  - name: backups have no destination
    interval: 1m
    input_series:
      - {series: 'wcdn_control_backup_failing', values: "0x60"}
      - {series: 'wcdn_control_backup_recovery_file_needed', values: "0x60"}
    promql_expr_test:
      - expr: ALERTS
        eval_time: 60m
        exp_samples: []

  - name: the backup job hangs without an error
    interval: 1m
    input_series:
      - {series: 'wcdn_control_backup_age_seconds{part="catalog"}', values: "0+60x160"}
      - {series: 'wcdn_control_backup_age_seconds{part="snapshot"}', values: "0+60x160"}
      - {series: 'wcdn_control_backup_max_age_seconds{part="catalog"}', values: "340x160"}
      - {series: 'wcdn_control_backup_max_age_seconds{part="snapshot"}', values: "9000x160"}
    promql_expr_test:
      - expr: count by (alertname, part) (ALERTS{alertstate="firing"})
        eval_time: 11m
        exp_samples:
          - {labels: '{alertname="WcdnBackupOverdue",part="catalog"}', value: 1}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 160m
        exp_samples:
          - {labels: '{alertname="WcdnBackupOverdue"}', value: 2}

  - name: errors and an outdated recovery file fire after their grace periods
    interval: 1m
    input_series:
      - {series: 'wcdn_control_backup_failing', values: "1x30"}
      - {series: 'wcdn_control_backup_recovery_file_needed', values: "1x30"}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 14m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="WcdnBackupFailing"}', value: 1}
          - {labels: '{alertname="WcdnRecoveryFileNeeded"}', value: 1}

  - name: one region rejects the log until a recovery, and one replica lacks the master key until it is removed
    interval: 1m
    input_series:
      - {series: 'wcdn_unrelated_log{region="eu",node="eu-1"}', values: "1x5 0x5"}
      - {series: 'wcdn_unrelated_log{region="us",node="us-1"}', values: "0x10"}
      - {series: 'wcdn_control_master_key_unavailable{instance="a"}', values: "0x10"}
      - {series: 'wcdn_control_master_key_unavailable{instance="b"}', values: "1x5 stale"}
    promql_expr_test:
      - expr: count by (alertname, region, instance) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="WcdnEventLogUnrelated",region="eu"}', value: 1}
          - {labels: '{alertname="WcdnMasterKeyUnavailable",instance="b"}', value: 1}
      - expr: ALERTS
        eval_time: 10m
        exp_samples: []
