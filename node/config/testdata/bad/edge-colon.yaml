listen: :8090
origins: [http://o1]
cluster: {bind: :7946}
