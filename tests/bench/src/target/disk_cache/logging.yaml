logging:
  formats:
    # The combined log format, and the cache tier.
    - name: combined
      format: '%<chi> - - [%<cqtn>] "%<cqhm> /%<cqup> %<cqpv>" %<pssc> %<pscl> "%<{Referer}cqh>" "%<{User-Agent}cqh>" %<crc>'
  logs:
    - filename: access
      format: combined
      mode: ascii
