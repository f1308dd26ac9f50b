# The origins. Every key there is: deploy/origin.yaml.
# store.memory is a third of the container's memory limit, and may be set to seven tenths.
channels:
  defaults: {dvr: 2h} # the oldest segments go earlier when the volume is full
admin:
  hosts: [weir-origin-0.weir-origin, weir-origin-1.weir-origin] # as weir-census requests them
drain: {delay: 1s, timeout: 10s} # edges fail over by themselves: no balancer has to notice
