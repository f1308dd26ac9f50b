origins: [http://o1:8080]
cache: {memory: 2GiB}
public: true
