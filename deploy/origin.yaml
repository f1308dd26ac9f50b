# Every key of weir origin, with its default. docs/reference/config.md is generated from this file.
#
# A key that is commented out by a # without a space has no default: remove the # to
# use it. You may delete every other key whose default suits you.
# Check the file before you load it:
#
#   weir check origin.yaml
#
# SIGHUP or POST /-/reload applies the keys that are marked "live", and reads the files
# that they name again. The other keys need a restart, and a reload lists them.
#
# Sizes are in B, KiB, MiB, GiB and TiB, or in powers of ten in kB, MB, GB and TB.
# Durations are in ms, s, m, h and d. File names are relative to this file.

# Where edges, CDNs and players request streams. ":8080" listens on every address of
# this machine, and port 0 takes any free port. With none, only tls.listen is served.
# Without this key the origin listens on ":8080", for which it needs access.mode or public.
listen: 127.0.0.1:8080

# If true, everyone who reaches the origin may watch. If false, an origin that other
# machines can reach needs an access.mode other than open, and does not start without
# one. A file without this key and without subscribers is also public if you write
# access.mode: open there. (live)
public: false

# The URL at which viewers reach this origin, perhaps with a path that a proxy removes.
# The list and the redirects for those viewers lead there. The push URLs that the page
# shows have its host name. Without it, they have the certificate's name, or else the name
# by which the page or the edge reaches the admin listener. (live)
#public_url: https://origin1.example.com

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
  # without one cannot connect. With access.mode mtls, the clients are your CDNs and
  # edges (their origin_tls). (live)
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
  # If true, HTTP/3 is served too, on the UDP port of tls.listen. It helps only
  # viewers who play straight from this origin, since edges do not use it. See
  # docs/https.md for its cost.
  http3: false
  # The UDP port that Alt-Svc announces. Set it if viewers reach tls.listen by another
  # port, as through a container's port mapping. 0 means the port of tls.listen.
  http3_port: 0
  # A file with up to four secrets for session tickets, one a line (openssl rand -hex
  # 32). The first encrypts, and all decrypt. A returning client then skips most of
  # the handshake on every origin that has this file, also after a restart. Without
  # it, a process accepts only its own tickets. Anyone who has the secret can read
  # recorded TLS 1.2 traffic. See docs/https.md. (live)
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
    # The directory for certificates, their keys and the account. Ordering needs this.
    #dir: /var/lib/weir/origin/acme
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

# Who may request streams from this origin. Only edges check viewers' tokens, so a
# client that reaches the origin directly bypasses them. (live)
access:
  # With open, every client that reaches the port is served. With pull-key, a client
  # must send a key of keys_file: edges send their origin_key_file, and a CDN sends
  # "Weir-Pull-Key: SECRET" or "Authorization: Bearer SECRET". With cidr, a client
  # must connect from one of cidrs, and web pages of other hosts play only through an
  # edge or a CDN (docs/cache.md). With mtls, a client must present a certificate signed
  # by tls.client_ca_file. The default is open, for which other machines need public.
  #mode: pull-key
  # The keys for pull-key, as one NAME SECRET a line, in 16 MiB at most. A # starts a
  # comment, and openssl rand -hex 32 makes a secret. Give each edge site and CDN its
  # own key, so that you can withdraw one alone. Begin the names of edges' keys with edge,
  # so that the origin shows their warnings. (live)
  #keys_file: pull.keys
  # The address ranges or single addresses for cidr. Behind a proxy, all requests come
  # from the proxy's address. (live)
  #cidrs: [10.0.0.0/8, 2001:db8::/32]

