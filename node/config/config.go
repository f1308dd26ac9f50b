// Package config is what an operator may say about a node: the two YAML files,
// the key files they name, and the flags that stand in for them.
//
// It promises that nothing is guessed and nothing passed over: an unknown key,
// a key given twice, a wrong unit, a value out of range and two keys that
// contradict each other are all errors, every error names file, line and full
// key and says what is allowed, and all of them are reported at once. It knows the
// formats and the rules, and starts nothing.
package config

import (
	"net/netip"
	"slices"
	"time"

	"weir/token"
)

// The struct tags of this package:
//
//	yaml      the key; ",inline" for a map whose keys are names the operator chose, ",embed" for a struct
//	          whose keys stand beside the others
//	kind      what a string must be: listen, hostport, url, file, name; see value.go
//	enum      the words allowed
//	min, max  bounds of a number, size or duration; both are allowed values
//	required  there is no default and the manual shows an example instead
//	optional  a field of a list's entry that a stored setting leaves out while it is empty
//	words     a list that may be a single word, and of whose items each may be a pair, as in 720p: 3Mbit/s
//	live      a reload applies it; whatever lacks it needs a restart
//	file      for yaml:"-": what was read from the file this neighbouring key names

// Origin is what origin.yaml says. DefaultOrigin gives the default of every key.
type Origin struct {
	Listen    string    `yaml:"listen" kind:"viewers"`
	Public    bool      `yaml:"public" live:"true"`
	PublicURL string    `yaml:"public_url" kind:"site" live:"true"`
	Balancers Balancers `yaml:"proxy_protocol" live:"true"`
	TLS       TLS       `yaml:"tls"`
	Access    Access    `yaml:"access"`
	Ingest    Ingest    `yaml:"ingest"`
	Peer      Peer      `yaml:"peer"`
	Store     Store     `yaml:"store"`
	Channels  Channels  `yaml:"channels"`
	Encoder   Encoder   `yaml:"encoder"`
	VOD       VOD       `yaml:"vod"`
	Catalog   Catalog   `yaml:"catalog"`
	Limits    Limits    `yaml:"limits"`
	Admin     Admin     `yaml:"admin"`
	Log       Log       `yaml:"log"`
	Drain     Drain     `yaml:"drain"`

	Subscribers Subscribers `yaml:"subscribers"`
	Activity    Activity    `yaml:"activity"`
	DRM         DRM         `yaml:"drm"`
	Rights      []Right     `yaml:"rights" live:"true"`
	Backups     Backups     `yaml:"backups"`
	Alerts      Alerts      `yaml:"alerts"`

	Database       string `yaml:"database" kind:"database"`
	DatabaseFile   string `yaml:"database_file" kind:"file"`
	Fleet          Fleet  `yaml:"fleet"`
	DatabaseInFile string `yaml:"-" file:"database_file"` // the URL in DatabaseFile

	source *source // where each key was said; nil for a config made in code
}

// Access is who may request streams from the origin, so that the tokens the edges
// check cannot be walked round.
type Access struct {
	Mode     string         `yaml:"mode" enum:"open,pull-key,cidr,mtls" live:"true"`
	KeysFile string         `yaml:"keys_file" kind:"file" live:"true"`
	CIDRs    []netip.Prefix `yaml:"cidrs" live:"true"`

	Keys []Secret `yaml:"-" file:"keys_file" live:"true"` // the lines of KeysFile
}

// The modes of Access.
const (
	AccessOpen    = "open"
	AccessPullKey = "pull-key"
	AccessCIDR    = "cidr"
	AccessMTLS    = "mtls"
)

// Ingest is where encoders push.
type Ingest struct {
	Listen       string        `yaml:"listen" kind:"listen"`
	KeysFile     string        `yaml:"keys_file" kind:"file" live:"true"`
	RequireKey   bool          `yaml:"require_key"`
	MaxUpload    Size          `yaml:"max_upload" min:"1MiB" max:"1GiB"`
	MaxChannels  int           `yaml:"max_channels" min:"1" max:"100000"`
	Create       bool          `yaml:"create"`
	Connections  int           `yaml:"connections" min:"16" max:"10000000"`
	StallTimeout time.Duration `yaml:"stall_timeout" min:"1s" max:"10m"`
	RTMP         string        `yaml:"rtmp" kind:"listen"`
	RTMPS        string        `yaml:"rtmps" kind:"listen"`
	SRT          SRT           `yaml:"srt"`
	Watch        Watch         `yaml:"watch"`

	Publishers []Publisher `yaml:"-" file:"keys_file" live:"true"` // the lines of KeysFile
}

