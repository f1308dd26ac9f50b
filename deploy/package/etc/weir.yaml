# The service weir runs weir serve: an origin, an edge, the operator's page and the player.
# It needs none of the keys that are commented out. See @PREFIX@/share/doc/weir/docs/settings.md
# After a change: systemctl reload weir. The log names each key that needs a restart instead.
# For a link to the page: sudo weir login

# Serve HTTPS under this name, which must lead to this machine on ports 80 and 443.
# This accepts the terms of Let's Encrypt: https://letsencrypt.org/repository/
#domain: tv.example.com
# Where the certificate authority can reach you.
#email: you@example.com

# true lets everybody watch. Otherwise viewers need a link from the page.
#public: false

# Keys, channels, recordings and videos. A directory elsewhere needs ReadWritePaths= in the unit.
state: @LOCALSTATEDIR@/lib/weir

# Each is a port, an address with a port, or none.
#ports:
#  http: 8090   # viewers; also 80 with a domain
#  rtmp: 1935   # publishers such as OBS
#  srt: 9710    # publishers, over UDP
#  ingest: 8081 # publishers that push HLS
#  admin: 9180  # the page and the API; without a domain only for this machine

# Every key of @PREFIX@/share/doc/weir/deploy/origin.yaml can stand here,
#origin:
#  store: {max: 100GiB}
#  channels:
#    defaults: {dvr: 1d}

# and every key of @PREFIX@/share/doc/weir/deploy/edge.yaml here.
#edge:
#  cors: {origins: [https://www.example.com]}
