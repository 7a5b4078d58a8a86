# Alerts for uploads and publishers. `runbook` is a path in the WCDN repository.
groups:
  - name: wcdn-uploads
    rules:
      - alert: WcdnPublisherFails
        expr: wcdn_storing_failing == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Publisher {{ $labels.publisher }} cannot store files; its wallet may be empty"
          description: "Uploads are queued or sent to another publisher. `wcdn origins list` shows the error. Fund the wallet with WAL and SUI coins."
          runbook: docs/production/mainnet.md#fund-the-publisher
      - alert: WcdnUploadsWait
        expr: max(wcdn_storing_open) > 0 unless sum(increase(wcdn_storing_seconds_count[30m])) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "Uploads are not reaching Walrus; wcdn files list shows the cause"
          description: "{{ $value | printf \"%.0f\" }} files are waiting. Check the publishers (`wcdn origins list`) and whether the storing.max_frost_per_day budget is used up."
          runbook: docs/operations/troubleshooting.md#uploads-fail
      - alert: WcdnRenewalsOverdue
        expr: max(wcdn_storing_renewals_overdue) > 0
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: "Files have not been renewed, and expire when this epoch ends"
          description: "{{ $value | printf \"%.0f\" }} files are overdue. Check the publishers (`wcdn origins list`), their wallets and storing.max_frost_per_day."
          runbook: docs/guides/files.md#expiry-and-renewal
      - alert: WcdnFilesExpiring
        expr: max(wcdn_storing_files_expiring) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Files expire within 14 days, and their vaults do not renew"
          description: "{{ $value | printf \"%.0f\" }} files are affected. `wcdn audit list --action vault.expiring` lists the vaults."
          runbook: docs/guides/files.md#expiry-and-renewal
      # These alerts use the metrics of a publisher that you run yourself.
      - alert: WcdnPublisherGone
        expr: up{job=~".*-publisher"} == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Publisher {{ or $labels.pod $labels.instance }} is down; it may be waiting for funds"
          description: "A new publisher starts only after its wallet is funded. Its log shows the address and the amount."
          runbook: docs/production/mainnet.md#fund-the-publisher
      - alert: WcdnPublisherErrors
        expr: >-
          sum by (pod, instance) (increase(http_server_request_duration_seconds_count{job=~".*-publisher",
          http_route=~"/v1/(blobs|quilts)",http_response_status_code="500",http_response_part="headers"}[15m])) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Publisher {{ or $labels.pod $labels.instance }} is returning 500; check its wallet balance"
          description: "The Walrus publisher returns 500 when it cannot pay. It can spend only coins, not funds sent as a Sui address balance."
          runbook: docs/production/mainnet.md#fund-the-publisher
