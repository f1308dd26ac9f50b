# Values for the Helm chart of prometheus-adapter; in the adapter's own config file
# the list stands directly under rules. A cluster has one adapter, so add this to yours.
#
# The rule sums an edge's channels. An idle edge has the value 0, so it can be scaled down.
rules:
  custom:
    - seriesQuery: 'weir_viewers{namespace!="",pod!=""}'
      resources:
        overrides:
          namespace: {resource: namespace}
          pod: {resource: pod}
      name: {matches: ^weir_viewers$, as: weir_viewers}
      metricsQuery: sum by (<<.GroupBy>>) (<<.Series>>{<<.LabelMatchers>>})