# How encoders push streams to this origin.
ingest:
  # Where encoders push by HTTP, as PUT http://origin1:8081/ingest/CHANNEL/... While
  # publishers need no key, ":8081" listens only on 127.0.0.1, and any other address
  # is refused.
  listen: :8081
  # The publishers' keys, as one NAME SECRET PATTERN[,PATTERN] a line, such as "studio
  # 4f1c... sport-*". A pattern is a channel's name, in which * stands for any text. A
  # secret consists of letters, digits and . _ ~ - (openssl rand -hex 32). The
  # publisher sends it in the path (/ingest/k/SECRET/CHANNEL/...), as "Authorization:
  # Bearer SECRET", or as the password in its URL. These limits may follow on the
  # line:
  #   max_upload=16MiB  A larger file gets 413.
  #   rate=20Mbit/s     The average rate, with bursts of ten seconds. Above it, weir
  #                     reads more slowly, and after 30 s refuses with 429. Allow
  #                     twice what the encoder should send.
  #   channels=4        One more channel gets 503. A channel counts for an hour after
  #                     its last push, or a minute or two after its removal.
  #   uploads=32        One more concurrent upload gets 429. Allow four a rendition.
  # A reload applies changes to the file, but adding the first key or removing the
  # last one needs a restart. The file may have 16 MiB, enough for 200,000 publishers,
  # and its size does not slow requests.
  #keys_file: publishers.keys
  # If true, publishers need a key even without keys_file, so that all keys can come
  # from weir publisher add. With neither key, ingest is open and that command is
  # refused.
  require_key: false
  # The largest file, usually a whole segment, that an encoder may push. Raise it, up
  # to store.memory, for long segments at high bit rates: 6 s at 80 Mbit/s are 60 MB.
  # FFmpeg states no length, so weir reads its upload up to this limit. After one is
  # refused, most that follow are refused unread until you raise the limit.
  max_upload: 64MiB
  # How many channels there may be. One more gets 503. Lower it if the publishers are
  # not your own.
  max_channels: 1000
  # If true, a publisher starts a channel by pushing to it. If false, it may push only
  # to the channels named under channels, and gets 404 for others.
  create: true
  # How many connections may be open. One more gets 503. FFmpeg opens one or two a
  # rendition with -http_persistent, and otherwise one for each file. Raise it for
  # thousands of encoders.
  connections: 10000
  # An upload that sends nothing for this long is closed. FFmpeg writes in bursts of
  # one segment. Raise it for encoders whose connections have longer outages.
  stall_timeout: 30s
  # Where OBS and other encoders push by RTMP, with one port for all channels. Their
  # server is rtmp://origin1/live. Their stream key is SECRET, or CHANNEL?key=SECRET
  # if the publisher has several channels. The keys are those of keys_file. This needs
  # FFmpeg. See docs/channels.md.
  #rtmp: :1935
  # Where encoders push by RTMP within TLS, which hides the stream key. Their server
  # is rtmps://origin1:1936/live. It uses the certificates of tls, even without
  # tls.listen.
  #rtmps: :1936
  # Encoders push by SRT to srt://origin1:9710?streamid=CHANNEL?key=SECRET.
  srt:
    # The UDP address at which encoders push by SRT.
    #listen: :9710
    # How long a lost packet may be sent again. Set it to three or four times the
    # round trip to your encoders. It delays their streams by that much.
    latency: 200ms
    # A file with one line of 10 to 79 characters, with which encoders must encrypt
    # what they send.
    #passphrase_file: srt.passphrase
  # Encoders on this machine can write HLS into a directory instead of pushing it, as
  # with ffmpeg ... -f hls DIR/CHANNEL/index.m3u8. Folders below CHANNEL are allowed.
  # weir publishes what the playlists there list. It never writes or deletes there, so
  # give FFmpeg -hls_flags delete_segments. See docs/reference/pushing.md.
  watch:
    # The directory to watch. Every user who may write below it can publish without a
    # key.
    #dir: /var/spool/weir
    # How often weir reads the playlists where the kernel reports no changes: on
    # network file systems, or when it has run out of watches. There, set it to a
    # tenth of a segment. Elsewhere weir sees changes at once.
    poll: 1s

# In a pair of origins, both publish what is pushed to either, with the same names and
# numbers, so that viewers do not notice the loss of one. See docs/pair.md.
peer:
  # Where the other origin connects. The port is opened only with origins, and serves
  # only an origin that has the key. All media cross it, encrypted.
  listen: :8082
  # The peer.listen of the other origin, as HOST:PORT. You may list both origins, so
  # that they can share one file: each finds out which entry is its own. Names are
  # looked up for each connection, and need not resolve when weir starts. A reload
  # forms or ends a pair. In a fleet, forming one needs a restart. (live)
  #origins: [origin1:8082, origin2:8082]
  # A file with the key that both origins share, which origins requires. The key must
  # have at least 32 characters and be random (openssl rand -hex 32), because any
  # client that reaches peer.listen can test guesses offline. Its holder can read and
  # publish every channel, so keep it off encoder machines: weir encode does not read
  # it. The file may have four lines, and any key that both origins have will do. To
  # change the key, add the new one on both origins and reload, then delete the old
  # one on both and reload. (live)
  #key_file: peer.key

# The PostgreSQL database of a fleet, which holds the records of all its origins and
# encoders. The URL takes libpq's parameters. Without sslmode, a database on the
# internet needs TLS and a valid certificate. What the URL leaves out comes from PGPASSWORD
# and the other PG variables. Without a database, the origin keeps its records in
# store.dir. A reload changes the URL, but only a restart adds or removes
# it. See docs/reference/stores.md.
#database: postgres://weir@db.example:5432/weir
# A file with the database's URL, which keeps its password out of the config.
#database_file: database.url

# The nodes that have the same database form a fleet. See docs/fleet.md.
fleet:
  # This node's name, which must be unique in the fleet. The default is the machine's
  # name with the port of fleet.listen, such as origin1-8083.
  #name: origin1
  # Where the other nodes connect. The port is opened only with a database, and admits
  # only nodes that have read the fleet's secret there. Uploads, viewers' requests and
  # API calls for this node's channels cross it, encrypted.
  listen: :8083
  # The address at which the other nodes reach fleet.listen. The default has the
  # address from which this machine reaches the database. Set it behind NAT, or with a
  # container's published port. A reload changes it, if fleet.listen stays.
  #advertise: origin1.example.com:8083
  # The name of the pair (see peer) that this origin belongs to. Give both origins the
  # same name. The fleet treats them as one origin.
  #pair: studio
  # What this machine has, for channels that name it under needs. (live)
  #labels: [gpu, multicast]
  # If false, the fleet gives this node no channels to encode. (live)
  encode: true
  # How much encoding this node accepts, in percent of a core. 0 means all its cores,
  # and has the node measure what a ladder costs when it starts. (live)
  capacity: 0
  # How long a node may be silent before its channels move to others. Raise it if the
  # database or the network pauses for longer.
  lease: 4s
  # How long a node has to be back after a restart, a failure or a drain before this
  # origin returns its channels to it. With 0s they stay, until you run weir fleet
  # rebalance.
  return_after: 10s
  # If true, it is no problem in the status that a pair of joined machines has only one
  # origin left, unless a channel has pair: true. (live)
  allow_lone_pair: false

