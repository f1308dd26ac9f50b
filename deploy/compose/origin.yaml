# The origins of docker-compose.yml: one file for both, each finds out which entry of
# peer.origins it is. Every key there is: deploy/origin.yaml.
listen: :8080
access: {mode: pull-key, keys_file: /run/secrets/pull.key}
ingest: {listen: ":8081", keys_file: /run/secrets/publishers}
peer: {origins: [origin1:8082, origin2:8082], key_file: /run/secrets/peer.key}
# All nodes share one machine. On a machine of its own, delete memory and max.
store: {memory: 512MiB, dir: /var/lib/weir, max: 4GiB}
channels:
  defaults: {dvr: 2h}
admin: {listen: ":9180", token_file: /run/secrets/admin.token, hosts: [origin1, origin2]}
log: {format: json}
