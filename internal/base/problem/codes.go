package problem

// Operators' scripts and stored alerts depend on these codes, so none is ever renamed or given another meaning.
// go run ./cmd/weir/reference makes docs/reference/problems.md and the API's enum of this file.

// The node.
const (
	LogMoved             Code = "log_moved"             // The log's file was renamed or deleted.
	LogLate              Code = "log_late"              // The log cannot be written, and lines are lost.
	FFmpegMissing        Code = "ffmpeg_missing"        // FFmpeg is not installed.
	FFmpegUnlimited      Code = "ffmpeg_unlimited"      // FFmpeg's CPU time or memory cannot be limited as configured.
	StateDirUnwritable   Code = "state_dir_unwritable"  // The node cannot write its address to the state directory, so commands do not find it.
	DiskUnwritable       Code = "disk_unwritable"       // The disk of some of the node's directories is hanging, broken, read-only or full. Subject: which of those.
	DirectoryUnused      Code = "directory_unused"      // The node has started without a directory, whose disk has recovered since. Subject: config key.
	RecentLosses         Code = "recent_losses"         // The node has refused viewers or lost media in the last five minutes. Subject: cause.
	LimitClose           Code = "limit_close"           // The node is close to a limit. Subject: cause.
	MetricsUnreadable    Code = "metrics_unreadable"    // Some metrics cannot be read, so problems may go unreported.
	NodesDiffer          Code = "nodes_differ"          // Nodes differ in a key that must agree. Subject: config key.
	WarningsLeftOut      Code = "warnings_left_out"     // The node has more warnings than fit into its report.
	AdminTokenEnded      Code = "admin_token_ended"     // An admin token has ended, and what it issued may still work. Subject: token.
	LogoutsUnsaved       Code = "logouts_unsaved"       // The node cannot store which logins have logged out.
	FormerPullKeyUsed    Code = "former_pull_key_used"  // A client still sends the former pull key.
	SecretsNotApplied    Code = "secrets_not_applied"   // A change of secrets is not in force.
	AlertsUndelivered    Code = "alerts_undelivered"    // Alerts do not reach a target. Subject: ID of the target.
	HeartbeatUndelivered Code = "heartbeat_undelivered" // The heartbeat does not reach its monitor.
	AlertsUnsaved        Code = "alerts_unsaved"        // A restart would repeat or lose alerts.
	PastProblemsUnsaved  Code = "past_problems_unsaved" // The origin cannot store the problems that reports show.
	ReloadRefused        Code = "reload_refused"        // The last reload has failed, so the config files are not in force.
	SettingsNotApplied   Code = "settings_not_applied"  // The service's settings are not in force.
	SettingsUnsaved      Code = "settings_unsaved"      // A restart would lose the service's settings.
	SettingsStale        Code = "settings_stale"        // The node receives no settings, and keeps its last ones.
	SettingsUnsealed     Code = "settings_unsealed"     // Edges do not receive the setting with the CDNs.
	SettingIgnored       Code = "setting_ignored"       // The node ignores a setting. Subject: setting.
	SettingsLost         Code = "settings_lost"         // The store has lost settings that this node's copy has.
)

// Certificates and ports.
const (
	CertificateMissing    Code = "certificate_missing"     // A name has no certificate yet. Subject: host name.
	CertificateNotRenewed Code = "certificate_not_renewed" // An ordered certificate is due, and its renewal fails. Subject: host name.
	CertificateLimitNear  Code = "certificate_limit_near"  // New names of edges have used half of the certificates that a domain gets in a week.
	CertificatesUnsaved   Code = "certificates_unsaved"    // Ordered certificates cannot be stored.
	CertificateExpiring   Code = "certificate_expiring"    // A certificate from a file expires soon. Subject: config key and host name.
	CertificateInvalid    Code = "certificate_invalid"     // A certificate from a file has expired, is not valid yet, or has a broken chain. Subject: config key and host name.
	DomainNotServed       Code = "domain_not_served"       // The domain is not served, because port 80 or 443 cannot be opened.
	UsualPortTaken        Code = "usual_port_taken"        // Port 8090 cannot be opened.
)

