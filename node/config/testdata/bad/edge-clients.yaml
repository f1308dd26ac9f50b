origins: [http://origin:8080]
clients:
  connections: -1
  burst: 0
  token_rate: 5
  exempt: [10.0.0.1/8]
  trusted_proxies: [0.0.0.0/0, "::/0"]
  forwarded: X-Real-IP
  min_rate_percent: 101
overload:
  bandwidth: 10G
  requests: many
proxy_protocol: [10.0.0.0/24, 0.0.0.0/0]
