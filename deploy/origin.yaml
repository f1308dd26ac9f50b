# weir origin: every key there is, with its default.
#
# A line that begins with "#" and no space behind it is a key without a default:
# take the # away to use it. Everything else may be deleted where the default is
# right. Check before you load it:
#
#   weir check origin.yaml
#
# "live" keys are applied by SIGHUP or POST /-/reload (weir also reads the files
# they name again); the others need a restart, and a reload says which.
#
# Units: sizes are B, KiB, MiB, GiB, TiB, or in powers of ten kB, MB, GB, TB;
# durations are ms, s, m, h. File names are relative to this file.

# Where edges, CDNs and (with access.mode open) players request streams.
# ":8080" is every address of this machine; port 0 takes any free one.
# none: only tls.listen is served.
listen: :8080

# Load balancers that begin each connection to listen and tls.listen with a header of
# the PROXY protocol (version 1 or 2), which has the client's address. They must send
# it; weir refuses it from other addresses: docs/balancers.md.  (live)
#proxy_protocol: [10.0.0.0/24]

# The same as listen over TLS, on a port of its own, beside listen or (listen: none) alone.
# HTTP/2 and HTTP/1.1, as the client likes; what holds for listen (limits, log)
# holds here too.
tls:
  # Without it there is no encrypted listener.
  #listen: :8443
  # PEM: the certificate, and behind it those between it and its authority. When
  # the files change on disk, as certbot renews them, weir takes the new ones
  # within a minute, without a reload; a pair that is broken or does not fit
  # together is logged, and the former one stays.                        (live)
  #cert_file: fullchain.pem
  # PEM: its key, which only weir should be able to read.                 (live)
  #key_file: privkey.pem
  # More pairs, where this machine has several names: a client gets the one for
  # the name that it requests (SNI), or that of the first name. Where a name has
  # an ECDSA and an RSA certificate, only clients without ECDSA get RSA.  (live)
  #certificates: [{cert_file: b.pem, key_file: b.key}]
  # 1.2 or 1.3. 1.3 shuts out players made before about 2019.             (live)
  min_version: "1.2"
  # Who signs the certificates that clients must show (PEM, one or more). With
  # access.mode mtls these are the edges (their origin_tls) and CDNs that you
  # gave one; who shows none cannot connect.
  #                                                                       (live)
  #client_ca_file: clients.ca.pem
  # Requests at once on one connection of HTTP/2 or 3. A low-latency player keeps
  # two or three waiting for each rendition. More for CDNs that use few
  # connections.                                                         (live)
  streams: 128
  # weir encrypts records in its own buffers with the cipher of Go's TLS library,
  # and frees that library's idle buffers. false: it uses the library's public
  # interface alone, for more processor time and memory: docs/serving.md. (live)
  shortcuts: true
  # false: only HTTP/1.1 is offered, for example while a fault in HTTP/2 is not
  # fixed. Browsers then need several connections each.                  (live)
  http2: true
  # HTTP/3 too, on the UDP port of tls.listen, for viewers who play straight from
  # this origin: edges do not use it. See docs/https.md for its price.
  http3: false
  # The UDP port that Alt-Svc names, where viewers reach tls.listen by another
  # one, as through a container's port mapping. 0: the port of tls.listen.
  http3_port: 0
  # Secrets for session tickets, by which a client that comes back saves most of
  # the handshake on every origin that has the same file, also after a restart
  # (openssl rand -hex 32). Up to four lines: the first seals, all open. Without
  # it a process opens only its own tickets. Whoever gets the secret can read
  # recorded TLS 1.2: see docs/https.md.                                 (live)
  #ticket_key_file: tickets.key
  # Certificates that weir orders and renews by itself (ACME): docs/https.md.
  acme:
    # The names to order a certificate for, 100 at most. Port 80 of each must lead
    # to listen, or port 443 to tls.listen. Without names nothing is ordered. To
    # add the first name or remove the last takes a restart.             (live)
    #names: [tv.example.com]
    # Where the certificate authority (CA) can reach you.                 (live)
    #email: ops@example.com
    # true says that you agree to the CA's terms of service. Required.    (live)
    agree_terms: false
    # Where certificates, their keys and the account are kept. Required.
    #dir: /var/lib/weir/origin/acme
    # The directory of the CA. The default is Let's Encrypt.              (live)
    ca: https://acme-v02.api.letsencrypt.org/directory
    # Who signs the HTTPS certificate of a private CA (PEM). Without it: the
    # authorities that this machine trusts.                               (live)
    #ca_file: ca.pem
    # External account binding, where the CA demands it: the key's id.    (live)
    #eab_key_id: kid-1
    # The file that holds its HMAC key, as the CA shows it.               (live)
    #eab_key_file: eab.key