// Watch is a directory into which encoders of this machine write. It is off while
// Dir is not given.
type Watch struct {
	Dir  string        `yaml:"dir" kind:"dir"`
	Poll time.Duration `yaml:"poll" min:"50ms" max:"1m"`
}

// Store is where the origin keeps what it publishes.
type Store struct {
	Dir      string `yaml:"dir" kind:"file"`
	Max      Size   `yaml:"max" min:"0B" max:"1024TiB"`
	KeepFree Size   `yaml:"keep_free" min:"16MiB" max:"16TiB"`
	Memory   Size   `yaml:"memory" min:"16MiB" max:"16TiB"`
	S3       S3     `yaml:"s3"`
}

// Channels is how streams are published: a rule for all, and channels that
// differ. A channel says only what differs; the rest comes from Defaults.
type Channels struct {
	Defaults Channel `yaml:"defaults"`
	// Named may have former values for the keys that are settings of the service. [Channels.Entry] has those in force.
	Named map[string]Channel `yaml:",inline"`

	// former are the entries with inputs that a reload deleted. The origin still has their channels as they were,
	// which matters if an entry returns.
	former map[string]Channel
	// retained are the entries of Named that the file no longer has, and whose keys running channels keep.
	retained map[string]bool
	checked  *checkedEntries // of the load that Named is from; nil: it was made in code, or by a reload
}

// What Channel.AdMarkers may say.
const (
	AdMarkersDateRange = "daterange"
	AdMarkersOriginal  = "original"
	AdMarkersBoth      = "both"
)

// Channel is how one stream is published.
type Channel struct {
	TargetDuration time.Duration `yaml:"target_duration" min:"0s" max:"60s"`
	Window         time.Duration `yaml:"window" min:"3s" max:"24h"`
	Retention      time.Duration `yaml:"retention" min:"3s" max:"48h"`
	DVR            time.Duration `yaml:"dvr" min:"0s" max:"1000h"`
	Archive        time.Duration `yaml:"archive" min:"0s" max:"3660d"`
	DVRMax         Size          `yaml:"dvr_max" min:"0B" max:"1024TiB"`
	Hold           time.Duration `yaml:"hold" min:"0s" max:"5m"`
	LowLatency     bool          `yaml:"low_latency"`
	PartTarget     time.Duration `yaml:"part_target" min:"0s" max:"5s"`
	BlockFor       time.Duration `yaml:"block_for" min:"0s" max:"3m"`
	EndWithEncoder bool          `yaml:"end_with_encoder"`
	AdMarkers      string        `yaml:"ad_markers" enum:"daterange,original,both"`
	Memory         Size          `yaml:"memory" min:"0B" max:"16TiB"`
	Renditions     []string      `yaml:"renditions" kind:"rendition"`
	Encoders       []string      `yaml:"encoders" kind:"encoder" words:"true" live:"true"`
	Outputs        []string      `yaml:"outputs" kind:"output" words:"true" live:"true"`

	Protection `yaml:",embed"`
	Encoding   `yaml:",embed"`
	Playout    `yaml:",embed"`
	Listing    `yaml:",embed"`
}

