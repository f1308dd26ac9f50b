# promtool test rules deploy/rules_test.yml
rule_files: [rules.yml]
evaluation_interval: 1m
tests:
  # What counts as a request, and what as a failure.
  - interval: 30s
    input_series:
      - {series: 'up{job="weir-edge", instance="edge1"}', values: "1x10"}
      - {series: 'weir_http_requests_total{job="weir-edge", instance="edge1", listener="viewers", method="GET", code_class="2xx"}', values: "0+2400x10"}
      - {series: 'weir_http_requests_total{job="weir-edge", instance="edge1", listener="viewers-tls", method="HEAD", code_class="3xx"}', values: "0+510x10"}
      - {series: 'weir_http_requests_total{job="weir-edge", instance="edge1", listener="viewers", method="GET", code_class="5xx"}', values: "0+60x10"}
      - {series: 'weir_http_connections_refused_total{job="weir-edge", instance="edge1", listener="viewers", reason="full"}', values: "0+30x10"}
      # None of these.
      - {series: 'weir_http_connections_refused_total{job="weir-edge", instance="edge1", listener="viewers", reason="address"}', values: "0+900x10"}
      - {series: 'weir_http_requests_total{job="weir-edge", instance="edge1", listener="viewers", method="GET", code_class="4xx"}', values: "0+900x10"}
      - {series: 'weir_http_requests_total{job="weir-edge", instance="edge1", listener="viewers", method="POST", code_class="2xx"}', values: "0+900x10"}
      - {series: 'weir_http_requests_total{job="weir-edge", instance="edge1", listener="peers", method="GET", code_class="5xx"}', values: "0+900x10"}
      - {series: 'weir_http_requests_total{job="weir-origin", instance="origin1", listener="viewers", method="GET", code_class="2xx"}', values: "0+30x10"}
      - {series: 'weir_http_requests_total{job="weir-origin", instance="origin1", listener="viewers", method="GET", code_class="5xx"}', values: "0+30x10"}
    promql_expr_test:
      - expr: 'weir:objective:target'
        eval_time: 5m
        exp_samples:
          - {labels: 'weir:objective:target{objective="requests"}', value: 0.9998}
          - {labels: 'weir:objective:target{objective="first_frame"}', value: 0.95}
      - expr: 'round(weir:requests:rate1m{job="weir-edge"})'
        eval_time: 5m
        exp_samples:
          - {labels: '{job="weir-edge", instance="edge1"}', value: 100}
      - expr: 'round(weir:requests_failed:rate1m{job="weir-edge"})'
        eval_time: 5m
        exp_samples:
          - {labels: '{job="weir-edge", instance="edge1"}', value: 3}
      - expr: 'round(weir:objective_events:increase1m)'
        eval_time: 5m
        exp_samples:
          - {labels: '{objective="requests"}', value: 6000}
      - expr: 'round(weir:objective_bad:increase1m)'
        eval_time: 5m
        exp_samples:
          - {labels: '{objective="requests"}', value: 180}
      - expr: 'round(weir:objective_burn:5m)'
        eval_time: 5m
        exp_samples:
          - {labels: '{objective="requests"}', value: 150}
      - expr: 'round(weir:objective_burn:30m)'
        eval_time: 5m
        exp_samples:
          - {labels: '{objective="requests"}', value: 150}
      - expr: 'round(weir:objective_burn:1h)'
        eval_time: 5m
        exp_samples:
          - {labels: '{objective="requests"}', value: 150}
      - expr: 'round(weir:objective_burn:6h)'
        eval_time: 5m
        exp_samples:
          - {labels: '{objective="requests"}', value: 150}
      - expr: 'round(weir:objective_burn:3d)'
        eval_time: 5m
        exp_samples:
          - {labels: '{objective="requests"}', value: 150}

  # Without edges the origins' viewers count.
  - interval: 30s
    input_series:
      - {series: 'up{job="weir-origin", instance="origin1"}', values: "1x10"}
      - {series: 'weir_http_requests_total{job="weir-origin", instance="origin1", listener="viewers", method="GET", code_class="2xx"}', values: "0+270x10"}
      - {series: 'weir_http_requests_total{job="weir-origin", instance="origin1", listener="viewers", method="GET", code_class="5xx"}', values: "0+30x10"}
    promql_expr_test:
      - expr: 'round(weir:objective_events:increase1m)'
        eval_time: 5m
        exp_samples:
          - {labels: '{objective="requests"}', value: 600}
      - expr: 'round(weir:objective_bad:increase1m)'
        eval_time: 5m
        exp_samples:
          - {labels: '{objective="requests"}', value: 60}

  # The first outage, after an hour without a failure: 10 % fail for 10 minutes. The page ends 30 minutes after it.
  - interval: 30s
    input_series:
      - {series: 'weir_http_requests_total{job="weir-edge", instance="edge1", listener="viewers", method="GET", code_class="2xx"}', values: "0+3000x120 362700+2700x19 417000+3000x100"}
      - {series: 'weir_http_requests_total{job="weir-edge", instance="edge1", listener="viewers", method="GET", code_class="5xx"}', values: "0x120 300+300x19 6000x100"}
    alert_rule_test:
      - {alertname: WeirRequestsBudgetBurnsFast, eval_time: 1h}
      - {alertname: WeirRequestsBudgetBurnsFast, eval_time: 1h2m}
      - alertname: WeirRequestsBudgetBurnsFast
        eval_time: 1h3m
        exp_alerts:
          - exp_labels: {severity: page, objective: requests}
            exp_annotations:
              summary: "viewers' requests fail 25 times as often as the objective allows"
              action: "Open the dashboard Event overview. One edge fails: weir cluster drain it. Edges have no room: add some. Upstreams fail: dashboard Origin. An encoder stalls: dashboard Encoders."
      - {alertname: WeirRequestsBudgetBurnsFast, eval_time: 1h41m}

  # A burst of a minute that costs little of the budget, though the short windows burn fast.
  - interval: 30s
    input_series:
      - {series: 'weir_http_requests_total{job="weir-edge", instance="edge1", listener="viewers", method="GET", code_class="2xx"}', values: "0+3000x400"}
      - {series: 'weir_http_requests_total{job="weir-edge", instance="edge1", listener="viewers", method="GET", code_class="5xx"}', values: "0x360 250 500x40"}
    promql_expr_test:
      - expr: 'weir:objective_burn:5m > bool 14.4'
        eval_time: 3h4m
        exp_samples:
          - {labels: '{objective="requests"}', value: 1}
    alert_rule_test:
      - {alertname: WeirRequestsBudgetBurnsFast, eval_time: 3h4m}

  # A quiet hour in which a third of very few requests fails.
  - interval: 30s
    input_series:
      - {series: 'weir_http_requests_total{job="weir-edge", instance="edge1", listener="viewers", method="GET", code_class="2xx"}', values: "0+1x130"}
      - {series: 'weir_http_requests_total{job="weir-edge", instance="edge1", listener="viewers", method="GET", code_class="5xx"}', values: "0+0.5x130"}
    alert_rule_test:
      - {alertname: WeirRequestsBudgetBurnsFast, eval_time: 1h}
      - {alertname: WeirRequestsBudgetBurnsSlowly, eval_time: 1h5m}

  # 0.2 % fail: too few for the window of an hour, enough for that of six.
  - interval: 30s
    input_series:
      - {series: 'weir_http_requests_total{job="weir-edge", instance="edge1", listener="viewers", method="GET", code_class="2xx"}', values: "0+4990x60"}
      - {series: 'weir_http_requests_total{job="weir-edge", instance="edge1", listener="viewers", method="GET", code_class="5xx"}', values: "0+10x60"}
    alert_rule_test:
      - alertname: WeirRequestsBudgetBurnsFast
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: page, objective: requests}
            exp_annotations:
              summary: "viewers' requests fail 10 times as often as the objective allows"
              action: "Open the dashboard Event overview. One edge fails: weir cluster drain it. Edges have no room: add some. Upstreams fail: dashboard Origin. An encoder stalls: dashboard Encoders."

  # 0.04 % fail and 10 % of the starts are slow: tickets, no page.
  - interval: 30s
    input_series:
      - {series: 'weir_http_requests_total{job="weir-edge", instance="edge1", listener="viewers", method="GET", code_class="2xx"}', values: "0+4998x200"}
      - {series: 'weir_http_requests_total{job="weir-edge", instance="edge1", listener="viewers", method="GET", code_class="5xx"}', values: "0+2x200"}
      - {series: 'weir_player_first_frame_seconds_count{job="weir-edge", instance="edge1", channel="news"}', values: "0+10x200"}
      - {series: 'weir_player_first_frame_seconds_bucket{job="weir-edge", instance="edge1", channel="news", le="2"}', values: "0+9x200"}
    alert_rule_test:
      - {alertname: WeirRequestsBudgetBurnsSlowly, eval_time: 1h}
      - alertname: WeirRequestsBudgetBurnsSlowly
        eval_time: 1h40m
        exp_alerts:
          - exp_labels: {severity: ticket, objective: requests}
            exp_annotations:
              summary: "viewers' requests fail 2.0 times as often as the objective allows, over 3 days"
              action: "Set the dashboard Event overview to 3 days, find when and at which edge requests fail, and read its log of that time. Look for restarts without draining, and for peaks that fill an edge."
      - {alertname: WeirRequestsBudgetBurnsFast, eval_time: 1h40m}
      - {alertname: WeirFirstFrameBudgetBurnsSlowly, eval_time: 1h}
      - alertname: WeirFirstFrameBudgetBurnsSlowly
        eval_time: 1h40m
        exp_alerts:
          - exp_labels: {severity: ticket, objective: first_frame}
            exp_annotations:
              summary: "the first frame takes over 2 s 2.0 times as often as the objective allows, over 3 days"
              action: "Set the dashboard Quality to 3 days and find the channels and edges with slow starts. Shorter segments, a lower first rendition and an edge nearer to the viewers shorten a start."
      - {alertname: WeirFirstFrameBudgetBurnsFast, eval_time: 1h40m}

  # Within both objectives, and an edge restarts.
  - interval: 30s
    input_series:
      - {series: 'weir_http_requests_total{job="weir-edge", instance="edge1", listener="viewers", method="GET", code_class="2xx"}', values: "0+19998x100 0+19998x100"}
      - {series: 'weir_http_requests_total{job="weir-edge", instance="edge1", listener="viewers", method="GET", code_class="5xx"}', values: "0+2x100 0+2x100"}
      - {series: 'weir_player_first_frame_seconds_count{job="weir-edge", instance="edge1", channel="news"}', values: "0+100x100 0+100x100"}
      - {series: 'weir_player_first_frame_seconds_bucket{job="weir-edge", instance="edge1", channel="news", le="2"}', values: "0+96x100 0+96x100"}
    alert_rule_test:
      - {alertname: WeirRequestsBudgetBurnsFast, eval_time: 1h40m}
      - {alertname: WeirRequestsBudgetBurnsSlowly, eval_time: 1h40m}
      - {alertname: WeirFirstFrameBudgetBurnsFast, eval_time: 1h40m}
      - {alertname: WeirFirstFrameBudgetBurnsSlowly, eval_time: 1h40m}

  # An event begins: the first scrape of its channel finds 1,000 starts, 800 of them slow. They count once, and page.
  - interval: 30s
    input_series:
      - {series: 'up{job="weir-edge", instance="edge1"}', values: "1x40"}
      - {series: 'weir_player_first_frame_seconds_count{job="weir-edge", instance="edge1", channel="news"}', values: "_x10 1000x30"}
      - {series: 'weir_player_first_frame_seconds_bucket{job="weir-edge", instance="edge1", channel="news", le="2.0"}', values: "_x10 200x30"}
    promql_expr_test:
      - expr: 'sum_over_time(weir:starts:increase1m[20m])'
        eval_time: 15m
        exp_samples:
          - {labels: '{job="weir-edge", instance="edge1", channel="news"}', value: 1000}
      - expr: 'sum_over_time(weir:starts_slow:increase1m[20m])'
        eval_time: 15m
        exp_samples:
          - {labels: '{job="weir-edge", instance="edge1", channel="news"}', value: 800}
    alert_rule_test:
      - {alertname: WeirFirstFrameBudgetBurnsFast, eval_time: 6m}
      - alertname: WeirFirstFrameBudgetBurnsFast
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: page, objective: first_frame}
            exp_annotations:
              summary: "the first frame takes over 2 s 16 times as often as the objective allows"
              action: "Open the dashboard Quality. At one edge: dashboard Edge, or weir cluster drain it. On one channel: dashboard Encoders. Everywhere: slow origins, a slow hooks.authorize, or a new release of the player."

  # What an edge counted before Prometheus first saw it, or before a scrape failed, is not new.
  - interval: 30s
    input_series:
      - {series: 'up{job="weir-edge", instance="edge1"}', values: "_x4 1x7 0 1x10"}
      - {series: 'weir_player_first_frame_seconds_count{job="weir-edge", instance="edge1", channel="news"}', values: "_x4 1000x7 stale 1000x10"}
      - {series: 'weir_player_first_frame_seconds_bucket{job="weir-edge", instance="edge1", channel="news", le="2"}', values: "_x4 200x7 stale 200x10"}
    promql_expr_test:
      - expr: 'sum_over_time(weir:starts:increase1m[20m])'
        eval_time: 10m
        exp_samples:
          - {labels: '{job="weir-edge", instance="edge1", channel="news"}', value: 0}
      - expr: 'weir:objective_burn:5m'
        eval_time: 10m
    alert_rule_test:
      - {alertname: WeirFirstFrameBudgetBurnsFast, eval_time: 10m}

  # Half an hour of trouble: the alerts end with their short windows, while the long ones still burn.
  - interval: 30s
    input_series:
      - {series: 'weir_http_requests_total{job="weir-edge", instance="edge1", listener="viewers", method="GET", code_class="2xx"}', values: "0+3000x800"}
      - {series: 'weir_http_requests_total{job="weir-edge", instance="edge1", listener="viewers", method="GET", code_class="5xx"}', values: "0+300x60 18000x740"}
      - {series: 'weir_player_first_frame_seconds_count{job="weir-edge", instance="edge1", channel="news"}', values: "0+10x800"}
      - {series: 'weir_player_first_frame_seconds_bucket{job="weir-edge", instance="edge1", channel="news", le="2"}', values: "0x60 10+10x739"}
    promql_expr_test:
      - expr: 'weir:objective_burn:6h > bool 6'
        eval_time: 1h5m
        exp_samples:
          - {labels: '{objective="requests"}', value: 1}
          - {labels: '{objective="first_frame"}', value: 1}
      - expr: 'weir:objective_burn:3d > bool 1'
        eval_time: 6h35m
        exp_samples:
          - {labels: '{objective="requests"}', value: 1}
          - {labels: '{objective="first_frame"}', value: 1}
    alert_rule_test:
      - {alertname: WeirRequestsBudgetBurnsFast, eval_time: 1h5m}
      - {alertname: WeirFirstFrameBudgetBurnsFast, eval_time: 1h5m}
      - {alertname: WeirRequestsBudgetBurnsSlowly, eval_time: 6h35m}
      - {alertname: WeirFirstFrameBudgetBurnsSlowly, eval_time: 6h35m}

  # A few viewers on a slow line.
  - interval: 30s
    input_series:
      - {series: 'weir_player_first_frame_seconds_count{job="weir-edge", instance="edge1", channel="news"}', values: "0+0.1x130"}
      - {series: 'weir_player_first_frame_seconds_bucket{job="weir-edge", instance="edge1", channel="news", le="2"}', values: "0x130"}
    alert_rule_test:
      - {alertname: WeirFirstFrameBudgetBurnsFast, eval_time: 1h}
      - {alertname: WeirFirstFrameBudgetBurnsSlowly, eval_time: 1h5m}