# Who may connect there. Edges check viewers' tokens; whoever can reach the origin
# directly walks round them, so close it as soon as tokens matter.       (live)
access:
  # open      everybody who can reach the port
  # pull-key  whoever sends a key: edges do with their origin_key_file, a CDN
  #           with the request header "Weir-Pull-Key: SECRET" or
  #           "Authorization: Bearer SECRET"
  # cidr      whoever connects from one of cidrs; web pages of other hosts play
  #           through an edge or a CDN only, see docs/cdn.md
  # mtls      whoever shows a certificate that tls.client_ca_file vouches for
  mode: open
  # For pull-key: one NAME SECRET a line, # begins a comment. Give each edge
  # site and CDN its own, so that one can be taken away. At most 16 MiB.
  #   openssl rand -hex 32 makes a secret.                               (live)
  #keys_file: pull.keys
  # For cidr: address ranges, or single addresses. Behind a proxy all requests
  # come from the proxy's address.                                       (live)
  #cidrs: [10.0.0.0/8, 2001:db8::/32]

# Where encoders push: PUT http://this:8081/ingest/CHANNEL/...
ingest:
  # Without keys_file, ":8081" means this machine only (127.0.0.1), and any
  # other address is refused.
  listen: :8081
  # Who may push what: one NAME SECRET PATTERN[,PATTERN] a line, where a pattern
  # is a channel's name and * stands for anything, as in: studio 4f1c... sport-*
  # Behind it may stand what this publisher may cost, each for it alone:
  #   max_upload=16MiB  its largest file: 413 beyond, see max_upload below
  #   rate=20Mbit/s     on average. Ten seconds of it may come in one burst; above
  #                     that it is read more slowly, so that TCP slows its encoder
  #                     down, and after 30 s of that refused with 429. Twice what
  #                     it should send leaves room for peaks.
  #   channels=4        that it began, at once: 503 beyond. One counts for an hour
  #                     after its last push, or a minute or two after its removal.
  #   uploads=32        at once: 429 beyond. Four a rendition: FFmpeg needs two, and
  #                     more when its network stutters.
  # The key is sent in the path (/ingest/k/SECRET/CHANNEL/...), as
  # "Authorization: Bearer SECRET", or as password of http://x:SECRET@this:8081: it
  # may hold letters, digits and . _ ~ -, as openssl rand -hex 32 makes them.
  # Its content is live; the first key, or no key any more, needs a restart. The
  # file may have 16 MiB, which is a line each for 200,000 publishers: a request
  # costs the same with ten of them.
  #keys_file: publishers.keys
  # true: publishers need a key also without keys_file, so that all keys can come from
  # weir publisher add. With neither, ingest is open, and that command is refused.
  require_key: false
  # The largest file an encoder may push: a segment, whole. Raise it for long
  # segments at high bitrates (6 s at 80 Mbit/s are 60 MB), up to store.memory.
  # Uploads without a length, as FFmpeg sends them, are read up to there; most of
  # those that follow a refused one are then refused unread, until this is raised.
  max_upload: 64MiB
  # Channels at once; the next is refused with 503. Lower it where publishers
  # are not yours.
  max_channels: 1000
  # false: publishers may push only to channels that are named under channels;
  # to all others they get 404. true: whoever may push begins channels.
  create: true
  # Open connections; the next one gets 503. FFmpeg has one or two a rendition with
  # -http_persistent, else one for each file. Raise it for thousands of encoders.
  connections: 10000
  # An upload that brings no byte for so long is cut. Raise it for encoders on
  # links that break for longer; FFmpeg writes in bursts of one segment.
  stall_timeout: 30s
  # Where OBS and other encoders push by RTMP, all channels by one port: server
  # rtmp://THIS/live, stream key SECRET, or CHANNEL?key=SECRET where the publisher
  # has several channels. Keys and patterns are those of keys_file; see
  # docs/channels.md. Needs FFmpeg.
  #rtmp: :1935
  # The same within TLS, which hides the stream key: rtmps://THIS:1936/live. It has
  # the certificates of tls, whose files need no tls.listen for this.
  #rtmps: :1936
  # The same by SRT: srt://THIS:9710?streamid=CHANNEL?key=SECRET
  srt:
    #listen: :9710
    # For how long a lost packet may be sent again: three to four times the round
    # trip to your encoders. It delays their streams by as much.
    latency: 200ms
    # One line of 10 to 79 characters, if encoders are to encrypt what they send.
    #passphrase_file: srt.passphrase
  # Take in what encoders of this machine write into a directory, too:
  # ffmpeg ... -f hls DIR/CHANNEL/index.m3u8, with any folders below CHANNEL. What
  # a playlist there lists is published as if it had been pushed; see
  # docs/ffmpeg.md. Nothing is ever written or deleted there: let FFmpeg do that
  # (-hls_flags delete_segments).
  watch:
    # Whoever may write below it may publish, without a key.
    #dir: /var/spool/weir
    # How often playlists are looked at where the kernel tells of no change: on
    # network file systems, and if it ran out of watches. Lower it for those, to
    # a tenth of a segment; elsewhere changes are seen at once.
    poll: 1s