// Edges.
const (
	NoOrigin               Code = "no_origin"                // No origin responds to an edge. Subject: route, if there are routes.
	OriginExposed          Code = "origin_exposed"           // The edge sends no keys to an origin on the internet by plain HTTP. Subject: origin.
	OriginRefusesEdge      Code = "origin_refuses_edge"      // An origin refuses the edge's pull key. Subject: origin.
	OriginsDiffer          Code = "origins_differ"           // The origins of an edge do not serve the same channels. Subject: route, if there are routes.
	RightsStale            Code = "rights_stale"             // The edge has no current rights of titles. Subject: route, if there are routes.
	TerritoriesLost        Code = "territories_lost"         // The origins have lost territories that the edge keeps. Subject: route, if there are routes.
	WatermarkKeyMissing    Code = "watermark_key_missing"    // The edge has served a watermarked channel without the key for the viewers' codes. Subject: route, if there are routes.
	ProxyUntrusted         Code = "proxy_untrusted"          // Viewers come through a proxy that is not trusted, so their countries are unknown. Subject: route, if there are routes.
	CountriesUnknown       Code = "countries_unknown"        // Titles or packages are limited to countries, and the edge has no file of countries.
	TokenKeysMissing       Code = "token_keys_missing"       // The edge has no keys from a URL, and refuses the tokens that they sign. Subject: URL.
	RevocationsNearlyFull  Code = "revocations_nearly_full"  // The list of revoked tokens is nearly full.
	RevocationsUnsaved     Code = "revocations_unsaved"      // Blocks or revocations are in force, and the edge cannot store them.
	SubscribersStale       Code = "subscribers_stale"        // No origin sends changes of subscribers to the edge.
	SubscribersNotReturned Code = "subscribers_not_returned" // No origin takes the subscribers that only the edge may have.
	SubscribersCopyUnsaved Code = "subscribers_copy_unsaved" // The edge cannot store its copy of the subscribers.
	ProfilesUnsent         Code = "profiles_unsent"          // No origin stores the changes of viewers' profiles.
	ProfilesUnreadable     Code = "profiles_unreadable"      // The edge cannot read viewers' profiles.
	QualityLowered         Code = "quality_lowered"          // The edge withholds renditions for lack of bandwidth.
	QualityCapped          Code = "quality_capped"           // A setting caps the quality.
	PathSlow               Code = "path_slow"                // Live segments take too long to reach the edge.
	CDNSharesPrivate       Code = "cdn_shares_private"       // A CDN can give one subscriber's private responses to others. Subject: site.
	CDNFailing             Code = "cdn_failing"              // A CDN gets no viewers, because it fails its check. Subject: CDN.
	CDNSettingsNotApplied  Code = "cdn_settings_not_applied" // A CDN keeps its former settings, because it fails its check with the new ones. Subject: CDN.
	CDNLeaks               Code = "cdn_leaks"                // A CDN serves what it must refuse, and gets no viewers. Subject: CDN.
	CDNDoubtful            Code = "cdn_doubtful"             // A CDN serves viewers, although its check has found a flaw. Subject: CDN.
	CDNLimitClose          Code = "cdn_limit_close"          // A CDN has sent most of its monthly limit. Subject: CDN.
	CDNLimitReached        Code = "cdn_limit_reached"        // A CDN has reached its monthly limit. Subject: CDN.
)