// Edge is what edge.yaml says. DefaultEdge gives the default of every key.
type Edge struct {
	Listen        string    `yaml:"listen" kind:"viewers"`
	Public        bool      `yaml:"public" live:"true"`
	PublicURL     string    `yaml:"public_url" kind:"site" live:"true"`
	SharePort     bool      `yaml:"share_port"`
	Balancers     Balancers `yaml:"proxy_protocol" live:"true"`
	TLS           TLS       `yaml:"tls"`
	Name          string    `yaml:"name" kind:"name"`
	Origins       []string  `yaml:"origins" kind:"url" required:"true" live:"true"`
	OriginKeyFile string    `yaml:"origin_key_file" kind:"file" live:"true"`
	OriginHost    string    `yaml:"origin_host" kind:"originhost" live:"true"`
	OriginHeaders Fields    `yaml:"origin_headers" live:"true"`
	OriginTLS     OriginTLS `yaml:"origin_tls"`
	Routes        []Route   `yaml:"routes" live:"true"`
	Query         string    `yaml:"query" enum:"hls,all"`
	CacheStatus   bool      `yaml:"cache_status"`
	Proxy         Proxy     `yaml:"proxy"`
	Playlists     Playlists `yaml:"playlists"`
	Fetch         Fetch     `yaml:"fetch"`
	Cache         Cache     `yaml:"cache"`
	Cluster       Cluster   `yaml:"cluster"`
	Steering      Steering  `yaml:"steering"`
	Viewers       Viewers   `yaml:"viewers"`
	Tokens        Tokens    `yaml:"tokens"`
	Issue         Issue     `yaml:"issue"`
	Hooks         Hooks     `yaml:"hooks"`
	CORS          CORS      `yaml:"cors"`
	Brand         Brand     `yaml:"brand"`
	Player        Player    `yaml:"player"`
	Xtream        Xtream    `yaml:"xtream"`
	Profiles      Profiles  `yaml:"profiles"`
	Limits        Limits    `yaml:"limits"`
	Clients       Clients   `yaml:"clients"`
	Overload      Overload  `yaml:"overload"`
	Quality       Quality   `yaml:"quality"`
	Admin         EdgeAdmin `yaml:"admin"`
	Log           Log       `yaml:"log"`
	Drain         Drain     `yaml:"drain"`

	Subscribers EdgeSubscribers `yaml:"subscribers"`
	DRM         EdgeDRM         `yaml:"drm"`
	CDN         CDN             `yaml:"cdn"`
	Alerts      Alerts          `yaml:"alerts"`

	OriginKey string `yaml:"-" file:"origin_key_file" live:"true"` // the secret in OriginKeyFile

	Domain Domain `yaml:"-" file:"domain" live:"true"`
	// AlsoListen is the usual port of weir serve where a certificate has moved Listen to port 80. Links and apps have it stored.
	AlsoListen string `yaml:"-" file:"listen"`

	source  *source
	derived []Derived
}

// The values of Edge.Query.
const (
	QueryHLS = "hls"
	QueryAll = "all"
)

// Proxy is how an edge with QueryAll passes on what no cache answers.
type Proxy struct {
	MaxBody Size   `yaml:"max_body" min:"1KiB" max:"64MiB"`
	Cookies string `yaml:"cookies" enum:"forward,drop"`
}

// The values of Proxy.Cookies.
const (
	CookiesForward = "forward"
	CookiesDrop    = "drop"
)

// Playlists is what an edge makes of the playlists that go through it.
type Playlists struct {
	Read     bool          `yaml:"read"`
	Prefetch bool          `yaml:"prefetch"`
	Hold     time.Duration `yaml:"hold" min:"0s" max:"30s"`
	MaxHolds int           `yaml:"max_holds" min:"1" max:"100000"`
	Memory   Size          `yaml:"memory" min:"1MiB" max:"16GiB"`
}

