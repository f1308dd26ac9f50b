origins: [http://127.0.0.1:1]
clients:
  burst: 50
  token_burst: 200
  forwarded: Forwarded
