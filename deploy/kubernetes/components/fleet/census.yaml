# base/config/census.yaml with a third origin.
listen: 127.0.0.1:8090 # it serves no viewers
cache: {memory: 256MiB}
cluster:
  zone: census # alone in its zone, it owns none of the other edges' objects
viewers: {dir: /var/lib/weir/viewers, history_max: 512MiB} # half of the volume: for a large audience raise both
tokens: # it counts streams for the other edges, so give it their tokens.streams
  revoked_file: /var/lib/weir/revoked.json
  # Only an edge with a key keeps revocations. No token is signed with this one.
  keys: [{id: census, alg: HS256, file: /run/secrets/weir/census.key}]
admin:
  origins: [http://weir-origin-0.weir-origin:9180, http://weir-origin-1.weir-origin:9180, http://weir-origin-2.weir-origin:9180]
  origin_token_file: /run/secrets/weir/admin.token
  may_differ: # it serves no viewers, so it need not treat them as the other edges do
    - tokens
    - tokens.keys
    - tokens.issuers
    - tokens.audience
    - tokens.countries_file
    - tokens.streams_per
    - subscribers
    - hooks.authorize
    - player.serve
    - cors.origins
    - cache.slice
drain: {delay: 0s, timeout: 10s}