// Fetch is how an edge sends requests to origins and peers, and its patience with them.
type Fetch struct {
	DialTimeout  time.Duration `yaml:"dial_timeout" min:"50ms" max:"1m"`
	PeerTimeout  time.Duration `yaml:"peer_timeout" min:"50ms" max:"1m"`
	HeadTimeout  time.Duration `yaml:"head_timeout" min:"100ms" max:"5m"`
	BlockTimeout time.Duration `yaml:"block_timeout" min:"1s" max:"5m"`
	StallTimeout time.Duration `yaml:"stall_timeout" min:"100ms" max:"5m"`
	Connections  int           `yaml:"connections" min:"1" max:"65535"`
	Held         int           `yaml:"held_connections" min:"1" max:"65535"`
	Via          bool          `yaml:"via"`
	TrustNetwork bool          `yaml:"trust_network"`

	ConnectionQueue    int           `yaml:"connection_queue" min:"1" max:"1000000"`
	ConnectionWait     time.Duration `yaml:"connection_wait" min:"10ms" max:"1m"`
	IdleConnections    int           `yaml:"idle_connections" min:"1" max:"65535"`
	ConnectionIdle     time.Duration `yaml:"connection_idle" min:"1s" max:"1h"`
	ConnectionLifetime time.Duration `yaml:"connection_lifetime" min:"1s" max:"24h"`

	Fallback int `yaml:"fallback" min:"1" max:"1000000"` // requests a second, of the cluster

	Hedge string `yaml:"hedge" kind:"hedge"`
	Probe Probe  `yaml:"probe"`
}

// Probe is how an edge checks the health of origins. It is off while Path
// is not given.
type Probe struct {
	Path    string        `yaml:"path" kind:"path"`
	Every   time.Duration `yaml:"every" min:"100ms" max:"10m"`
	Timeout time.Duration `yaml:"timeout" min:"50ms" max:"1m"`
	Status  int           `yaml:"status" min:"100" max:"599"`
	Down    int           `yaml:"down" min:"1" max:"100"`
	Up      int           `yaml:"up" min:"1" max:"100"`
}

// Cache is what an edge keeps.
type Cache struct {
	Memory    Size `yaml:"memory" min:"16MiB" max:"16TiB"`
	Young     Size `yaml:"young" min:"0B" max:"16TiB"`
	MaxObject Size `yaml:"max_object" min:"1MiB" max:"64GiB"`
	SliceOver Size `yaml:"slice_over" min:"0B" max:"64GiB"`
	Slice     Size `yaml:"slice" min:"256KiB" max:"256MiB"`

	RequestDirectives string  `yaml:"request_directives" enum:"ignore,honour"`
	Waiting           Waiting `yaml:"waiting"`
	Stale             Stale   `yaml:"stale"`

	Shares Shares `yaml:"shares"`
	Disk   Disk   `yaml:"disk"`
}

// Waiting limits how many requests wait for objects that are not in the cache yet.
type Waiting struct {
	All       int  `yaml:"all" min:"16" max:"10000000"`
	PerObject int  `yaml:"per_object" min:"16" max:"10000000"`
	Memory    Size `yaml:"memory" min:"1MiB" max:"1TiB"`
}

// Stale bounds for how long beyond their lifetimes objects are served.
type Stale struct {
	Playlists        time.Duration `yaml:"playlists" min:"0s" max:"30d"`
	PlaylistsOnError time.Duration `yaml:"playlists_on_error" min:"0s" max:"30d"`
	Media            time.Duration `yaml:"media" min:"0s" max:"30d"`
	MediaOnError     time.Duration `yaml:"media_on_error" min:"0s" max:"30d"`
	Other            time.Duration `yaml:"other" min:"0s" max:"30d"`
	OtherOnError     time.Duration `yaml:"other_on_error" min:"0s" max:"30d"`
}

// The values of Cache.RequestDirectives.
const (
	DirectivesIgnore = "ignore"
	DirectivesHonour = "honour"
)

// Cluster is how edges find each other. It is off while neither Join nor
// SecretFile is given.
type Cluster struct {
	Bind           string   `yaml:"bind" kind:"listen"`
	Advertise      string   `yaml:"advertise" kind:"hostport"`
	Peers          string   `yaml:"peers" kind:"listen"`
	AdvertisePeers string   `yaml:"advertise_peers" kind:"hostport"`
	Join           []string `yaml:"join" kind:"seed" live:"true"`
	SecretFile     string   `yaml:"secret_file" kind:"file" live:"true"`
	StateDir       string   `yaml:"state_dir" kind:"dir"`
	Zone           string   `yaml:"zone" kind:"name"`
	Shield         string   `yaml:"shield" kind:"name"`
	Weight         int      `yaml:"weight" min:"1" max:"1000"`
	Autoscaled     bool     `yaml:"autoscaled" live:"true"`

	Ramp time.Duration `yaml:"ramp" min:"0s" max:"1h"`

	Secret string   `yaml:"-" file:"secret_file" live:"true"` // the one that is used
	Accept []string `yaml:"-" file:"secret_file" live:"true"` // others that are accepted
}

