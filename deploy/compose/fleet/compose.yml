# Turns docker-compose.yml into a fleet of three origins with PostgreSQL (docs/fleet.md):
#
#   export COMPOSE_FILE=docker-compose.yml:deploy/compose/fleet/compose.yml
#   make compose
#
# One origin encodes the test channel, and another continues it after docker compose kill.
# Encoders may push to any of the ports 8081, 8181 and 8281. Paths start at docker-compose.yml.

x-origin: &origin
  stop_grace_period: 40s
  depends_on: [postgres]
  secrets: [publishers, pull.key, admin.token, database.url]

x-edge: &edge
  volumes: ["./deploy/compose/fleet/edge.yaml:/etc/weir/edge.yaml:ro"]

services:
  postgres:
    image: ${POSTGRES_IMAGE:-postgres:15-bookworm}
    restart: unless-stopped
    environment:
      POSTGRES_USER: weir
      POSTGRES_PASSWORD_FILE: /run/secrets/database.password
    volumes: ["postgres:/var/lib/postgresql/data"]
    secrets: [database.password]

  origin1:
    <<: *origin
    volumes: ["./deploy/compose/fleet/origin.yaml:/etc/weir/origin.yaml:ro", "fleet1:/var/lib/weir"]

  origin2:
    <<: *origin
    volumes: ["./deploy/compose/fleet/origin.yaml:/etc/weir/origin.yaml:ro", "fleet2:/var/lib/weir"]

  origin3:
    <<: *origin
    image: ${WEIR_IMAGE:-weir:latest}
    build: {context: ., args: {BASE: "${BASE:-debian:bookworm-slim}"}}
    user: ${WEIR_USER:-65532:65532}
    restart: unless-stopped
    read_only: true
    tmpfs: [/tmp]
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    hostname: origin3
    command: [origin, --config, /etc/weir/origin.yaml]
    volumes: ["./deploy/compose/fleet/origin.yaml:/etc/weir/origin.yaml:ro", "fleet3:/var/lib/weir"]
    ports: ["127.0.0.1:${INGEST3_PORT:-8281}:8081"]

  encoder:
    profiles: [pair] # it does not start: the origins encode

  edge1: *edge
  edge2: *edge
  edge3: *edge

  prometheus:
    volumes: ["./deploy/compose/fleet/prometheus.yml:/etc/prometheus/prometheus.yml:ro"]

volumes: # the pair keeps its own
  postgres:
  fleet1:
  fleet2:
  fleet3:

secrets:
  database.password:
    file: ${WEIR_KEYS:-./deploy/compose/keys}/database.password
  database.url:
    file: ${WEIR_KEYS:-./deploy/compose/keys}/database.url