# Where published media are kept.
store:
  # The memory for the media of all channels. A channel needs four segments of each
  # rendition. Without a working store.dir it needs its window and up to six segments:
  # 10 Mbit/s x 1.2 x 42 s are 63 MB. From 90 % on, weir shortens retention. A channel
  # that does not fit is refused whole until there is room, and those on air lose
  # nothing. Playlists of the past take up to a thirty-second more: a day of
  # one rendition in 2 s segments takes 4 MB, or 0.3 MB gzipped. The default is a third
  # of the memory of the machine, its cgroup or GOMEMLIMIT, whichever is least, and a
  # quarter in weir serve.
  #memory: 8GiB
  # The directory for published media, which only one weir may use. It is needed for
  # DVR, and lets channels continue after a restart. Without it, everything is in
  # memory. Live playback never waits for the disk: a slow, full or broken one only
  # shortens the DVR, which /-/ready and weir_store_state report. After a power cut,
  # the newest media are listed as gaps. That is usually some milliseconds, and up to
  # 5 s with 1,000 channels (weir_store_delay_seconds).
  #dir: /var/lib/weir/origin
  # The most that all files in store.dir may take. Above it, weir deletes the oldest
  # ones, of whichever channel. 0B means the whole disk.
  max: 0B
  # How much of the disk stays free. weir deletes the oldest files to keep it so.
  # Raise it if other programs write to the same disk. The default is 1GiB, or a tenth
  # of a disk that is smaller than 10GiB.
  #keep_free: 5GiB
  # A bucket for videos and for the archive of channels. Live channels never wait
  # for it. Test it with weir check --bucket. See docs/bucket.md.
  s3:
    # The name of the bucket, which must exist. Without it, videos are kept in
    # store.dir.
    #bucket: media
    # The bucket's server. For Amazon it is https://s3.REGION.amazonaws.com. Without
    # it, AWS_ENDPOINT_URL must be set.
    #endpoint: https://s3.example.com
    # The bucket's region. Without it, weir tries the endpoint's name, AWS_REGION and
    # the profile, and then uses us-east-1.
    #region: eu-central-1
    # The directory in the bucket for all that weir stores. Installations that share a
    # bucket need one each.
    #prefix: weir
    # With true, requests go to ENDPOINT/BUCKET, and with false to BUCKET.ENDPOINT.
    # auto means false for Amazon, Google and Alibaba, and true for others.
    path_style: auto
    # The CAs, in PEM, that may sign the server's certificate. They replace those that
    # this machine trusts.
    #ca_file: s3-ca.pem
    # A file with the access keys, in the format of ~/.aws/credentials. weir notices a
    # change within a second. If neither this nor profile is set, AWS_ACCESS_KEY_ID
    # and AWS_SECRET_ACCESS_KEY come first.
    #credentials_file: s3.credentials
    # The section of the credentials file. Without it, weir uses AWS_PROFILE, or else
    # the section named default.
    #profile: default
    # A request fails when it has made no progress for this long.
    timeout: 20s

# Snapshots of the records, the profiles and the keys, without media. They are in
# store.dir/snapshots. See docs/snapshots.md.
backups:
  # How often one is made. If the last one took more than a hundredth of this, weir waits
  # up to four times as long. With 0s, one is made only on request or before a restore. (live)
  every: 1h
  # All of the last day are kept, and then the first of each day for this long. (live)
  keep: 30d
  # The most that they may take, in each place. Above it those within a day go first,
  # except the last three, and then the oldest. The newest always stays. (live)
  max: 2GiB
  # A directory that gets a copy of each, best one that another machine has. (live)
  #dir: /mnt/backups/weir
  # Whether dir may be on the disk of store.dir or of the system. Otherwise that is a
  # problem, since it is what happens when dir is not mounted. (live)
  same_disk: false
  # Whether copies, and what weir backup writes, are encrypted to the recovery key (weir
  # snapshots key). Turn it off only for places that may have your keys and your
  # customers' data. (live)
  encrypt: true
  # A bucket that gets a copy of each.
  s3:
    # The name of the bucket, which must exist.
    #bucket: backups
    # The bucket's server, as for store.s3.
    #endpoint: https://s3.example.com
    # The bucket's region, as for store.s3.
    #region: eu-central-1
    # The directory in the bucket for the copies.
    #prefix: weir
    # Where the bucket's name goes in requests, as for store.s3.
    path_style: auto
    # The CAs, in PEM, that may sign the server's certificate.
    #ca_file: s3-ca.pem
    # A file with the access keys, as for store.s3.
    #credentials_file: s3.credentials
    # The section of the credentials file.
    #profile: default
    # A request fails when it has made no progress for this long.
    timeout: 20s

