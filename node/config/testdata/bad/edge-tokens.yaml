origins: [http://o]
tokens:
  keys:
    - {id: k1, alg: RS512, file: missing.pem}
    - {id: k1, alg: ES256, file: missing.pem}
    - {alg: ES256}
    - {id: k3, alg: ES256, file: ../notpem.txt}
    - just-a-file.pem
  keys_dir: none
  key_sets:
    - {issuer: shop}
    - {url: http://login.example/jwks.json}
    - {url: ftp://login.example/}
    - {url: "https://login.example/jwks.json?a=b"}
    - {url: http://127.0.0.1:8200/jwks.json}
  countries_file: ../notpem.txt
cluster:
  join: [e1:7946]
  secret_file: ../short.key
origin_key_file: testdata
