# The two objectives: recording rules, and the alerts on how fast their error budgets
# are spent. docs/monitoring.md explains them, rules_test.yml tests them. They need a
# scrape_interval of 30s at most. One group, since each rule reads those above it.
groups:
  - name: weir-objectives
    rules:
      # The share of events that are to be good. Change an objective here.
      - record: weir:objective:target
        expr: vector(0.9998)
        labels: {objective: requests}
      - record: weir:objective:target
        expr: vector(0.95)
        labels: {objective: first_frame}

      # A connection that a full node answers with 503 is a failed request too.
      - record: weir:requests_failed:rate1m
        expr: |
          sum by (job, instance) (
            rate(weir_http_requests_total{listener=~"viewers.*", method=~"GET|HEAD", code_class="5xx"}[1m])
            or rate(weir_http_connections_refused_total{listener=~"viewers.*", reason=~"full|files"}[1m]))
      # Without 4xx, preflights and players' reports: a flood of those must not hide failures.
      - record: weir:requests:rate1m
        expr: |
          sum by (job, instance) (rate(weir_http_requests_total{listener=~"viewers.*", method=~"GET|HEAD", code_class=~"2xx|3xx"}[1m]))
            + weir:requests_failed:rate1m

      # A channel's series appear with its first report, and increase() misses all that the first
      # scrape finds: the rush when an event begins. So a series that a running edge did not have
      # a minute ago counts from 0.
      - record: weir:starts:increase1m
        expr: |
          (weir_player_first_frame_seconds_count unless weir_player_first_frame_seconds_count offset 1m)
            and on (job, instance) up offset 1m == 1
          or increase(weir_player_first_frame_seconds_count[1m])
      # Prometheus 2 names the bucket "2", Prometheus 3 "2.0".
      - record: weir:starts_slow:increase1m
        expr: |
          clamp_min(weir:starts:increase1m - sum without (le) (
            (weir_player_first_frame_seconds_bucket{le=~"2|2.0"} unless weir_player_first_frame_seconds_bucket{le=~"2|2.0"} offset 1m)
              and on (job, instance) up offset 1m == 1
            or increase(weir_player_first_frame_seconds_bucket{le=~"2|2.0"}[1m])), 0)

      # Viewers' requests are those to the edges; where there is no edge, those to the origins.
      - record: weir:objective_events:increase1m
        expr: 60 * sum(weir:requests:rate1m{job="weir-edge"} or (weir:requests:rate1m unless on () up{job="weir-edge"}))
        labels: {objective: requests}
      - record: weir:objective_bad:increase1m
        expr: 60 * sum(weir:requests_failed:rate1m{job="weir-edge"} or (weir:requests_failed:rate1m unless on () up{job="weir-edge"}))
        labels: {objective: requests}
      - record: weir:objective_events:increase1m
        expr: sum(weir:starts:increase1m)
        labels: {objective: first_frame}
      - record: weir:objective_bad:increase1m
        expr: sum(weir:starts_slow:increase1m)
        labels: {objective: first_frame}

      # The share of bad events over the share that the objective allows: at 1 the budget lasts
      # exactly. Each event weighs the same, so a quiet night does not outweigh a match.
      - record: weir:objective_burn:5m
        expr: sum_over_time(weir:objective_bad:increase1m[5m]) / (sum_over_time(weir:objective_events:increase1m[5m]) > 0) / (1 - weir:objective:target)
      - record: weir:objective_burn:30m
        expr: sum_over_time(weir:objective_bad:increase1m[30m]) / (sum_over_time(weir:objective_events:increase1m[30m]) > 0) / (1 - weir:objective:target)
      - record: weir:objective_burn:1h
        expr: sum_over_time(weir:objective_bad:increase1m[1h]) / (sum_over_time(weir:objective_events:increase1m[1h]) > 0) / (1 - weir:objective:target)
      - record: weir:objective_burn:6h
        expr: sum_over_time(weir:objective_bad:increase1m[6h]) / (sum_over_time(weir:objective_events:increase1m[6h]) > 0) / (1 - weir:objective:target)
      - record: weir:objective_burn:3d
        expr: sum_over_time(weir:objective_bad:increase1m[3d]) / (sum_over_time(weir:objective_events:increase1m[3d]) > 0) / (1 - weir:objective:target)

      # The long window says that much of the budget is gone, the short one that it still goes.
      # The last condition keeps a handful of events in a quiet hour from alerting.
      - alert: WeirRequestsBudgetBurnsFast
        expr: |
          weir:objective_burn:1h{objective="requests"} > 14.4 and weir:objective_burn:5m > 14.4
            and sum_over_time(weir:objective_bad:increase1m[1h:1m]) >= 100
          or weir:objective_burn:6h{objective="requests"} > 6 and weir:objective_burn:30m > 6
            and sum_over_time(weir:objective_bad:increase1m[6h:1m]) >= 100
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "viewers' requests fail {{ $value | printf \"%.0f\" }} times as often as the objective allows"
          action: "Open the dashboard Event overview. One edge fails: weir cluster drain it. Edges have no room: add some. Upstreams fail: dashboard Origin. An encoder stalls: dashboard Encoders."

      - alert: WeirRequestsBudgetBurnsSlowly
        expr: |
          weir:objective_burn:3d{objective="requests"} > 1 and weir:objective_burn:6h > 1
            and sum_over_time(weir:objective_bad:increase1m[3d:1m]) >= 100
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: "viewers' requests fail {{ $value | printf \"%.1f\" }} times as often as the objective allows, over 3 days"
          action: "Set the dashboard Event overview to 3 days, find when and at which edge requests fail, and read its log of that time. Look for restarts without draining, and for peaks that fill an edge."

      - alert: WeirFirstFrameBudgetBurnsFast
        expr: |
          weir:objective_burn:1h{objective="first_frame"} > 14.4 and weir:objective_burn:5m > 14.4
            and sum_over_time(weir:objective_bad:increase1m[1h:1m]) >= 20
          or weir:objective_burn:6h{objective="first_frame"} > 6 and weir:objective_burn:30m > 6
            and sum_over_time(weir:objective_bad:increase1m[6h:1m]) >= 20
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "the first frame takes over 2 s {{ $value | printf \"%.0f\" }} times as often as the objective allows"
          action: "Open the dashboard Quality. At one edge: dashboard Edge, or weir cluster drain it. On one channel: dashboard Encoders. Everywhere: slow origins, a slow hooks.authorize, or a new release of the player."

      - alert: WeirFirstFrameBudgetBurnsSlowly
        expr: |
          weir:objective_burn:3d{objective="first_frame"} > 1 and weir:objective_burn:6h > 1
            and sum_over_time(weir:objective_bad:increase1m[3d:1m]) >= 20
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: "the first frame takes over 2 s {{ $value | printf \"%.1f\" }} times as often as the objective allows, over 3 days"
          action: "Set the dashboard Quality to 3 days and find the channels and edges with slow starts. Shorter segments, a lower first rendition and an edge nearer to the viewers shorten a start."