# How channels are published. A channel appears when its encoder first pushes, so it
# need not be listed here.
channels:
  # These keys apply to all channels. To set one for a single channel, write it below
  # that channel's name instead of defaults. If you add or remove a channel's entry
  # while the origin does not have that channel, a reload applies all its keys.
  defaults:
    # The longest that a segment may be, in whole seconds (EXT-X-TARGETDURATION). 0s
    # takes it from the encoder's first playlist. weir splits longer segments at key
    # frames. Where it cannot, the target duration rises until the channel is ended or
    # this value is changed. A rise stops Apple's players, so set this to the source's
    # longest key frame interval.
    target_duration: 0s
    # How much a live playlist lists, which must be at least three segments. A longer
    # window lets viewers pause and rewind further, and a shorter one makes playlists
    # smaller.
    window: 30s
    # How long a segment can still be fetched after it has left the playlist. More
    # helps slow viewers. It costs memory, or disk space if store.dir is set.
    retention: 1m
    # How far back viewers can go for start-over and catch-up, at URLs such as
    # /live/news/@20261125T201500Z/index.m3u8. Recordings are cut from this too. It
    # needs store.dir, and about the bit rate of all renditions x dvr of disk space.
    # 0s keeps only the window. A channel with a start that would inherit more than 0s
    # keeps at least 7d, for its replay.
    dvr: 0s
    # How far back viewers can go beyond dvr, at the same URLs, such as 30d. The
    # bucket keeps that much. It needs store.s3 and store.dir. 0s means no archive.
    archive: 0s
    # The most disk space that one channel may take, whatever dvr says. Above it, weir
    # deletes the channel's oldest media. 0B means no limit.
    dvr_max: 0B
    # How long weir waits for a segment that is listed but has not arrived, before it
    # publishes a gap. 0s means one and a half target durations. Raise it for encoders
    # that upload out of order. Viewers wait that long too.
    hold: 0s
    # If true, weir publishes in parts what an encoder sends chunk by chunk, and
    # players are one or two seconds behind instead of ten. An encoder that sends
    # whole segments gets no parts either way. Set it to false for players that fail
    # on parts. See docs/latency.md.
    low_latency: true
    # The longest that a part may be, from 100ms to 5s (PART-TARGET). 0s takes as many
    # of the encoder's chunks as fit into about a third of a second. Longer parts mean
    # fewer requests and more latency, since players stay three parts behind. A part
    # is never shorter than a chunk.
    part_target: 0s
    # How long a player's request may wait for the next part or segment before it gets
    # 503. A request waits that long only when the encoder stalls. 0s means three
    # target durations, but 9s at most, because hls.js gives up after 10s.
    block_for: 0s
    # If true, the stream ends for viewers when the encoder marks its end. FFmpeg does
    # that whenever it is stopped, so leave this false if the encoder may come back.
    end_with_encoder: false
    # How players learn of the ad breaks that an encoder marks by EXT-X-CUE-OUT or
    # SCTE 35. With daterange, they become EXT-X-DATERANGE, which is the standard.
    # With original, the encoder's own tags stay at their segments, for ad services
    # such as AWS MediaTailor. That does not work for an external encoder that
    # publishes in parts. With both, playlists have both forms. See docs/reference/api.md.
    ad_markers: daterange
    # The most that this channel may take of store.memory, so that it cannot starve
    # the others. Uploads beyond it get 507. Allow a fifth more than store.memory says
    # a channel needs, because weir shortens retention from 90 % on. 0B means no
    # limit.
    memory: 0B
    # The renditions that the multivariant playlist waits for when a channel starts,
    # by their names in viewers' URLs. After three target durations it is published
    # without the missing ones, which are logged. If the list is empty, it waits for
    # those in the encoder's own multivariant playlist (-master_pl_name).
    renditions: []
    # The names of the encoders that push this channel to /ingest/CHANNEL@NAME/, with
    # the preferred one first, such as [a, b]. Encoders that are not listed come last.
    # The channel returns to the preferred one when that has been healthy for
    # return_after. If the list is empty, the encoder on air stays there until it
    # fails. (live)
    encoders: []
    # What weir reads, with the preferred input first. When one fails, the next takes
    # over. Without an input, an external encoder pushes the channel. docs/channels.md
    # has recipes. An input is one of these:
    #   a URL     srt://HOST:9000, rtmp://HOST/live/x, rtsp://CAMERA/1,
    #             http://HOST/x.m3u8, udp://@239.1.1.1:5000?interface=eth1
    #   options   {url: URL, user_agent: NAME, headers: {Referer: URL},
    #             verify_tls: false, rtsp_transport: udp}, or URL|User-Agent=NAME&...
    #   publish   an encoder that pushes to ingest.rtmp or ingest.srt
    #   slate     an image with the channel's name, or slate:FILE for your own
    #   test      a test pattern
    #   a file    FILE, loop:FILE, or a device such as v4l2:/dev/video0
    #   args:     FFmpeg's own arguments, up to and including -i X (live)
    input: []
    # The renditions that viewers get. copy publishes the video as it is, and audio
    # publishes only the audio. A height from 240p to 2160p encodes that rendition and
    # all below it down to 160p, but none higher than the input, and lists a middle one
    # first. The input itself is the best rendition if players can play it. You can also
    # list your own, which keep their order, such as [1080p: 6Mbit/s, 480p, 240p:
    # 300kbit/s]. (live)
    ladder: copy
    # The video codec of the encoded renditions. h264 plays everywhere. hevc and av1
    # need half the bit rate, but several times the CPU time and players that support
    # them. av1 ignores preset and tune. (live)
    codec: h264
    # How hard the software encoder works. A slower preset looks better at the same
    # bit rate, and each step costs about 50 % more CPU time. (live)
    preset: veryfast
    # Tunes the software encoder for a kind of content. zerolatency saves half a
    # second of latency and costs quality. (live)
    tune: none
    # If true, weir makes a frame of each field when it encodes interlaced video. That
    # keeps sport smooth, and takes twice the CPU time. (live)
    field_rate: false
    # If true, each viewer's video has an invisible watermark, by which weir trace names
    # the account behind a restream. weir then encodes every rendition twice and copies
    # no video, segments last 2s at most, and the DVR and the archive take twice the space.
    # Without room in encoder.capacity, the channel stays on air unmarked. (live)
    watermark: false
    # The audio tracks that viewers get, in this order. Without it they get all. track is
    # the number that weir channel show lists. side takes one language of dual mono.
    # language, role and name replace the input's labels. (live)
    #audio: [{track: 2, side: left, language: eng, role: main, name: Commentary}]
    # If true, ladder: copy encodes H.264 that browsers cannot start to play, such as
    # most open GOPs, while encoder.capacity has room. Set it to false if all viewers use
    # IPTV apps, which play such video as it is. (live)
    encode_for_browsers: true
    # The next input takes over when the current one delivers no frame for this long.
    # 0s means a little less than a segment, and 3s at most. Raise it for uplinks that
    # stutter, if viewers can wait. (live)
    stall: 0s
    # How long an input may be black before the next one takes over. With auto, a
    # transcoded channel that has a backup input switches after 10s, but to a slate or
    # a file only if the audio is gone too. If it has a backup encoder instead
    # (encoder.name, encoders or peer), weir reports the fault to the origin after 10s
    # and keeps the input on air. Otherwise auto does not check, because checking means
    # decoding the input. (live)
    black: auto
    # How long an input's video may be frozen before the next input takes over. auto
    # means 30s, in the same cases as for black. (live)
    frozen: auto
    # How long an input may be silent before the next one takes over. auto means 30s,
    # in the same cases as for black, and keeps moving video ahead of a slate or a file.
    # It also applies to an external encoder that pushes silence. (live)
    silent: auto
    # How long a preferred input or encoder has to be healthy before the channel
    # fails back to it from a healthy backup.                               (live)
    return_after: 30s
    # If true, weir also reads the next input, so that it can take over at once. false
    # saves that bandwidth, and makes viewers wait some seconds at a failover. (live)
    standby: true
    # If true, viewers of MPEG-TS get the DVB and teletext subtitles of an input. They
    # are stored with the video, so the viewers of other forms download them too. Set
    # it to false if nobody watches MPEG-TS. (live)
    ts_subtitles: true
    # If true, the ad breaks that an input marks by SCTE 35 reach viewers in the form
    # of ad_markers. If no rendition is copied, the start and the end of each break
    # restart the encoder. (live)
    scte35: true
    # If true, weir reads the inputs only while the channel has viewers, and the first
    # viewer waits for them to open. dvr and archive keep them open. (live)
    on_demand: false
    # How long the inputs of an on-demand channel stay open after the last viewer's
    # request. (live)
    linger: 30s
    # When an event starts. Until then viewers see a countdown, and only operators can
    # see its inputs. See docs/events.md. (live)
    #start: 2026-12-31T20:00:00Z
    # When an event ends. The playlists end then, and viewers play to the end.
    # weir channel extend gives it extra time. (live)
    #end: 2026-12-31T23:00:00Z
    # If false, weir does not read the channel's inputs. (live)
    on_air: true
    # The RTMP, RTMPS, SRT or UDP targets that the channel is pushed on to. Set them
    # only below a channel's name. See docs/restreaming.md. (live)
    #outputs: [rtmp://live.example/app/KEY, "udp://239.1.1.1:5000"]
    # How viewers receive the channel: none, aes-128 (only HLS), cbcs, cenc, or cbcs-cenc
    # (cbcs in HLS, cenc in DASH). Its past and its assets are encrypted too. See
    # docs/encryption.md. (live)
    encryption: none
    # If true, the outputs of an encrypted channel run. They are not encrypted. (live)
    clear_outputs: false
    # In a fleet, the fleet.labels that a machine must have to encode the channel.
    # (live)
    #needs: [gpu]
    # In a fleet, how much of fleet.capacity the channel's encoding takes, in percent
    # of a core. With 0, weir estimates it from the ladder. (live)
    cost: 0
    # In a fleet, true places the channel on a pair of origins, which both encode it.
    # (live)
    pair: false
    # The videos and assets that the channel plays around the clock, without an
    # encoder. Plain names repeat in their order. A name after a time, or after a date
    # and a time, starts then. Set it only below a channel's name. See
    # docs/schedules.md. (live)
    #schedule: [sintel, spring, "20:15 tears", "2026-12-31 23:00 party"]
    # The time zone of the schedule. The default is catalog.time_zone. (live)
    #time_zone: Europe/Berlin
    # The segment duration of a scheduled channel, where 0s means 6s. Programmes with
    # longer segments are left out. Viewers are about seven segments behind.
    segment_duration: 0s
    # The channel's name in apps and in the player. The default comes from
    # catalog.guide, or else is its name in URLs. Set title, number and the IDs only
    # below a channel's name. See docs/catalogue.md. (live)
    #title: News 24
    # What the channel is about. (live)
    #description: Around the clock
    # The channel's logo, as an http or https URL, or as a path such as
    # /vod/sintel/poster.jpg. (live)
    #logo: https://tv.example/news.png
    # A wide image without text, which the viewers' app shows behind the channel. It
    # is named as the logo is. (live)
    #backdrop: https://tv.example/studio.jpg
    # If true, the viewers' app leads with the channel on Home. (live)
    featured: false
    # The groups in which apps show the channel. (live)
    tags: []
    # The channel's position in apps' lists. Channels with 0 follow the others, in
    # the order of the list that they were imported from, and then by title. (live)
    number: 0
    # What follows the dot in a number such as 7.1. (live)
    sub_number: 0
    # The channel's ID in catalog.guide and in apps. Without it, weir searches the
    # file for the channel's name and title, and apps receive NAME.weir. With none,
    # it takes nothing from the file. (live)
    #guide_id: news.example
    # The channel's display-name in catalog.guide, if that is not its title. It
    # counts only if you set no guide_id. (live)
    #guide_name: News Twenty-Four
    # How much later the channel airs its programmes than catalog.guide says, such as
    # 1h for a "+1" channel. (live)
    guide_shift: 0s
    # The channel's ID in the Xtream Codes API. Set the one that it had in another
    # system, so that viewers keep their favourites. With 0, weir chooses one. (live)
    stream_id: 0
    # Who the channel and its recordings are suitable for. (live)
    #age_rating: TV-14
    # If true, weir tells apps that the channel is only for adults, and children's
    # profiles cannot watch it. (live)
    adult: false
    # If true, the channel is left out of the catalogue. It still plays. (live)
    hidden: false
    # EPG entries that override catalog.guide. start is a time of day in
    # catalog.time_zone, on every day or on the given days. It can also be one date,
    # such as 2026-12-31 20:15. (live)
    #programmes: [{title: Weather, subtitle: The weekend, description: Rain, categories: [News], image: "https://tv.example/w.jpg", start: "20:15", length: 5m, days: [sat, sun]}]
  # A channel's own entry has only the keys that differ from the defaults.
  #news: {target_duration: 2s, window: 2m, retention: 4m}

