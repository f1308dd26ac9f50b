# Values for the Helm chart of prometheus-adapter; in the adapter's own config file
# the list stands directly under rules. A cluster has one adapter, so add this to yours.
#
# weir_viewers has a series for each channel that is watched, and an idle edge has none.
# The autoscaler takes a pod without a value for a busy one and would keep it for ever.
# So the rule finds edges by a metric that they always have, and gives idle ones 0.
rules:
  custom:
    - seriesQuery: 'weir_edge_origins_up{namespace!="",pod!=""}'
      resources:
        overrides:
          namespace: {resource: namespace}
          pod: {resource: pod}
      name: {matches: ^weir_edge_origins_up$, as: weir_viewers}
      metricsQuery: >-
        sum by (<<.GroupBy>>) (weir_viewers{<<.LabelMatchers>>})
        or 0 * sum by (<<.GroupBy>>) (<<.Series>>{<<.LabelMatchers>>})
