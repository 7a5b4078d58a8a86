# How fast regions use up what they may miss, and whom that wakes.
rule_files: [../../../../helm/wcdn/rules/slo.yaml]
evaluation_interval: 1m

tests:
  # 100 requests a second: 5 fail in us-west, 1 in us-east, 0.4 in eu-west, 0.05 in asia-pacific.
  # The rates are constant, so a longer run would give the same burn rates, at a cost that grows quadratically.
  - name: regions fail by more, and by less
    interval: 1m
    input_series:
      - {series: 'wcdn_requests_total{region="us-west",node="us-west-1",source="memory",status="2xx"}', values: "0+5700x400"}
      - {series: 'wcdn_requests_total{region="us-west",node="us-west-1",source="edge",status="5xx"}', values: "0+300x400"}
      - {series: 'wcdn_requests_total{region="us-east",node="us-east-1",source="memory",status="2xx"}', values: "0+5940x400"}
      - {series: 'wcdn_requests_total{region="us-east",node="us-east-1",source="edge",status="5xx"}', values: "0+60x400"}
      - {series: 'wcdn_requests_total{region="eu-west",node="eu-west-1",source="memory",status="2xx"}', values: "0+5976x400"}
      - {series: 'wcdn_requests_total{region="eu-west",node="eu-west-1",source="edge",status="5xx"}', values: "0+24x400"}
      - {series: 'wcdn_requests_total{region="asia-pacific",node="asia-pacific-1",source="memory",status="2xx"}', values: "0+5997x400"}
      - {series: 'wcdn_requests_total{region="asia-pacific",node="asia-pacific-1",source="edge",status="5xx"}', values: "0+3x400"}
    promql_expr_test:
      - expr: round(region:wcdn_slo_burn:rate1h{slo="availability"}, 0.01)
        eval_time: 90m
        exp_samples:
          - {labels: '{region="us-west",slo="availability"}', value: 50}
          - {labels: '{region="us-east",slo="availability"}', value: 10}
          - {labels: '{region="eu-west",slo="availability"}', value: 4}
          - {labels: '{region="asia-pacific",slo="availability"}', value: 0.5}
      - expr: count by (alertname, region) (ALERTS{alertstate="firing"})
        eval_time: 400m
        exp_samples:
          - {labels: '{alertname="WcdnBudgetBurnsFast",region="us-west"}', value: 1}
          - {labels: '{alertname="WcdnBudgetBurnsSlowly",region="us-west"}', value: 1}
          - {labels: '{alertname="WcdnBudgetBurnsFast",region="us-east"}', value: 1}
          - {labels: '{alertname="WcdnBudgetBurnsSlowly",region="us-east"}', value: 1}
          - {labels: '{alertname="WcdnBudgetBurnsSlowly",region="eu-west"}', value: 1}

  # Of 100 requests a second, 1 gets a 5xx response, 2 transfers fail, and 8 viewers disconnect.
  - name: failed transfers use the error budget
    interval: 1m
    input_series:
      - {series: 'wcdn_requests_total{region="us-west",node="us-west-1",source="walrus",status="2xx"}', values: "0+5940x10"}
      - {series: 'wcdn_requests_total{region="us-west",node="us-west-1",source="edge",status="5xx"}', values: "0+60x10"}
      - {series: 'wcdn_failed_transfers_total{region="us-west",node="us-west-1"}', values: "0+120x10"}
      - {series: 'wcdn_responses_cut_total{region="us-west",node="us-west-1"}', values: "0+600x10"}
    promql_expr_test:
      - expr: round(region:wcdn_slo_burn:rate5m{slo="availability"})
        eval_time: 10m
        exp_samples: [{labels: '{region="us-west",slo="availability"}', value: 30}]

  # After ten good hours one of ten fails, for twelve minutes. Then it is over, and nobody is woken for what was.
  - name: an outage begins and ends
    interval: 1m
    input_series:
      - series: 'wcdn_requests_total{region="us-west",node="us-west-1",source="memory",status="2xx"}'
        values: "0+600x600 360540+540x11 367080+600x120"
      - series: 'wcdn_requests_total{region="us-west",node="us-west-1",source="edge",status="5xx"}'
        values: "0x600 60+60x11 720x120"
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 612m
        exp_samples: [{labels: '{alertname="WcdnBudgetBurnsFast"}', value: 1}]
      - {expr: 'ALERTS{alertstate="firing",alertname="WcdnBudgetBurnsFast"}', eval_time: 620m, exp_samples: []}

  # One of five answers from memory is late, and so are all misses, which is nothing that a region promises.
  - name: hits are late
    interval: 1m
    input_series:
      - {series: 'wcdn_response_head_seconds_count{region="us-west",node="us-west-1",source="memory"}', values: "0+6000x400"}
      - {series: 'wcdn_response_head_seconds_bucket{region="us-west",node="us-west-1",source="memory",le="0.1"}', values: "0+4800x400"}
      - {series: 'wcdn_response_head_seconds_count{region="eu-west",node="eu-west-1",source="memory"}', values: "0+6000x400"}
      - {series: 'wcdn_response_head_seconds_bucket{region="eu-west",node="eu-west-1",source="memory",le="0.1"}', values: "0+6000x400"}
      - {series: 'wcdn_response_head_seconds_count{region="eu-west",node="eu-west-1",source="walrus"}', values: "0+6000x400"}
      - {series: 'wcdn_response_head_seconds_bucket{region="eu-west",node="eu-west-1",source="walrus",le="0.1"}', values: "0x400"}
    promql_expr_test:
      - expr: count by (alertname, region, slo) (ALERTS{alertstate="firing",alertname="WcdnBudgetBurnsFast"})
        eval_time: 400m
        exp_samples: [{labels: '{alertname="WcdnBudgetBurnsFast",region="us-west",slo="latency"}', value: 1}]

  # Three requests in an hour, and all fail.
  - name: hardly anybody asks
    interval: 1m
    input_series:
      - {series: 'wcdn_requests_total{region="us-west",node="us-west-1",source="edge",status="5xx"}', values: "0x20 1x20 2x20 3x300"}
    promql_expr_test:
      - {expr: 'count_over_time(ALERTS{alertstate="firing"}[1d])', eval_time: 360m, exp_samples: []}
