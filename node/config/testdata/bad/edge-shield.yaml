origins: ["http://o1:8080"]
cluster: {bind: "127.0.0.1:7946", peers: "127.0.0.1:8091", join: ["127.0.0.1:7947"], shield: fra}
