ingest:
  max_upload: 1KiB
  max_channels: 0
  stall_timeout: 30
store: {memory: 999TiB}
channels:
  defaults: {end_with_encoder: always, target_duration: 2m}
limits:
  connections: many
  header: ""
  idle_timeout: -1s
drain: {delay: null}
