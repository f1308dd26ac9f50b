# The edges that serve viewers. Every key there is: deploy/edge.yaml.
cache:
  memory: 1GiB # at most seven tenths of the container's memory limit
limits:
  connections: 20000 # of about 20 KiB each, which have to fit beside the cache
# For delay an edge still accepts connections, while the nodes drop its endpoint,
# and hands its objects on. terminationGracePeriodSeconds covers both, and 8 s more.
drain: {delay: 5s, timeout: 20s}