# How weir runs FFmpeg for channels with an input.
encoder:
  # The FFmpeg program, which must be version 5.1 or later.
  ffmpeg: ffmpeg
  # If true, FFmpeg can open only its inputs, libraries and devices, and none of
  # weir's keys and records. Set it to false only for an FFmpeg that fails then, such
  # as a snap or a script that writes files. See docs/reference/inputs.md.
  confine: true
  # The hardware encoder. With auto, weir uses one that works, or logs why none does.
  hardware: auto
  # The CPU time that each FFmpeg may use, in percent of a core. 0 means no limit. It
  # needs cgroups that weir may write to (Delegate=yes in systemd). Without them,
  # weir status names a problem.
  cpu: 0
  # The memory that each FFmpeg may use. 0B means no limit. It needs cgroups, as
  # encoder.cpu does.
  memory: 0B
  # The CPU time that all channels' encoding may take by weir's estimate, in percent
  # of a core. Beyond it, weir refuses a channel with ladder: copy whose source has
  # to be encoded, such as MPEG-2. 0 means 75 for each core. Raise it if such channels
  # are refused while the CPU has time to spare. (live)
  capacity: 0
  # The file that keeps the channels added by weir channel add. Without it they are
  # kept in store.dir (not by weir encode), or else in systemd's StateDirectory, or
  # else only in memory. A channel in the config file overrides one of the same name
  # here. The origins of a pair share these channels and both run them, but each needs
  # its own file. You may edit it while weir is stopped.
  #channels_file: /var/lib/weir/channels.json
  # This encoder's name, for channels that have two encoders. It then pushes to
  # /ingest/CHANNEL@NAME/. Give each encoder its own name, and rank them in
  # channels.*.encoders.
  #name: a
  # How many connections the inputs of all channels may have to a host, if its
  # provider limits that. Each origin of a pair counts its own. Other hosts have no
  # limit. (live)
  #source_hosts: [{host: iptv.example, connections: 2}]
  # The ingest listeners that weir encode pushes to. That command runs this file's
  # channels on a machine of its own.
  #origins: [http://origin1:8081]
  # A file with the publisher's key that weir encode sends to those origins.
  #key_file: encoder.key
  # If true, weir encode also pushes by plain HTTP across the internet. Set it only if
  # your private network has public addresses. Machines that have joined use TLS anyway.
  trust_network: false

