# The edges that serve viewers. Every key there is: deploy/edge.yaml.
# Viewers need a token that is signed with keys/k1.pem. To let everybody watch, write public: true instead.
tokens:
  keys: [{id: k1, alg: ES256, file: k1.pub.pem}]
steering: {balanced: true} # the Service brings viewers to every edge
# cache.memory is a third of the container's memory limit, and may be set to seven tenths.
limits:
  connections: 20000 # of about 20 KiB each, which have to fit beside the cache
# For delay an edge still accepts connections, while the nodes drop its endpoint,
# and hands its objects on. Then it serves until it is empty, for wait at most.
# terminationGracePeriodSeconds covers all three, and 8 s more.
drain: {delay: 5s, wait: 5m, timeout: 20s}