// Clusters.
const (
	ClusterAlone        Code = "cluster_alone"         // The edge finds no other member.
	ClusterNameTaken    Code = "cluster_name_taken"    // Another edge has this one's name.
	ClusterUnreachable  Code = "cluster_unreachable"   // The other edges cannot reach this one.
	ClusterClocksDiffer Code = "cluster_clocks_differ" // The clocks of the edges differ.
	ShieldDown          Code = "shield_down"           // No edge of the shield's zone is alive. Subject: zone.
	MemberLost          Code = "member_lost"           // Gossip has lost an edge. Subject: edge.
	MemberFailing       Code = "member_failing"        // Requests to an edge fail. Subject: edge.
	MemberDraining      Code = "member_draining"       // An edge is draining. Subject: edge.
	DrainUnsaved        Code = "drain_unsaved"         // The edge cannot store whether it is drained.
	MemberUnroutable    Code = "member_unroutable"     // An edge advertises what this one does not understand. Subject: edge.
	OwnersDiffer        Code = "owners_differ"         // The members of a zone see different owners.
	OwnersUnknown       Code = "owners_unknown"        // Not all members of the zone report which owners they see.
	EdgesUnreached      Code = "edges_unreached"       // Viewers are not redirected to some edges, because their public addresses do not respond.
	EdgesUnused         Code = "edges_unused"          // Some edges can get no viewer, by the service's name or by a redirect. Subject: cause.
	EdgesVanished       Code = "edges_vanished"        // Autoscaled edges have stopped responding without a drain in the last ten minutes, while they sent segments.
	ZoneTooWide         Code = "zone_too_wide"         // Another edge of the zone is far away.
)

// Machines that have joined.
const (
	MachinesMissing          Code = "machines_missing"            // An origin misses machines that have joined.
	MachineUnreachable       Code = "machine_unreachable"         // Other machines cannot reach this one.
	MachinesStale            Code = "machines_stale"              // The machine does not learn of changes to the service's machines.
	MachinesUnsaved          Code = "machines_unsaved"            // The list of machines cannot be stored.
	MachinesNotApplied       Code = "machines_not_applied"        // A change of the service's machines is not in force.
	MachinesUnreached        Code = "machines_unreached"          // The origins do not reach some machines.
	OriginChangeNotApplied   Code = "origin_change_not_applied"   // A change that an origin has sent is not in force.
	MissingUnsaved           Code = "missing_unsaved"             // The origin cannot store which machines are missing.
	PortsUnsaved             Code = "ports_unsaved"               // The machine cannot store which of its ports are needed.
	RestartNeeded            Code = "restart_needed"              // Keys have changed that need a restart.
	FormerAdminTokenAccepted Code = "former_admin_token_accepted" // The origin still accepts the former admin token.
	AdminTokenUnshared       Code = "admin_token_unshared"        // The other origins do not learn of a new admin token.
	FormerServiceKeyShown    Code = "former_service_key_shown"    // The origin still shows the service's former key.
	SecretsStale             Code = "secrets_stale"               // The machine may lack a secret that has replaced another.
	ConfigUnshared           Code = "config_unshared"             // Other machines do not receive the keys of this one's config.
	EncoderWithoutDatabase   Code = "encoder_without_database"    // The encoder does not reach the service's database.
	InvitationOrphaned       Code = "invitation_orphaned"         // An invitation whose token or password has ended is still listed.
	InvitationUnusable       Code = "invitation_unusable"         // New machines cannot use an invitation.
	LeftMachineInFleet       Code = "left_machine_in_fleet"       // A machine that has left is still in the fleet.
	RemovedMachineHasSecret  Code = "removed_machine_has_secret"  // A secret that a removed machine knows is not replaced yet. Subject: kind of secret.
	PairIncomplete           Code = "pair_incomplete"             // The pair has only one origin.
)