# How files become videos. This needs store.dir. See docs/videos.md.
vod:
  # The renditions, written as for channels. None is larger than the source. (live)
  ladder: [1080p, 720p, 480p, 360p, 240p, 160p: 60kbit/s]
  # The video codec of the renditions. (live)
  codec: h264
  # How hard the encoder works. A slower preset looks better at the same bit rate.
  # (live)
  preset: fast
  # The duration of segments, in whole seconds. (live)
  segment: 4s
  # The largest file or folder that is accepted. (live)
  max_size: 200GiB
  # How many jobs may be under way. More are refused. The drop folder and the
  # library use half of them at most. (live)
  queue: 100
  # The language or number of bitmap subtitles to draw into the video of each file
  # that has them, as --burn-subtitles does. (live)
  #burn_subtitles: de
  # If true, weir takes files with damage that FFmpeg can conceal, as --accept-damage
  # does. (live)
  accept_damage: false
  # If true, weir makes a frame of each field of interlaced video, as --field-rate
  # does. That keeps sport and shows smooth. (live)
  field_rate: false
  # The loudness in LUFS to which weir levels each audio track by EBU R 128, as
  # --loudness does: -23 for television, -16 for phones. 0 leaves it as it is. (live)
  loudness: 0
  # With ac3 or eac3, every video gets a second audio group in that codec, as
  # --surround does. A scheduled channel needs that to offer surround audio. With
  # source, only files with Dolby or more than two channels get one. (live)
  surround: source
  # How viewers receive the videos and assets that have no setting of their own:
  # none, aes-128, cbcs, cenc or cbcs-cenc. See docs/encryption.md. (live)
  encryption: none
  # How many pieces a machine encodes at once, each with one FFmpeg on one core. 0
  # means one for each core, as far as the memory that media leave allows 1 GiB for
  # each (4 GiB with 2160p in the ladder), and at least one.
  workers: 0
  # If false, the origin leaves all pieces to encoder machines.
  on_origin: true
  # The publishers of ingest.keys_file whose weir encode may read videos and
  # encode their pieces. No other key may do that. (live)
  #encoders: [farm]
  # A folder whose files and HLS folders become videos.
  #watch: /var/spool/films
  # A tree of movies and series in the layout of Jellyfin, Plex or Kodi. Its files
  # become videos, with their subtitles, posters and .nfo files.
  #library: /srv/media
  # If true, a file in either folder replaces a video of its name that came from
  # elsewhere, as --replace does. (live)
  replace: false
  # How long a file in either folder must be unchanged before weir takes it. Raise it
  # if copies into the folder can pause for longer.
  settle: 30s
  # If true, weir follows a symbolic link that leads out of the drop folder. Whoever
  # may write there can then publish any video that weir can read. (live)
  watch_links: false