// On reports whether the edge is part of a cluster.
func (c *Cluster) On() bool { return len(c.Join) > 0 || c.SecretFile != "" || c.Secret != "" }

// Viewers is what an edge keeps of its count of viewers.
type Viewers struct {
	Dir        string `yaml:"dir" kind:"dir"` // where the totals of each day and the history are kept
	HistoryMax Size   `yaml:"history_max" min:"64MiB" max:"1TiB"`
}

// Tokens is which viewers may play. Without keys all may.
type Tokens struct {
	Keys     []TokenKey `yaml:"keys" live:"true"`
	KeysDir  string     `yaml:"keys_dir" kind:"dir" live:"true"`
	KeySets  []KeySet   `yaml:"key_sets" live:"true"`
	Issuers  []string   `yaml:"issuers" kind:"text" live:"true"`
	Audience string     `yaml:"audience" kind:"text" live:"true"`

	AddressKeyFile string `yaml:"address_key_file" kind:"file" live:"true"`
	QueryVariables bool   `yaml:"query_variables" live:"true"`

	Streams       string `yaml:"streams" enum:"end-oldest,refuse-newest" live:"true"`
	StreamsPer    string `yaml:"streams_per" enum:"address,channel" live:"true"`
	RevokedFile   string `yaml:"revoked_file" kind:"file" live:"true"`
	CountriesFile string `yaml:"countries_file" kind:"file" live:"true"`

	DirKeys    []token.Key `yaml:"-" file:"keys_dir" live:"true"`         // what the files in KeysDir hold
	AddressKey token.Key   `yaml:"-" file:"address_key_file" live:"true"` // what AddressKeyFile holds
}

// The values of Tokens.Streams.
const (
	StreamsEndOldest    = "end-oldest"
	StreamsRefuseNewest = "refuse-newest"
)

// The values of Tokens.StreamsPer.
const (
	StreamsPerAddress = "address"
	StreamsPerChannel = "channel"
)

// On reports whether viewers need a token.
func (t *Tokens) On() bool { return len(t.Keys) > 0 || t.KeysDir != "" || len(t.KeySets) > 0 }

// KeySet is where an issuer publishes its keys (JWKS).
type KeySet struct {
	URL    string   `yaml:"url" kind:"url" live:"true"`
	Issuer string   `yaml:"issuer" kind:"text" live:"true"`
	Paths  []string `yaml:"paths" kind:"path" live:"true"` // what its tokens may open; none: anything
	Copy   string   `yaml:"copy" kind:"file" live:"true"`
}

// TokenKey is a key that viewers' tokens may be signed with.
type TokenKey struct {
	ID     string   `yaml:"id" kind:"name" live:"true"`
	Alg    string   `yaml:"alg" enum:"ES256,EdDSA,HS256,RS256,PS256" live:"true"`
	File   string   `yaml:"file" kind:"file" live:"true"`
	Public string   `yaml:"public_key" kind:"publickey" live:"true"` // in the place of File
	Issuer string   `yaml:"issuer" kind:"text" live:"true"`
	Paths  []string `yaml:"paths" kind:"path" live:"true"` // what its tokens may open; none: anything

	Key token.Key `yaml:"-" file:"file" live:"true"` // what File or Public holds
}

// Hooks are the operator's own services that authorize sessions, and receive their events.
type Hooks struct {
	Authorize  string        `yaml:"authorize" kind:"url"`
	Timeout    time.Duration `yaml:"timeout" min:"50ms" max:"10s"`
	OnFailure  string        `yaml:"on_failure" enum:"verified,allow,refuse"`
	Events     string        `yaml:"events" kind:"url"`
	SecretFile string        `yaml:"secret_file" kind:"file"`
	Sessions   bool          `yaml:"sessions"`

	Secret string `yaml:"-" file:"secret_file"`
}