// Pairs and fleets.
const (
	PeerAway              Code = "peer_away"               // The other origin of the pair is away.
	PeerNotNamed          Code = "peer_not_named"          // The config names no other origin.
	PeersTooMany          Code = "peers_too_many"          // The config names two other origins.
	PeerKeyDiffers        Code = "peer_key_differs"        // The origin at an address has another key. Subject: address.
	PeerAddressWrong      Code = "peer_address_wrong"      // What responds at an address is no origin's peer listener. Subject: address.
	PeerRefused           Code = "peer_refused"            // An origin connects with another key.
	PeerClockDiffers      Code = "peer_clock_differs"      // The clocks of the two origins differ.
	PeerOneWay            Code = "peer_one_way"            // The other origin responds, but does not reach this one.
	PeerStoreDiffers      Code = "peer_store_differs"      // Only one of the two origins has a store.
	PeerDiskFailing       Code = "peer_disk_failing"       // The other origin's disk is slow, full or failing. Subject: which of those.
	PeerDiskFull          Code = "peer_disk_full"          // The other origin removes recordings early for lack of room.
	PeerStoreForeign      Code = "peer_store_foreign"      // The stores of the two origins do not belong together, and one has to be adopted. Subject: collection.
	PeerCopyFailing       Code = "peer_copy_failing"       // The origin cannot copy a collection of the other one. Subject: collection.
	ChannelNotCopied      Code = "channel_not_copied"      // This origin does not copy a channel of the other one. Subject: channel.
	PeerRefusesChannel    Code = "peer_refuses_channel"    // The other origin does not copy a channel. Subject: channel.
	PeerChannelDiffers    Code = "peer_channel_differs"    // A channel has another config on the other origin. Subject: channel.
	PeerScheduleDiffers   Code = "peer_schedule_differs"   // A scheduled channel has another config on the other origin. Subject: channel.
	PeerEncryptionDiffers Code = "peer_encryption_differs" // The config files of the pair differ in encryption.
	PeerWarningsLeftOut   Code = "peer_warnings_left_out"  // There are more warnings about the other origin than are listed.
	FleetNameTaken        Code = "fleet_name_taken"        // Another node of the fleet has this one's name.
	ChannelMisplaced      Code = "channel_misplaced"       // A channel fits on no node, or config files define it differently. Subject: channel.
	MoreChannelsMisplaced Code = "more_channels_misplaced" // More channels are misplaced than are listed.
	FleetPairIncomplete   Code = "fleet_pair_incomplete"   // Channels that ask for a pair have only one origin.
	AssetUnavailable      Code = "asset_unavailable"       // No origin that has an asset responds. Subject: asset.
	MoreAssetsUnavailable Code = "more_assets_unavailable" // More assets are unavailable than are listed.
	AssetsNotCopied       Code = "assets_not_copied"       // The origin cannot copy the assets of the other origins.
	FleetVideosNotServed  Code = "fleet_videos_not_served" // The origin has no store, and so serves no videos of its fleet.
)

