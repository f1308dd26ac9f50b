# What wakes an operator, and what waits for the morning. docs/reference/metrics.md says what
# to do; alerts_test.yml shows each rule firing. Alerts on the objectives are in rules.yml.
#
# After a change to a rule or a dashboard:
#   make check               promtool runs alerts_test.yml and rules_test.yml
#   go test ./node  fresh nodes have every selected series; every rule has a test, every alert an action
#   make test-deploy         every panel's query returns data from a real Prometheus; no test runs Grafana
groups:
  - name: weir
    rules:
      - alert: WeirNodeDown
        expr: up{job=~"weir-.+"} == 0
        for: 30s
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          action: "Is the process up, does its admin listener listen where Prometheus scrapes?"

      # A client that exceeds its own limit must not be able to wake an operator. A cache's disk fails no viewer.
      - alert: WeirRefusesOrLosesMuch
        expr: weir_node_recent_losses{cause!~"client_.+|cache_disk_.+"} >= 20
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} had {{ $value }} refusals or losses in 5 min: {{ $labels.cause }}"
          action: "weir status says what to do.{{ with $labels.key }} The config key is {{ . }}.{{ end }}"

      - alert: WeirRefusesOrLoses
        expr: weir_node_recent_losses > 0 unless weir_node_recent_losses{cause!~"client_.+|cache_disk_.+"} >= 20
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} had {{ $value }} refusals or losses in 5 min: {{ $labels.cause }}"
          action: "weir status says what to do.{{ with $labels.key }} The config key is {{ . }}.{{ end }}"

      - alert: WeirLimitIsNear
        expr: weir_node_limit_near == 1 unless weir_node_recent_losses > 0
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} is close to a limit: {{ $labels.cause }}"
          action: "weir status says what to do.{{ with $labels.key }} The config key is {{ . }}.{{ end }}"

      - alert: WeirNodesDiffer
        expr: max by (key) (weir_node_difference) == 1
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: "Nodes differ in {{ $labels.key }}, so viewers may fail on some of them"
          action: "weir status names the nodes. Make the key the same on all, or list it in admin.may_differ."

      - alert: WeirNoOrigin
        expr: weir_edge_origins_up == 0
        for: 15s
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} reaches no origin"
          action: "Its log names each origin and why. Viewers see what is cached, for a few seconds more."

      - alert: WeirOriginDown
        expr: max_over_time(weir_edge_origin_up[1m]) == 0
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} finds origin {{ $labels.origin }} down"
          action: "Others serve for it, and there is one less to fail. The edge's log says why: it cannot be reached, is silent, or its probe fails (fetch.probe)."

      - alert: WeirUpstreamBusy
        expr: sum by (instance, upstream) (increase(weir_upstream_requests_total{outcome="upstream_busy"}[5m])) > 0
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} has no free connection to {{ $labels.upstream }}"
          action: "It hangs, and requests gather: weir_upstream_in_flight. If it is well and there are that many channels, raise fetch.connections."

      - alert: WeirChannelStandsStill
        expr: time() - weir_origin_last_publish_timestamp_seconds > 30
        for: 15s
        labels: {severity: page}
        annotations:
          summary: "channel {{ $labels.channel }} has published nothing at {{ $labels.instance }} for half a minute"
          action: "Is the encoder up? If it is, it may be refused and not know: weir_origin_refusals_total, and the origin's log."

      - alert: WeirScheduleOffAir
        expr: weir_playout_on_air == 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "scheduled channel {{ $labels.channel }} airs nothing at {{ $labels.instance }}"
          action: "weir channel show {{ $labels.channel }} says why: its programmes are missing, or their disk or bucket is away."

      - alert: WeirScheduleSkipsProgrammes
        expr: weir_playout_skipped_programmes > 0
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: "scheduled channel {{ $labels.channel }} leaves out {{ $value }} programmes at {{ $labels.instance }}"
          action: "weir channel show {{ $labels.channel }} names them and the reason: add them, encode them as the others, or take them off the schedule."

      - alert: WeirPushToEndedChannel
        expr: sum by (instance, reason) (increase(weir_origin_refusals_total{reason=~"channel_ended|channel_removed"}[5m])) > 10
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "an encoder pushes to a channel that an operator closed at {{ $labels.instance }}: {{ $labels.reason }}"
          action: "FFmpeg does not notice: stop it, or weir channel resume. The origin's log names channel and encoder."

      - alert: WeirCertificateExpires
        expr: weir_tls_certificate_expiry_seconds - time() < 10 * 86400
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: "the certificate of {{ $labels.name }} at {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          action: "Is it being renewed? If it is, weir may not be able to read it: weir_tls_certificate_changes_total, and the log."

      - alert: WeirCertificateMissing
        expr: weir_acme_names{state="missing"} > 0
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} has no valid certificate for {{ $value }} of its names"
          action: "Viewers cannot use HTTPS there. weir status and the log say why: docs/https.md."

      - alert: WeirCertificateNotRenewed
        expr: weir_acme_names{state="renewing"} > 0
        for: 6h
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} cannot renew the certificates of {{ $value }} of its names"
          action: "They are still valid. weir status and the log say why: docs/https.md."

      # Both origins of a pair count each gap and part, so a sum would count them twice.
      - alert: WeirGaps
        expr: max by (channel, reason) (increase(weir_origin_gaps_total[5m])) > 3
        labels: {severity: ticket}
        annotations:
          summary: "channel {{ $labels.channel }} has gaps: {{ $labels.reason }}"
          action: "Uploads that are cut or late: the encoder's network, or an encoder that cannot keep up."

      - alert: WeirPartsTooLong
        expr: max by (channel) (increase(weir_origin_parts_too_long_total[5m])) > 3
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "channel {{ $labels.channel }} has parts that last longer than the playlist states"
          action: "Their buffers run dry. Make the encoder's chunks shorter (-frag_duration), or set part_target to the longest of them."

      - alert: WeirPartsLate
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(weir_origin_part_delay_seconds_bucket[5m]))) > 0.1
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} publishes parts {{ $value | humanizeDuration }} after they came"
          action: "It has not enough CPU: /debug/pprof. Longer parts (part_target) cost less."

      - alert: WeirEncoderAdvice
        expr: weir_origin_warnings > 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "the encoder of channel {{ $labels.channel }} had better do something otherwise: {{ $value }} warning(s)"
          action: "/debug/streams says what, each with FFmpeg's option; docs/reference/pushing.md explains them."

      - alert: WeirPeerAway
        expr: weir_origin_peer_up == 0
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} does not reach the other origin of its pair"
          action: "It serves alone; weir status and its log say why. Start the other origin. If both report this, the pair is split: check the network, peer.origins and peer.key_file."

      # A new origin copies the whole DVR, which takes a while. Videos can take hours: where they are all that it
      # lacks, WeirPeerWarnings and WeirFilmsNotCopied report a copy that fails.
      - alert: WeirPeerBehind
        expr: weir_origin_peer_behind > 0 unless (weir_origin_peer_behind == 1 and weir_films_uncopied > 0)
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} has been behind its peer for 15 minutes"
          action: "Do not stop the peer: it alone has what weir status lists as behind. If weir_origin_peer_bytes_total grows faster than the channels' bitrates, wait. If not, check the link between the origins, the disk and the log."

      - alert: WeirPeerWarnings
        expr: weir_origin_peer_warnings > 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value }} warning(s) about its pair"
          action: "weir status names each, such as clocks or configs that differ, or a full disk. Fix them before one origin has to stand in for the other."

      # An encoder counts once, however many origins it pushes to. Origins forget an encoder an hour after its last
      # push, which ends this alert, unless channels.*.encoders names it.
      - alert: WeirChannelWithoutStandby
        expr: |
          sum by (channel) (max by (channel, encoder) (weir_origin_encoder_healthy)) < 2
            and count by (channel) (max by (channel, encoder) (weir_origin_encoder_healthy)) > 1
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: "channel {{ $labels.channel }} has no healthy standby encoder left"
          action: "Viewers will see the next failure. weir channel show {{ $labels.channel }} has each encoder's fault: restart the encoder, or fix its source."

      - alert: WeirEncodersFlap
        expr: max by (channel) (increase(weir_origin_failovers_total[15m])) > 5
        labels: {severity: ticket}
        annotations:
          summary: "channel {{ $labels.channel }} changes its encoder again and again"
          action: "Each change repeats or skips some video. weir channel show {{ $labels.channel }} and the log say why. Pin the steady encoder with weir channel switch, or raise return_after."

      - alert: WeirStoreFullOrFailing
        expr: weir_store_state{state=~"full|failing"} == 1
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "the disk of {{ $labels.instance }} is {{ $labels.state }}"
          action: "Live goes on; DVR and restarts lose what is published now. weir status has the error: give it room (df, weir vod remove), or replace the disk."

      - alert: WeirGuideRunsOut
        expr: (weir_catalog_guide_end_timestamp_seconds > 0) - time() < 6 * 3600
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "the programme guide of {{ $labels.instance }} ends within six hours"
          action: "Renew the sources of catalog.guide. If one is broken, weir status says why."

      - alert: WeirRecordingFailed
        expr: weir_catalog_recordings{state="failed"} > 0
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} could not record a programme"
          action: "weir vod recordings says why. Record it again while the channel keeps it, or cancel it."

      - alert: WeirStoreSlow
        expr: weir_store_state{state="slow"} == 1
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: "the disk of {{ $labels.instance }} is more than 10 s behind"
          action: "Does something else use it? weir_store_queue_bytes is what waits; at a quarter of store.memory it is given up."

      - alert: WeirBucketFails
        expr: weir_bucket_up == 0
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} cannot use its bucket"
          action: "Live channels go on. Videos and the archive play only from caches, and the archive falls behind. weir status has the cause; weir check --bucket tries a remedy."

      - alert: WeirDatabaseFails
        expr: weir_database_up == 0
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} cannot use its database"
          action: "Channels stay on air, but changes are refused and no channel moves if an origin fails. weir status has the cause."

      # A node without the database knows only what it saw last, so these rules leave it out.
      - alert: WeirFleetNodeDead
        expr: max(weir_fleet_nodes{state="dead"} and on (instance) weir_database_up == 1) > 0
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $value }} node(s) of the fleet are dead"
          action: "Their channels have moved if there was room, and less room is left for the next failure. weir fleet status names them: start them, or run weir fleet remove."

      # No origin has such a channel, so WeirChannelStandsStill cannot see it.
      - alert: WeirChannelsWithoutNode
        expr: |
          max(weir_fleet_misplaced_channels and on (instance) weir_database_up == 1) > 0
            and max(weir_fleet_nodes{state="dead"} and on (instance) weir_database_up == 1) > 0
        for: 30s
        labels: {severity: page}
        annotations:
          summary: "a node of the fleet is dead, and {{ $value }} channel(s) have no proper place"
          action: "They are probably off air. weir fleet status says what each one lacks: start the dead node, or add one with the capacity and the labels."

      # Config files differ for some minutes during a rolling update.
      - alert: WeirChannelsMisplaced
        expr: max(weir_fleet_misplaced_channels and on (instance) weir_database_up == 1) > 0
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $value }} channel(s) fit nowhere in the fleet, or config files define them differently"
          action: "weir fleet status names each with its reason. Add capacity or labels, or correct the config files."

      # A failure or a rolling update is over before this fires.
      - alert: WeirChannelsKeepMoving
        expr: sum(increase(weir_fleet_moves_total[10m])) > 0
        for: 1h
        labels: {severity: ticket}
        annotations:
          summary: "channels have kept moving between the nodes of the fleet for an hour"
          action: "Each move is a stall for viewers. The log names the node that comes and goes: fix it, run weir fleet drain, or raise fleet.lease if the database or the network pauses."

      - alert: WeirKeyServerFails
        expr: weir_origin_key_server_failing_titles > 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "the key server fails for {{ $value }} title(s) of {{ $labels.instance }}"
          action: "Channels keep their last key, and titles that never had one are not served. weir status names the title, the key and the fault: check drm.key_server, and ask the vendor."

      - alert: WeirKeySecretFails
        expr: weir_origin_key_secret_failing == 1
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} lacks the secret of its content keys"
          action: "Encrypted titles are not served, at the latest after a restart. weir status names the file: copy it from a backup or another origin."

      - alert: WeirChannelCannotBeEncrypted
        expr: weir_origin_unencryptable_channels > 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} does not serve {{ $value }} channel(s) that it cannot encrypt"
          action: "weir status names the channel and the cause. Choose encryption: aes-128, or let weir encode the channel."

      - alert: WeirStoreNotAdopted
        expr: weir_records_adopted == 0
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "the store of {{ $labels.instance }}, or that of its peer, is foreign or restored"
          action: "Live channels go on, but changes to videos and channels are refused or not copied. weir status says what weir found: correct store.dir, or run weir store adopt."

      - alert: WeirStoreConflicts
        expr: weir_records_conflicts > 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} keeps {{ $value }} change(s) that lost a conflict"
          action: "sudo weir store conflicts lists them. Settle each by sudo weir store restore or sudo weir store discard."

      - alert: WeirStoreLoses
        expr: increase(weir_store_lost_total[5m]) > 0
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} gave up segments that the disk did not take in time"
          action: "They are gaps in DVR and after a restart. The disk was slow, full or failing for too long: weir_store_state."

      - alert: WeirStoreShort
        expr: sum by (instance, why) (increase(weir_store_removed_bytes_total{why=~"total|free"}[15m])) > 0
        for: 15m
        labels: {severity: ticket}
        annotations:
          summary: "viewers of {{ $labels.instance }} cannot go back as far as dvr says: {{ $labels.why }}"
          action: "total: store.max is too small; free: the disk is, or others fill it (store.keep_free). Give it room, weir vod remove, or say less in channels.*.dvr."

      - alert: WeirArchiveBehind
        expr: weir_archive_behind_seconds > 900
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} is more than 15 minutes behind with its uploads to the archive"
          action: "The disk keeps what is not uploaded while it has room. weir status and the log have the error: fix the bucket (store.s3) or the way to it."

      - alert: WeirArchiveLoses
        expr: |
          sum by (instance) (increase(weir_archive_lost_total[15m]))
            + sum by (instance) (increase(weir_archive_failures_total{step="checksum"}[15m])) > 0
        labels: {severity: ticket}
        annotations:
          summary: "segments are missing in the archive of {{ $labels.instance }}"
          action: "The disk gave them up before their upload, or the bucket has damaged them. The log names the channel."

      - alert: WeirFilmNotAdded
        expr: sum by (instance) (increase(weir_vod_jobs_total{result=~"failed|refused"}[15m])) > 0
        labels: {severity: ticket}
        annotations:
          summary: "a file did not become a video on {{ $labels.instance }}"
          action: "weir vod jobs and the log name the file and the step. A video that it was to replace still plays."

      - alert: WeirFilmDamaged
        expr: sum by (instance) (increase(weir_films_read_errors_total{reason="damaged"}[15m])) > 0
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} has found damaged or missing files of videos"
          action: "weir status names the videos. Adding one again repairs it."

      - alert: WeirFilmsNotCopied
        expr: weir_films_uncopied > 0 and delta(weir_films_uncopied[1h]) >= 0
        for: 2h
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} cannot copy videos from the other origin, or into its bucket"
          action: "They exist only once. weir status says why."

      - alert: WeirStoreDamaged
        expr: |
          sum by (instance) (increase(weir_store_reads_total{result=~"damaged|error"}[15m]))
            + sum by (instance) (increase(weir_store_scrubbed_total{result=~"damaged|error"}[15m])) > 0
        labels: {severity: ticket}
        annotations:
          summary: "segments could not be read back from the disk of {{ $labels.instance }}"
          action: "Damaged ones are gaps from then on. The log names channel and number; a disk that does so is to be replaced."

      # Without those who waited for an encoder that stalls: WeirChannelStandsStill reports it.
      - alert: WeirViewersGetErrors
        expr: |
          (
            sum by (instance) (rate(weir_http_requests_total{listener=~"viewers.*", code_class="5xx"}[1m]))
              - sum by (instance) (rate(weir_origin_stalled_total[1m]) or rate(weir_edge_stalled_total[1m]))
            or sum by (instance) (rate(weir_http_requests_total{listener=~"viewers.*", code_class="5xx"}[1m]))
          )
            > 0.01 * sum by (instance) (rate(weir_http_requests_total{listener=~"viewers.*"}[1m]))
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "more than 1 % of the answers of {{ $labels.instance }} are server errors"
          action: "weir_edge_upstream_requests_total says who fails behind it."

      - alert: WeirOriginsBehind
        expr: sum by (instance) (rate(weir_edge_playlists_total{result="behind"}[1m])) > 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "every origin of {{ $labels.instance }} is behind what viewers were shown"
          action: "Viewers get 503 until one catches up. Compare the origins' playlists, and /debug/playlists of the edge: an encoder, a mirror or a clock stalls."

      - alert: WeirCacheDiskFails
        expr: sum by (instance) (increase(weir_cache_disk_faults_total[10m])) + sum by (instance) (increase(weir_cache_disk_reads_total{outcome="bad"}[10m])) > 3
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "the cache's disk of {{ $labels.instance }} fails"
          action: "Viewers lose depth only, and origins get more requests. weir_cache_disk_faults_total says how it fails; replace the disk, or clear cache.disk.dir while the edge is down."

      - alert: WeirSheds
        expr: sum by (instance) (rate(weir_edge_shed_total{priority=~"joining|live|playing"}[1m])) > 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} has no room and refuses viewers"
          action: "weir_edge_load_ratio says what ran out. Add edges, or send viewers to others; those who watch already are served before those who come."

      - alert: WeirClientsRefused
        expr: |
          sum by (instance) (
            rate(weir_edge_refused_total{reason=~"rate_.+"}[5m])
            or rate(weir_http_connections_refused_total{listener=~"viewers.*", reason="address"}[5m])) > 10
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} holds clients to their limits"
          action: "The log names addresses. One or few: a client floods, nothing is to be done. Many, or a carrier's: raise limits in clients, or add to clients.exempt."

      - alert: WeirConnectionsRefused
        expr: sum by (instance, listener, reason) (rate(weir_http_connections_refused_total{reason=~"full|files"}[1m])) > 1
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.instance }} has no room for more connections ({{ $labels.listener }}, {{ $labels.reason }})"
          action: "files: raise the limit of open files (LimitNOFILE, ulimit -n). full: raise limits.connections, or ingest.connections for publishers, or add edges."

      - alert: WeirLogLost
        expr: increase(weir_log_lines_lost_total[10m]) > 0
        labels: {severity: ticket}
        annotations:
          summary: "no process reads the log of {{ $labels.instance }}, or its disk is full"
          action: "Viewers notice nothing, and you would not see why if they did. Restart the log's reader; the node too if its pipe is closed for good."

      - alert: WeirReloadRefused
        expr: increase(weir_node_reloads_total{result="refused"}[15m]) > 0
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} refused its new config"
          action: "The log says file, line and key; the old config runs on. weir check reports it before the reload."

      - alert: WeirPanic
        expr: |
          increase(weir_http_panics_total[10m]) > 0
            or increase(weir_cache_fill_errors_total{reason="panic"}[10m]) > 0
        labels: {severity: ticket}
        annotations:
          summary: "a panic was caught at {{ $labels.instance }}"
          action: "A bug: report it with the stack from the log. The node goes on."

      - alert: WeirClusterDisagrees
        expr: |
          max by (job) (weir_cluster_members{state="alive"})
            - min by (job) (weir_cluster_members{state="alive"}) > 0
        for: 1m
        labels: {severity: ticket}
        annotations:
          summary: "edges see different members"
          action: "Compare /debug/cluster of each; a partition, or UDP blocked on the gossip port. It costs origin requests, not viewers."

      - alert: WeirPeersRefused
        expr: sum by (instance, reason) (rate(weir_cluster_verify_failures_total[5m])) > 0.1
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} refuses peers: {{ $labels.reason }}"
          action: "Another cluster secret, a clock that is off, or a client that should not reach the peer port."

      - alert: WeirTokensRefused
        expr: |
          sum by (instance) (rate(weir_edge_refused_total{reason=~"token_.+"}[5m]))
            > 0.2 * sum by (instance) (rate(weir_edge_requests_total[5m]))
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "a fifth of the requests at {{ $labels.instance }} is refused for their tokens"
          action: "weir_edge_refused_total says why: expired (clocks, too short), or a key that was not rolled out."

      - alert: WeirCacheTooSmall
        expr: |
          sum by (instance) (rate(weir_cache_requests_total{class="segment", outcome=~"hit|joined"}[5m]))
            < 0.8 * sum by (instance) (rate(weir_cache_requests_total{class="segment"}[5m]))
          and sum by (instance) (rate(weir_cache_evictions_total[5m])) > 1
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} makes room all the time, and misses"
          action: "Raise cache.memory."

      # While a named encoder is healthy viewers see that one, and WeirChannelWithoutStandby reports the other.
      - alert: WeirChannelOffAir
        expr: weir_encoder_on_air == 0 unless on (channel) weir_origin_encoder_healthy{encoder!=""} == 1
        for: 15s
        labels: {severity: page}
        annotations:
          summary: "no input of channel {{ $labels.channel }} delivers frames"
          action: "weir channel show {{ $labels.channel }} says of each input why. A slate as the last input keeps viewers there."

      - alert: WeirChannelOnBackup
        expr: weir_encoder_input > 1
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: "channel {{ $labels.channel }} shows its input {{ $value }}"
          action: "Those before it have failed: weir channel show {{ $labels.channel }}. It changes back by itself when they are well."

      - alert: WeirChannelFaulty
        expr: weir_encoder_input_faulty == 1 unless on (channel) weir_origin_encoder_healthy{encoder!=""} == 1
        for: 30s
        labels: {severity: page}
        annotations:
          summary: "channel {{ $labels.channel }} is black, frozen, silent, not live or without video, and has no better input"
          action: "weir channel show {{ $labels.channel }} says which. If the programme is meant to be so, raise its black, frozen or silent, or give a radio station ladder: audio."

      # One glitch has left the window long before this fires. Broadcasters list audio that they send only at times (pid).
      - alert: WeirInputDamaged
        expr: sum by (instance, channel, input) (increase(weir_encoder_input_errors_total{indicator!="pid"}[2m])) > 0
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "input {{ $labels.input }} of channel {{ $labels.channel }} keeps losing packets or tables at {{ $labels.instance }}"
          action: "weir channel show {{ $labels.channel }} has its errors. Check the reception, the sender, and the network from there."

      - alert: WeirOutputFails
        expr: weir_output_failing == 1
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: "output {{ $labels.output }} of channel {{ $labels.channel }} cannot push to its target"
          action: "weir channel show {{ $labels.channel }} has the error. Check the target's key, and the network to it."

      - alert: WeirEncoderDropsFrames
        expr: increase(weir_encoder_dropped_frames_total[10m]) > 100
        labels: {severity: ticket}
        annotations:
          summary: "the encoder of channel {{ $labels.channel }} drops frames"
          action: "It was too slow for a while: a faster preset, fewer renditions, or weir encode on a machine of its own."

      - alert: WeirEncoderSlow
        expr: avg_over_time(weir_encoder_speed[2m]) < 0.97
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "channel {{ $labels.channel }} is published at {{ $value | humanize }} of real time"
          action: "The source arrives too slowly, or the machine lacks processor: a faster preset, fewer renditions, or weir encode on a machine of its own."

      - alert: WeirEncoderRestarts
        expr: increase(weir_encoder_restarts_total[10m]) > 5
        labels: {severity: ticket}
        annotations:
          summary: "FFmpeg ends again and again for channel {{ $labels.channel }}"
          action: "weir channel show {{ $labels.channel }} has its last words."

      # A viewer counts as stalling for a minute, so a single hiccup is over before this fires.
      - alert: WeirViewersStall
        expr: (sum by (channel) (weir_viewers_stalling) >= 10) / sum by (channel) (weir_viewers_reporting) > 0.1
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the players of channel {{ $labels.channel }} stall"
          action: "Open the dashboard Quality. At all edges: the channel's encoder or the origin. At one edge: weir cluster drain it. In one network, which the operator's page shows: that provider's route."

      - alert: WeirViewersOfOneEdgeStall
        expr: |
          ((sum by (instance) (weir_viewers_stalling) >= 10) / sum by (instance) (weir_viewers_reporting) > 0.05)
            > 3 * (scalar(sum(weir_viewers_stalling)) - sum by (instance) (weir_viewers_stalling))
                / (scalar(sum(weir_viewers_reporting)) - sum by (instance) (weir_viewers_reporting))
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the players at {{ $labels.instance }} stall, over three times the share at the other edges"
          action: "The dashboard Edge says whether it is full or its upstreams are slow. If neither, look at its uplink; weir cluster drain sends its viewers elsewhere meanwhile."

      - alert: WeirPlayersReportErrors
        expr: (sum by (channel) (increase(weir_player_errors_total[5m])) >= 20) > 0.1 * sum by (channel) (weir_viewers_reporting)
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "players of channel {{ $labels.channel }} have reported {{ $value | printf \"%.0f\" }} errors in 5 minutes"
          action: "The operator's page lists the latest codes. Errors of decoding: the encoder, see /debug/streams. Errors of loading: weir_edge_refused_total, and the dashboard Edge."

      - alert: WeirViewersUncounted
        expr: increase(weir_viewers_uncounted_total[10m]) > 0
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.instance }} remembers as many viewers as it can, and does not count new ones"
          action: "They are served, but peaks and hours watched are too low. If so many watch, add edges. If not, a client makes up sessions: require tokens with a session, or lower clients.rate."

      # The edge tries again at least once a minute, so a single fault is over before this fires.
      - alert: WeirViewerTotalsDiskFails
        expr: sum by (instance, kind) (increase(weir_viewers_disk_faults_total[3m])) > 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "the disk with the day totals of viewers at {{ $labels.instance }} fails: {{ $labels.kind }}"
          action: "Peaks, hours and bytes for the bill are in memory and on the other edges. weir viewers --days at this edge has the error: give viewers.dir room or permissions, or replace its disk. If no other edge saves them, keep a copy of weir viewers --days --json before a restart."

      # Each edge checks a CDN by itself. A new entry is not usable until its first check has passed.
      - alert: WeirCDNNotUsable
        expr: count by (cdn) (weir_cdn_usable == 0)
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "CDN {{ $labels.cdn }} is not usable for {{ $value }} of the edges"
          action: "The reason is in weir status and on the operator's page. weir cdn check names the setting that is wrong. Meanwhile its viewers go to the next CDN or to the edges."

      # All edges of a cluster report the same totals, so a sum would multiply them.
      - alert: WeirCDNNearMonthlyLimit
        expr: max by (cdn) (weir_cdn_month_bytes / (weir_cdn_monthly_limit_bytes > 0)) >= 0.8
        labels: {severity: ticket}
        annotations:
          summary: "CDN {{ $labels.cdn }} has sent about {{ $value | humanizePercentage }} of its monthly limit"
          action: "At 100 % an overflow CDN gets no further viewers, and full edges lower the quality or refuse viewers. Compare the estimate with the CDN's bill, and raise monthly_limit or add edges."

      - alert: WeirCDNSharesPrivateResponses
        expr: max(weir_cdn_shares_private) > 0
        labels: {severity: page}
        annotations:
          summary: "the CDN at public_url shares private responses between viewers"
          action: "One viewer may receive the lists or the password of another. Turn that CDN's caching off, or correct the setting that weir cdn check names, and then purge it: docs/cdn.md."
