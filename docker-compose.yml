# A pair of origins, an encoder that feeds both with a test channel, three edges in a
# gossip cluster, Prometheus and Grafana, on one machine:
#
#   make compose
#
# which makes the keys, prints where to play, and runs docker compose up --build.
# The channel plays on after docker compose kill origin1 (docs/pair.md).
# Encoders may push other channels to ports 8081 and 8181, with the key in deploy/compose/keys/encoder.key.
# Everything listens on loopback; change the addresses under ports: to let
# others in.

x-node: &node
  image: ${WEIR_IMAGE:-weir:latest}
  build:
    context: .
    args:
      BASE: ${BASE:-debian:bookworm-slim}
  user: ${WEIR_USER:-65532:65532}
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  stop_grace_period: 15s

x-origin: &origin
  <<: *node
  command: [origin, --config, /etc/weir/origin.yaml]
  tmpfs: [/tmp] # for the records of a backup, until they are encrypted
  secrets: [publishers, pull.key, peer.key, admin.token]

x-edge: &edge
  <<: *node
  command: [edge, --config, /etc/weir/edge.yaml]
  depends_on: [origin1, origin2]
  secrets: [pull.key, cluster.key, token-public.pem, admin.token]

services:
  origin1:
    <<: *origin
    hostname: origin1
    volumes:
      - ./deploy/compose/origin.yaml:/etc/weir/origin.yaml:ro
      - origin:/var/lib/weir
    ports: ["127.0.0.1:${INGEST_PORT:-8081}:8081"]

  origin2:
    <<: *origin
    hostname: origin2
    volumes:
      - ./deploy/compose/origin.yaml:/etc/weir/origin.yaml:ro
      - origin2:/var/lib/weir
    ports: ["127.0.0.1:${INGEST2_PORT:-8181}:8081"]

  encoder:
    <<: *node
    hostname: encoder
    command: [encode, --config, /etc/weir/encoder.yaml]
    depends_on: [origin1, origin2]
    volumes: ["./deploy/compose/encoder.yaml:/etc/weir/encoder.yaml:ro", "encoder:/var/lib/weir"]
    secrets: [encoder.key, admin.token]

  edge1:
    <<: *edge
    hostname: edge1
    volumes: ["./deploy/compose/edge.yaml:/etc/weir/edge.yaml:ro", "edge1:/var/lib/weir"]
    ports: ["127.0.0.1:${EDGE1_PORT:-8090}:8090", "127.0.0.1:${ADMIN_PORT:-9190}:9190"] # the second: the operator's page

  edge2:
    <<: *edge
    hostname: edge2
    volumes: ["./deploy/compose/edge.yaml:/etc/weir/edge.yaml:ro", "edge2:/var/lib/weir"]
    ports: ["127.0.0.1:${EDGE2_PORT:-8190}:8090"]

  edge3:
    <<: *edge
    hostname: edge3
    volumes: ["./deploy/compose/edge.yaml:/etc/weir/edge.yaml:ro", "edge3:/var/lib/weir"]
    ports: ["127.0.0.1:${EDGE3_PORT:-8290}:8090"]

  prometheus:
    image: ${PROMETHEUS_IMAGE:-prom/prometheus:v3.5.0}
    restart: unless-stopped
    command: [--config.file=/etc/prometheus/prometheus.yml, --storage.tsdb.path=/prometheus, --storage.tsdb.retention.time=7d]
    volumes:
      - ./deploy/prometheus.yml:/etc/prometheus/prometheus.yml:ro
      - ./deploy/alerts.yml:/etc/prometheus/alerts.yml:ro
      - ./deploy/rules.yml:/etc/prometheus/rules.yml:ro
      - prometheus:/prometheus
    secrets: [prometheus.token]
    ports: ["127.0.0.1:${PROMETHEUS_PORT:-9090}:9090"]

  grafana:
    image: ${GRAFANA_IMAGE:-grafana/grafana:12.0.2}
    restart: unless-stopped
    depends_on: [prometheus]
    environment:
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      GF_AUTH_ANONYMOUS_ORG_ROLE: Viewer
      GF_ANALYTICS_REPORTING_ENABLED: "false"
      GF_ANALYTICS_CHECK_FOR_UPDATES: "false"
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /etc/weir/dashboards/overview.json
    volumes:
      - ./deploy/grafana/provisioning:/etc/grafana/provisioning:ro
      - ./deploy/grafana/dashboards:/etc/weir/dashboards:ro
      - grafana:/var/lib/grafana
    ports: ["127.0.0.1:${GRAFANA_PORT:-3000}:3000"]

volumes:
  origin: # what origin1 has published: docker compose down -v forgets it
  origin2:
  encoder: # channels that were added by command
  edge1: # revocations and the viewers' days
  edge2:
  edge3:
  prometheus:
  grafana:

# make compose makes them, readable for nobody but WEIR_USER.
secrets:
  publishers:
    file: ${WEIR_KEYS:-./deploy/compose/keys}/publishers
  encoder.key:
    file: ${WEIR_KEYS:-./deploy/compose/keys}/encoder.key
  peer.key:
    file: ${WEIR_KEYS:-./deploy/compose/keys}/peer.key
  pull.key:
    file: ${WEIR_KEYS:-./deploy/compose/keys}/pull.key
  cluster.key:
    file: ${WEIR_KEYS:-./deploy/compose/keys}/cluster.key
  token-public.pem:
    file: ${WEIR_KEYS:-./deploy/compose/keys}/token-public.pem
  admin.token:
    file: ${WEIR_KEYS:-./deploy/compose/keys}/admin.token
  prometheus.token:
    file: ${WEIR_KEYS:-./deploy/compose/keys}/prometheus.token
