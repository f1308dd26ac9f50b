# Every key of weir edge, with its default. docs/reference/config.md is generated from this file.
#
# A key that is commented out by a # without a space has no default: remove the # to
# use it. You may delete every other key whose default suits you, except origins.
# Check the file before you load it:
#
#   weir check edge.yaml
#
# SIGHUP or POST /-/reload applies the keys that are marked "live", and reads the files
# that they name again. The other keys need a restart, and a reload lists them.
#
# Sizes are in B, KiB, MiB, GiB and TiB, or in powers of ten in kB, MB, GB and TB.
# Durations are in ms, s, m, h and d. File names are relative to this file.

# Where viewers connect. ":8090" listens on every address of this machine, and port 0
# takes any free port. With none, only tls.listen is served. Without this key the edge
# listens on ":8090", for which it needs keys or public.
listen: 127.0.0.1:8090

# If true, everyone may watch. If false, an edge that other machines can reach, directly
# or through a proxy that it names, needs tokens.keys, subscribers.secret_file or
# hooks.authorize, or else tokens in each route. It does not start without them. (live)
public: false

# The URL at which viewers reach the service. Links begin with it, and so do the URLs
# in lists, redirects and MPDs for viewers who have come by it. It may have a path, which
# the proxy removes. Without it, links have the certificate's name, or else the host name
# in the page's URL, or this machine's address if only it can open the page. Set it behind
# NAT, a proxy or a CDN. See docs/proxy.md. (live)
#public_url: https://tv.example.com

# If true, other edges on this machine may use the ports of listen and tls.listen too,
# and Linux spreads new connections among them. All of them must set it and run as the
# same user. Each needs its own admin.listen, and in a cluster its own name,
# cluster.bind and cluster.peers. Use it for several processes on a large machine.
# See docs/reference/nodes.md.
share_port: false

# The load balancers that start each connection to listen and tls.listen with a PROXY
# protocol header (version 1 or 2), which carries the client's address. They must send
# it, and weir refuses it from other addresses. See docs/proxy.md. (live)
#proxy_protocol: [10.0.0.0/24]

# HTTPS on a port of its own, beside listen or instead of it. Clients choose between
# HTTP/2 and HTTP/1.1, and limits and log apply as they do to listen.
tls:
  # Where HTTPS is served. Without it there is no encrypted listener.
  #listen: :8443
  # The certificate in PEM, followed by its intermediate certificates. When the files
  # change, as when certbot renews them, weir uses the new ones within 30 s, without a
  # reload. If the new pair is broken or does not match, weir logs that and keeps the
  # old one. (live)
  #cert_file: fullchain.pem
  # The certificate's private key in PEM. Only weir should be able to read it. (live)
  #key_file: privkey.pem
  # More certificates, for a machine with several names. A client gets the one for the
  # name that it requests (SNI), or else that of the first name. If a name has both an
  # ECDSA and an RSA certificate, only clients without ECDSA get RSA. (live)
  #certificates: [{cert_file: b.pem, key_file: b.key}]
  # The oldest TLS version that is accepted. 1.3 shuts out players made before about
  # 2019. (live)
  min_version: "1.2"
  # The CAs, in PEM, that sign the certificates which clients must present. A client
  # without one cannot connect. Use it for edges that only your own devices may use.
  # (live)
  #client_ca_file: clients.ca.pem
  # How many concurrent requests one HTTP/2 or HTTP/3 connection may have. A
  # low-latency player keeps two or three waiting for each rendition. Raise it for
  # CDNs that use few connections. (live)
  streams: 128
  # If true, weir encrypts records in its own buffers with the cipher of Go's TLS
  # library, and frees that library's idle buffers. If false, it uses only the
  # library's public interface, which costs more CPU time and memory. See
  # docs/internals/http-server.md. (live)
  shortcuts: true
  # If false, only HTTP/1.1 is offered, and browsers need several connections each.
  # Use that to work around a fault in HTTP/2. (live)
  http2: true
  # If true, HTTP/3 is served too, on the UDP port of tls.listen, which firewalls must
  # let in. Browsers learn of it by Alt-Svc. It helps phones on lossy networks, and
  # costs several times the CPU time. It does not work with share_port. See
  # docs/https.md.
  http3: false
  # The UDP port that Alt-Svc announces. Set it if viewers reach tls.listen by another
  # port, as through a container's port mapping. 0 means the port of tls.listen.
  http3_port: 0
  # A file with up to four secrets for session tickets, one a line (openssl rand -hex
  # 32). The first encrypts, and all decrypt. A returning viewer then skips most of
  # the handshake on every edge that has this file. Without it, weir uses
  # cluster.secret_file, and without that a process accepts only its own tickets.
  # Anyone who has the secret can read recorded TLS 1.2 traffic. See docs/https.md.
  # (live)
  #ticket_key_file: tickets.key
  # weir can order and renew certificates by itself (ACME). See docs/https.md.
  acme:
    # The names to order a certificate for, 100 at most. For each name, port 80 must
    # lead to listen, or port 443 to tls.listen. Adding the first name or removing the
    # last one needs a restart. (live)
    #names: [tv.example.com]
    # The address at which the certificate authority (CA) can reach you. (live)
    #email: ops@example.com
    # Set it to true to agree to the CA's terms of service. Ordering needs this.
    # (live)
    agree_terms: false
    # The directory for certificates, their keys and the account. The default is acme
    # in cluster.state_dir. Only an edge in a cluster may have neither.
    #dir: /var/lib/weir/edge/acme
    # The URL of the CA's ACME directory. The default is Let's Encrypt. (live)
    ca: https://acme-v02.api.letsencrypt.org/directory
    # The CA, in PEM, that signs the HTTPS certificate of a private ACME server. The
    # default is the CAs that this machine trusts. (live)
    #ca_file: ca.pem
    # The key ID for external account binding, if the CA requires that. (live)
    #eab_key_id: kid-1
    # A file with the HMAC key for external account binding, as the CA shows it.
    # (live)
    #eab_key_file: eab.key

