# Scrapes the nodes of the fleet.
global:
  scrape_interval: 5s
  evaluation_interval: 5s

rule_files: [alerts.yml, rules.yml]

scrape_configs:
  - job_name: weir-origin
    authorization: &token {credentials_file: /run/secrets/prometheus.token}
    static_configs: [{targets: ["origin1:9180", "origin2:9180", "origin3:9180"]}]
  - job_name: weir-edge
    authorization: *token
    static_configs: [{targets: ["edge1:9190", "edge2:9190", "edge3:9190"]}]
