origins: [http://origin:8080]
clients: {exempt: [10.0.0.0/8]}
fetch: {connections: 0}
