tokens:
  issuers: [shop]
  countries_file: missing.mmdb
cluster: {zone: fra, shield: ams}
