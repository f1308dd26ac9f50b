# weir-encoder has FFmpeg encode channels, and pushes them to origins. An origin can encode
# by itself: this unit is for a machine that does nothing else.
# Its keys are those of an origin: @PREFIX@/share/doc/weir/deploy/origin.yaml
# After a change: systemctl reload weir-encoder. The log names the keys that need a restart.

encoder:
  origins: [http://127.0.0.1:8081]
  # An origin on another machine requires a publisher's key.
  #key_file: encoder.key

# In a fleet, give the file with the URL of its database, and leave out encoder above.
#database_file: database.url

#channels:
#  test: {input: [test], ladder: 720p}

admin:
  # An origin on this machine has 9180.
  listen: 127.0.0.1:9181
  token_file: admin.token
