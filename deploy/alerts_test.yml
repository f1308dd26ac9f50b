# promtool test rules deploy/alerts_test.yml
rule_files: [alerts.yml]
evaluation_interval: 15s
tests:
  - interval: 15s
    input_series:
      - {series: 'up{job="weir-edge", instance="edge1"}', values: "1x4 0x20"}
      - {series: 'weir_edge_origins_up{instance="edge1"}', values: "2x4 0x20"}
      - {series: 'weir_edge_origin_up{instance="edge1", origin="http://o1:8080"}', values: "1x4 0x20"}
      - {series: 'weir_edge_origin_up{instance="edge1", origin="http://o2:8080"}', values: "1x3 0x2 1x20"}
      - {series: 'weir_upstream_requests_total{instance="edge1", upstream="o1:8080", outcome="upstream_busy"}', values: "0x8 5x16"}
      - {series: 'weir_http_requests_total{listener="viewers-tls", instance="edge1", code_class="2xx"}', values: "0+1000x24"}
      - {series: 'weir_http_requests_total{listener="viewers-tls", instance="edge1", code_class="5xx"}', values: "0+20x24"}
      # An origin with an encoder that stalls, and an edge that also fails by itself.
      - {series: 'weir_http_requests_total{listener="viewers", instance="origin1", code_class="2xx"}', values: "0+100x24"}
      - {series: 'weir_http_requests_total{listener="viewers", instance="origin1", code_class="5xx"}', values: "0+20x24"}
      - {series: 'weir_origin_stalled_total{instance="origin1"}', values: "0+20x24"}
      - {series: 'weir_http_requests_total{listener="viewers", instance="edge2", code_class="2xx"}', values: "0+1000x24"}
      - {series: 'weir_http_requests_total{listener="viewers", instance="edge2", code_class="5xx"}', values: "0+40x24"}
      - {series: 'weir_edge_stalled_total{instance="edge2"}', values: "0+20x24"}
      - {series: 'weir_http_panics_total{instance="edge1", listener="viewers"}', values: "0x8 1x16"}
      - {series: 'weir_http_connections_refused_total{instance="edge1", listener="viewers", reason="files"}', values: "0x4 0+300x20"}
      - {series: 'weir_http_connections_refused_total{instance="edge3", listener="viewers", reason="full"}', values: "0x20 5x4"}
      - {series: 'weir_log_lines_lost_total{instance="edge1"}', values: "0x8 7x16"}
      - {series: 'weir_cache_fill_errors_total{instance="edge2", reason="panic"}', values: "0x8 1x16"}
      - {series: 'weir_edge_shed_total{instance="edge1", priority="joining"}', values: "0x8 15+15x16"}
      - {series: 'weir_edge_shed_total{instance="edge2", priority="prefetch"}', values: "0+50x24"}
      - {series: 'weir_edge_playlists_total{instance="edge1", result="behind"}', values: "0x8 10+10x16"}
      - {series: 'weir_edge_playlists_total{instance="edge2", result="older"}', values: "0+10x24"}
      - {series: 'weir_cache_disk_faults_total{instance="edge1", kind="write"}', values: "0x2 4+4x22"}
      - {series: 'weir_cache_disk_reads_total{instance="edge1", outcome="bad"}', values: "0x24"}
      - {series: 'weir_cluster_members{job="weir-edge", instance="edge1", state="alive"}', values: "3x24"}
      - {series: 'weir_cluster_members{job="weir-edge", instance="edge2", state="alive"}', values: "2x24"}
    alert_rule_test:
      - alertname: WeirNodeDown
        eval_time: 1m
      - alertname: WeirNodeDown
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: page, job: weir-edge, instance: edge1}
            exp_annotations:
              summary: "edge1 does not answer"
              action: "Is the process up, does its admin listener listen where Prometheus scrapes?"
      - alertname: WeirNoOrigin
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: page, instance: edge1}
            exp_annotations:
              summary: "edge1 reaches no origin"
              action: "Its log names each origin and why. Viewers see what is cached, for a few seconds more."
      - alertname: WeirOriginDown
        eval_time: 2m
      - alertname: WeirOriginDown
        eval_time: 4m
        exp_alerts:
          - exp_labels: {severity: ticket, instance: edge1, origin: "http://o1:8080"}
            exp_annotations:
              summary: "edge1 finds origin http://o1:8080 down"
              action: "Others serve for it, and there is one less to fail. The edge's log says why: it cannot be reached, is silent, or its probe fails (fetch.probe)."
      - alertname: WeirUpstreamBusy
        eval_time: 1m
      - alertname: WeirUpstreamBusy
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: ticket, instance: edge1, upstream: "o1:8080"}
            exp_annotations:
              summary: "edge1 has no free connection to o1:8080"
              action: "It hangs, and requests gather: weir_upstream_in_flight. If it is well and there are that many channels, raise fetch.connections."
      - alertname: WeirViewersGetErrors
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: page, instance: edge1}
            exp_annotations:
              summary: "more than 1 % of the answers of edge1 are server errors"
              action: "weir_edge_upstream_requests_total says who fails behind it."
          - exp_labels: {severity: page, instance: edge2}
            exp_annotations:
              summary: "more than 1 % of the answers of edge2 are server errors"
              action: "weir_edge_upstream_requests_total says who fails behind it."
      - alertname: WeirOriginsBehind
        eval_time: 2m
      - alertname: WeirOriginsBehind
        eval_time: 4m
        exp_alerts:
          - exp_labels: {severity: page, instance: edge1}
            exp_annotations:
              summary: "every origin of edge1 is behind what viewers were shown"
              action: "Viewers get 503 until one catches up. Compare the origins' playlists, and /debug/playlists of the edge: an encoder, a mirror or a clock stalls."
      - alertname: WeirCacheDiskFails
        eval_time: 4m
      - alertname: WeirCacheDiskFails
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: ticket, instance: edge1}
            exp_annotations:
              summary: "the cache's disk of edge1 fails"
              action: "Viewers lose depth only, and origins get more requests. weir_cache_disk_faults_total says how it fails; replace the disk, or clear cache.disk.dir while the edge is down."
      - alertname: WeirSheds
        eval_time: 2m
      - alertname: WeirSheds
        eval_time: 4m
        exp_alerts:
          - exp_labels: {severity: page, instance: edge1}
            exp_annotations:
              summary: "edge1 has no room and refuses viewers"
              action: "weir_edge_load_ratio says what ran out. Add edges, or send viewers to others; those who watch already are served before those who come."
      - alertname: WeirConnectionsRefused
        eval_time: 1m
      - alertname: WeirConnectionsRefused
        eval_time: 4m
        exp_alerts:
          - exp_labels: {severity: page, instance: edge1, listener: viewers, reason: files}
            exp_annotations:
              summary: "edge1 has no room for more connections (viewers, files)"
              action: "files: raise the limit of open files (LimitNOFILE, ulimit -n). full: raise limits.connections, or ingest.connections for publishers, or add edges."
      - alertname: WeirLogLost
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: ticket, instance: edge1}
            exp_annotations:
              summary: "no process reads the log of edge1, or its disk is full"
              action: "Viewers notice nothing, and you would not see why if they did. Restart the log's reader; the node too if its pipe is closed for good."
      - alertname: WeirPanic
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: ticket, instance: edge1, listener: viewers}
            exp_annotations:
              summary: "a panic was caught at edge1"
              action: "A bug: report it with the stack from the log. The node goes on."
          - exp_labels: {severity: ticket, instance: edge2, reason: panic}
            exp_annotations:
              summary: "a panic was caught at edge2"
              action: "A bug: report it with the stack from the log. The node goes on."
      - alertname: WeirClusterDisagrees
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: ticket, job: weir-edge}
            exp_annotations:
              summary: "edges see different members"
              action: "Compare /debug/cluster of each; a partition, or UDP blocked on the gossip port. It costs origin requests, not viewers."
      - alertname: WeirCacheTooSmall
        eval_time: 3m

  - interval: 1m
    input_series:
      - {series: 'weir_cluster_verify_failures_total{instance="edge1", reason="signature"}', values: "0+60x20"}
      - {series: 'weir_edge_refused_total{instance="edge1", reason="token_expired"}', values: "0+500x20"}
      - {series: 'weir_edge_refused_total{instance="edge2", reason="rate_address"}', values: "0+900x20"}
      - {series: 'weir_http_connections_refused_total{instance="edge2", listener="viewers", reason="address"}', values: "0x20"}
      - {series: 'weir_edge_requests_total{instance="edge1", kind="segment", outcome="refused", code_class="4xx"}', values: "0+500x20"}
      - {series: 'weir_edge_requests_total{instance="edge1", kind="segment", outcome="hit", code_class="2xx"}', values: "0+1000x20"}
      - {series: 'weir_cache_requests_total{instance="edge1", class="segment", outcome="hit"}', values: "0+1000x20"}
      - {series: 'weir_cache_requests_total{instance="edge1", class="segment", outcome="miss"}', values: "0+1000x20"}
      - {series: 'weir_cache_evictions_total{instance="edge1", tier="young"}', values: "0+1000x20"}
      - {series: 'weir_origin_last_publish_timestamp_seconds{instance="origin", channel="news"}', values: "0 60 120 180 180x20"}
      - {series: 'weir_origin_gaps_total{instance="origin", channel="news", reason="lost"}', values: "0+1x20"}
      - {series: 'weir_origin_parts_too_long_total{instance="origin", channel="news"}', values: "0+2x20"}
      - {series: 'weir_origin_parts_too_long_total{instance="origin", channel="sport"}', values: "0x20"}
      - {series: 'weir_origin_part_delay_seconds_bucket{instance="origin", le="0.1"}', values: "0+180x20"}
      - {series: 'weir_origin_part_delay_seconds_bucket{instance="origin", le="0.25"}', values: "0+180x20"}
      - {series: 'weir_origin_part_delay_seconds_bucket{instance="origin", le="0.5"}', values: "0+200x20"}
      - {series: 'weir_origin_part_delay_seconds_bucket{instance="origin", le="+Inf"}', values: "0+200x20"}
      - {series: 'weir_origin_refusals_total{instance="origin", reason="channel_ended"}', values: "0+30x20"}
      - {series: 'weir_node_reloads_total{instance="origin", result="refused"}', values: "0 0 1 1x20"}
    alert_rule_test:
      - alertname: WeirChannelStandsStill
        eval_time: 3m
      - alertname: WeirChannelStandsStill
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: page, instance: origin, channel: news}
            exp_annotations:
              summary: "channel news has published nothing at origin for half a minute"
              action: "Is the encoder up? If it is, it may be refused and not know: weir_origin_refusals_total, and the origin's log."
      - alertname: WeirPushToEndedChannel
        eval_time: 3m
      - alertname: WeirPushToEndedChannel
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: ticket, instance: origin, reason: channel_ended}
            exp_annotations:
              summary: "an encoder pushes to a channel that an operator closed at origin: channel_ended"
              action: "FFmpeg does not notice: stop it, or weir channel resume. The origin's log names channel and encoder."
      - alertname: WeirClientsRefused
        eval_time: 3m
      - alertname: WeirClientsRefused
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: ticket, instance: edge2}
            exp_annotations:
              summary: "edge2 holds clients to their limits"
              action: "The log names addresses. One or few: a client floods, nothing is to be done. Many, or a carrier's: raise limits in clients, or add to clients.exempt."
      - alertname: WeirPartsTooLong
        eval_time: 3m
      - alertname: WeirPartsTooLong
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: ticket, channel: news}
            exp_annotations:
              summary: "channel news has parts that last longer than the playlist states"
              action: "Their buffers run dry. Make the encoder's chunks shorter (-frag_duration), or set part_target to the longest of them."
      - alertname: WeirPartsLate
        eval_time: 3m
      - alertname: WeirPartsLate
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: ticket, instance: origin}
            exp_annotations:
              summary: "origin publishes parts 475ms after they came"
              action: "It has not enough CPU: /debug/pprof. Longer parts (part_target) cost less."
      - alertname: WeirGaps
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: ticket, channel: news, reason: lost}
            exp_annotations:
              summary: "channel news has gaps: lost"
              action: "Uploads that are cut or late: the encoder's network, or an encoder that cannot keep up."
      - alertname: WeirReloadRefused
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: ticket, instance: origin, result: refused}
            exp_annotations:
              summary: "origin refused its new config"
              action: "The log says file, line and key; the old config runs on. weir check reports it before the reload."
      - alertname: WeirPeersRefused
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: ticket, instance: edge1, reason: signature}
            exp_annotations:
              summary: "edge1 refuses peers: signature"
              action: "Another cluster secret, a clock that is off, or a client that should not reach the peer port."
      - alertname: WeirTokensRefused
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: ticket, instance: edge1}
            exp_annotations:
              summary: "a fifth of the requests at edge1 is refused for their tokens"
              action: "weir_edge_refused_total says why: expired (clocks, too short), or a key that was not rolled out."
      - alertname: WeirCacheTooSmall
        eval_time: 18m
        exp_alerts:
          - exp_labels: {severity: ticket, instance: edge1}
            exp_annotations:
              summary: "edge1 makes room all the time, and misses"
              action: "Raise cache.memory."

  # Certificates: one that is renewed in time, one that is not.
  - interval: 1m
    input_series:
      - {series: 'weir_tls_certificate_expiry_seconds{instance="edge1", name="a.example"}', values: "864600x100"}
      - {series: 'weir_tls_certificate_expiry_seconds{instance="edge1", name="b.example"}', values: "864600x40 8812800x60"}
    alert_rule_test:
      - alertname: WeirCertificateExpires
        eval_time: 65m
      - alertname: WeirCertificateExpires
        eval_time: 80m
        exp_alerts:
          - exp_labels: {severity: ticket, instance: edge1, name: a.example}
            exp_annotations:
              summary: "the certificate of a.example at edge1 expires in 9d 22h 50m 0s"
              action: "Is it being renewed? If it is, weir may not be able to read it: weir_tls_certificate_changes_total, and the log."

  # ACME: edge1 gets its first certificate and a renewal in time, edge2 neither.
  - interval: 1m
    input_series:
      - {series: 'weir_acme_names{instance="edge1", state="missing"}', values: "1x2 0x400"}
      - {series: 'weir_acme_names{instance="edge1", state="renewing"}', values: "0x10 1x120 0x270"}
      - {series: 'weir_acme_names{instance="edge2", state="missing"}', values: "1x400"}
      - {series: 'weir_acme_names{instance="edge2", state="renewing"}', values: "2x400"}
    alert_rule_test:
      - alertname: WeirCertificateMissing
        eval_time: 2m
      - alertname: WeirCertificateMissing
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: page, instance: edge2, state: missing}
            exp_annotations:
              summary: "edge2 has no valid certificate for 1 of its names"
              action: "Viewers cannot use HTTPS there. weir status and the log say why: docs/https.md."
      - alertname: WeirCertificateNotRenewed
        eval_time: 2h
      - alertname: WeirCertificateNotRenewed
        eval_time: 380m
        exp_alerts:
          - exp_labels: {severity: ticket, instance: edge2, state: renewing}
            exp_annotations:
              summary: "edge2 cannot renew the certificates of 2 of its names"
              action: "They are still valid. weir status and the log say why: docs/https.md."

  # One origin finds a damaged video and cannot copy another; the second moves many videos into its bucket.
  - interval: 5m
    input_series:
      - {series: 'weir_films_read_errors_total{instance="origin1", reason="damaged"}', values: "0x2 1x27"}
      - {series: 'weir_films_read_errors_total{instance="origin2", reason="storage"}', values: "0+1x30"}
      - {series: 'weir_films_uncopied{instance="origin1"}', values: "1x30"}
      - {series: 'weir_films_uncopied{instance="origin2"}', values: "100-1x30"}
    alert_rule_test:
      - alertname: WeirFilmDamaged
        eval_time: 10m
      - alertname: WeirFilmDamaged
        eval_time: 16m
        exp_alerts:
          - exp_labels: {severity: ticket, instance: origin1}
            exp_annotations:
              summary: "origin1 has found damaged or missing files of videos"
              action: "weir status names the videos. Adding one again repairs it."
      - alertname: WeirFilmsNotCopied
        eval_time: 100m
      - alertname: WeirFilmsNotCopied
        eval_time: 140m
        exp_alerts:
          - exp_labels: {severity: ticket, instance: origin1}
            exp_annotations:
              summary: "origin1 cannot copy videos from the other origin, or into its bucket"
              action: "They exist only once. weir status says why."

  # The bucket of an origin is away until its disk is full.
  - interval: 1m
    input_series:
      - {series: 'weir_archive_behind_seconds{instance="origin"}', values: "0+60x40"}
      - {series: 'weir_archive_lost_total{instance="origin"}', values: "0x25 3x15"}
      - {series: 'weir_archive_failures_total{instance="origin", step="checksum"}', values: "0x40"}
    alert_rule_test:
      - alertname: WeirArchiveBehind
        eval_time: 10m
      - alertname: WeirArchiveBehind
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: ticket, instance: origin}
            exp_annotations:
              summary: "origin is more than 15 minutes behind with its uploads to the archive"
              action: "The disk keeps what is not uploaded while it has room. weir status and the log have the error: fix the bucket (store.s3) or the way to it."
      - alertname: WeirArchiveLoses
        eval_time: 20m
      - alertname: WeirArchiveLoses
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: ticket, instance: origin}
            exp_annotations:
              summary: "segments are missing in the archive of origin"
              action: "The disk gave them up before their upload, or the bucket has damaged them. The log names the channel."

  # A bucket that is away for a minute, and later for good.
  - interval: 15s
    input_series:
      - {series: 'weir_bucket_up{instance="origin"}', values: "1x3 0x3 1x7 0x20"}
    alert_rule_test:
      - alertname: WeirBucketFails
        eval_time: 5m
      - alertname: WeirBucketFails
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: page, instance: origin}
            exp_annotations:
              summary: "origin cannot use its bucket"
              action: "Live channels go on. Videos and the archive play only from caches, and the archive falls behind. weir status has the cause; weir check --bucket tries a remedy."

  # The database is away for five minutes.
  - interval: 1m
    input_series:
      - {series: 'weir_database_up{instance="origin"}', values: "0x4 1x5"}
    alert_rule_test:
      - alertname: WeirDatabaseFails
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: page, instance: origin}
            exp_annotations:
              summary: "origin cannot use its database"
              action: "Channels stay on air, but changes are refused and no channel moves if an origin fails. weir status has the cause."
      - alertname: WeirDatabaseFails
        eval_time: 6m

  # A node is dead from minute 5 to 14. Its channels find room until minute 10; then two fit nowhere, also after its return.
  # Origin2 has lost the database, and its view is old.
  - interval: 1m
    input_series:
      - {series: 'weir_database_up{instance="origin1"}', values: "1x40"}
      - {series: 'weir_fleet_nodes{instance="origin1", state="dead"}', values: "0x4 1x9 0x25"}
      - {series: 'weir_fleet_misplaced_channels{instance="origin1"}', values: "0x9 2x19 0x10"}
      - {series: 'weir_database_up{instance="origin2"}', values: "0x40"}
      - {series: 'weir_fleet_nodes{instance="origin2", state="dead"}', values: "2x40"}
      - {series: 'weir_fleet_misplaced_channels{instance="origin2"}', values: "7x40"}
    alert_rule_test:
      - alertname: WeirFleetNodeDead
        eval_time: 6m
      - alertname: WeirFleetNodeDead
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: ticket}
            exp_annotations:
              summary: "1 node(s) of the fleet are dead"
              action: "Their channels have moved if there was room, and less room is left for the next failure. weir fleet status names them: start them, or run weir fleet remove."
      - alertname: WeirFleetNodeDead
        eval_time: 16m
      - alertname: WeirChannelsWithoutNode
        eval_time: 9m
      - alertname: WeirChannelsWithoutNode
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: page}
            exp_annotations:
              summary: "a node of the fleet is dead, and 2 channel(s) have no proper place"
              action: "They are probably off air. weir fleet status says what each one lacks: start the dead node, or add one with the capacity and the labels."
      - alertname: WeirChannelsWithoutNode
        eval_time: 16m
      - alertname: WeirChannelsMisplaced
        eval_time: 24m
      - alertname: WeirChannelsMisplaced
        eval_time: 26m
        exp_alerts:
          - exp_labels: {severity: ticket}
            exp_annotations:
              summary: "2 channel(s) fit nowhere in the fleet, or config files define them differently"
              action: "weir fleet status names each with its reason. Add capacity or labels, or correct the config files."
      - alertname: WeirChannelsMisplaced
        eval_time: 31m

  # A rolling update moves many channels for 20 minutes. From minute 100 on, one channel moves every few minutes.
  - interval: 5m
    input_series:
      - {series: 'weir_fleet_moves_total{instance="origin1"}', values: "0+100x4 400x15 401+1x15"}
      - {series: 'weir_fleet_moves_total{instance="origin2"}', values: "0x36"}
    alert_rule_test:
      - alertname: WeirChannelsKeepMoving
        eval_time: 70m
      - alertname: WeirChannelsKeepMoving
        eval_time: 175m
        exp_alerts:
          - exp_labels: {severity: ticket}
            exp_annotations:
              summary: "channels have kept moving between the nodes of the fleet for an hour"
              action: "Each move is a stall for viewers. The log names the node that comes and goes: fix it, run weir fleet drain, or raise fleet.lease if the database or the network pauses."

  # A foreign store is adopted after five minutes, and its conflicts are settled ten minutes later.
  - interval: 1m
    input_series:
      - {series: 'weir_records_adopted{instance="origin"}', values: "0x4 1x15"}
      - {series: 'weir_records_conflicts{instance="origin"}', values: "0x4 2x9 0x5"}
    alert_rule_test:
      - alertname: WeirStoreNotAdopted
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: page, instance: origin}
            exp_annotations:
              summary: "the store of origin, or that of its peer, is foreign or restored"
              action: "Live channels go on, but changes to videos and channels are refused or not copied. weir status says what weir found: correct store.dir, or run weir store adopt."
      - alertname: WeirStoreNotAdopted
        eval_time: 6m
      - alertname: WeirStoreConflicts
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: ticket, instance: origin}
            exp_annotations:
              summary: "origin keeps 2 change(s) that lost a conflict"
              action: "sudo weir store conflicts lists them. Settle each by sudo weir store restore or sudo weir store discard."
      - alertname: WeirStoreConflicts
        eval_time: 16m

  # The disk of an origin: slow, then full, then well again.
  - interval: 15s
    input_series:
      - {series: 'weir_store_state{instance="origin", state="ok"}', values: "1x8 0x40 1x40"}
      - {series: 'weir_store_state{instance="origin", state="slow"}', values: "0x8 1x20 0x60"}
      - {series: 'weir_store_state{instance="origin", state="full"}', values: "0x29 1x18 0x41"}
      - {series: 'weir_store_state{instance="origin", state="failing"}', values: "0x89"}
      - {series: 'weir_store_lost_total{instance="origin"}', values: "0x40 3x49"}
      - {series: 'weir_store_reads_total{instance="origin", result="ok"}', values: "0+10x89"}
      - {series: 'weir_store_reads_total{instance="origin", result="damaged"}', values: "0x60 1x29"}
      - {series: 'weir_store_reads_total{instance="origin", result="error"}', values: "0x89"}
      - {series: 'weir_store_scrubbed_total{instance="origin", result="damaged"}', values: "0x89"}
      - {series: 'weir_store_scrubbed_total{instance="origin", result="error"}', values: "0x89"}
      - {series: 'weir_origin_warnings{instance="origin", channel="news"}', values: "0x8 2x81"}
      - {series: 'weir_origin_warnings{instance="origin", channel="sport"}', values: "0x89"}
    alert_rule_test:
      - alertname: WeirStoreSlow
        eval_time: 3m
      - alertname: WeirStoreSlow
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: ticket, instance: origin, state: slow}
            exp_annotations:
              summary: "the disk of origin is more than 10 s behind"
              action: "Does something else use it? weir_store_queue_bytes is what waits; at a quarter of store.memory it is given up."
      - alertname: WeirStoreFullOrFailing
        eval_time: 7m
      - alertname: WeirStoreFullOrFailing
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: page, instance: origin, state: full}
            exp_annotations:
              summary: "the disk of origin is full"
              action: "Live goes on; DVR and restarts lose what is published now. weir status has the error: give it room (df, weir vod remove), or replace the disk."
      - alertname: WeirStoreFullOrFailing
        eval_time: 14m
      - alertname: WeirStoreLoses
        eval_time: 9m
      - alertname: WeirStoreLoses
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: ticket, instance: origin}
            exp_annotations:
              summary: "origin gave up segments that the disk did not take in time"
              action: "They are gaps in DVR and after a restart. The disk was slow, full or failing for too long: weir_store_state."
      - alertname: WeirStoreDamaged
        eval_time: 14m
      - alertname: WeirStoreDamaged
        eval_time: 16m
        exp_alerts:
          - exp_labels: {severity: ticket, instance: origin}
            exp_annotations:
              summary: "segments could not be read back from the disk of origin"
              action: "Damaged ones are gaps from then on. The log names channel and number; a disk that does so is to be replaced."
      - alertname: WeirEncoderAdvice
        eval_time: 6m
      - alertname: WeirEncoderAdvice
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: ticket, instance: origin, channel: news}
            exp_annotations:
              summary: "the encoder of channel news had better do something otherwise: 2 warning(s)"
              action: "/debug/streams says what, each with FFmpeg's option; docs/reference/pushing.md explains them."

  # Retention by time is as it should be, for want of room it is not.
  - interval: 1m
    input_series:
      - {series: 'weir_store_removed_bytes_total{instance="origin1", why="time"}', values: "0+1000x60"}
      - {series: 'weir_store_removed_bytes_total{instance="origin1", why="free"}', values: "0x60"}
      - {series: 'weir_store_removed_bytes_total{instance="origin2", why="time"}', values: "0+1000x60"}
      - {series: 'weir_store_removed_bytes_total{instance="origin2", why="total"}', values: "0x10 0+1000x50"}
    alert_rule_test:
      - alertname: WeirStoreShort
        eval_time: 20m
      - alertname: WeirStoreShort
        eval_time: 40m
        exp_alerts:
          - exp_labels: {severity: ticket, instance: origin2, why: total}
            exp_annotations:
              summary: "viewers of origin2 cannot go back as far as dvr says: total"
              action: "total: store.max is too small; free: the disk is, or others fill it (store.keep_free). Give it room, weir vod remove, or say less in channels.*.dvr."

  # The first outage of a node that was well since it began: its counters stood at zero. One that only
  # appears with the outage (edge0) hides it.
  - interval: 15s
    input_series:
      - {series: 'weir_upstream_requests_total{instance="edge0", upstream="o1:8080", outcome="upstream_busy"}', values: "_x7 5x32"}
      - {series: 'weir_upstream_requests_total{instance="edge1", upstream="o1:8080", outcome="upstream_busy"}', values: "0x7 5x32"}
      - {series: 'weir_origin_gaps_total{instance="origin1", channel="news", reason="lost"}', values: "0x7 5x32"}
      - {series: 'weir_edge_playlists_total{instance="edge1", result="behind"}', values: "0x7 1+1x32"}
      - {series: 'weir_cache_disk_faults_total{instance="edge1", kind="write"}', values: "0x7 4x32"}
      - {series: 'weir_cache_disk_reads_total{instance="edge1", outcome="bad"}', values: "0x40"}
      - {series: 'weir_store_reads_total{instance="origin1", result="damaged"}', values: "0x7 1x32"}
      - {series: 'weir_store_scrubbed_total{instance="origin1", result="damaged"}', values: "0x40"}
    promql_expr_test:
      - expr: count by (alertname, instance, channel) (ALERTS{alertstate="firing"})
        eval_time: 3m
        exp_samples:
          - {labels: '{alertname="WeirUpstreamBusy", instance="edge1"}', value: 1}
          - {labels: '{alertname="WeirGaps", channel="news"}', value: 1}
          - {labels: '{alertname="WeirOriginsBehind", instance="edge1"}', value: 1}
          - {labels: '{alertname="WeirStoreDamaged", instance="origin1"}', value: 1}
      - expr: count by (alertname, instance, channel) (ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="WeirOriginsBehind", instance="edge1"}', value: 1}
          - {labels: '{alertname="WeirCacheDiskFails", instance="edge1"}', value: 1}
          - {labels: '{alertname="WeirStoreDamaged", instance="origin1"}', value: 1}

  # A channel whose inputs fail, one that is on its backup, and one whose encoder is too slow.
  - interval: 15s
    input_series:
      - {series: 'weir_encoder_on_air{channel="news"}', values: "1x7 0x32"}
      - {series: 'weir_encoder_on_air{channel="sport"}', values: "1x40"}
      - {series: 'weir_encoder_input{channel="news"}', values: "1x7 0x32"}
      - {series: 'weir_encoder_input{channel="sport"}', values: "1x7 2x32"}
      - {series: 'weir_encoder_speed{channel="sport"}', values: "1x7 0.8x32"}
      - {series: 'weir_encoder_speed{channel="film"}', values: "1x40"}
      - {series: 'weir_encoder_input_faulty{channel="film"}', values: "0x7 1x32"}
      - {series: 'weir_encoder_input_faulty{channel="sport"}', values: "0x31 1 0x7"}
      - {series: 'weir_encoder_dropped_frames_total{channel="film"}', values: "0x7 3x32"}
      - {series: 'weir_encoder_dropped_frames_total{channel="sport"}', values: "0x7 2000x32"}
      - {series: 'weir_encoder_restarts_total{channel="news"}', values: "0x7 0+1x32"}
      - {series: 'weir_encoder_restarts_total{channel="sport"}', values: "0x7 1x32"}
    promql_expr_test:
      - expr: count by (alertname, channel) (ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="WeirChannelOffAir", channel="news"}', value: 1}
          - {labels: '{alertname="WeirChannelOnBackup", channel="sport"}', value: 1}
          - {labels: '{alertname="WeirChannelFaulty", channel="film"}', value: 1}
          - {labels: '{alertname="WeirEncoderDropsFrames", channel="sport"}', value: 1}
          - {labels: '{alertname="WeirEncoderSlow", channel="sport"}', value: 1}
          - {labels: '{alertname="WeirEncoderRestarts", channel="news"}', value: 1}

  # The first output fails from the second minute on, and the second only once.
  - interval: 15s
    input_series:
      - {series: 'weir_output_failing{channel="news", output="1"}', values: "0x4 1x20"}
      - {series: 'weir_output_failing{channel="news", output="2"}', values: "0x17 1x3 0x3"}
    alert_rule_test:
      - {alertname: WeirOutputFails, eval_time: 1m}
      - alertname: WeirOutputFails
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: ticket, channel: news, output: "1"}
            exp_annotations:
              summary: "output 1 of channel news cannot push to its target"
              action: "weir channel show news has the error. Check the target's key, and the network to it."

  # Channels that weir encodes: news has each fault from the second minute on, sport has none.
  - interval: 15s
    input_series:
      - {series: 'weir_encoder_on_air{channel="news"}', values: "1x4 0x20"}
      - {series: 'weir_encoder_on_air{channel="sport"}', values: "1x24"}
      - {series: 'weir_encoder_input{channel="news"}', values: "1x4 2x20"}
      - {series: 'weir_encoder_input{channel="sport"}', values: "1x24"}
      - {series: 'weir_encoder_input_faulty{channel="news"}', values: "0x4 1x20"}
      - {series: 'weir_encoder_input_faulty{channel="sport"}', values: "0x24"}
      - {series: 'weir_encoder_speed{channel="news"}', values: "1x4 0.5x20"}
      - {series: 'weir_encoder_speed{channel="sport"}', values: "0.99x24"}
      - {series: 'weir_encoder_dropped_frames_total{channel="news"}', values: "0x4 50+50x20"}
      - {series: 'weir_encoder_dropped_frames_total{channel="sport"}', values: "0+1x24"}
      - {series: 'weir_encoder_restarts_total{channel="news"}', values: "0x4 1+1x20"}
      - {series: 'weir_encoder_restarts_total{channel="sport"}', values: "0x4 1x20"}
    alert_rule_test:
      - {alertname: WeirChannelOffAir, eval_time: 1m}
      - alertname: WeirChannelOffAir
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: page, channel: news}
            exp_annotations:
              summary: "no input of channel news delivers frames"
              action: "weir channel show news says of each input why. A slate as the last input keeps viewers there."
      - {alertname: WeirChannelOnBackup, eval_time: 1m}
      - alertname: WeirChannelOnBackup
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: ticket, channel: news}
            exp_annotations:
              summary: "channel news shows its input 2"
              action: "Those before it have failed: weir channel show news. It changes back by itself when they are well."
      - {alertname: WeirChannelFaulty, eval_time: 1m}
      - alertname: WeirChannelFaulty
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: page, channel: news}
            exp_annotations:
              summary: "channel news is black, frozen, silent, not live or without video, and has no better input"
              action: "weir channel show news says which. If the programme is meant to be so, raise its black, frozen or silent, or give a radio station ladder: audio."
      - {alertname: WeirEncoderSlow, eval_time: 1m}
      - alertname: WeirEncoderSlow
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: page, channel: news}
            exp_annotations:
              summary: "channel news is published at 500m of real time"
              action: "The source arrives too slowly, or the machine lacks processor: a faster preset, fewer renditions, or weir encode on a machine of its own."
      - {alertname: WeirEncoderDropsFrames, eval_time: 1m}
      - alertname: WeirEncoderDropsFrames
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: ticket, channel: news}
            exp_annotations:
              summary: "the encoder of channel news drops frames"
              action: "It was too slow for a while: a faster preset, fewer renditions, or weir encode on a machine of its own."
      - {alertname: WeirEncoderRestarts, eval_time: 1m}
      - alertname: WeirEncoderRestarts
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: ticket, channel: news}
            exp_annotations:
              summary: "FFmpeg ends again and again for channel news"
              action: "weir channel show news has its last words."

  # The backup of news loses a packet a minute, and sport has no PMT any more. Nothing fires for one bad minute (news),
  # for a glitch every five minutes (film), or for audio that is listed and not sent (film).
  - interval: 1m
    input_series:
      - {series: 'weir_encoder_input_errors_total{instance="origin1", channel="news", input="1", indicator="continuity"}', values: "0x4 5000x15"}
      - {series: 'weir_encoder_input_errors_total{instance="origin1", channel="news", input="2", indicator="continuity"}', values: "0+1x20"}
      - {series: 'weir_encoder_input_errors_total{instance="origin1", channel="sport", input="1", indicator="pmt"}', values: "0+100x20"}
      - {series: 'weir_encoder_input_errors_total{instance="origin1", channel="film", input="1", indicator="continuity"}', values: "0x4 9x4 18x4 27x5"}
      - {series: 'weir_encoder_input_errors_total{instance="origin1", channel="film", input="1", indicator="pid"}', values: "0+12x20"}
    alert_rule_test:
      - {alertname: WeirInputDamaged, eval_time: 9m}
      - alertname: WeirInputDamaged
        eval_time: 16m
        exp_alerts:
          - exp_labels: {severity: ticket, instance: origin1, channel: news, input: "2"}
            exp_annotations:
              summary: "input 2 of channel news keeps losing packets or tables at origin1"
              action: "weir channel show news has its errors. Check the reception, the sender, and the network from there."
          - exp_labels: {severity: ticket, instance: origin1, channel: sport, input: "1"}
            exp_annotations:
              summary: "input 1 of channel sport keeps losing packets or tables at origin1"
              action: "weir channel show sport has its errors. Check the reception, the sender, and the network from there."

  # Players of one channel stall at both edges alike.
  - interval: 15s
    input_series:
      - {series: 'weir_viewers_stalling{instance="edge1", channel="news"}', values: "0x4 20x40"}
      - {series: 'weir_viewers_reporting{instance="edge1", channel="news"}', values: "100x44"}
      - {series: 'weir_viewers_stalling{instance="edge2", channel="news"}', values: "0x4 20x40"}
      - {series: 'weir_viewers_reporting{instance="edge2", channel="news"}', values: "100x44"}
      # Few viewers, a small share, and a single hiccup.
      - {series: 'weir_viewers_stalling{instance="edge1", channel="few"}', values: "9x44"}
      - {series: 'weir_viewers_reporting{instance="edge1", channel="few"}', values: "10x44"}
      - {series: 'weir_viewers_stalling{instance="edge1", channel="large"}', values: "50x44"}
      - {series: 'weir_viewers_reporting{instance="edge1", channel="large"}', values: "1000x44"}
      - {series: 'weir_viewers_stalling{instance="edge2", channel="large"}', values: "50x44"}
      - {series: 'weir_viewers_reporting{instance="edge2", channel="large"}', values: "1000x44"}
      - {series: 'weir_viewers_stalling{instance="edge2", channel="hiccup"}', values: "0x8 90x4 0x30"}
      - {series: 'weir_viewers_reporting{instance="edge2", channel="hiccup"}', values: "100x44"}
    alert_rule_test:
      - {alertname: WeirViewersStall, eval_time: 3m}
      - alertname: WeirViewersStall
        eval_time: 4m
        exp_alerts:
          - exp_labels: {severity: page, channel: news}
            exp_annotations:
              summary: "20% of the players of channel news stall"
              action: "Open the dashboard Quality. At all edges: the channel's encoder or the origin. At one edge: weir cluster drain it. In one network, which the operator's page shows: that provider's route."
      - {alertname: WeirViewersOfOneEdgeStall, eval_time: 10m}

  # Players stall at one edge. Another has a larger share, but of too few.
  - interval: 15s
    input_series:
      - {series: 'weir_viewers_stalling{instance="edge1", channel="news"}', values: "0x4 40x40"}
      - {series: 'weir_viewers_reporting{instance="edge1", channel="news"}', values: "500x44"}
      - {series: 'weir_viewers_stalling{instance="edge2", channel="news"}', values: "5x44"}
      - {series: 'weir_viewers_reporting{instance="edge2", channel="news"}', values: "1000x44"}
      - {series: 'weir_viewers_stalling{instance="edge3", channel="news"}', values: "5x44"}
      - {series: 'weir_viewers_reporting{instance="edge3", channel="news"}', values: "10x44"}
    alert_rule_test:
      - {alertname: WeirViewersOfOneEdgeStall, eval_time: 6m}
      - alertname: WeirViewersOfOneEdgeStall
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: ticket, instance: edge1}
            exp_annotations:
              summary: "8% of the players at edge1 stall, over three times the share at the other edges"
              action: "The dashboard Edge says whether it is full or its upstreams are slow. If neither, look at its uplink; weir cluster drain sends its viewers elsewhere meanwhile."
      - {alertname: WeirViewersStall, eval_time: 7m}

  # Errors of players, and the first viewer who is not counted.
  - interval: 15s
    input_series:
      - {series: 'weir_player_errors_total{instance="edge1", channel="news"}', values: "0+5x48"}
      - {series: 'weir_viewers_reporting{instance="edge1", channel="news"}', values: "200x48"}
      - {series: 'weir_player_errors_total{instance="edge1", channel="large"}', values: "0+5x48"}
      - {series: 'weir_viewers_reporting{instance="edge1", channel="large"}', values: "5000x48"}
      - {series: 'weir_player_errors_total{instance="edge1", channel="few"}', values: "0+0.5x48"}
      - {series: 'weir_viewers_reporting{instance="edge1", channel="few"}', values: "2x48"}
      - {series: 'weir_viewers_uncounted_total{instance="edge1"}', values: "0x8 1x40"}
      - {series: 'weir_viewers_uncounted_total{instance="edge2"}', values: "0x48"}
    alert_rule_test:
      - {alertname: WeirPlayersReportErrors, eval_time: 5m}
      - alertname: WeirPlayersReportErrors
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: ticket, channel: news}
            exp_annotations:
              summary: "players of channel news have reported 100 errors in 5 minutes"
              action: "The operator's page lists the latest codes. Errors of decoding: the encoder, see /debug/streams. Errors of loading: weir_edge_refused_total, and the dashboard Edge."
      - {alertname: WeirViewersUncounted, eval_time: 2m}
      - alertname: WeirViewersUncounted
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: ticket, instance: edge1}
            exp_annotations:
              summary: "edge1 remembers as many viewers as it can, and does not count new ones"
              action: "They are served, but peaks and hours watched are too low. If so many watch, add edges. If not, a client makes up sessions: require tokens with a session, or lower clients.rate."

  # The only video of a scheduled channel is removed after two minutes.
  - interval: 1m
    input_series:
      - {series: 'weir_playout_on_air{instance="origin1", channel="cinema"}', values: "1 1 0x70"}
      - {series: 'weir_playout_skipped_programmes{instance="origin1", channel="cinema"}', values: "0 0 1x70"}
    alert_rule_test:
      - {alertname: WeirScheduleOffAir, eval_time: 2m}
      - alertname: WeirScheduleOffAir
        eval_time: 4m
        exp_alerts:
          - exp_labels: {severity: page, instance: origin1, channel: cinema}
            exp_annotations:
              summary: "scheduled channel cinema airs nothing at origin1"
              action: "weir channel show cinema says why: its programmes are missing, or their disk or bucket is away."
      - {alertname: WeirScheduleSkipsProgrammes, eval_time: 50m}
      - alertname: WeirScheduleSkipsProgrammes
        eval_time: 65m
        exp_alerts:
          - exp_labels: {severity: ticket, instance: origin1, channel: cinema}
            exp_annotations:
              summary: "scheduled channel cinema leaves out 1 programmes at origin1"
              action: "weir channel show cinema names them and the reason: add them, encode them as the others, or take them off the schedule."

  # viewers.dir of edge1 is full for ten minutes; that of edge2 fails once.
  - interval: 1m
    input_series:
      - {series: 'weir_viewers_disk_faults_total{instance="edge1", kind="write"}', values: "0 0+1x10 10x10"}
      - {series: 'weir_viewers_disk_faults_total{instance="edge1", kind="read"}', values: "0x22"}
      - {series: 'weir_viewers_disk_faults_total{instance="edge2", kind="write"}', values: "0 0 1x20"}
    alert_rule_test:
      - {alertname: WeirViewerTotalsDiskFails, eval_time: 4m}
      - alertname: WeirViewerTotalsDiskFails
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: ticket, instance: edge1, kind: write}
            exp_annotations:
              summary: "the disk with the day totals of viewers at edge1 fails: write"
              action: "Peaks, hours and bytes for the bill are in memory and on the other edges. weir viewers --days at this edge has the error: give viewers.dir room or permissions, or replace its disk. If no other edge saves them, keep a copy of weir viewers --days --json before a restart."
      - {alertname: WeirViewerTotalsDiskFails, eval_time: 16m}

  # origin1 misses its peer during a restart, which then catches up in ten minutes. Later the peer is gone for good.
  # origin3 never catches up with videos and channels, and has warnings. origin4 copies many videos.
  - interval: 1m
    input_series:
      - {series: 'weir_origin_peer_up{instance="origin1"}', values: "1 0 1x18 0x10"}
      - {series: 'weir_origin_peer_up{instance="origin3"}', values: "1x30"}
      - {series: 'weir_origin_peer_behind{instance="origin2"}', values: "0 _ 4x9 0x8"}
      - {series: 'weir_origin_peer_behind{instance="origin3"}', values: "0 3x30"}
      - {series: 'weir_origin_peer_behind{instance="origin4"}', values: "0 1x30"}
      - {series: 'weir_films_uncopied{instance="origin3"}', values: "0 5x30"}
      - {series: 'weir_films_uncopied{instance="origin4"}', values: "0 900-1x30"}
      - {series: 'weir_origin_peer_warnings{instance="origin1"}', values: "0 1 1 0x27"}
      - {series: 'weir_origin_peer_warnings{instance="origin3"}', values: "0 2x30"}
    alert_rule_test:
      - {alertname: WeirPeerAway, eval_time: 1m45s}
      - alertname: WeirPeerAway
        eval_time: 25m
        exp_alerts:
          - exp_labels: {severity: ticket, instance: origin1}
            exp_annotations:
              summary: "origin1 does not reach the other origin of its pair"
              action: "It serves alone; weir status and its log say why. Start the other origin. If both report this, the pair is split: check the network, peer.origins and peer.key_file."
      - {alertname: WeirPeerBehind, eval_time: 11m}
      - alertname: WeirPeerBehind
        eval_time: 18m
        exp_alerts:
          - exp_labels: {severity: ticket, instance: origin3}
            exp_annotations:
              summary: "origin3 has been behind its peer for 15 minutes"
              action: "Do not stop the peer: it alone has what weir status lists as behind. If weir_origin_peer_bytes_total grows faster than the channels' bitrates, wait. If not, check the link between the origins, the disk and the log."
      - {alertname: WeirPeerWarnings, eval_time: 2m}
      - alertname: WeirPeerWarnings
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: ticket, instance: origin3}
            exp_annotations:
              summary: "origin3 has 2 warning(s) about its pair"
              action: "weir status names each, such as clocks or configs that differ, or a full disk. Fix them before one origin has to stand in for the other."

  # A pair, where each origin reports every encoder. news loses b, sport one of three, and film never had a standby.
  # news flaps; sport has four failovers, which both origins count.
  - interval: 1m
    input_series:
      - {series: 'weir_origin_encoder_healthy{instance="origin1", channel="news", encoder="a"}', values: "1x20"}
      - {series: 'weir_origin_encoder_healthy{instance="origin2", channel="news", encoder="a"}', values: "1x20"}
      - {series: 'weir_origin_encoder_healthy{instance="origin1", channel="news", encoder="b"}', values: "1x4 0x15"}
      - {series: 'weir_origin_encoder_healthy{instance="origin2", channel="news", encoder="b"}', values: "1x4 0x15"}
      - {series: 'weir_origin_encoder_healthy{instance="origin1", channel="sport", encoder="a"}', values: "1x20"}
      - {series: 'weir_origin_encoder_healthy{instance="origin2", channel="sport", encoder="a"}', values: "1x20"}
      - {series: 'weir_origin_encoder_healthy{instance="origin1", channel="sport", encoder="b"}', values: "1x4 0x15"}
      - {series: 'weir_origin_encoder_healthy{instance="origin2", channel="sport", encoder="b"}', values: "1x4 0x15"}
      - {series: 'weir_origin_encoder_healthy{instance="origin1", channel="sport", encoder="c"}', values: "1x20"}
      - {series: 'weir_origin_encoder_healthy{instance="origin2", channel="sport", encoder="c"}', values: "1x20"}
      - {series: 'weir_origin_encoder_healthy{instance="origin1", channel="film"}', values: "1x20"}
      - {series: 'weir_origin_encoder_healthy{instance="origin2", channel="film"}', values: "1x20"}
      - {series: 'weir_origin_failovers_total{instance="origin1", channel="news"}', values: "0+1x20"}
      - {series: 'weir_origin_failovers_total{instance="origin2", channel="news"}', values: "0+1x20"}
      - {series: 'weir_origin_failovers_total{instance="origin1", channel="sport"}', values: "0 0 1 2 3 4x15"}
      - {series: 'weir_origin_failovers_total{instance="origin2", channel="sport"}', values: "0 0 1 2 3 4x15"}
    alert_rule_test:
      - {alertname: WeirChannelWithoutStandby, eval_time: 6m}
      - alertname: WeirChannelWithoutStandby
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: ticket, channel: news}
            exp_annotations:
              summary: "channel news has no healthy standby encoder left"
              action: "Viewers will see the next failure. weir channel show news has each encoder's fault: restart the encoder, or fix its source."
      - {alertname: WeirEncodersFlap, eval_time: 4m}
      - alertname: WeirEncodersFlap
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: ticket, channel: news}
            exp_annotations:
              summary: "channel news changes its encoder again and again"
              action: "Each change repeats or skips some video. weir channel show news and the log say why. Pin the steady encoder with weir channel switch, or raise return_after."

  # A pair publishes everything twice: two gaps and two long parts in five minutes stay below the thresholds.
  - interval: 1m
    input_series:
      - {series: 'weir_origin_gaps_total{instance="origin1", channel="news", reason="lost"}', values: "0+0.4x20"}
      - {series: 'weir_origin_gaps_total{instance="origin2", channel="news", reason="lost"}', values: "0+0.4x20"}
      - {series: 'weir_origin_parts_too_long_total{instance="origin1", channel="news"}', values: "0+0.4x20"}
      - {series: 'weir_origin_parts_too_long_total{instance="origin2", channel="news"}', values: "0+0.4x20"}
    alert_rule_test:
      - {alertname: WeirGaps, eval_time: 15m}
      - {alertname: WeirPartsTooLong, eval_time: 15m}

  # weir's encoder a loses its video, then its input. Nobody is woken while b stands in; then b fails too.
  - interval: 1m
    input_series:
      - {series: 'weir_encoder_input_faulty{channel="news"}', values: "1x20"}
      - {series: 'weir_encoder_on_air{channel="news"}', values: "1x2 0x17"}
      - {series: 'weir_origin_encoder_healthy{instance="origin1", channel="news", encoder="a"}', values: "0x20"}
      - {series: 'weir_origin_encoder_healthy{instance="origin1", channel="news", encoder="b"}', values: "1x9 0x10"}
    alert_rule_test:
      - {alertname: WeirChannelFaulty, eval_time: 9m}
      - {alertname: WeirChannelOffAir, eval_time: 9m}
      - alertname: WeirChannelFaulty
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: page, channel: news}
            exp_annotations:
              summary: "channel news is black, frozen, silent, not live or without video, and has no better input"
              action: "weir channel show news says which. If the programme is meant to be so, raise its black, frozen or silent, or give a radio station ladder: audio."
      - alertname: WeirChannelOffAir
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: page, channel: news}
            exp_annotations:
              summary: "no input of channel news delivers frames"
              action: "weir channel show news says of each input why. A slate as the last input keeps viewers there."

  # The guide ends at 6:05 and is not renewed; an origin without one is left alone. A recording fails.
  - interval: 1m
    input_series:
      - {series: 'weir_catalog_guide_end_timestamp_seconds{instance="origin1"}', values: "21900x20"}
      - {series: 'weir_catalog_guide_end_timestamp_seconds{instance="origin2"}', values: "0x20"}
      - {series: 'weir_catalog_recordings{instance="origin1", state="pending"}', values: "1x9 0x10"}
      - {series: 'weir_catalog_recordings{instance="origin1", state="failed"}', values: "0x9 1x10"}
    alert_rule_test:
      - {alertname: WeirGuideRunsOut, eval_time: 12m}
      - {alertname: WeirRecordingFailed, eval_time: 8m}
      - alertname: WeirGuideRunsOut
        eval_time: 18m
        exp_alerts:
          - exp_labels: {severity: ticket, instance: origin1}
            exp_annotations:
              summary: "the programme guide of origin1 ends within six hours"
              action: "Renew the sources of catalog.guide. If one is broken, weir status says why."
      - alertname: WeirRecordingFailed
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: ticket, instance: origin1, state: failed}
            exp_annotations:
              summary: "origin1 could not record a programme"
              action: "weir vod recordings says why. Record it again while the channel keeps it, or cancel it."

  - name: content keys
    interval: 1m
    input_series:
      - {series: 'weir_origin_key_server_failing_titles{instance="origin1"}', values: "0x4 1x10"}
      - {series: 'weir_origin_key_secret_failing{instance="origin1"}', values: "0x4 1x10"}
    alert_rule_test:
      - {alertname: WeirKeyServerFails, eval_time: 4m}
      - alertname: WeirKeyServerFails
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: page, instance: origin1}
            exp_annotations:
              summary: "the key server fails for 1 title(s) of origin1"
              action: "Channels keep their last key, and titles that never had one are not served. weir status names the title, the key and the fault: check drm.key_server, and ask the vendor."
      - {alertname: WeirKeySecretFails, eval_time: 4m}
      - alertname: WeirKeySecretFails
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: page, instance: origin1}
            exp_annotations:
              summary: "origin1 lacks the secret of its content keys"
              action: "Encrypted titles are not served, at the latest after a restart. weir status names the file: copy it from a backup or another origin."

  - name: a channel that cannot be encrypted
    interval: 1m
    input_series:
      - {series: 'weir_origin_unencryptable_channels{instance="origin1"}', values: "0x4 1x10"}
    alert_rule_test:
      - {alertname: WeirChannelCannotBeEncrypted, eval_time: 4m}
      - alertname: WeirChannelCannotBeEncrypted
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: page, instance: origin1}
            exp_annotations:
              summary: "origin1 does not serve 1 channel(s) that it cannot encrypt"
              action: "weir status names the channel and the cause. Choose encryption: aes-128, or let weir encode the channel."

  - name: a file that does not become a video
    interval: 1m
    input_series:
      - {series: 'weir_vod_jobs_total{instance="origin", result="done"}', values: "0+1x20"}
      - {series: 'weir_vod_jobs_total{instance="origin", result="failed"}', values: "0x10 1x10"}
    alert_rule_test:
      - alertname: WeirFilmNotAdded
        eval_time: 9m
      - alertname: WeirFilmNotAdded
        eval_time: 13m
        exp_alerts:
          - exp_labels: {severity: ticket, instance: origin}
            exp_annotations:
              summary: "a file did not become a video on origin"
              action: "weir vod jobs and the log name the file and the step. A video that it was to replace still plays."

  # All nodes that see a difference raise one alert, and a rolling reload raises none.
  - interval: 1m
    input_series:
      - {series: 'weir_node_difference{instance="edge1", key="tokens.keys"}', values: "1x5"}
      - {series: 'weir_node_difference{instance="edge2", key="tokens.keys"}', values: "1x5"}
      - {series: 'weir_node_difference{instance="edge1", key="player.serve"}', values: "0 0 1 1 0"}
    alert_rule_test:
      - alertname: WeirNodesDiffer
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: ticket, key: tokens.keys}
            exp_annotations:
              summary: "Nodes differ in tokens.keys, so viewers may fail on some of them"
              action: "weir status names the nodes. Make the key the same on all, or list it in admin.may_differ."

  # Each cause has one of these three alerts, which ends with it.
  - interval: 1m
    input_series:
      - {series: 'weir_node_recent_losses{instance="tv", cause="store_memory", key="origin.store.memory"}', values: "0 60x4 0"}
      - {series: 'weir_node_limit_near{instance="tv", cause="store_memory", key="origin.store.memory"}', values: "1x5 0"}
      - {series: 'weir_node_recent_losses{instance="tv", cause="client_rate", key="edge.clients.rate"}', values: "0 900x4 0"}
      - {series: 'weir_node_limit_near{instance="tv", cause="open_files"}', values: "1x5 0"}
    alert_rule_test:
      - alertname: WeirRefusesOrLosesMuch
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: page, instance: tv, cause: store_memory, key: origin.store.memory}
            exp_annotations:
              summary: "tv had 60 refusals or losses in 5 min: store_memory"
              action: "weir status says what to do. The config key is origin.store.memory."
      - alertname: WeirRefusesOrLosesMuch
        eval_time: 6m
      - alertname: WeirRefusesOrLoses
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: ticket, instance: tv, cause: client_rate, key: edge.clients.rate}
            exp_annotations:
              summary: "tv had 900 refusals or losses in 5 min: client_rate"
              action: "weir status says what to do. The config key is edge.clients.rate."
      - alertname: WeirRefusesOrLoses
        eval_time: 6m
      - alertname: WeirLimitIsNear
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: ticket, instance: tv, cause: open_files}
            exp_annotations:
              summary: "tv is close to a limit: open_files"
              action: "weir status says what to do."
      - alertname: WeirLimitIsNear
        eval_time: 6m

  # One alert covers all edges, and a first check that takes a moment raises none.
  - interval: 1m
    input_series:
      - {series: 'weir_cdn_usable{instance="edge1", cdn="main"}', values: "1 0x7 1"}
      - {series: 'weir_cdn_usable{instance="edge2", cdn="main"}', values: "1 0x7 1"}
      - {series: 'weir_cdn_usable{instance="edge3", cdn="main"}', values: "1x9"}
      - {series: 'weir_cdn_usable{instance="edge1", cdn="new"}', values: "_x5 0 0 0 1"}
    alert_rule_test:
      - alertname: WeirCDNNotUsable
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: ticket, cdn: main}
            exp_annotations:
              summary: "CDN main is not usable for 2 of the edges"
              action: "The reason is in weir status and on the operator's page. weir cdn check names the setting that is wrong. Meanwhile its viewers go to the next CDN or to the edges."
      - alertname: WeirCDNNotUsable
        eval_time: 9m

  # The edges' totals are not added, a CDN without a limit is never near it, and a new month ends the alert.
  - interval: 1m
    input_series:
      - {series: 'weir_cdn_month_bytes{instance="edge1", cdn="main"}', values: "790 850 0"}
      - {series: 'weir_cdn_month_bytes{instance="edge2", cdn="main"}', values: "790 850 0"}
      - {series: 'weir_cdn_monthly_limit_bytes{instance="edge1", cdn="main"}', values: "1000x2"}
      - {series: 'weir_cdn_monthly_limit_bytes{instance="edge2", cdn="main"}', values: "1000x2"}
      - {series: 'weir_cdn_month_bytes{instance="edge1", cdn="free"}', values: "5000x2"}
      - {series: 'weir_cdn_monthly_limit_bytes{instance="edge1", cdn="free"}', values: "0x2"}
    alert_rule_test:
      - alertname: WeirCDNNearMonthlyLimit
        eval_time: 0m
      - alertname: WeirCDNNearMonthlyLimit
        eval_time: 1m
        exp_alerts:
          - exp_labels: {severity: ticket, cdn: main}
            exp_annotations:
              summary: "CDN main has sent about 85% of its monthly limit"
              action: "At 100 % an overflow CDN gets no further viewers, and full edges lower the quality or refuse viewers. Compare the estimate with the CDN's bill, and raise monthly_limit or add edges."
      - alertname: WeirCDNNearMonthlyLimit
        eval_time: 2m

  # It is enough that one edge has seen it.
  - interval: 1m
    input_series:
      - {series: 'weir_cdn_shares_private{instance="edge1"}', values: "0 1 0"}
      - {series: 'weir_cdn_shares_private{instance="edge2"}', values: "0x2"}
    alert_rule_test:
      - alertname: WeirCDNSharesPrivateResponses
        eval_time: 1m
        exp_alerts:
          - exp_labels: {severity: page}
            exp_annotations:
              summary: "the CDN at public_url shares private responses between viewers"
              action: "One viewer may receive the lists or the password of another. Turn that CDN's caching off, or correct the setting that weir cdn check names, and then purge it: docs/cdn.md."
      - alertname: WeirCDNSharesPrivateResponses
        eval_time: 2m
