package health

import (
	"time"

	"weir/internal/base/problem"
	"weir/internal/protocol/threshold"
)

// A cause is one reason of weir's own for refusing viewers or losing media. It has events, a limit, or both.
type cause struct {
	name   string // in metrics. Those that start with client_ harm only a client that exceeds its own limit.
	remedy string // with config keys in braces, as weir serve has them

	events  []selector // counters of the harm that is done
	harm    harm       // what they count
	because string
	ongoing problem.Code // of a part's problem which says that the harm goes on

	use, of selector      // gauges of a limit; without of, use is a share
	room    bool          // of is what is left, so 0 is nothing; otherwise 0 is no limit
	near    string        // continues "85 % of"
	from    float64       // the share from which it is reported; 0: usualShare
	lasting time.Duration // for how long the share must have been that high
	reached problem.Code  // of a part's problem which says that the limit is reached
	shared  bool          // the machine's other programs count towards the limit

	unless selector // a gauge that is 1 while a part has a more detailed warning about this cause
}

func (c *cause) selectors() (all []selector) {
	for _, s := range append([]selector{c.use, c.of, c.unless}, c.events...) {
		if s.metric != "" {
			all = append(all, s)
		}
	}
	return all
}

// A harm is what one event means.
type harm struct{ thing, fate string }

var (
	refusedRequest    = harm{"request", "refused"}
	refusedConnection = harm{"connection", "refused"}
	refusedUpload     = harm{"upload", "refused"}
	lostSegment       = harm{"segment", "lost"}
)

const usualShare = 0.85

// The metrics that several causes share.
const (
	connectionsRefused = "weir_http_connections_refused_total"
	viewersRefused     = "weir_edge_refused_total"
	uploadsRefused     = "weir_origin_refusals_total"
	cacheRejected      = "weir_cache_rejected_total"
	edgeLoad           = "weir_edge_load_ratio"
	machineUse         = "weir_machine_use_ratio"
)

