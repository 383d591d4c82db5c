# For `promtool test rules`: all that fires at a moment, and so also what does not.
rule_files: [../../examples/monitoring/alerts.yml]
evaluation_interval: 15s

tests:
  - name: more than five failures within a minute, also where the series begins with them
    interval: 15s
    input_series:
      - {
          series: 'quorate_refreshes_total{instance="six", outcome="unspent"}',
          values: "0 0 2 5 6 6x20",
        }
      - {
          series: 'quorate_refreshes_total{instance="four", outcome="unspent"}',
          values: "0 0 2 3 4 4x20",
        }
      - { series: 'quorate_refreshes_total{instance="well", outcome="granted"}', values: "0+9x24" }
      - { series: 'token_refresh_failures_total{instance="old"}', values: "0 0 2 5 6 6x20" }
      - { series: 'token_refresh_failures_total{instance="six"}', values: "_ _ 2 5 6 6x20" }
    promql_expr_test:
      - expr: ALERTS
        eval_time: 75s
        exp_samples:
          - labels: 'ALERTS{alertname="TokenRefreshFailures", alertstate="firing", severity="warning", instance="six"}'
            value: 1
          - labels: 'ALERTS{alertname="TokenRefreshFailures", alertstate="firing", severity="warning", instance="old"}'
            value: 1
      - { expr: ALERTS, eval_time: 4m, exp_samples: [] }

  - name: a new token every seven minutes is right for one of ten, and wrong for one of an hour
    interval: 1m
    input_series:
      - { series: 'quorate_token_lifetime_seconds{instance="ten"}', values: "600x120" }
      - { series: 'quorate_token_lifetime_seconds{instance="hour"}', values: "3600x120" }
      - series: 'quorate_tokens_total{instance="ten", source="refresh"}'
        values: &every "0x6 1x6 2x6 3x6 4x6 5x6 6x6 7x6 8x6 9x6"
      - { series: 'quorate_tokens_total{instance="hour", source="adopted"}', values: *every }
      - { series: 'quorate_tokens_total{instance="hour", source="refresh"}', values: "0x70" }
    promql_expr_test:
      - { expr: ALERTS, eval_time: 20m, exp_samples: [] }
      - expr: ALERTS
        eval_time: 60m
        exp_samples:
          - labels: 'ALERTS{alertname="TokenRefreshRateHigh", alertstate="firing", severity="warning", instance="hour"}'
            value: 1

  - name: a doubt of a minute, and one that its holder cleared
    interval: 15s
    input_series:
      - { series: 'quorate_in_doubt_seconds{instance="long"}', values: "0 5+15x10" }
      - { series: 'quorate_in_doubt_seconds{instance="short"}', values: "0 5 20 0x10" }
    promql_expr_test:
      - expr: ALERTS
        eval_time: 90s
        exp_samples:
          - labels: 'ALERTS{alertname="TokenInDoubt", alertstate="firing", severity="warning", instance="long"}'
            value: 1

  - name: no quorum for two minutes, and a member that has just started
    interval: 15s
    input_series:
      - { series: 'quorate_quorum{instance="lost"}', values: "1 0x20" }
      - { series: 'quorate_quorum{instance="started"}', values: "0 0 1x20" }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 2m
        exp_samples: []
      - expr: ALERTS
        eval_time: 2m15s
        exp_samples:
          - labels: 'ALERTS{alertname="QuorumLost", alertstate="firing", severity="warning", instance="lost"}'
            value: 1

  - name: somebody must log in
    interval: 15s
    input_series:
      - { series: 'quorate_stage{instance="dead", stage="relogin"}', values: "0 1x20" }
      - { series: 'quorate_stage{instance="dead", stage="ready"}', values: "1 0x20" }
      - { series: 'quorate_stage{instance="well", stage="ready"}', values: "1x20" }
    promql_expr_test:
      - expr: ALERTS
        eval_time: 2m
        exp_samples:
          - labels: 'ALERTS{alertname="LoginNeeded", alertstate="firing", severity="critical", instance="dead", stage="relogin"}'
            value: 1

  - name: a member without a quorum needs a standby login
    interval: 15s
    input_series:
      - { series: 'quorate_standby_needed{instance="alone"}', values: "0 1x20" }
      - { series: 'quorate_standby_needed{instance="well"}', values: "0x21" }
    promql_expr_test:
      - expr: ALERTS
        eval_time: 30s
        exp_samples:
          - labels: 'ALERTS{alertname="StandbyLoginNeeded", alertstate="firing", severity="critical", instance="alone"}'
            value: 1