# A pair of origins: both publish what is pushed to either, under the same names and
# numbers, so that viewers do not notice the loss of one. See docs/redundancy.md.
peer:
  # Where the other origin connects; not opened without origins. All media cross
  # this port, encrypted. It serves only an origin that has the key.
  listen: :8082
  # The peer.listen of the other origin, as HOST:PORT. Or those of both, so that one
  # file serves both: each finds out which entry is itself. Names are looked up for
  # each connection, and need not resolve yet when weir starts. To join or leave a
  # pair takes a restart.                                                (live)
  #origins: [origin1:8082, origin2:8082]
  # The key that both origins have (openssl rand -hex 32); required with origins.
  # weir encode does not read it: keep it off the machines of encoders.
  # It has at least 32 characters and must be random, never a phrase: any client that
  # reaches peer.listen can test guesses of it offline, at any speed.
  # Its holder can read and publish every channel. Up to four lines, of which
  # any that both have will do. To change the key, add the new one on both and
  # reload, then delete the old one on both and reload.                  (live)
  #key_file: peer.key

# The PostgreSQL database of a fleet, which then holds the records of all its origins
# and encoders: docs/storage.md. The URL takes libpq's parameters, such as
# sslmode=verify-full, and what it leaves out comes from PGPASSWORD and the other PG
# variables. Without it the origin keeps its records in store.dir.
#database: postgres://weir@db.example:5432/weir
# A file that holds that URL, to keep its password out of this one.
#database_file: database.url

# What this node offers the others that have the same database. See docs/fleet.md.
fleet:
  # Its name in the fleet, which must be unique. The default is the machine's name with
  # the port of fleet.listen, as in origin1-8083.
  #name: origin1
  # Where the other nodes connect; not opened without a database. Uploads, viewers'
  # requests and API calls for a channel that is here cross this port, encrypted. It
  # admits only nodes that have read the fleet's secret from the database.
  listen: :8083
  # The address at which they reach that. The default has the address from which this
  # machine reaches the database. Set it behind NAT, or with a published port.
  #advertise: origin1.example.com:8083
  # The name of the pair that this origin is one of (peer), the same on both. The fleet
  # takes them for one origin.
  #pair: studio
  # What this machine has, for channels that name it under needs.          (live)
  #labels: [gpu, multicast]
  # false: the fleet gives this node no channels to encode.                (live)
  encode: true
  # How much encoding it takes on, in percent of a core; 0: all its cores. (live)
  capacity: 0
  # How long a node may be silent before its channels move. Raise it where the
  # database or the network pauses for longer.
  lease: 4s

