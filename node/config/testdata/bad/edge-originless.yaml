origins: [http://o1:8080]
origin_headers: [X-A]
origin_tls:
  server_name: o1.internal
  key_file: missing.key
fetch:
  probe: {every: 1s, timeout: 1s}
