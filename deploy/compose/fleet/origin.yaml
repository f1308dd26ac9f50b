# The three origins of the fleet. Each is named after its host. Every key there is: deploy/origin.yaml.
listen: :8080
access: {mode: pull-key, keys_file: /run/secrets/pull.key}
ingest: {listen: ":8081", keys_file: /run/secrets/publishers}
database_file: /run/secrets/database.url
# All nodes share one machine. On a machine of its own, delete memory and max.
store: {memory: 512MiB, dir: /var/lib/weir, max: 4GiB}
channels:
  defaults: {dvr: 2h}
  test: {input: "test:640x360", ladder: [360p, 240p, 144p]} # the fleet runs it on one origin
admin: {listen: ":9180", token_file: /run/secrets/admin.token, hosts: [origin1, origin2, origin3]}
log: {format: json}
