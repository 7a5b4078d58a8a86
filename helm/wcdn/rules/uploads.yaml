# Alerts for uploads, renewals and publishers. `runbook` is a path in the WCDN repository.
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
      - alert: WcdnUploadsRejected
        # The series appears with the first rejection, which `increase` does not count.
        expr: >-
          sum(increase(wcdn_control_refused_calls_total{reason="UPLOADS_FULL"}[10m])) > 0
          or count(wcdn_control_refused_calls_total{reason="UPLOADS_FULL"} unless wcdn_control_refused_calls_total offset 10m)
        labels: {severity: warning}
        annotations:
          summary: "Uploads are rejected because the spool is full"
          description: "`wcdn doctor` names the tenant with the most pending uploads, and `wcdn usage` shows the wallets and budgets. If both are in order, raise uploads.max_spool."
          runbook: docs/operations/troubleshooting.md#uploads-fail
      - alert: WcdnRenewalsOverdue
        expr: max(wcdn_storing_renewals_overdue) > 0
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: "Files may expire before renewal"
          description: "{{ $value | printf \"%.0f\" }} files will not be renewed a week before they expire. `wcdn doctor` checks the publishers, their wallets and the budgets."
          runbook: docs/guides/renewal.md#alerts
      - alert: WcdnRenewalsFailing
        expr: max(wcdn_storing_renewals_failing) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Renewals are failing"
          description: "The last renewal of {{ $value | printf \"%.0f\" }} files failed. `wcdn doctor` shows the error."
          runbook: docs/guides/renewal.md#alerts
      - alert: WcdnRenewalBudgetShort
        expr: max(wcdn_storing_budget_shortfall_frost) / 1e9 > 0
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: "A daily budget is too small for the renewals of the next 60 days"
          description: "The budgets lack {{ $value | printf \"%.4f\" }} WAL per day. `wcdn usage` shows which to raise."
          runbook: docs/guides/renewal.md#check-the-funding
      - alert: WcdnRenewalFundsRunOut
        expr: max(wcdn_storing_funded_until_timestamp_seconds > 0) - time() < 60 * 86400
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: "Renewals are funded for less than 60 days"
          description: "`wcdn usage` shows the date, and the amount to add to the wallet or the budget."
          runbook: docs/guides/renewal.md#check-the-funding
      - alert: WcdnEpochStale
        # The timestamp is also 0 if no full node is configured, so 0 counts only while reads fail.
        expr: >-
          time() - max(wcdn_control_epoch_confirmed_timestamp_seconds > 0) > 86400
          or (max(wcdn_control_epoch_confirmed_timestamp_seconds) == 0 and sum(increase(wcdn_control_committee_failures_total[1h])) > 0)
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: "The Walrus epoch is unknown, or has not been confirmed for a day"
          description: "Check that the control planes can reach the Sui full node in walrus.full_node."
          runbook: docs/guides/renewal.md#alerts
      - alert: WcdnRenewingFilesExpired
        expr: max(wcdn_storing_renewing_files_expired) > 0
        labels: {severity: critical}
        annotations:
          summary: "Files expired although their vault renews"
          description: "{{ $value | printf \"%.0f\" }} files expired. Fix the cause that `wcdn doctor` shows, then run `wcdn alerts acknowledge`."
          runbook: docs/guides/renewal.md#after-an-expiry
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
