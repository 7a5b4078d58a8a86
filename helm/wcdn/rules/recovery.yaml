# Alerts about losing the database or the master key. `runbook` is a path in the WCDN repository.
groups:
  - name: wcdn-recovery
    rules:
      - alert: WcdnBackupOverdue
        expr: max by (part) (wcdn_control_backup_age_seconds > wcdn_control_backup_max_age_seconds)
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "No {{ $labels.part }} has been backed up for {{ $value | humanizeDuration }}"
          description: >-
            Recent changes would be lost with the database. `wcdn doctor` shows the last error. If there is none, the backup job may be hung.
          runbook: docs/operations/troubleshooting.md#backups-fail
      - alert: WcdnBackupFailing
        expr: max(wcdn_control_backup_failing) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Backups are failing"
          description: >-
            `wcdn doctor` shows the error. Check backup.destination, its credentials, and the control plane's free disk space.
          runbook: docs/operations/troubleshooting.md#backups-fail
      - alert: WcdnRecoveryFileNeeded
        expr: max(wcdn_control_backup_recovery_file_needed) == 1
        for: 30m
        labels: {severity: critical}
        annotations:
          summary: "The recovery file is missing or outdated"
          description: >-
            Run `wcdn-control-plane recovery-file FILE`, and keep the file off the server. After a key rotation, add `--from OLD_FILE`.
          runbook: docs/operations/troubleshooting.md#backups-fail
      - alert: WcdnEventLogUnrelated
        expr: sum by (region) (wcdn_unrelated_log) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Edges in {{ $labels.region }} reject the control plane's event log, which comes from an unrelated database"
          description: >-
            The control plane may have started with an empty or wrong database. Stop it, and run `wcdn-control-plane recover`.
            If you have already recovered the database, or to discard the edges' sites and names, run `wcdn-control-plane adopt-edges`.
          runbook: docs/operations/troubleshooting.md#edges-reject-the-event-log
      - alert: WcdnMasterKeyUnavailable
        expr: wcdn_control_master_key_unavailable == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The master key of {{ or $labels.pod $labels.instance }} is missing or wrong"
          description: >-
            This control plane cannot read or write encrypted files. Restore the file in encryption.master_key_file, and restart it.
          runbook: docs/operations/troubleshooting.md#a-control-plane-lacks-the-master-key
