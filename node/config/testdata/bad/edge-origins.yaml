origins: [https://o1:8443]
origin_host: media.example/path
origin_headers:
  Host: media.example
  "X Y": 1
  Range: bytes=0-
  If-None-Match: x
  X-A: ""
  X-B: 1
  x-b: 2
  X-C: [1]
origin_tls:
  ca_file: ../notpem.txt
  cert_file: ../notpem.txt
  server_name: https://o1
  min_version: 1.1
  insecure: true
fetch:
  hedge: sometimes
  idle_connections: 3000
  connection_queue: 0
  probe:
    path: health?x=1
    every: 1s
    timeout: 2s
    status: 99
