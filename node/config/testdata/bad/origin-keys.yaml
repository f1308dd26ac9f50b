lisen: :8080
ingest:
  listen: :8081
  listen: :8082
  store: {}
keys_file: pub.keys
store:
  memory: 8
  memmory: 1GiB
access: {mode: closed}
channels:
  defaults: {window: 30, target_duration: 1500ms}
  News: {}
  sport: {dvr: 2h}
  <<: {}
  show: {renditions: [a/b]}
log: {level: inof, format: [json]}
limits: many
drain:
