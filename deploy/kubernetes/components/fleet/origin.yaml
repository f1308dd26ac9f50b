# The origins of a fleet. Every key there is: deploy/origin.yaml.
database_file: /run/secrets/database/url
fleet: # without a name, each is named after its pod, and keeps that name when it is replaced
  capacity: 200 # the cores that the container requests, less half of one for weir itself
ingest:
  rtmp: ":1935"
  srt: {listen: ":9710"}
# store.memory is a third of the container's memory limit, and the FFmpegs have the rest.
channels:
  defaults: {dvr: 2h} # the oldest segments go earlier when the volume is full
admin:
  hosts: [weir-origin-0.weir-origin, weir-origin-1.weir-origin, weir-origin-2.weir-origin] # as weir-census requests them
drain: {delay: 1s, timeout: 10s}
