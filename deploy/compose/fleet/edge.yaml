# The edges of the fleet: ../edge.yaml with a third origin.
listen: :8090
origins: [http://origin1:8080, http://origin2:8080, http://origin3:8080]
origin_key_file: /run/secrets/pull.key
cache: {memory: 256MiB} # since all nodes share one machine; delete it on a machine of its own
cluster:
  join: [edge1:7946, edge2:7946, edge3:7946]
  secret_file: /run/secrets/cluster.key
  state_dir: /var/lib/weir
tokens:
  keys: [{id: compose, alg: ES256, file: /run/secrets/token-public.pem}]
admin:
  listen: ":9190"
  token_file: /run/secrets/admin.token
  hosts: [edge1, edge2, edge3]
  origins: [http://origin1:9180, http://origin2:9180, http://origin3:9180]
  origin_token_file: /run/secrets/admin.token
log: {format: json}