# Customers with a name, a password and a link. See docs/subscribers.md.
subscribers:
  # A file with a secret of at least 16 characters, the same on all origins and edges.
  # Without it there are no subscribers. Keep a copy: passwords and links work only
  # with the secret under which they were set. A reload takes only a secret that
  # weir secret replace has made, and any other needs a restart. (live)
  #secret_file: /etc/weir/subscribers.secret

# Subscribers' playbacks and refusals, for when they call. See docs/support.md. (all live)
activity:
  # Keep them for two weeks, and the time of each subscriber's last playback for good.
  # Turn it off if you may not store what customers watch: that also erases what is
  # stored. Give all origins the same.
  keep: true

# Channels and videos that are limited to countries, or free to all. An entry wins over
# what the page and weir rights have set. Give all origins the same. See docs/geo-blocking.md.
# (all live)
#rights:
  #-
    # The channels that the entry is for.
    #channels: [news, sport]
    # The videos and assets that it is for.
    #videos: [sintel]
    # Where they may be watched, by codes of ISO 3166-1, or all. Edges need
    # tokens.countries_file for this.
    #countries: [DE, AT, CH]
    # If true, viewers need neither a token nor a subscription for them.
    #free: false

# The keys of encrypted channels and videos. See docs/encryption.md.
drm:
  # A file with the secret from which keys are made (openssl rand -hex 32), the same on
  # all origins. Without it, weir creates drm.secret in store.dir, and the origins of a
  # pair or a fleet share that. (live)
  #secret_file: /etc/weir/drm.secret
  # The ID of a secret that is lost or has leaked, as the log names it. The origin then
  # accepts another secret, and all titles receive new keys. (live)
  #replaces_secret: "1a2b3c4d"
  # How often the keys of channels change, from 10s. With 0s they never do, and those of
  # videos never do in any case.
  rotate: 24h
  # Which tracks share a key. With one, all do. With audio-video, the audio has its own.
  # With quality, audio, SD, HD and UHD each have their own. (live)
  keys: one
  # If true, every client that access.mode admits receives weir's own keys, and not only
  # edges. Set it for a CDN that pulls from the origin and checks its viewers. (live)
  public: false
  # A DRM vendor's server, which supplies the keys for cbcs and cenc.
  key_server:
    # Its URL for SPEKE 2.0. Without it, the keys are weir's own. (live)
    #url: https://keys.drm.example/speke/v2
    # The header field by which weir authenticates. (live)
    header: Authorization
    # A file with the value of that field, such as Bearer and a token. (live)
    #header_file: /etc/weir/key-server.auth
    # The certificates to trust for the server, instead of the system's. (live)
    #ca_file: /etc/weir/key-server-ca.pem
    # How long a request may take. (live)
    timeout: 5s
    # The start of each content ID, which goes on with live-news or vod-sintel. (live)
    #content_prefix: example-
    # The DRM systems for which weir requests signalling. cenc has no FairPlay. (live)
    systems: [widevine, playready, fairplay]
    # Where players request a Widevine licence. (live)
    #widevine_url: https://drm.example/widevine
    # Where players request a PlayReady licence. (live)
    #playready_url: https://drm.example/playready
    # Where players request a FairPlay licence. (live)
    #fairplay_url: https://drm.example/fairplay
    # Where players request your FairPlay certificate. (live)
    #fairplay_certificate_url: https://drm.example/fairplay.cer