// Storage.
const (
	DiskFailing            Code = "disk_failing"             // The origin's disk is slow, full or failing. Subject: which of those.
	StoreDirEmpty          Code = "store_dir_empty"          // The store's directory is empty, and one near it has an origin's data.
	StoreNotAdopted        Code = "store_not_adopted"        // The store is foreign or was restored, and takes no changes until it is adopted. Subject: the word bucket, if a node with a database means its bucket.
	RecordsFull            Code = "records_full"             // The disk has no room for the file of records.
	RecordsDamaged         Code = "records_damaged"          // The records are damaged, or were and had no copy to start from. Subject: file.
	RecordsRecovered       Code = "records_recovered"        // The records were damaged, and the origin has started from a copy. Subject: file.
	RecordsConflict        Code = "records_conflict"         // Changes have lost a conflict, and are kept.
	DatabaseFailing        Code = "database_failing"         // The node cannot use the database, and serves from its local copy.
	DatabaseForeign        Code = "database_foreign"         // The database is empty or belongs to another fleet, and has to be corrected or adopted.
	DatabaseRefilled       Code = "database_refilled"        // The database had lost changes, which nodes have put back.
	StoreMoveFailing       Code = "store_move_failing"       // The origin cannot move into the service's database.
	BucketFailing          Code = "bucket_failing"           // Requests to the bucket fail. Subject: bucket.
	BucketCredentialsStale Code = "bucket_credentials_stale" // The bucket's credentials cannot be read again. Subject: bucket.
	BucketKeepsVersions    Code = "bucket_keeps_versions"    // The bucket keeps what weir deletes. Subject: bucket.
	ArchiveUnreadable      Code = "archive_unreadable"       // The archive cannot be read.
	ArchiveBehind          Code = "archive_behind"           // Uploads to the archive are behind.
	AssetsConflict         Code = "assets_conflict"          // Changes to assets have lost a conflict.
	ClockJumped            Code = "clock_jumped"             // The machine's clock has jumped.
	RecordingCut           Code = "recording_cut"            // A part of an event or of a planned recording was deleted to make room. Subject: channel.
	DVRDiskFull            Code = "dvr_disk_full"            // The DVR is deleted early, because the disk is nearly full.
	DVRLimitReached        Code = "dvr_limit_reached"        // The DVR is deleted early, because the store has reached its limit.
	DVRShortened           Code = "dvr_shortened"            // The origin has started with a shorter DVR, and will delete older catch-up.
	BackupHangs            Code = "backup_hangs"             // A backup has locked the store for a long time.
	SnapshotsFailing       Code = "snapshots_failing"        // Snapshots cannot be made.
	SnapshotsNotCopied     Code = "snapshots_not_copied"     // Snapshots are not copied to a place. Subject: config key.
	ChangesUnsaved         Code = "changes_unsaved"          // The changes since the last snapshot are not saved.
	SnapshotsOnOwnDisk     Code = "snapshots_on_own_disk"    // The copies of snapshots are on the machine's own disk.
	SnapshotsUnencrypted   Code = "snapshots_unencrypted"    // Another origin has copies of snapshots that are not encrypted. Subject: config key.
	FormerStateFound       Code = "former_state_found"       // The origin has started empty, although a former one has left snapshots.
	TrialCopy              Code = "trial_copy"               // The origin was restored for a trial, and reaches nothing outside itself.
	RecoveryKeyNotApplied  Code = "recovery_key_not_applied" // The recovery key is not in force.
	RecoveryKeyUnconfirmed Code = "recovery_key_unconfirmed" // The recovery key is not confirmed as stored.
)

// Channels on a node.
const (
	AddedChannelsStale    Code = "added_channels_stale"    // Added channels cannot be brought up to date.
	EncoderUnavailable    Code = "encoder_unavailable"     // The origin cannot encode added channels.
	ChannelUnencodable    Code = "channel_unencodable"     // The origin cannot encode an added channel. Subject: channel.
	InputRefused          Code = "input_refused"           // weir refuses an input for its certificate or address. Subject: channel and input.
	MoreInputsRefused     Code = "more_inputs_refused"     // More inputs are refused than are listed.
	PublisherKeysIgnored  Code = "publisher_keys_ignored"  // The node ignores publishers' keys of the API.
	ScheduleUnusable      Code = "schedule_unusable"       // A schedule from the API cannot be aired. Subject: channel.
	ScheduleOverridden    Code = "schedule_overridden"     // The config file defines a channel that has a schedule from the API. Subject: channel.
	ScheduleNameTaken     Code = "schedule_name_taken"     // An encoder's channel has the name of a scheduled one. Subject: channel.
	ProgrammeSkipped      Code = "programme_skipped"       // A schedule leaves out a programme. Subject: channel and programme.
	MoreProgrammesSkipped Code = "more_programmes_skipped" // A schedule leaves out more programmes than are listed. Subject: channel.
	ScheduleOffAir        Code = "schedule_off_air"        // A scheduled channel is off the air. Subject: channel.
	ScheduleBlocked       Code = "schedule_blocked"        // A schedule waits for media. Subject: channel.
	ScheduleUnsaved       Code = "schedule_unsaved"        // A schedule's journal cannot be written. Subject: channel.
	SourceFailing         Code = "source_failing"          // The last refresh of a source has failed. Subject: source.
	SourceShrunk          Code = "source_shrunk"           // A source's list has lost most of its channels, and is taken only by force. Subject: source.
	SourceAmbiguous       Code = "source_ambiguous"        // A source's list leaves in doubt which entry is which channel or how a title is spelled, and waits for an operator. Subject: source.
	SourceTooLong         Code = "source_too_long"         // A source's list has more channels than the origin takes. Subject: source.
	SourceEncodingGuessed Code = "source_encoding_guessed" // A source's list is not UTF-8, and weir has guessed its encoding. Subject: source.
	SourceMovesWaiting    Code = "source_moves_waiting"    // A source has moved channels to the groups of other packages, and an operator has to decide. Subject: source.
)

