listen: 8090
name: edge 1
origins:
  - o1:8080
  - http://user:hunter2@o2:8080
  - ftp://o3
  - http://o4:8080/?a=b
  - http://o5:99999
  - http://o6
  - http://o6
query: some
cache: {memory: 1GB, young: 8GiB, max_object: 512MiB, slice: 256MiB}
cluster:
  bind: example.org:7946
  join: [e1, "e2:0"]
  zone: ../fra
cors: {origins: ["https://a.example/path", "a.example"]}
admin: {hosts: ["http://x", "a:1"]}