# Where published media are kept.
store:
  # For media of all channels together. A channel needs about
  #   bitrate of all renditions x 1.3 x window                with dir,
  #   bitrate of all renditions x 1.3 x (window + retention)  without,
  # e.g. 10 Mbit/s x 1.3 x 90 s = 146 MB. From 90 % on, retention is shortened.
  # When it runs out, uploads are refused and the log says so; what is published
  # stays. Besides, playlists over the past take up to a thirty-second of it: 4 MB
  # for a day of a rendition in segments of 2 s, gzipped 0.3 MB.
  memory: 1GiB
  # A directory for what is published, so that a channel goes on where it was when
  # weir restarts or the machine does, and for DVR. One weir has it for itself.
  # The live edge never waits for it: a slow, full or broken disk costs depth only,
  # and /-/ready and weir_store_state say so. After a power cut what was published
  # last is listed as gaps: some milliseconds of it, of 1,000 channels up to 5 s
  # (weir_store_delay_seconds). Without it everything is in memory.
  #dir: /var/lib/weir/origin
  # How many bytes all files in dir may have together. When there are more, the
  # oldest go, whatever channel they are of. 0B: all that the disk has.
  max: 0B
  # How many bytes of the disk weir leaves alone: the oldest files go before there
  # is less. Raise it where others write to the same disk.
  keep_free: 1GiB
  # A bucket for VOD titles and the archive of channels: docs/storage.md. Live channels
  # never wait for it. weir check --bucket tries it.
  s3:
    # Its name. It must exist. Without it VOD titles are kept in dir.
    #bucket: media
    # Its server; for Amazon https://s3.REGION.amazonaws.com. Without it
    # AWS_ENDPOINT_URL must be set: there is no default.
    #endpoint: https://s3.example.com
    # Without it: the one in the endpoint's name, AWS_REGION, the profile's, us-east-1.
    #region: eu-central-1
    # A directory of the bucket for all that weir stores. Installations that share
    # a bucket need one each.
    #prefix: weir
    # true: requests go to ENDPOINT/BUCKET. false: to BUCKET.ENDPOINT. auto: the
    # second for Amazon, Google and Alibaba, else the first.
    path_style: auto
    # The authorities that may sign the server's certificate, as PEM, in place of
    # the system's.
    #ca_file: s3-ca.pem
    # The keys, in the form of ~/.aws/credentials. A change is noticed within a second.
    # Without this key and profile, AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY come first.
    #credentials_file: s3.credentials
    # The section of that file. Without it: AWS_PROFILE, else default.
    #profile: default
    # A request fails when it has made no progress for this long.
    timeout: 20s