// Videos and the catalogue.
const (
	VideoRecordsUnreadable Code = "video_records_unreadable" // The records of videos cannot be read.
	VideosNotCopied        Code = "videos_not_copied"        // Videos cannot be copied into this origin's store.
	VideosNotMoved         Code = "videos_not_moved"         // Videos cannot be moved into the bucket.
	VideosNotErased        Code = "videos_not_erased"        // Old versions of videos cannot be erased.
	VideosNotClaimed       Code = "videos_not_claimed"       // The origin cannot inform the others which versions of videos are in use.
	VideosDamaged          Code = "videos_damaged"           // Stored files of videos are damaged or missing.
	VideoListUnreadable    Code = "video_list_unreadable"    // The list of videos cannot be read.
	VideoListDamaged       Code = "video_list_damaged"       // A part of the list of videos is damaged.
	FolderUnwatched        Code = "folder_unwatched"         // A folder of videos cannot be watched. Subject: folder.
	EPGSourceFailing       Code = "epg_source_failing"       // A source of the EPG cannot be used. Subject: file or URL.
	EPGProgrammesSkipped   Code = "epg_programmes_skipped"   // Programmes of a source of the EPG are left out. Subject: file or URL.
	EPGIDsUnknown          Code = "epg_ids_unknown"          // No source of the EPG has the IDs of some channels.
	EPGShiftUnused         Code = "epg_shift_unused"         // An item of catalog.guide_shifts names no source of the EPG. Subject: what it names.
	EPGEncodingGuessed     Code = "epg_encoding_guessed"     // The encoding of a source of the EPG is a guess, or is UTF-8 against its declaration. Subject: file or URL.
	EPGEncodingUnused      Code = "epg_encoding_unused"      // An item of catalog.guide_encodings names no source of the EPG. Subject: what it names.
	EPGFailing             Code = "epg_failing"              // The EPG for apps cannot be written.
	RecordingsFailed       Code = "recordings_failed"        // Planned recordings have failed.
	ReplaysLost            Code = "replays_lost"             // The replays of events cannot be made.
)

// Subscribers, rights and encryption.
const (
	SubscribersSecretMissing  Code = "subscribers_secret_missing"  // The origin has subscribers, and no secret by which edges could fetch them.
	SubscribersSecretChanged  Code = "subscribers_secret_changed"  // Passwords and links were made with another secret.
	SubscribersSecretDiffers  Code = "subscribers_secret_differs"  // An edge has another secret of subscribers than the origin.
	PackagesNeedCatalog       Code = "packages_need_catalog"       // A package has groups or series, and the origin serves no catalogue.
	SubscribersUnreadable     Code = "subscribers_unreadable"      // Stored subscribers or packages cannot be read.
	SubscribersKept           Code = "subscribers_kept"            // Edges had changes of subscribers or packages that the store lacks.
	PassesStale               Code = "passes_stale"                // Passes cannot follow the ends of their events.
	ImportUnfinished          Code = "import_unfinished"           // An import of subscribers is not all stored yet.
	ProfilesFailing           Code = "profiles_failing"            // The origin cannot read or store viewers' profiles.
	ActivityUnsaved           Code = "activity_unsaved"            // Subscribers' playbacks and refusals cannot be stored.
	RightsUnreadable          Code = "rights_unreadable"           // The origin cannot read the rights of titles.
	ChannelUnencryptable      Code = "channel_unencryptable"       // A channel is not served, because it cannot be encrypted. Subject: channel.
	EncryptedTitlesUnknown    Code = "encrypted_titles_unknown"    // The origin cannot list the titles that are encrypted.
	EncryptionSettingsUnknown Code = "encryption_settings_unknown" // The origin does not know the encryption settings, and withholds titles.
	EncryptionSettingsUnsaved Code = "encryption_settings_unsaved" // The second copy of the encryption settings cannot be written.
	ContentKeysFailing        Code = "content_keys_failing"        // The origin cannot read or store what content keys are made from.
	WatermarkBypassed         Code = "watermark_bypassed"          // Anybody can fetch a watermarked channel from the origin, in a variant of their choice.
	DRMSecretNotReplaced      Code = "drm_secret_not_replaced"     // The secret that is to be replaced is still in use.
	DRMSettingsNotApplied     Code = "drm_settings_not_applied"    // This origin's settings of content keys are not in force.
	KeyServerFailing          Code = "key_server_failing"          // The key server sends no key for a title. Subject: title.
	KeyDoubtful               Code = "key_doubtful"                // The key server has sent a doubtful key. Subject: title.
	MoreKeysFailing           Code = "more_keys_failing"           // The key server fails for more titles than are listed.
)