# The lists that apps receive at /catalog.json, /playlist.m3u and /guide.xml. See
# docs/epg.md.
catalog:
  # If false, those paths respond with 404. Titles and recordings by the EPG still
  # work.
  serve: true
  # A file or URL with the EPG in XMLTV, or a list of them. They may be compressed by
  # gzip or xz. A later one fills the gaps of the earlier ones. weir reads a file
  # again when it changes. (live)
  #guide: /var/lib/weir/guide.xml.gz
  # How often weir requests a URL of catalog.guide. It downloads the EPG only if the
  # server says that it has changed. (live)
  guide_every: 6h
  # The most that one source of the EPG may have when it is decompressed. A larger one
  # is refused, and its last good EPG stays. (live)
  guide_limit: 2GiB
  # Makes all programmes of a source later, or earlier if the shift is negative. Set it
  # if a source's times are wrong although they name a zone. The source is the name of
  # a partner's list, a host, a file, or a URL as weir shows it. (live)
  #guide_shifts: [{source: epg.example, shift: -1h}]
  # The encoding of a source's lines that are not UTF-8. Set it if the status says that
  # weir has guessed one, or if a source declares a wrong one. The source is named as
  # in guide_shifts. (live)
  #guide_encodings: [{source: epg.example, encoding: windows-1251}]
  # The languages that come first where the EPG has a text in several. Most apps show
  # only the first. The default is the order of the source. (live)
  #languages: [de, en]
  # The zone of times that name none, in XMLTV and in channels.*.programmes. (live)
  time_zone: UTC
  # How long caches may keep the catalogue, and so how late a new video can
  # appear. A page always expires when a programme starts. (live)
  max_age: 10s
  # The start of the URLs in /playlist.m3u, if a proxy or CDN is in front of the
  # origin. The default is public_url or the request's host. Edges put in their own. (live)
  #url: https://tv.example
  # weir fetches the logos and posters of other hosts once, and serves them itself. Set
  # it to false if the origin cannot reach those hosts: apps then receive their URLs,
  # and weir's own pages do not show them. (live)
  fetch_images: true
  # What apps receive about videos and assets, instead of what their sources said,
  # and how each is encrypted. (live)
  #films: [{name: bunny, title: Bunny, description: A rabbit, poster: "https://tv.example/b.jpg", backdrop: "https://tv.example/wide.jpg", featured: false, tags: [Kids], hidden: false, encryption: cbcs}]

# Limits on the clients of listen. (all live)
limits:
  # How many connections may be open. One more gets 503. Each needs an open file, so
  # weir raises its limit of open files to the hard one and logs the result. It
  # reserves an eighth of them, 1024 at most, for origins, the disk and operators.
  connections: 200000
  # The most that a request's first line and header may have. More gets 431.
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

# The admin listener serves the operator's page (docs/reference/operators-page.md), the API (docs/reference/api.md),
# /metrics, /-/healthy, /-/ready, /-/reload and /debug.
admin:
  # Where the admin listener listens. An address that other machines can reach needs a
  # token. Without one, any client gets only the login page, /metrics, /-/healthy, the
  # state of /-/ready and the description of the API.
  listen: 127.0.0.1:9180
  # A file with the admin token on one line. Clients send it as "Authorization: Bearer
  # TOKEN". Without a token, only the commands of root and of the node's user can read,
  # the API changes nothing, and only SIGHUP reloads. (live)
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
  #may_differ: [channels.defaults.dvr]
  # The names by which the listener may be reached, besides addresses, localhost and
  # this machine's name. weir refuses other names, so that a web page cannot reach the
  # listener through a visitor's browser. (live)
  #hosts: [origin.example]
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

# Where the service sends a message when a problem begins, and when it ends. See
# docs/alerts.md.
alerts:
  # Up to 8 targets: the URLs of webhooks, and mail servers. Slack, Discord, Telegram and
  # ntfy are recognised; #format=ntfy or the like at the end names the format of another
  # host. weir settings set keeps them for all nodes instead. (live)
  #to: ["https://ntfy.sh/SECRET-TOPIC", "smtp://USER:PASSWORD@mail.example.com:587?from=weir@example.com&to=ops@example.com"]
  # The service requests this URL every minute. Set it to that of a monitor elsewhere,
  # which then notices when all your machines are gone. (live)
  #heartbeat: https://monitor.example/ping/SECRET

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
  # How long the edge of weir serve then waits for its viewers, as in edge.yaml. An
  # origin without an edge does not wait. (live)
  wait: 0s
  # How long requests in flight may take after the delay. Let your supervisor wait for
  # delay + timeout + 8s before it kills weir, and 20s more in a fleet. By default Docker
  # waits 10 s, Kubernetes 30 s and systemd 90 s. See docs/reference/nodes.md. (live)
  timeout: 7s
