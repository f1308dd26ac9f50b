store: {memory: 512MiB}
ingest:
  max_upload: 1GiB
