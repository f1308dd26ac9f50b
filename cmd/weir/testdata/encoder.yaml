encoder:
  origins: [http://origin1:8081]