# How streams are published. A channel appears when its encoder first pushes;
# nothing needs to be listed here.
channels:
  defaults:
    # The longest segment, as playlists state it (EXT-X-TARGETDURATION): whole
    # seconds. 0s learns it from the encoder's first playlist. Longer segments are
    # split at key frames, or else raise it until the channel is ended or this
    # value is changed. A rise stops Apple's players, so set it to the longest
    # distance of the source's key frames.
    target_duration: 0s
    # How much a playlist lists. Longer lets viewers pause and rewind further;
    # shorter saves bytes in each playlist. At least three segments.
    window: 30s
    # How long a segment can be fetched after it left the playlist. Longer helps
    # slow viewers; it costs memory, or disk where store.dir is given.
    retention: 1m
    # How far back viewers can go: start-over and catch-up by time, at
    # /live/CHANNEL/@20261125T201500Z/index.m3u8, and what vod can be cut from.
    # Needs store.dir and about bitrate of all renditions x dvr of disk.
    # 0s: no further than the window.
    dvr: 0s
    # How far back viewers can go beyond dvr, at the same URLs: 720h is 30 days.
    # The bucket keeps that much. Needs store.s3 and store.dir. 0s: no archive.
    archive: 0s
    # Bytes on disk that one channel may have, whatever dvr says: the oldest go.
    # 0B: no bound of its own.
    dvr_max: 0B
    # How long a segment that is listed but has not arrived may hold up those
    # behind it, before it becomes a gap. 0s is one and a half target durations.
    # Longer waits for encoders that upload out of order; viewers wait too.
    hold: 0s
    # true: what an encoder sends chunk by chunk while a segment is still being
    # made (-ldash 1, docs/low-latency.md) is published by parts, and players are
    # one or two seconds behind instead of ten. What comes segment by segment is
    # published so, whatever this says. false: segments alone, for players that
    # stumble over parts.
    low_latency: true
    # The longest part, as playlists state it (PART-TARGET), from 100ms to 5s. 0s
    # learns it from the encoder's chunks: about a third of a second, as many
    # whole chunks as fit. Longer costs fewer requests and more delay: players
    # stay three parts behind. Where the encoder's chunks are longer, theirs holds.
    part_target: 0s
    # How long a player's request may wait for the next part or segment before it
    # gets 503. 0s is three target durations, 9s at most, because hls.js gives
    # up after 10. Only where the encoder stalls does a request wait so long.
    block_for: 0s
    # true: the stream ends for viewers when the encoder says so. FFmpeg says so
    # whenever it is stopped, so leave it false if it may come back.
    end_with_encoder: false
    # How players learn of the ad breaks that a broadcast encoder marks
    # (EXT-X-CUE-OUT, SCTE 35 messages; docs/api.md). daterange: as EXT-X-DATERANGE,
    # the standard. original: by the encoder's own tags, before the segments that
    # they stood before, for ad services that read those (AWS MediaTailor); not in
    # what another encoder than weir's publishes by parts. both: in both ways.
    ad_markers: daterange
    # What this one channel may take of store.memory, so that it cannot starve the
    # others: uploads beyond it get 507. 0B: all of it. Take what store.memory
    # says a channel needs, and a fifth more: from 90 % on, retention is shortened.
    memory: 0B
    # Which renditions the multivariant playlist waits for when a channel begins,
    # by their names in viewers' URLs, for at most three target durations; then
    # it is published without, and the log says which are missing. Empty: those
    # that the encoder's own multivariant playlist names (-master_pl_name).
    renditions: []
    # Where several encoders push one channel, to /ingest/CHANNEL@NAME/: their names,
    # the preferred one first, as in [a, b]. The channel returns to it when it has
    # been healthy for return_after, for one more discontinuity. Empty: the encoder on
    # air stays there until it fails. Encoders that are not listed come last. (live)
    encoders: []
    # What weir itself reads, the preferred input first; the next one takes over when
    # it fails. docs/channels.md has recipes. None: an encoder pushes the channel.
    #   srt://HOST:9000 rtmp://HOST/live/x rtsp://CAMERA/1 http://HOST/x.m3u8
    #   udp://@239.1.1.1:5000?interface=eth1     FILE, loop:FILE, v4l2:/dev/video0
    #   {url: URL, user_agent: NAME, headers: {Referer: URL}, verify_tls: true}
    #   {url: rtsp://CAMERA/1, rtsp_transport: udp}     or URL|User-Agent=NAME&...
    #   publish   an encoder that pushes to ingest.rtmp or ingest.srt
    #   slate     an image with the channel's name; slate:FILE for your own
    #   test      a test pattern                 args: FFmpeg's own, up to -i X  (live)
    input: []
    # What viewers get. copy: the video as it is. 1080p (2160p to 240p): that and
    # everything below it, never higher than the input, which itself is the best
    # rendition where players can play it. audio: audio only. Or a list of your own:
    #   [1080p: 6Mbit/s, 480p, 240p: 300kbit/s]                               (live)
    ladder: copy
    # h264 plays everywhere. hevc and av1 need half the bits, several times the
    # processor, and players that have them. av1 ignores preset and tune.   (live)
    codec: h264
    # How much work the software encoder does: slower ones look better at the same
    # bit rate. ultrafast to slow; each step costs about half as much again.  (live)
    preset: veryfast
    # none, film, animation, grain; zerolatency saves half a second of latency and
    # costs quality.                                                        (live)
    tune: none
    # The channel fails over when its input delivers no frame for so long. 0s: a
    # little less than a segment, 3s at most. Longer for uplinks that stutter, if
    # viewers may wait.                                                     (live)
    stall: 0s
    # For how long an input may be black before the next one takes over: off, or a
    # duration. auto: 10s where video is encoded and there is another input. Else,
    # where another encoder can take over (encoder.name, encoders, peer), the origin
    # learns it after 10s and the input stays on air. Else off, since the detector has
    # to decode the input.                                                  (live)
    black: auto
    # The same for video that does not change; auto: 30s.                  (live)
    frozen: auto
    # And for silence; auto: 30s. It also says when another encoder takes over from
    # one that pushes silence: off for channels that are silent on purpose.  (live)
    silent: auto
    # How long a preferred input or encoder has to be healthy before the channel
    # fails back to it from a healthy backup.                               (live)
    return_after: 30s
    # true: the next input is read too, so that viewers see it at once when it is
    # needed. false saves its bandwidth, and costs them some seconds.        (live)
    standby: true
    # true: the ad breaks that an input marks by SCTE 35 reach viewers as ad_markers
    # says. Where no video is copied, each start and end is a discontinuity. (live)
    scte35: true
    # true: the inputs are read only while the channel has viewers. The first
    # viewer waits for them. dvr and archive keep them open.                (live)
    on_demand: false
    # For how long after the last viewer's request they stay open.          (live)
    linger: 30s
    # When an event begins: its inputs are read from then on.               (live)
    #start: 2026-12-31T20:00:00Z
    # When it ends: the playlists say so, and viewers play to the end.      (live)
    #end: 2026-12-31T23:00:00Z
    # false: the channel's inputs are not read.                             (live)
    on_air: true
    # In a fleet: the fleet.labels of a machine that may encode the channel. (live)
    #needs: [gpu]
    # In a fleet: what encoding it takes of fleet.capacity, in percent of a core;
    # 0: an estimate from its ladder.                                       (live)
    cost: 0
    # In a fleet: true places it on a pair of origins, which both encode it. (live)
    pair: false
    # VOD titles and assets that are this channel, around the clock and without an
    # encoder (docs/schedules.md). Names repeat in their order; a name after a
    # time, or after a date and a time, begins then. Not in defaults.        (live)
    #schedule: [sintel, spring, "20:15 tears", "2026-12-31 23:00 party"]
    # The zone of those times. Not given: catalog.time_zone.                (live)
    #time_zone: Europe/Berlin
    # How long the segments of a scheduled channel are. Programmes with longer
    # ones are left out; viewers are about seven times this behind. 0s is 6s.
    segment_duration: 0s
    # What apps call the channel (docs/apps.md); without it what catalog.guide
    # says, or its name. Like number and guide_id, only below a channel's name. (live)
    #title: News 24
    # What it is about.                                                     (live)
    #description: Around the clock
    # An http or https URL, or a path as /vod/trailer/poster.jpg.           (live)
    #logo: https://tv.example/news.png
    # The groups in which apps show it.                                     (live)
    tags: []
    # Its place in apps' lists. 0: by title, after those with a number.     (live)
    number: 0
    # Its ID in catalog.guide and for apps. Without it the file is searched for
    # the channel's name, and apps receive NAME.weir.                       (live)
    #guide_id: news.example
    # true leaves it out of the catalogue. It still plays.                  (live)
    hidden: false
    # Programmes that win over catalog.guide. start is a time of day in
    # catalog.time_zone, on all days or those named, or one date, as
    # 2026-12-31 20:15.                                                     (live)
    #programmes: [{title: Weather, description: Rain, start: "20:15", length: 5m, days: [sat, sun]}]
  # A channel that differs says only what differs.
  #news: {target_duration: 2s, window: 2m, retention: 4m}