// causes is in the order of the warnings. A test fails for a counter of refusals or losses that is missing here.
var causes = []cause{
	{
		name:    "store_memory",
		events:  events(uploadsRefused, "reason=memory_full|channel_refused"),
		harm:    refusedUpload,
		because: "the origin's memory is full",
		use:     pick("weir_origin_memory_needed_ratio"),
		near:    "the origin's memory is needed by its channels",
		remedy:  "raise {origin.store.memory}, or run fewer channels",
	},
	{
		name:    "channel_memory",
		events:  events(uploadsRefused, "reason=channel_memory"),
		harm:    refusedUpload,
		because: "a channel that the log names has used up its memory",
		remedy:  "raise {origin.channels.defaults.memory} or the channel's own memory, or shorten its window",
	},
	{
		name: "channels",
		events: []selector{
			pick(uploadsRefused, "reason=too_many_channels"),
			pick("weir_publish_refusals_total", "reason=limit"),
		},
		harm:    refusedUpload,
		because: "there are too many channels",
		use:     pick("weir_origin_channels"),
		of:      pick("weir_origin_max_channels"),
		near:    "the allowed channels exist",
		remedy:  "raise {origin.ingest.max_channels}, unless the log names a channel's renditions or encoders",
	},
	{
		name:    "upload_size",
		events:  events(uploadsRefused, "reason=too_large"),
		harm:    refusedUpload,
		because: "an encoder's files are too large",
		remedy:  "raise {origin.ingest.max_upload} or the limit that the log names, or shorten the segments",
	},
	{
		name:    "client_uploads",
		events:  events(uploadsRefused, "reason=too_many_uploads"),
		harm:    refusedUpload,
		because: "a channel has too many uploads at once",
		remedy:  "check the encoder that the log names, and its network",
	},
	{
		name:    "client_publisher",
		events:  events(uploadsRefused, "reason=publisher_rate|publisher_uploads|publisher_channels"),
		harm:    refusedUpload,
		because: "a publisher that the log names exceeds its limits",
		remedy:  "raise its rate, uploads or channels in {origin.ingest.keys_file}",
	},
	{
		name:    "encoder_backlog",
		events:  events("weir_encoder_losses_total", "reason=backlog"),
		harm:    lostSegment,
		because: "an origin takes the encoder's uploads too slowly",
		remedy:  "check that origin's warnings, its processor and the network to it",
	},
	{
		name:    "encoder_speed",
		events:  events("weir_encoder_losses_total", "reason=slow"),
		harm:    harm{"frame", "dropped"},
		because: "encoding is too slow",
		remedy:  "choose a faster {origin.channels.defaults.preset} or fewer renditions, or add cores",
	},
	{
		name:    "source_connections",
		events:  events("weir_origin_source_busy_total"),
		harm:    refusedRequest,
		because: "a source that the log names has no connection left for on-demand channels",
		remedy:  "raise its connections by weir source set, or in {origin.encoder.source_hosts}, if its provider allows that",
	},
	{
		name:    "encoder_capacity",
		events:  events("weir_origin_encoder_busy_total"),
		harm:    refusedRequest,
		because: "the machine has no capacity left to encode an on-demand channel that the log names",
		remedy:  "add cores, or raise {origin.encoder.capacity} if the processor has time to spare",
	},
	{
		name:    "srt_queue",
		events:  events("weir_publish_srt_packets_total", "result=dropped"),
		harm:    harm{"packet", "dropped"},
		because: "weir reads an SRT publisher too slowly",
		remedy:  "add cores, or encode fewer channels",
	},
	{
		name:    "udp_buffer",
		events:  events("weir_encoder_losses_total", "reason=overflow"),
		harm:    harm{"datagram", "dropped"},
		because: "weir reads a UDP or RTP input too slowly for its socket's buffer",
		remedy:  "raise the sysctl net.core.rmem_max and buffer_size in the input's URL, or add cores",
	},

	overload("requests", "requests", "raise {edge.overload.requests} or {edge.limits.connections}, or add edges"),
	overload("bandwidth", "bandwidth", "raise {edge.overload.bandwidth} if the link allows it, or add edges"),
	{
		name:    "overload_uplink",
		events:  []selector{shed("uplink")},
		harm:    refusedRequest,
		because: "the edge's uplink is full",
		use:     pick(edgeLoad, "limit=uplink"),
		near:    "the bandwidth of the edge's uplink is in use",
		from:    threshold.WarnOfLoad,
		remedy:  "add edges or use a faster link; if the log has a wrong speed, set {edge.overload.bandwidth}",
	},
	{
		name:   "viewers_behind",
		use:    pick("weir_edge_viewers_behind_ratio"),
		near:   "the viewers are falling behind, because the edge's uplink is full",
		from:   0.01,
		remedy: "add edges or use a faster link, and lower {edge.overload.bandwidth} if it is set",
	},
	overload("fills", "fetches", "check why the origins are slow, or raise {edge.overload.fills}"),
	overload("waiters", "waiting requests", "check why the origins are slow, or raise {edge.cache.waiting.all}",
		pick(cacheRejected, "reason=waiters")),
	overload("processor", "processor time",
		"add cores or edges, or raise {edge.overload.processor_percent} if it is below 100"),
	{
		name:    "overload_memory",
		events:  []selector{shed("memory"), pick(cacheRejected, "reason=budget")},
		harm:    harm{"request", "refused or served without the cache"},
		because: "the edge is overloaded, with a cache full of objects that are being sent",
		use:     pick(edgeLoad, "limit=memory"),
		near:    "the cache is taken by objects that are being sent",
		from:    threshold.WarnOfLoad,
		remedy:  "raise {edge.cache.memory}, or add edges",
	},
	{
		name:    "overload_videos",
		events:  events(viewersRefused, "reason=overload_videos"),
		harm:    refusedRequest,
		because: "the cache has no room for more viewers of videos",
		use:     pick(edgeLoad, "limit=videos"),
		near:    "the cache's room for viewers of videos is in use",
		from:    0.7,
		remedy:  "raise {edge.cache.memory}, or lower {edge.cache.slice}",
	},
	{
		name:    "overload_pauses",
		events:  events(viewersRefused, "reason=overload_paused"),
		harm:    harm{"viewer", "disconnected"},
		because: "the edge has no room for more paused viewers",
		remedy:  "raise {edge.cache.memory}, or {edge.overload.requests} if requests are at their limit",
	},
	{
		name:    "waiters_per_object",
		events:  events(cacheRejected, "reason=followers"),
		harm:    refusedRequest,
		because: "too many requests wait for one object",
		remedy:  "raise {edge.cache.waiting.per_object}, or add edges",
	},
	{
		name:    "waiters_memory",
		events:  events(cacheRejected, "reason=parked"),
		harm:    refusedRequest,
		because: "waiting requests have used up their memory",
		remedy:  "raise {edge.cache.waiting.memory}, or add edges",
	},
	{
		name:    "fetch_connections",
		events:  events("weir_upstream_requests_total", "outcome=upstream_busy"),
		harm:    harm{"request", "not sent"},
		because: "no connection to an origin or another edge is free",
		remedy:  "unless that node hangs, raise {edge.fetch.connections} or {edge.fetch.held_connections}",
	},
	{
		name:    "upstream",
		events:  events("weir_edge_gateway_errors_total"),
		harm:    harm{"request", "answered with 502 or 504"},
		because: "an origin or another edge was unreachable, too slow or faulty",
		ongoing: problem.NoOrigin,
		remedy:  "check the node that the log names, and the network to it",
	},
	{
		name:    "cut_responses",
		events:  events("weir_http_responses_cut_total", "length=known", "listener=viewers|viewers-tls|viewers-h3"),
		harm:    harm{"response", "cut short"},
		because: "the cache, a disk or another node failed in the middle of a file",
		remedy:  `look for "response was cut short" in the log, which has the file and the error`,
	},
	{
		name:    "object_size",
		events:  events("weir_cache_fill_errors_total", "reason=size"),
		harm:    harm{"response", "cut short"},
		because: "an object of unknown length grew too large for the cache",
		remedy:  "raise {edge.cache.max_object}",
	},
	{
		name:    "fetch_fallback",
		events:  events("weir_edge_fallbacks_total", "result=refused"),
		harm:    refusedRequest,
		because: "too many requests go to the origins in place of failing edges",
		remedy:  "fix those edges, or raise {edge.fetch.fallback}",
	},
	{
		name:    "holds",
		events:  events("weir_edge_holds_total", "result=full"),
		harm:    refusedRequest,
		because: "the edge waits for too many late segments",
		remedy:  "raise {edge.playlists.max_holds}",
	},

	connections("connections", "viewers|viewers-tls|peers", "viewers or peers", "{edge.limits.connections}"),
	connections("origin_connections", "origin|origin-tls", "edges", "{origin.limits.connections}"),
	connections("ingest_connections", "ingest", "encoders", "{origin.ingest.connections}"),
	{
		name:    "client_connections",
		events:  events(connectionsRefused, "reason=address"),
		harm:    refusedConnection,
		because: "an address that the log names has too many connections",
		remedy:  "if viewers share it, raise {edge.clients.connections} or list it in {edge.clients.exempt}",
	},
	{
		name:    "client_rate",
		events:  []selector{pick(viewersRefused, "reason=rate_address"), pick("weir_player_rate_limited_total")},
		harm:    refusedRequest,
		because: "an address that the log names sends too many requests",
		remedy:  "if viewers share it, raise {edge.clients.rate} or list it in {edge.clients.exempt}",
	},
	{
		name:    "client_token_rate",
		events:  events(viewersRefused, "reason=rate_token"),
		harm:    refusedRequest,
		because: "too many requests have the same token",
		remedy:  "if viewers may share it, raise {edge.clients.token_rate}",
	},
	{
		name:    "client_logins",
		events:  events(viewersRefused, "reason=rate_login"),
		harm:    harm{"login", "refused"},
		because: "an address that the log names has tried too many wrong passwords or links",
		remedy: "if viewers share it, list it in {edge.clients.exempt}; " +
			"if it is a proxy, have it send X-Forwarded-For and list it in {edge.clients.trusted_proxies}",
	},
	{
		name:    "subscribers_loading",
		events:  events(viewersRefused, "reason=subscribers_loading"),
		harm:    refusedRequest,
		because: "the edge has started without a saved copy of the subscribers, and had none from an origin yet",
		ongoing: problem.SubscribersStale,
		remedy:  "set {edge.cluster.state_dir}, and send a new edge viewers only once it is ready",
	},
	{
		name:    "subscribers_reading",
		events:  events(viewersRefused, "reason=subscribers_reading"),
		harm:    refusedRequest,
		because: "the edge took longer to read its subscribers from the disk than connections may wait at a start",
		remedy:  "check whether the disk or the processor is busy, and send an edge viewers only once it is ready",
	},
	{
		name:    "hook",
		events:  events("weir_hook_refusals_total", "reason=calls|service"),
		harm:    harm{"session", "refused"},
		because: "the service that authorizes viewers fails, or is too slow for so many new sessions",
		remedy:  "check the service of {edge.hooks.authorize}, which needs https on the internet, or raise {edge.hooks.timeout}",
	},
	{
		name:    "hook_unchecked",
		events:  events("weir_hook_unchecked_total", "reason=calls|service"),
		harm:    harm{"session", "admitted unchecked"},
		because: "the service that authorizes viewers fails, or is too slow for so many new sessions",
		remedy:  "check the service of {edge.hooks.authorize}, which needs https on the internet, or raise {edge.hooks.timeout}",
	},
	{
		name:    "hook_status",
		events:  events("weir_hook_refusals_total", "reason=status"),
		harm:    harm{"session", "refused"},
		because: "the service that authorizes viewers responds with a redirect or an unusual 4xx, such as 404",
		remedy:  "check the URL in {edge.hooks.authorize}, and have the service refuse viewers with 401, 402 or 403",
	},
	{
		name:    "client_hook",
		events:  events("weir_hook_refusals_total", "reason=client_calls"),
		harm:    harm{"session", "refused"},
		because: "too many sessions of one address wait to be authorized",
		remedy:  "list a proxy in {edge.clients.trusted_proxies}, or speed up the service of {edge.hooks.authorize}",
	},

	{
		name:    "disk_writes",
		shared:  true,
		events:  events("weir_store_lost_total"),
		harm:    harm{"segment", "lost to the DVR"},
		because: "the disk was full, failing or too slow",
		use:     pick("weir_store_keep_free_bytes"),
		of:      pick("weir_store_free_bytes"),
		room:    true,
		near:    "the disk's free space is the reserve that weir leaves, so the disk is nearly full",
		from:    0.5,
		reached: problem.DVRDiskFull,
		remedy:  "free space, or move {origin.store.dir} to a better disk; the reserve is {origin.store.keep_free}",
		unless:  pick("weir_store_state", "state=slow|full|failing"),
	},
	{
		name: "disk_reads",
		events: []selector{
			pick("weir_store_reads_total", "result=damaged|error"),
			pick("weir_store_scrubbed_total", "result=damaged"),
			pick("weir_films_read_errors_total", "reason=damaged|storage"),
			pick("weir_archive_failures_total", "step=read|checksum"),
		},
		harm:    harm{"read", "unsuccessful"},
		because: "stored media that the log names are damaged or unreadable",
		remedy:  "check the disk of {origin.store.dir}, or the bucket",
	},
	{
		name:    "cache_disk_full",
		events:  events("weir_cache_disk_faults_total", "kind=full"),
		harm:    harm{"write", "unsuccessful"},
		because: "the cache's disk is full, so the origins get more requests",
		remedy:  "free space in {edge.cache.disk.dir}, or lower {edge.cache.disk.keep_free}",
	},
	{
		name:    "cache_disk_faults",
		events:  events("weir_cache_disk_faults_total", "kind=open|read|write"),
		harm:    harm{"operation", "unsuccessful"},
		because: "the cache's disk fails, so the origins get more requests",
		remedy:  "check the disk of {edge.cache.disk.dir}; the log has the error",
	},
	{
		name:    "origin_readers",
		events:  events("weir_origin_busy_total"),
		harm:    refusedRequest,
		because: "too many viewers read the DVR or videos from the origin at once",
		remedy:  "raise {origin.store.memory} for the DVR, and give edges a larger cache",
	},
	{
		name:    "archive",
		events:  events("weir_archive_lost_total"),
		harm:    harm{"segment", "lost to the archive"},
		because: "the disk has no room for what waits for the bucket",
		remedy:  "check the bucket, or raise {origin.store.max}",
	},
	{
		name:    "encryption",
		events:  events("weir_origin_encryption_failures_total"),
		harm:    refusedRequest,
		because: "a title that the log names cannot be encrypted",
		remedy:  "choose another scheme for it",
		unless:  pick("weir_origin_unencryptable_channels"),
	},
	{
		name:    "bug",
		events:  []selector{pick("weir_http_panics_total"), pick("weir_cache_fill_errors_total", "reason=panic")},
		harm:    harm{"request", "aborted"},
		because: "weir has a bug",
		remedy:  "report the stack that is in the log",
	},

	{
		name:    "open_files",
		events:  events(connectionsRefused, "reason=files"),
		harm:    refusedConnection,
		because: "the process has too many open files",
		use:     pick(machineUse, "resource=files"),
		near:    "the allowed open files are in use",
		from:    0.7, // listeners leave up to a quarter to others
		remedy:  "raise LimitNOFILE or ulimit -n",
	},
	{
		name:    "machine_processor",
		shared:  true,
		use:     pick(machineUse, "resource=processor"),
		near:    "the machine's processor time is in use",
		from:    0.9,
		lasting: 5 * time.Minute,
		remedy:  "add cores, encode less, or move other programs away",
	},
	{
		name:    "machine_memory",
		shared:  true,
		use:     pick(machineUse, "resource=memory"),
		near:    "the memory of the machine or its cgroup is in use",
		from:    0.92,
		lasting: 15 * time.Second,
		remedy:  "add memory, or give weir's store and cache less, before the kernel kills a process",
	},
	{
		name:    "machine_network",
		shared:  true,
		use:     pick(machineUse, "resource=network"),
		near:    "the machine's network link is in use",
		lasting: 30 * time.Second,
		remedy:  "add edges, or use a faster link",
	},
}

func events(metric string, conditions ...string) []selector {
	return []selector{pick(metric, conditions...)}
}

func shed(limit string) selector { return pick("weir_edge_overload_refusals_total", "limit="+limit) }

// overload returns the cause for a limit of an edge's load shedding.
func overload(limit, what, remedy string, others ...selector) cause {
	return cause{
		name:    "overload_" + limit,
		events:  append(others, shed(limit)),
		harm:    refusedRequest,
		because: "the edge is overloaded, at its limit on " + what,
		use:     pick(edgeLoad, "limit="+limit),
		near:    "the edge's limit on " + what + " is in use",
		from:    threshold.WarnOfLoad,
		remedy:  remedy,
	}
}

// connections returns the cause for the limit of some listeners.
func connections(name, listeners, clients, key string) cause {
	return cause{
		name:    name,
		events:  events(connectionsRefused, "reason=full", "listener="+listeners),
		harm:    refusedConnection,
		because: "there are too many connections of " + clients,
		use:     pick("weir_http_open_connections", "listener="+listeners),
		of:      pick("weir_http_max_connections"),
		near:    "the allowed connections of " + clients + " are open",
		remedy:  "raise " + key,
	}
}