# This edge's name in logs, Cache-Status and /debug/cluster, which must be unique in
# the cluster. The default is the machine's name with the port of listen. Set it if
# several machines have the same name.
#name: fra1

# The origins, in order of preference. The second is tried when the first does not
# respond, so they must serve the same streams. (live)
origins: [http://127.0.0.1:8080]

# A file with the key for origins whose access.mode is pull-key. It has one line,
# SECRET or NAME SECRET, as in the origin's access.keys_file. (live)
#origin_key_file: pull.key

# The Host header of requests to origins. With upstream it is the host in each
# origin's URL. Give a name, such as media.example, for origins that serve many names.
# (live)
origin_host: upstream

# Headers that are added to each request to an origin. weir treats their values as
# secrets, so weir check hides them. (live)
#origin_headers: {X-Edge: fra1}

# How the edge connects to https origins. It uses HTTP/1.1, because with HTTP/2 one
# lost packet would delay all objects in flight. (all live)
origin_tls:
  # The CAs, in PEM, that may sign the origins' certificates. The default is those
  # that this machine trusts.
  #ca_file: origin-ca.pem
  # This edge's client certificate in PEM, for origins that require one.
  #cert_file: edge.pem
  # The private key of that certificate, in PEM.
  #key_file: edge.key
  # The name in the origins' certificates, if it differs from the one in their URLs.
  #server_name: origin.internal
  # The oldest TLS version that is accepted.
  min_version: "1.2"
  # If true, any certificate is accepted. Use that only for a test.
  insecure: false

# Routes send some hosts and paths to other origins. The top-level origins are the
# route named default, and may then be left out. The most specific host wins, then the
# longest path. A route has either origins or s3. It does not inherit the origin_*
# keys, query or fetch.probe.path. See docs/reference/routes.md. (all live)
#routes:
  #-
    # The route's name in logs and metrics. It must be the same on all edges.
    #name: archive
    # The hosts of the route. Without it, the route has all hosts.
    #hosts: [tv.example.com, "*.example.org"]
    # The paths of the route, by whole segments. Without it, the route has all paths.
    #paths: [/archive/]
    # The start of the path that is removed before the request goes to the origins.
    #strip: /archive
    # The route's origins. Their URLs may have a path, which is put in front.
    #origins: [https://files.example/media]
    # As the top-level origin_key_file, for this route.
    #origin_key_file: archive.key
    # As the top-level origin_host, for this route.
    #origin_host: upstream
    # As the top-level origin_headers, for this route.
    #origin_headers: {X-Edge: fra1}
    # As the top-level origin_tls, for this route.
    #origin_tls: {ca_file: ca.pem, cert_file: e.pem, key_file: e.key, server_name: files.internal, min_version: "1.2", insecure: false}
    # As fetch.probe.path, for this route.
    #probe: /health
    # A private bucket that replaces the origins. Its keys work as in an origin's store.s3.
    #s3: {bucket: media, endpoint: "https://s3.example", region: eu-central-1, prefix: archive, path_style: auto, credentials_file: s3.keys, profile: default}
    # As the top-level query, for this route.
    #query: hls
    # How the route's objects are cached.
    #cache:
      # The lifetime of objects that state none.
      #ttl: 24h
      # If true, ttl also replaces the lifetime that objects state.
      #override: false
      # The default is the top-level cache.request_directives.
      #request_directives: ignore
    # The web pages that may play the route. The default is the top-level cors.
    #cors: {origins: ["https://player.example"]}
    # The tokens that the route needs. The default is the top-level tokens.
    #tokens:
      # If true, viewers of the route need no token.
      #open: false
      # The audience (aud) that tokens for the route must name.
      #audience: archive
      # The issuers (iss) that the route accepts.
      #issuers: [login]
      # As tokens.keys_dir. The route's keys_dir, keys and key_sets replace all
      # top-level keys.
      #keys_dir: archive-keys
      # As tokens.keys, for this route.
      #keys: [{id: a1, alg: ES256, file: a1.pub, public_key: "-----BEGIN PUBLIC KEY-----", issuer: login, paths: [/archive/]}]
      # As tokens.key_sets, for this route.
      #key_sets: [{url: "https://login.example/jwks.json", issuer: login, paths: [/archive/], copy: jwks.json}]

# Which part of the query identifies an object and is sent to the origin. With hls,
# only the _HLS_ directives are, whatever players append. With all, the whole query
# is, and the edge is a general cache for any web server that also passes on POST, PUT
# and other methods. See docs/reference/http-caching.md.
query: hls

# If true, responses have a Cache-Status header. It shows where an object came from,
# but also reveals to anyone what is cached.
cache_status: true

# How an edge with query: all passes on requests that it does not cache.
proxy:
  # The largest body of a request. More gets 413. A body must arrive within
  # limits.header_timeout, and stays in memory until the origin has it. A listener
  # waits for 256MiB of bodies at once, or for four of the largest if that is more,
  # and one more gets 503.
  max_body: 1MiB
  # What happens to viewers' cookies. With forward, the origin receives them, and its
  # response is shared with other viewers only if it is public or states a lifetime.
  # With drop, or on an edge with tokens, the origin never receives them.
  cookies: forward

# The edge reads each new version of an HLS playlist once, from any origin. It then
# caches a live playlist for half a target duration at most, never serves an older one
# when an origin lags, and evicts the segments that have left it.
playlists:
  # If false, playlists are cached like other files, and the other keys of this
  # section do nothing.
  read: true
  # If true, the edge fetches the next segments of watched renditions as they are
  # published, and serves a playlist once its new segments are cached. A few percent
  # of those fetches at most turn out unneeded. false saves them, and one held request
  # for each watched rendition.
  prefetch: true
  # How long a request waits for a segment that is due but not yet at the origin,
  # instead of getting 404. It waits one target duration at most. The value may be up
  # to half of fetch.head_timeout. With 0s, no request waits.
  hold: 5s
  # How many segments may be waited for at once, by any number of viewers each.
  max_holds: 1024
  # The memory for what the edge knows about playlists, in addition to cache.memory.
  # Each listed segment takes 200 bytes. The playlists that were refreshed least
  # recently are forgotten first. The default is a 128th of the machine's memory, from
  # 32MiB to 1GiB.
  #memory: 64MiB

# Requests to origins and to other edges.
fetch:
  # How long connecting may take. A lower value fails over sooner.
  dial_timeout: 2s
  # How long another edge may give no sign of life before this edge tries the origin.
  # A slow origin does not count as silence. A lower value hides a dying edge better,
  # but loads the origin more often when edges are overloaded.
  peer_timeout: 2s
  # How long an origin may take to start its response before the next origin is tried.
  head_timeout: 10s
  # The same limit for requests that the origin holds until a playlist changes. It
  # must exceed three target durations.
  block_timeout: 25s
  # How long a response may pause.
  stall_timeout: 10s
  # How many connections there may be to each origin and each edge. Each watched
  # rendition needs one at the moment when its segment is published.
  connections: 1024
  # How many more connections there may be for held requests, so that those never
  # delay media. Each watched rendition needs one, or two to four with low latency. A
  # held connection costs no CPU time.
  held_connections: 4096
  # If true, requests have a Via header, as HTTP requires of proxies. nginx then
  # compresses nothing, so give it gzip_proxied any, or set this to false.
  via: true
  # If true, the edge also uses plain HTTP across the internet: to other edges, to hooks,
  # to admin.origins, and to origins that get origin_key_file or origin_headers. Set it only
  # if your private network has public addresses. Machines that have joined use TLS anyway.
  trust_network: false
  # How many requests may wait for a free connection. More get 503 after the other
  # origins were tried. Few ever wait unless an origin hangs.
  connection_queue: 4096
  # How long a request may wait for a free connection.
  connection_wait: 2s
  # How many idle connections are kept for later.
  idle_connections: 256
  # How long an idle connection is kept. Keep it below the keep-alive timeout of the
  # other server.
  connection_idle: 1m
  # A connection of this age takes no more requests. Its name is then looked up again,
  # so a lower value follows an origin that has moved sooner.
  connection_lifetime: 5m
  # How many requests a second all edges together may send straight to the origins
  # when neither an object's owner nor its fallback can be reached. Each live edge
  # gets an equal share. More requests wait half a second, and then get 503 with
  # Retry-After. This keeps edges that cannot reach each other from each fetching
  # everything. Raise it if the origins can take that load.
  fallback: 200
  # When the edge also requests a playlist or segment from the next origin, and takes
  # the first response. That costs 2 % more requests at most. With auto, it does so
  # when an origin is slower than for 99 % of its recent requests. With a duration it
  # does so after that time, and with off never. A request that a weir origin holds
  # for too long always goes to the next one too.
  hedge: auto
  # The edge can probe its origins regularly, even without viewers. The results of
  # viewers' requests count either way.
  probe:
    # The path to request. Without it, origins are not probed.
    #path: /health
    # The time between two probes.
    every: 5s
    # How long a probe may take.
    timeout: 2s
    # The status that a healthy origin responds with.
    status: 200
    # After this many failures in a row, an origin is used only if there is no other.
    down: 3
    # After this many successes in a row, it is used normally again.
    up: 2

# What the edge caches, in memory and on disk.
cache:
  # The memory for cached objects, fetches in flight, what slow viewers still read,
  # headers and the disk's index. Live windows take little (bit rate x window), and
  # the rest serves rewinding. Leave 30 % of the machine's memory to connections and
  # to weir itself (docs/capacity.md). At start, weir takes the smaller of the
  # machine's memory and its cgroup's limit, reserves a tenth (at least 64MiB) for
  # socket buffers and the like, keeps Go below the rest, and logs both figures. In a
  # container of 8GiB, weir gets 7.2GiB, and this key should be 5.6GiB at most. A
  # value that cannot fit is refused. weir leaves GOMEMLIMIT as it is if that is set.
  # The default is a third of the memory of the machine, its cgroup or GOMEMLIMIT,
  # whichever is least, and a sixth in weir serve.
  #memory: 8GiB
  # The part of cache.memory for the newest objects, which leave it first in, first
  # out. 0B means half. It should hold the live windows of all channels that are
  # watched at once. Lower it if most viewers watch recordings.
  young: 0B
  # The largest object that is cached whole, up to a quarter of cache.memory. Larger
  # ones are cached in slices, or else passed through.
  max_object: 64MiB
  # Objects larger than this, or than max_object, are fetched and cached in slices, as
  # far as viewers watch them. Viewers and edges share the slices. The origin must
  # support ranges and send a strong ETag. Playlists are never sliced, and with 0B
  # nothing is.
  slice_over: 32MiB
  # The size of a slice, up to max_object. It must be the same on all edges. Larger
  # slices mean fewer requests to the origin, and smaller ones fetch less for viewers
  # who seek.
  slice: 4MiB
  # Whether the edge obeys no-cache, max-age, min-fresh, max-stale and no-store in
  # requests. ignore protects the origin from viewers who reload. With honour, each
  # such request may reach the origin. Either way, only-if-cached gets 504 for an
  # object that is not cached.
  request_directives: ignore
  # Limits on the viewers who wait for an object that is not cached yet. One more gets
  # 503. Low-latency viewers who wait for the next part count only against memory.
  waiting:
    # How many viewers may wait in all. Each of them also counts against
    # limits.connections.
    all: 400000
    # How many viewers may wait for one object, or read it while it arrives. This
    # leaves room for others when a popular object is slow.
    per_object: 200000
    # The memory for waiting viewers, in addition to cache.memory. Each takes about
    # 0.6 KiB.
    memory: 256MiB
  # How long after its lifetime an object may be served at most, if its origin allows
  # that. The plain keys limit stale-while-revalidate: viewers get the old object
  # while a new one is fetched. The on_error keys limit stale-if-error, which applies
  # while no origin can be reached. 0s means never. Lower values reveal an outage
  # sooner, and players give up on a stalled playlist anyway.
  stale:
    # How long a stale playlist is served while a new one is fetched.
    playlists: 1m
    # How long a stale playlist is served while no origin can be reached.
    playlists_on_error: 10m
    # How long a stale segment or init segment is served while it is revalidated.
    # These never change.
    media: 10m
    # How long a stale segment or init segment is served while no origin can be
    # reached.
    media_on_error: 24h
    # How long any other stale file is served while it is revalidated.
    other: 1h
    # How long any other stale file is served while no origin can be reached.
    other_on_error: 24h
  # The shares of cache.young that are reserved for each kind of object, so that a
  # crawler costs live viewers nothing. The other kinds may borrow what one does not
  # use.
  shares:
    # The percentage for live media.
    live: 70
    # The percentage for media that were made more than ten minutes before they were
    # fetched.
    recorded: 20
    # The percentage for all other files.
    other: 10
  # A second tier on disk, which survives a restart. An object that leaves memory is
  # written there if it was requested at least twice and stays fresh for another 30 s.
  # A slow, full or broken disk only costs hits: requests never wait for a write, and
  # wait one second at most for a read.
  disk:
    # The directory of the disk cache. Without it there is none. weir creates it if it
    # is missing, and only weir's user can read it. It must hold nothing else, and no
    # other edge may use it. Purges survive a restart and a power cut.
    #dir: /var/cache/weir
    # The most that the disk cache may take. It consists of files of a 64th of this
    # each, up to 1GiB, and the oldest file is deleted when a new one is needed. An
    # object larger than one file is not written. Each object takes 88 bytes of
    # memory.
    max: 10GiB
    # How much of the file system stays free. To keep it so, weir deletes the oldest
    # files, and finally stops writing.
    keep_free: 1GiB

# In a cluster, edges find each other by gossip and share the work: each object has
# one owner, which alone fetches it from the origins. The cluster is off unless
# secret_file or join is set. A reload can turn it on, and only a restart turns it off.
cluster:
  # The address for gossip, on TCP and UDP.
  bind: :7946
  # The address at which other edges reach cluster.bind. Set it behind NAT, or with a
  # container's published ports. A name is looked up regularly. The default is the
  # address from which this machine reaches those of join. /-/ready and the log show
  # it. A reload changes it and advertise_peers, if bind and peers stay.
  #advertise: 192.0.2.10:7946
  # Where other edges request objects from this one. Viewers must not be able to reach
  # it.
  peers: :8091
  # The address at which other edges reach cluster.peers. The default is the address
  # of gossip with the port of cluster.peers.
  #advertise_peers: 192.0.2.10:8091
  # Some edges of the cluster, of which one must respond. List the same three or so on
  # every edge, including itself. weir contacts them about every 5 s, so that a split
  # cluster heals. It looks names up each time, tries all their addresses (as for a
  # headless service in Kubernetes), and waits for names that do not exist yet. Write
  # a name of SRV records without a port, as _gossip._tcp.edges.example. (live)
  #join: [edge1.example:7946, edge2.example:7946]
  # A file with the secret that all edges share. It must have at least 16 characters
  # and be random (openssl rand -hex 32). It encrypts gossip, signs requests between
  # edges and, without tls.ticket_key_file, encrypts viewers' session tickets. The
  # file may have four lines: the first is used, and all are accepted. To change the
  # secret without an outage, add the new one as the second line on all edges and
  # reload. Then move it to the first line on all, and finally remove the old one.
  # (live)
  #secret_file: cluster.key
  # The directory for state that must survive a restart. It keeps the other edges'
  # addresses, so that this edge finds them even if all of join are gone. It also
  # keeps revocations and viewers' daily totals, even without a cluster. Without it,
  # those two go to viewers.dir, or else to edge/ in systemd's StateDirectory, or else
  # to cache.disk.dir, or else only to memory.
  #state_dir: /var/lib/weir
  # The edge's zone, such as a site or a region with a fast, free network. Edges share
  # objects only within their zone, unless there is a shield.
  #zone: fra
  # The zone whose edges fetch for all others, so that an origin gets one request for
  # each object instead of one from each zone. Other edges try the owner there first,
  # and the origins if no edge there responds. Choose the zone nearest to the origins,
  # and name it on all edges, including its own. Without it, each zone fetches for
  # itself.
  #shield: fra
  # This edge's share of the objects, relative to the others in its zone. Give an edge
  # with twice the memory and bandwidth twice the weight.
  weight: 10
  # Set it to true on an edge that an autoscaler may take away. The other edges then keep
  # their players' playlists, and have this one send only segments. An edge that has
  # joined by a reusable invitation is autoscaled anyway. (live)
  autoscaled: false
  # How long a joining edge takes to reach its full share of the objects. It starts
  # once the edge listens and has a working origin, and proceeds in ten steps. The
  # edge fetches its new objects from their former owners. A stopping edge hands its
  # share over in the same way during drain.delay, if that is 2s or more. A longer
  # ramp spreads the traffic that this causes, and 0s moves everything at once.
  ramp: 30s

# Edges redirect starting players to where there is room. With content steering, those
# of a draining or full edge also move while they play. See docs/steering.md.
steering:
  # The URL at which players reach this edge. Without it, content steering is off. Each
  # edge needs its own host name, and all need the same scheme and port, because a
  # player can replace only the host.
  #public: https://edge1.example
  # How often players reload the steering manifest, in whole seconds. A draining edge
  # loses its viewers a few seconds after that. A lower value is faster and causes
  # more requests.
  ttl: 10s
  # If true, an edge gets fewer viewers from a network whose viewers stall more there
  # than on other edges. Players report stalls by CMCD. If false, only load decides.
  # (live)
  by_quality: true
  # If true, an edge that is half full or drained redirects starting players to another.
  # Set it to false behind a balancer that edges cannot recognise. (live)
  redirect: true
  # Set it to true if a balancer, a proxy or DNS by location brings viewers to this edge.
  # weir cannot see that, so weir doctor counts the edge only then. (live)
  balanced: false
  # The name or IP address to which other edges redirect viewers, unless public is given.
  # The default follows host_pattern, or is the machine's public address. (live)
  #host: edge1.example.com
  # What gives each edge its host. {name} stands for the machine's name, and {address} for
  # its IP address with dashes. (live)
  #host_pattern: edge-{name}.example.com
  # The viewers that each cluster.zone serves. The narrowest network decides, and then the
  # country, which needs tokens.countries_file. Other viewers stay in the zone that they
  # came to. (live)
  #zones: [{zone: ams, countries: [NL, BE], networks: [192.0.2.0/24]}]

# The edges count viewers. See docs/monitoring.md.
viewers:
  # The directory where this edge alone keeps the peak, the hours watched and the
  # bytes sent for each channel and day, and the history for reports. The default is
  # viewers/ in cluster.state_dir, or in the directory that replaces it.
  #dir: /var/lib/weir/viewers
  # The most that the history takes there, from 64MiB to 1TiB. The default holds a month
  # of minutes and 400 days of hours for any audience. With less, the oldest minutes go
  # first, and then the oldest days. Lower it on a small disk with a large audience.
  # Without dir, weir serve takes at most a tenth of its disk by default.
  history_max: 16GiB

# Viewers need a token to play if any keys are set here. An edge without keys serves
# other machines only as public says. See docs/tokens.md. (all live)
tokens:
  # The keys that tokens may be signed with. A token names its key by id (kid), and
  # weir token keygen --out k1 makes one. file has the public key in PEM, or the
  # secret for HS256. public_key can hold the PEM instead. With issuer, the key is
  # valid only for tokens with that iss. With paths, its tokens open nothing outside
  # them. To change keys, add the new one on all edges, sign with it, and delete the
  # old one when its last token has expired. There may be 64 keys, including those of
  # keys_dir and key_sets, so sign for many customers with one key and name them in
  # the tokens.
  #keys: [{id: k1, alg: ES256, file: k1.pub.pem, issuer: shop.example, paths: [/live/news/]}, {id: k2, alg: ES256, public_key: "-----BEGIN PUBLIC KEY-----\nMFkw...\n-----END PUBLIC KEY-----"}]
  # A directory with more keys, one a file. The file's name without .pub.pem or
  # .secret is the key's id. Its content determines the algorithm, which is RS256 for
  # RSA keys.
  #keys_dir: /etc/weir/token-keys
  # Key sets (JWKS) that issuers publish. weir fetches them every ten minutes, and
  # also for a token with an unknown key, at most every ten seconds. While an issuer
  # is down, its last keys stay valid. They are kept over a restart in cluster.state_dir,
  # in the directory that replaces it, or in the file that copy names. issuer and paths
  # work as in tokens.keys.
  #key_sets: [{url: https://login.example/.well-known/jwks.json, issuer: shop.example, paths: [/live/news/], copy: /var/lib/weir/jwks.json}]
  # The issuers (iss) that are accepted. Without it, all are.
  #issuers: [shop.example]
  # The audience (aud) that a token must name. Without it, tokens must have no
  # audience.
  #audience: weir
  # A file with the secret that encrypts addresses in signed URIs (cdniip of RFC
  # 9246). weir token keygen --alg HS256 makes one. Without it, such URIs are refused.
  #address_key_file: /etc/weir/addresses.secret
  # If true, a token in the query (?token=) is passed on by a playlist variable
  # (EXT-X-DEFINE) instead of in each URI, so that all viewers get the same playlist.
  # Use it only if all players support that: hls.js and Apple's do, and FFmpeg does
  # not. Either way, a playlist above 512MiB uncompressed, or with a line above 1MiB,
  # gets 502 (playlist_too_long) for such viewers. weir's own reach 370MiB after 1000h
  # of DVR in 1 s segments. The edge keeps long ones gzipped, in an extra eighth of
  # cache.memory, up to 128MiB.
  query_variables: false
  # What happens when a customer has more concurrent streams than their tokens or
  # their subscription allow. end-oldest stops the stream that started first, and
  # refuse-newest refuses the one that started last.
  streams: end-oldest
  # What the streams claim of a token counts. With address, a household is one stream.
  # With channel, each device and channel is one, as for subscribers. Set it alike on
  # all edges. See docs/concurrent-streams.md.
  streams_per: address
  # The file that keeps revocations (weir token revoke). Each line is a JSON list, and
  # weir merges them into one when it stops. The default is revoked.json in
  # cluster.state_dir, or in the directory that replaces it.
  #revoked_file: /var/lib/weir/revoked.json
  # A database of countries in MaxMind's format, such as GeoLite2-Country or DB-IP's
  # lite one. Without it, all tokens, titles and packages that are limited to countries
  # are refused. Viewers are also counted by these countries, with or without tokens.
  # weir notices a new file within a minute.
  #countries_file: /var/lib/weir/GeoLite2-Country.mmdb

# The edge can sign viewers' tokens. It does so for clients that request them at
# /api/v1/tokens of the admin listener, and to renew tokens by URI Signing (RFC 9246).
# See docs/tokens.md. (all live)
issue:
  # The private key, as weir token keygen makes it. Without it the edge signs nothing.
  # Put its public half into tokens.keys of all edges. Except with HS256, they can
  # instead fetch /.well-known/jwks.json of this admin listener by tokens.key_sets.
  key:
    # The key's ID (kid).
    #id: k1
    # The key's algorithm.
    #alg: ES256
    # The file with the private key.
    #file: k1.pem
  # The issuer (iss) that tokens name. Without it, they name none.
  #issuer: shop.example
  # The clients that may request tokens, one a line, such as "NAME SECRET
  # path=/live/news/ ttl=7d rate=100". path is what a client may grant, with
  # everything below it, and may be repeated. ttl is the longest lifetime of its
  # tokens, 12h by default. rate is its requests a second, 1000 by default. The file
  # may have 16 MiB.
  #clients_file: clients.keys

# Customers with a name, a password and a link. See docs/subscribers.md.
subscribers:
  # A file with the origins' secret of subscribers. With it, viewers need a
  # subscription or a token. A reload takes only a secret that weir secret replace
  # has made, and any other needs a restart. (live)
  #secret_file: /etc/weir/subscribers.secret

# weir's own keys of encrypted channels and videos. See docs/encryption.md.
drm:
  # If true, viewers receive keys also where this edge checks no token, subscription
  # or hook. Set it only if all may watch, or a CDN before the edge checks them.
  # (live)
  public: false

# The caches in front of this edge, and the CDNs beside it. See docs/cdn.md.
cdn:
  # A response is private if the viewer needed a token, a link, a hook or their country
  # for it. If true, it keeps the origin's Cache-Control instead. Set it only if every
  # cache in front of the edge checks the viewers itself. (live)
  checks_viewers: false
  # The CDNs that send segments in the edges' place, by signed URLs: up to 8, in order
  # of preference. weir cdn set keeps them in the service's settings instead, for all
  # edges. kind is cloudfront, bunny or weir, and key signs the URLs. CloudFront takes a
  # private key as PEM, and the ID of its public half in key_id. The CDN sends pull_key
  # to the edges in the header Weir-CDN-Key; list two while you replace it. use is
  # overflow (the default: only when the edges are nearly full), always or off. With
  # countries, which need tokens.countries_file, it gets only viewers there. At 80 % of
  # monthly_limit weir warns, and at 100 % an overflow CDN gets no further viewers. price
  # is that of a GB, by which weir cdn and reports show the cost. (live)
  #providers: [{name: main, kind: cloudfront, host: cdn.example.com, key: PRIVATE_KEY, key_id: K2JCJMDEHXQW5F, pull_key: SECRET, use: overflow, countries: [US, CA], monthly_limit: 50TB, price: 0.008}]
  # The currency of those prices. It only labels the cost. (live)
  currency: USD

# Where one edge of a cluster sends a message when no origin responds. In weir serve,
# the origin sends all other problems there too. See docs/alerts.md.
alerts:
  # Up to 8 targets: the URLs of webhooks, and mail servers. Slack, Discord, Telegram and
  # ntfy are recognised; #format=ntfy or the like at the end names the format of another
  # host. weir settings set keeps them for all nodes instead. (live)
  #to: ["https://ntfy.sh/SECRET-TOPIC", "smtp://USER:PASSWORD@mail.example.com:587?from=weir@example.com&to=ops@example.com"]
  # The service requests this URL every minute. Set it to that of a monitor elsewhere,
  # which then notices when all your machines are gone. (live)
  #heartbeat: https://monitor.example/ping/SECRET

# Your own services can decide who may watch, and receive events about viewers. See
# docs/hooks.md.
hooks:
  # The URL that receives a POST when a viewer starts a channel. A 2xx response admits
  # them, and a 3xx or a 4xx other than 429 refuses them. Only starting viewers wait for it.
  # On the internet, both services need https (fetch.trust_network).
  #authorize: https://shop.example/weir/authorize
  # How long that request may take.
  timeout: 1s
  # Who may start to watch while the service is down, is too slow, or responds with 429 or
  # 5xx. With verified, viewers whom a token or a subscription has admitted. With allow,
  # everybody who needs nothing else. With refuse, nobody.
  on_failure: verified
  # The URL that receives, by POST, lists of the viewers who started, were refused or
  # left.
  #events: https://shop.example/weir/events
  # A file with a secret of at least 8 characters, which both services receive as
  # "Authorization: Bearer SECRET".
  #secret_file: /etc/weir/hooks.secret
  # If true, the edge tracks sessions as for those services, even without them. weir
  # sessions then also lists players that request no segments, and the metric
  # weir_sessions counts them. Each takes about 400 bytes.
  sessions: false

# Which web pages may play the streams.
cors:
  # The origins of those pages, where https://*.example.com stands for all names below
  # example.com. weir logs the first page that is not among them. Without it, all
  # pages may play, but with cookies only those of this edge's own site. See
  # docs/reference/access.md.
  #origins: [https://player.example]

# How the service presents itself in the viewers' app. Settings in the operator's
# page has these keys too. See docs/reference/viewer-api.md.                     (all live)
brand:
  # The name of the service, in at most 60 characters.
  #name: Harbour TV
  # The path that POST /api/v1/images returns for the logo. The app shows it on a
  # dark background, and has it as its icon.
  #logo: /catalog/images/0123456789abcdef0123456789abcdef
  # The colour of buttons and highlights. It needs quotes, since # begins a comment.
  #colour: "#2f81f7"
  # How viewers reach you. They can click a URL or an email address in it.
  #contact: help@tv.example.com
  # Where visitors buy a subscription. The app shows it at the login, on a television
  # as a QR code. It replaces {title} by what they have opened, such as live/final.
  #sign_up_url: https://shop.example.com/join?title={title}
  # Where subscribers renew, or buy a package that they lack. The app also replaces
  # {subscriber} by their name. See docs/billing.md.
  #renew_url: https://shop.example.com/renew?name={subscriber}&title={title}

# The viewers' app at /play/, with a page for each channel and video,
# and the embedded player below /embed/. See docs/player.md.           (all live)
player:
  # Serve the pages. They hide what an origin has below /play/ and /embed/. A browser
  # that opens / or a subscriber's link is led to them.
  serve: false
  # The hosts that have the pages, if this edge also serves other sites. Without the
  # key, all hosts have them.
  #hosts: [tv.example.com]
  # The sites that may show the player in an iframe; https://*.example.com stands for
  # all names below that. Without the key, all sites may.
  #frame_origins: [https://www.example.com]
  # How channels play. With auto, the player stays as close to live as the viewer's
  # network allows. Choose lowest where seconds matter more than stalls, as in auctions,
  # and steady where they do not matter. A link's latency= and the viewer's own choice
  # come first.
  latency: auto
  # The sites of a DRM vendor's licence servers, which the viewers' app and the
  # operator's preview may contact. weir serve adds those of drm.key_server.
  #licence_origins: [https://licence.drm.example]

# The Xtream Codes API, by which IPTV apps log subscribers in with a name and a
# password. See docs/apps.md.                                        (all live)
xtream:
  # Serve the API. It hides what an origin has at /player_api.php, /get.php and
  # /xmltv.php, below /movie/, /series/ and /timeshift/, and at paths such as
  # /live/A/B/1.ts and /A/B/1. weir's own origins have nothing there. In weir serve
  # it is on by default, and then leaves the paths of routes alone.
  serve: false
  # The zone of the API's times, which have no offset. Change it if viewers' apps
  # show the EPG or play catch-up some hours off.
  time_zone: UTC

# What the viewers' app remembers. See docs/profiles.md.             (all live)
profiles:
  # Subscribers have profiles, which origins store. Turn it off to store nothing
  # more about them: each device then remembers for itself.
  serve: true
  # Remember what viewers have watched, and where they stopped, and give them a personal
  # Home. Without it, profiles still have favourites, languages and age limits.
  history: true
  # Subscribers can change their password, and log their other devices out. Turn it
  # off if your own site manages passwords. It does not depend on serve.
  self_service: true

# Limits on the clients of listen and cluster.peers. (all live)
limits:
  # How many connections may be open. One more gets 503. Each needs an open file, so
  # weir raises its limit of open files to the hard one and logs the result. It
  # reserves an eighth of them, 1024 at most, for origins, the disk and operators. An
  # edge also remembers this many viewers' tokens, at 1 to 2 KiB each, so that it
  # verifies each only once. Behind a proxy, which has few connections for many
  # viewers, set it to the number of viewers.
  connections: 200000
  # The most that a request's first line and header may have, including tokens in the
  # path and cookies. More gets 431.
  header: 16KiB
  # How long a client may take from a request's first byte to the end of its header.
  header_timeout: 10s
  # How long a connection may be idle between requests. Keep it above players' reload
  # interval, or they reconnect for each reload.
  idle_timeout: 1m15s
  # A client that reads nothing for this long is disconnected. In a video or
  # catch-up it may pause for 30 minutes more while this node has room. See
  # docs/internals/http-server.md.
  write_stall: 15s
  # A client that reads fewer bytes a second than this on average is disconnected.
  # A bit rate such as 64kbit/s works too.
  min_send_rate: 8KiB

# Limits on single viewers. There are none by default, because thousands of viewers
# can share the address of a mobile carrier or an office. One stream takes one to
# three requests a second and one or two connections, or with low latency up to twenty
# and six. Set limits on addresses a hundred times above what one person needs, or
# limit tokens instead. IPv6 addresses count by their /64. (all live)
clients:
  # How many connections one address may have. One more gets 503. 0 means no limit,
  # though one address cannot open more than 64,000.
  connections: 0
  # How many requests a second one address may send. More get 429 with Retry-After. 0
  # means no limit.
  rate: 0
  # How many requests one address may send at once above that rate. A player sends
  # many when it starts or seeks.
  burst: 200
  # How many requests a second one token may be used for, from all addresses together.
  # This limits links that are passed on. A token is identified by its jti, or else
  # its sub, or else its text. 0 means no limit.
  token_rate: 0
  # How many requests one token may be used for at once above that rate.
  token_burst: 200
  # The addresses that these limits do not apply to, such as carriers' NAT, offices
  # and probes.
  #exempt: [100.64.0.0/10, 192.0.2.0/24]
  # The load balancers and CDNs in front of this edge. weir takes the viewer's address
  # from their forwarded header, and ignores that header from other clients. They may
  # open any number of connections.
  #trusted_proxies: [10.0.0.0/8]
  # The header in which those proxies state the viewer's address. Name the one that
  # they write themselves, because viewers can forge the other.
  forwarded: X-Forwarded-For
  # A viewer who reads a segment more slowly than this percentage of its rendition's
  # bit rate cannot play it, and is disconnected after limits.write_stall. The bit
  # rate comes from the multivariant playlist. limits.min_send_rate applies instead if
  # it is higher, if no bit rate is known, or if this is 0.
  min_rate_percent: 25

# The capacity of this edge. Near any of these limits it refuses the least important
# requests first, with 503 and Retry-After. At 70 % it stops prefetching, at 80 % it
# refuses new viewers of DVR and VOD, and at 90 % all new sessions. Current viewers are
# refused only above 110 % of the bandwidth (segments) and 130 % (everything). Memory
# that cannot be freed counts too, against cache.memory. /debug/overload shows the
# state. (all live)
overload:
  # The bytes a second that this machine can send to viewers and edges, such as 1150MB
  # or 9.2Gbit/s for an uplink of 10 Gbit/s. With 0B an edge detects the speed of its
  # uplink, and refuses no running session for it.
  bandwidth: 0B
  # How many requests may be in flight, without those that wait for the next part of a
  # low-latency stream. 0 means limits.connections.
  requests: 0
  # How many requests to origins and edges may be waiting for a response. 0 means as
  # many as there may be connections to them.
  fills: 0
  # How much of the CPU time that its cores and its cgroup allow this process
  # may use. Lower it to leave time for other programs. With 0 the edge does not notice
  # a full CPU, which suits benchmarks of throughput.
  processor_percent: 100

# When viewers get less than the highest quality. The lowest video rendition always
# stays. See docs/quality.md. (all live)
quality:
  # Lower the highest quality step by step from 72 % of the bandwidth, or from 60 % in
  # a surge, unless another edge has room for new viewers. Turn it off if you would
  # rather refuse viewers.
  auto: true
  # The height below which auto does not go. Without the key, it goes down to the
  # lowest rendition.
  #min_height: 480p
  # No channel or video is offered above this height, whatever the load is.
  #max_height: 720p
  # The same for single channels. Set it before an event that will fill your links.
  #caps: ["news:720p"]

# The admin listener serves the operator's page (docs/reference/operators-page.md), the API (docs/reference/api.md),
# /metrics, /-/healthy, /-/ready, /-/reload and /debug.
admin:
  # Where the admin listener listens. An address that other machines can reach needs a
  # token. Without one, any client gets only the login page, /metrics, /-/healthy, the
  # state of /-/ready and the description of the API.
  listen: 127.0.0.1:9190
  # A file with the admin token on one line. Clients send it as "Authorization: Bearer
  # TOKEN". Without a token, only the commands of root and of the node's user can read,
  # the API changes nothing, and only SIGHUP reloads. The clients of issue
  # have keys of their own. (live)
  #token_file: admin.token
  # A file with more tokens, one a line: NAME SECRET, NAME SECRET read-only, or NAME
  # SECRET invite, which may also invite machines and give operators passwords. The log
  # and the list of changes show the names, and "admin" for token_file. See
  # docs/reference/admin-access.md. (live)
  #tokens_file: admin.keys
  # If true, clients on this machine read without a token, also personal data and the
  # config. Leave it false if a proxy on this machine forwards to the listener, because
  # anybody could then read all that. (live)
  trust_local: false
  # The keys in which this node differs from the others on purpose, as the warning
  # "nodes differ in" names them. See docs/reference/differences.md. (live)
  #may_differ: [player.serve]
  # The names by which the listener may be reached, besides addresses, localhost and
  # this machine's name. weir refuses other names, so that a web page cannot reach the
  # listener through a visitor's browser. (live)
  #hosts: [edge1.example]
  # With a certificate, other machines must use HTTPS, and this machine may. The
  # listener also answers to the certificate's names.
  tls:
    # The certificate in PEM, followed by its intermediate certificates. weir reads it
    # again when it changes. (live)
    #cert_file: admin.crt
    # The certificate's private key in PEM. (live)
    #key_file: admin.key
    # If true, the listener uses the certificates of the node's tls section instead,
    # including those from ACME. (live)
    as_viewers: false
  # The admin listeners of the origins, 16 at most. The edge passes the origin's API on
  # to one of them, so this edge's page and tokens can change all of it. Each must
  # accept the name in its URL (its admin.hosts). (live)
  #origins: [http://origin1:9180]
  # One line: the token of their admin.token_file. Browsers never get it. (live)
  #origin_token_file: origin-admin.token
  # The CAs, in PEM, that sign the certificates of those listeners. Without it, the
  # system's CAs are trusted. (live)
  #origin_ca_file: ca.crt

# weir logs to standard error.
log:
  # The least important level that is logged. debug has a line for each request.
  # (live)
  level: info
  # Use text for people and json for a log store. Viewers never wait for the log: up
  # to 1 MiB of lines is queued, and more are dropped and counted in
  # weir_log_lines_lost_total.
  format: text
  # If true, each viewer's request is logged at level info. (live)
  requests: false
  # The paths below which those lines have the whole path, such as a web site's. Of all
  # others, the log shows only what weir knows to be harmless. See docs/reference/logs.md. (live)
  #harmless_paths: [/images/]

# How weir stops on SIGTERM and SIGINT. A second signal stops it at once.
drain:
  # How long /-/ready fails before the listeners close, so that load balancers notice
  # first. Set it to their check interval times the number of failures that they wait
  # for. (live)
  delay: 1s
  # How long the edge then serves on, unless it is empty sooner. With 0s, an autoscaled
  # edge waits for 1m, and any other does not wait. A restart never waits. See
  # docs/drain.md. (live)
  wait: 0s
  # How long requests in flight, and leaving the cluster, may take after that. Let your
  # supervisor wait for delay + wait + timeout + 8s before it kills weir. By default
  # Docker waits 10 s, Kubernetes 30 s and systemd 90 s. See docs/reference/nodes.md.
  # (live)
  timeout: 7s