// On reports whether sessions are tracked.
func (h *Hooks) On() bool { return h.Authorize != "" || h.Events != "" || h.Sessions }

// The values of Hooks.OnFailure, which says who may start to watch while no hook decides.
const (
	HookAllowsVerified = "verified" // viewers with a token or a subscription
	HookAllows         = "allow"
	HookRefuses        = "refuse"
)

// CORS says which web pages may play.
type CORS struct {
	Origins []string `yaml:"origins" kind:"weborigin"`
}

// Limits bounds what one viewer, and all of them together, may cost a listener.
type Limits struct {
	Connections   int           `yaml:"connections" min:"1" max:"10000000" live:"true"`
	Header        Size          `yaml:"header" min:"4KiB" max:"1MiB" live:"true"`
	HeaderTimeout time.Duration `yaml:"header_timeout" min:"1s" max:"5m" live:"true"`
	IdleTimeout   time.Duration `yaml:"idle_timeout" min:"1s" max:"1h" live:"true"`
	WriteStall    time.Duration `yaml:"write_stall" min:"1s" max:"10m" live:"true"`
	MinSendRate   Size          `yaml:"min_send_rate" per:"second" min:"1B" max:"1GiB" live:"true"`
}

// Balancers are the networks of load balancers that speak the PROXY protocol to viewers' listeners.
type Balancers []netip.Prefix

// Has reports whether an address is that of a balancer.
func (b Balancers) Has(a netip.Addr) bool {
	a = a.WithZone("")
	return slices.ContainsFunc(b, func(p netip.Prefix) bool { return p.Contains(a) })
}

// Clients limits the requests of one viewer to an edge. 0 is no limit.
type Clients struct {
	Connections    int            `yaml:"connections" min:"0" max:"10000000" live:"true"`
	Rate           int            `yaml:"rate" min:"0" max:"1000000" live:"true"`
	Burst          int            `yaml:"burst" min:"1" max:"1000000" live:"true"`
	TokenRate      int            `yaml:"token_rate" min:"0" max:"1000000" live:"true"`
	TokenBurst     int            `yaml:"token_burst" min:"1" max:"1000000" live:"true"`
	Exempt         []netip.Prefix `yaml:"exempt" live:"true"`
	TrustedProxies []netip.Prefix `yaml:"trusted_proxies" live:"true"`
	Forwarded      string         `yaml:"forwarded" enum:"X-Forwarded-For,Forwarded" live:"true"`
	MinRatePercent int            `yaml:"min_rate_percent" min:"0" max:"100" live:"true"`
}

// Overload is the capacity of an edge, beyond which it sheds the least important load.
type Overload struct {
	Bandwidth Size `yaml:"bandwidth" per:"second" min:"0B" max:"1TiB" live:"true"`
	Requests  int  `yaml:"requests" min:"0" max:"10000000" live:"true"`
	Fills     int  `yaml:"fills" min:"0" max:"10000000" live:"true"`

	ProcessorPercent int `yaml:"processor_percent" min:"0" max:"100" live:"true"`
}

// Log is the level and the format of the log.
type Log struct {
	Level    string `yaml:"level" enum:"debug,info,warn,error" live:"true"`
	Format   string `yaml:"format" enum:"text,json"`
	Requests bool   `yaml:"requests" live:"true"`

	HarmlessPaths []string `yaml:"harmless_paths" kind:"pathprefix" live:"true"`
}

// Drain is how a node leaves after a signal to stop.
type Drain struct {
	Delay   time.Duration `yaml:"delay" min:"0s" max:"10m" live:"true"`
	Wait    time.Duration `yaml:"wait" min:"0s" max:"24h" live:"true"`
	Timeout time.Duration `yaml:"timeout" min:"0s" max:"10m" live:"true"`
}

// autoscaledWait lets an edge stop within the 90 s that systemd grants by default.
const autoscaledWait = time.Minute

// WaitOf returns how long a stopping edge waits for its viewers.
func (d Drain) WaitOf(autoscaled bool) time.Duration {
	if d.Wait == 0 && autoscaled {
		return autoscaledWait
	}
	return d.Wait
}
