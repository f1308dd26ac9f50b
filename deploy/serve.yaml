# The keys of weir serve, which runs an origin and an edge in one process. It needs none
# of them. docs/reference/config.md is generated from this file, and docs/settings.md has examples.
#
# A key that is commented out by a # without a space has no default, or one that depends
# on other keys: remove the # to use it. SIGHUP or POST /-/reload applies the keys that
# are marked "live". Check the file before you load it:
#
#   weir check weir.yaml

# The name under which weir serves HTTPS. It must lead to this machine on ports 80 and
# 443. weir orders a certificate from Let's Encrypt, which accepts its terms of service,
# unless edge.tls names a certificate of your own. Adding or removing the domain needs a
# restart. (live)
#domain: tv.example.com

# The address at which the certificate authority can reach you. (live)
#email: ops@example.com

# If true, everyone may watch. If false, viewers need a link. (live)
public: false

# The directory for keys, channels, recordings and videos. The default is /var/lib/weir
# for users who may write there, and otherwise ~/.local/state/weir.
#state: /var/lib/weir

# Where weir listens. Each value is a port, an address with a port, or none. Port 0 takes
# any free port.
ports:
  # The port for viewers. The default is 8090, and also 80 if weir orders a certificate.
  #http: 8090
  # The port for viewers over TLS. The default is 443 if there is a certificate.
  #https: 443
  # The port for publishers that push by RTMP, such as OBS. The default is 1935.
  #rtmp: 1935
  # The port for RTMP over TLS. The default is 1936 if there is a certificate.
  #rtmps: 1936
  # The UDP port for publishers that push by SRT. The default is 9710.
  #srt: 9710
  # The port for publishers that push HLS by HTTP. The default is 8081, and it cannot
  # be none.
  #ingest: 8081
  # The port of the operator's page, the API and the metrics, which cannot be none. The
  # default is 9180, on 127.0.0.1 or with a domain on all addresses.
  #admin: 9180
  # The port at which other machines join this one and call it, over TLS. It is a number, and
  # opens with the first invitation or a join. If 8084 is not free then, weir takes another.
  join: 8084

# Any keys of weir origin. A reload applies those that it applies there. docs/reference/nodes.md
# lists the defaults that differ. (live)
#origin: {channels: {defaults: {dvr: 1d}}}

# Any keys of weir edge, likewise. The process has one admin, one log and one drain, which
# you may write in either section. (live)
#edge: {cors: {origins: ["https://www.example.com"]}}