// A channel's own problems.
const (
	ChannelRefused       Code = "channel_refused"        // The origin refuses the channel.
	NoUpload             Code = "no_upload"              // The channel's uploads are overdue.
	RenditionStopped     Code = "rendition_stopped"      // A rendition has stopped. Subject: rendition.
	ChannelNotRunning    Code = "channel_not_running"    // The fleet runs the channel nowhere.
	ChannelNotServed     Code = "channel_not_served"     // The channel is not served, because it cannot be encrypted.
	ChannelStatusMissing Code = "channel_status_missing" // The channel's node does not report its status.
	BackupEncoderOnAir   Code = "backup_encoder_on_air"  // A backup encoder is on air. Subject: encoder.
	BackupEncoderLost    Code = "backup_encoder_lost"    // No backup encoder is left.
	EncoderUnhealthy     Code = "encoder_unhealthy"      // An encoder that pushes is not healthy. Subject: encoder and its health.
	EncoderFailing       Code = "encoder_failing"        // weir's own encoder fails. Subject: host of the first input, or its scheme if it has none or is multicast.
	EncoderSlow          Code = "encoder_slow"           // The encoder or its input is slower than real time.
	WatermarkMissing     Code = "watermark_missing"      // The channel is on air without the watermark that it should have.
	InputFaulty          Code = "input_faulty"           // An input has a fault, such as frozen video. Subject: input's number and fault.
	BackupInputOnAir     Code = "backup_input_on_air"    // A backup input is on air. Subject: input's number.
	OutputFailing        Code = "output_failing"         // An output fails. Subject: output's number and host.
)

// What weir status and alerts find themselves.
const (
	NodeSilent           Code = "node_silent"            // A node does not respond to weir status. Subject: URL.
	NodeNotReady         Code = "node_not_ready"         // A node is not ready. Subject: node.
	ListingFailed        Code = "listing_failed"         // A node does not list something that weir status requests. Subject: what was requested.
	OriginSilent         Code = "origin_silent"          // An origin does not respond to the node that was asked. Subject: origin, if it is known.
	MachineMissing       Code = "machine_missing"        // A machine that has joined is missing. Subject: machine.
	FleetNodeDead        Code = "fleet_node_dead"        // A node of the fleet is dead. Subject: node.
	FleetNodeUnreachable Code = "fleet_node_unreachable" // A node of the fleet cannot be reached. Subject: node.
	PlayersStall         Code = "players_stall"          // At least a tenth of the players stall.
	VideoFailed          Code = "video_failed"           // The job of a video has failed. Subject: video.
	TooManyProblems      Code = "too_many_problems"      // There are more problems than alerts keep track of.
)
