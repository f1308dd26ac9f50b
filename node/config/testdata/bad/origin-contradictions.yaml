listen: :8080
access:
  mode: open
  keys_file: nope.keys
  cidrs: [10.0.0.1/8, 10.0.0.0/8, any, "::ffff:10.0.0.0/104"]
ingest:
  listen: 0.0.0.0:8080
channels:
  defaults: {target_duration: 8s, window: 20s, retention: 10s}
  late: {retention: 3s}
  names: {retention: 30s, renditions: [hi, lo, hi]}
admin:
  listen: :9180