# How weir runs FFmpeg for channels with an input.
encoder:
  # The program; version 5.1 or later.
  ffmpeg: ffmpeg
  # auto takes a hardware encoder if one works, and else says in the log why none
  # does; off, vaapi, nvenc, qsv.
  hardware: auto
  # What each FFmpeg may use: per cent of one processor, and memory. 0: all. Needs
  # cgroups that weir may write to (systemd: Delegate=yes); the log says if not.
  cpu: 0
  memory: 0B
  # Where channels are kept that were added by weir channel add. Without the key: in
  # store.dir, which weir encode does not use, else in systemd's StateDirectory, else
  # only in memory. Channels of this config file win over them. The origins
  # of a pair share these channels, and both run them. Give each origin a file of its
  # own. You may edit it while weir is stopped.
  #channels_file: /var/lib/weir/channels.json
  # Where a channel has two encoders: the name of this one, which then pushes to
  # /ingest/CHANNEL@NAME/. Give each its own; channels.*.encoders ranks them.
  #name: a
  # How many connections the inputs of all channels may have to a host, as a provider
  # allows. Each origin of a pair counts its own. Other hosts have no limit.   (live)
  #source_hosts: [{host: iptv.example, connections: 2}]
  # For weir encode, which runs the channels of this file on a machine of its own: the
  # ingest listeners to push to, and the publisher key to show there.
  #origins: [http://origin1:8081]
  #key_file: encoder.key

