# What is wrong with uploads and those who store them on Walrus. `runbook` is a page of the repository.
groups:
  - name: wcdn-uploads
    rules:
      - alert: WcdnPublisherFails
        expr: wcdn_storing_failing == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The publisher {{ $labels.publisher }} stores nothing: its wallet may be empty"
          description: "What was uploaded waits, or another publisher stores it. `wcdn origins` says why it fails; give its wallet WAL and SUI, as coins."
          runbook: docs/uploads.md#a-publisher-of-your-own
      - alert: WcdnUploadsWait
        expr: max(wcdn_storing_open) > 0 unless sum(increase(wcdn_storing_seconds_count[30m])) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "Nothing that was uploaded gets to Walrus; wcdn files says why"
          description: "{{ $value | printf \"%.0f\" }} files wait. Do publishers answer (`wcdn origins`), and is storing.max_frost_per_day spent?"
          runbook: docs/troubleshooting.md#uploads-fail
      - alert: WcdnRenewalsOverdue
        expr: max(wcdn_storing_renewals_overdue) > 0
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: "Files have not been renewed, and expire when this epoch ends"
          description: "{{ $value | printf \"%.0f\" }} files are overdue. Check the publishers (`wcdn origins`), their wallets and storing.max_frost_per_day."
          runbook: docs/uploads.md#expiry-and-renewal
      - alert: WcdnFilesExpiring
        expr: max(wcdn_storing_files_expiring) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Files expire within 14 days, and their vaults do not renew"
          description: "{{ $value | printf \"%.0f\" }} files are affected. `wcdn audit --action vault.expiring` lists the vaults."
          runbook: docs/uploads.md#expiry-and-renewal
      # Of a publisher of your own, by what it tells itself.
      - alert: WcdnPublisherGone
        expr: up{job=~".*-publisher"} == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ or $labels.pod $labels.instance }} does not answer; its log says whether it waits for money"
          description: "It begins to answer once its wallet has enough, and its log says how much that is."
          runbook: docs/uploads.md#a-publisher-of-your-own
      - alert: WcdnPublisherErrors
        expr: >-
          sum by (pod, instance) (increase(http_server_request_duration_seconds_count{job=~".*-publisher",
          http_route=~"/v1/(blobs|quilts)",http_response_status_code="500",http_response_part="headers"}[15m])) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ or $labels.pod $labels.instance }} answers 500: see what its wallet has"
          description: "Walrus' publisher says so when it cannot pay, also where the money came as an address balance."
          runbook: docs/uploads.md#a-publisher-of-your-own
