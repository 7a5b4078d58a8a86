logging:
  formats:
    - name: combined
      format: '%<chi> - - [%<cqtn>] "%<cqhm> /%<cqup> %<cqpv>" %<pssc> %<pscl> "%<{Referer}cqh>" "%<{User-Agent}cqh>"'
  logs:
    - filename: access
      format: combined
      mode: ascii