# How files become VOD titles (docs/vod.md). Needs store.dir.
vod:
  # The renditions, written as for channels; none is larger than the file.     (live)
  ladder: [1080p, 720p, 480p, 360p]
  # h264, hevc or av1.                                                         (live)
  codec: h264
  # A slower one gives better video at the same rate.                       (live)
  preset: fast
  # Length of segments, in whole seconds.                                      (live)
  segment: 4s
  # The largest file or folder that is taken.                                  (live)
  max_size: 200GiB
  # Jobs that may be under way; more are refused. The watched folder uses half. (live)
  queue: 100
  # Pieces that a machine encodes at once, each by an FFmpeg on one processor.
  # 0: one for each processor, but at most one for each GiB by which the memory
  # limit exceeds store.memory (4 GiB with 2160p in the ladder), and at least one.
  workers: 0
  # false leaves all pieces to the machines of encoders.
  on_origin: true
  # The publishers of ingest.keys_file whose weir encode may read VOD titles and
  # encode their pieces. No other key may.                                     (live)
  #encoders: [farm]
  # A folder whose files and HLS folders become VOD titles, and for how long they
  # must not have changed. Raise that if copies into it may pause for longer.
  #watch: /var/spool/films
  settle: 30s

# What apps receive: /catalog.json, /playlist.m3u and /guide.xml (docs/apps.md).
catalog:
  # false: these paths are 404. Titles and recordings by the EPG still work.
  serve: true
  # An XMLTV file, plain or gzip. It is read again when it changes.         (live)
  #guide: /var/lib/weir/guide.xml.gz
  # Of times that name no zone, there and in channels.*.programmes.         (live)
  time_zone: UTC
  # The longest that caches keep a response, so how late a new VOD title may show.
  # Pages expire when a programme begins, whatever this says.               (live)
  max_age: 10s
  # What the URLs in /playlist.m3u begin with, where a proxy or CDN stands before
  # the origin. Without it: the request's host. Edges put in their own.     (live)
  #url: https://tv.example
  # What apps receive about VOD titles and assets, in place of what those say.     (live)
  #films: [{name: bunny, title: Bunny, description: A rabbit, poster: "https://tv.example/b.jpg", tags: [Kids], hidden: false}]

# What one client, and all of them together, may cost listen.          (all live)
limits:
  # Open connections; the next one gets 503. Each needs an open file: weir raises
  # its own limit to the hard one and says at start what it got. The last eighth,
  # 1024 at most, is kept for origins, disk and operators.
  connections: 200000
  # Bytes of a request's first line and header; more gets 431.
  header: 16KiB
  # From a request's first byte to the end of its header.
  header_timeout: 10s
  # Between two requests on one connection. Above a player's reload interval, or
  # it connects anew each time.
  idle_timeout: 1m15s
  # A client that takes nothing for so long is cut. In a VOD title or catch-up it may
  # pause for 30 minutes more while this node has room: docs/serving.md.
  write_stall: 15s
  # So are clients that take less than this many bytes a second on average.
  min_send_rate: 8KiB

# The operator's own listener: the page at / (docs/page.md),
# /metrics, /-/healthy, /-/ready, /-/reload,
# /api/v1 (weir channel, weir vod), /debug/pprof, /debug/streams, /debug/config.
admin:
  # Any address but this machine's own needs token_file. Whoever reaches it reads
  # /metrics, /-/healthy and /-/ready; /debug needs the token from other machines.
  listen: 127.0.0.1:9180
  # One line: the token, sent as "Authorization: Bearer TOKEN". What changes
  # something (POST /-/reload, weir channel end) needs it from this machine too;
  # without a token only SIGHUP reloads, and no channel is ended.        (live)
  #token_file: admin.token
  # Names by which the listener may be reached, besides addresses, localhost and
  # this machine's own name. Requests for other names are refused, so that a web
  # page cannot reach it through a visitor's browser.                    (live)
  #hosts: [origin.example]

log:
  # debug, info, warn or error. debug has a line for each request.       (live)
  level: info
  # text to read, json for a log store. Goes to standard error.
  # Viewers never wait for its reader: lines do, up to 1 MiB, and the rest is
  # lost and counted (weir_log_lines_lost_total).
  format: text
  # true: a line for each viewer's request at level info.                (live)
  requests: false

# What happens on SIGTERM and SIGINT. A second signal ends weir at once.
drain:
  # /-/ready says no for so long before listeners close, so that load balancers
  # see it first: their check interval times the failures they wait for.   (live)
  delay: 1s
  # How long requests under way may take after that.
  # Let your supervisor wait for delay + timeout + 8s before it kills: by
  # default Docker waits 10 s, Kubernetes 30 s and systemd 90 s. See
  # docs/operations.md.                                                    (live)
  timeout: 7s
