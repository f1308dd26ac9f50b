# What the encoder makes: docs/channels.md. Every key there is: deploy/origin.yaml.
channels:
  test: {input: "test:426x240", ladder: [240p]}
  studio: {input: [publish], ladder: copy} # OBS pushes it, with the key in keys/publishers.keys
ingest:
  keys_file: /run/secrets/publishers/publishers.keys
  rtmp: ":1935"
  srt: {listen: ":9710"}
drain: {delay: 0s} # its successor is starting already
