# The encoder of docker-compose.yml. Every key there is: deploy/origin.yaml.
channels:
  test:
    input: test:640x360 # with a clock; or srt://, rtmp://, a file: docs/channels.md
    ladder: [360p, 240p, 144p]
encoder:
  origins: [http://origin1:8081, http://origin2:8081]
  key_file: /run/secrets/encoder.key
  channels_file: /var/lib/weir/channels.json
admin: {listen: ":9180", token_file: /run/secrets/admin.token, hosts: [encoder]}
log: {format: json}
