# weir-edge serves viewers, and fetches each object once from an origin.
# Every key, with its default: @PREFIX@/share/doc/weir/deploy/edge.yaml
# After a change: systemctl reload weir-edge. The log names the keys that need a restart.

# Only this machine can play http://127.0.0.1:8090/live/CHANNEL/index.m3u8. For other viewers
# write :8090, and say who may watch: those with a token, subscribers, or everybody.
listen: 127.0.0.1:8090
#tokens: {keys: [{id: k1, alg: ES256, file: k1.pub.pem}]}
#subscribers: {secret_file: subscribers.secret}
#public: true

origins: [http://127.0.0.1:8080]

# The cache takes a third of this machine's memory. Give it at most seven tenths.
#cache:
#  memory: 8GiB
#  disk: {dir: @LOCALSTATEDIR@/cache/weir}

# Each day's count of viewers survives a restart.
viewers:
  dir: @LOCALSTATEDIR@/lib/weir/edge/viewers

# Edges with the same secret share the work.
#cluster:
#  secret_file: cluster.key
#  join: [edge1.example:7946, edge2.example:7946]
#  state_dir: @LOCALSTATEDIR@/lib/weir/edge

admin:
  token_file: admin.token
