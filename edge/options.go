package edge

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/cache"
	"weir/edge/audience"
	"weir/edge/cdn"
	"weir/edge/internal/access"
	"weir/edge/internal/live"
	"weir/edge/internal/origins"
	"weir/edge/internal/overload"
	"weir/edge/internal/peers"
	"weir/edge/internal/placement"
	"weir/edge/internal/quality"
	"weir/edge/internal/request"
	"weir/edge/profiles"
	"weir/edge/reach"
	"weir/edge/subscribers"
	"weir/internal/protocol/progressive"
	"weir/internal/protocol/streams"
	"weir/internal/protocol/viewerapi"
	"weir/internal/transport/limit"
	"weir/token"
)

// Options configures an [Edge]. Cache, Origins and Node are required. The zero value of any other field
// is its default.
type Options struct {
	// Node is the name of this edge in Cache-Status and CDN-Loop, Cluster that of the service it belongs
	// to, "weir" by default. A request that has passed the same Node of the same Cluster before is
	// refused, since it is in a loop. Both consist of letters, digits, ".", "_" and "-".
	Node, Cluster string

	Cache      *cache.Cache
	Log        *slog.Logger          // nil: discard
	Registerer prometheus.Registerer // nil: metrics are kept but not registered

	// Origins returns the current origins, the preferred one first. It is called for each fetch.
	Origins func() []Origin

	// Probe configures active health checks of the origins, which [Edge.RunProbes] sends.
	Probe Probe

	// Hedge is how long to wait for an origin before a request for a live object is sent to the next
	// one as well. 0: the 99th percentile of the origin's response times. Negative: never, except
	// for a blocking request that one of weir's origins holds for too long.
	Hedge time.Duration

	// OriginTimeout is how long an origin may take to begin its response (10 s). BlockTimeout applies
	// instead to blocking requests, which an origin holds until there is a new segment or part (25 s);
	// together with HopTimeout it should be less than the cache's FillTimeout. HopTimeout is how long a
	// peer may go without answering health checks while a request to it is pending (2 s).
	HopTimeout, OriginTimeout, BlockTimeout time.Duration

	// Peers are the other edges of the cluster. nil: this edge has none.
	Peers Peers

	// Shield is the zone whose edges are asked before the origins. nil: none, as in that zone itself.
	Shield Ring

	// Ledger replicates purges between the edges. nil: purges apply to this edge only.
	Ledger Ledger

	// Vitals returns what a peer gets that calls [AskVitals] for this edge: a header field value of at
	// most 1 KiB. nil: an empty one.
	Vitals func() string

	// Fallback is how many requests a second the cluster as a whole may send to origins because the
	// edges that own the objects are unreachable. Each live edge has an equal share. 0: 200.
	Fallback int

	// Aware is what this edge and its cache know about the playlists that pass through. nil: playlists
	// are not parsed.
	Aware *Aware

	// QueryAll makes the whole query part of the cache key and forwards it, as a general reverse proxy
	// does. Otherwise only the path and the _HLS_* directives count, and of the request's header only
	// whether it accepts gzip.
	QueryAll bool

	// HonourRequests obeys the cache directives of requests (no-cache, no-store, max-age, min-fresh,
	// max-stale; RFC 9111 section 5.2.1), by which every viewer can cause requests to upstream.
	// Otherwise only only-if-cached counts.
	HonourRequests bool

	// DropCookies keeps viewers' cookies from upstream under QueryAll. With Tokens, neither cookies nor
	// Authorization are forwarded in any case.
	DropCookies bool

	// HideVia omits Via from requests to upstream. A proxy has to send it (RFC 9110 section 7.6.3), but
	// nginx does not compress responses to requests with Via, unless gzip_proxied is set.
	HideVia bool

	// HideCacheStatus omits Cache-Status from responses, which reveals what is cached here.
	HideCacheStatus bool

	// CORSOrigins are the web origins whose pages may read responses with credentials, as
	// "https://example.org" or "https://*.example.org". Empty: all pages may read without credentials,
	// and unless QueryAll is set, those of this edge's own site with them.
	CORSOrigins []string

	// Objects larger than SliceOver bytes are fetched and cached in slices of Slice bytes, if upstream
	// supports ranges. SliceOver 0: none are. Slice is 4 MiB by default; the cache must be able to
	// store one.
	SliceOver, Slice int64

	// SliceHeld is how many bytes of the cache viewers of files, viewers of recordings as MPEG-TS and paused viewers
	// may hold before new ones are refused; half of the cache by default. Those who watch may hold a quarter more.
	SliceHeld int64

	// Tokens verifies the tokens of viewers. nil, or without a Verifier: viewers need no token.
	Tokens *token.Source

	// Subscribers may watch by their links, beside viewers with tokens. Without token keys all others are refused, unless
	// Public is set. nil: there are none.
	Subscribers *subscribers.Copy
	Profiles    *profiles.Service // of those subscribers; nil: they have none
	Public      bool

	// PublicKeys has the keys of encrypted titles delivered also to viewers without a token or a subscription. Set it
	// if all may watch, or if the Doorkeeper decides who may: one that only counts sessions admits all.
	PublicKeys bool

	// CDNChecksViewers reports whether every cache in front of the edge checks the viewers itself. Responses then keep the
	// origin's Cache-Control. Otherwise they are private unless any viewer may have them. nil: no.
	CDNChecksViewers func() bool

	// Plays counts the concurrent streams of subscribers, by device and channel. nil: no limit.
	Plays *streams.Plays

	// TokenPlays reports whether Plays also counts the streams of tokens, in the place of Streams. nil: no.
	TokenPlays func() bool

	// Xtream returns the time zone of the Xtream Codes API for Subscribers, or nil while that API is off. It is called for
	// each request. nil: it is off.
	Xtream func() *time.Location

	// Service returns what the viewers' API says of the service. It may be nil.
	Service func() viewerapi.Service

	// Watched returns for how many hours each channel of Audience was watched lately. nil: apps get no most watched titles.
	Watched func() (map[string]float64, error)

	// HasMemory reports whether the heap may grow by so many bytes, for the EPG of the viewers' app. nil: it may.
	HasMemory func(need int64) bool

	// LineupFile keeps the origins' list of channels and videos over a restart. "": none does.
	LineupFile string

	// Countries tells where viewers are, for titles and packages that are limited to countries. nil: all are refused those.
	Countries Countries

	// RightsFile keeps over a restart which titles are limited to countries or free. "": a file in CacheDir does, if any.
	// The key for watermarks is kept beside it.
	RightsFile string

	// CacheDir is the directory of the cache's disk, in which the edge notes which titles are encrypted. "": there is none.
	CacheDir string

	// RenewWith returns the key that signs renewed tokens, for tokens of RFC 9246 that ask for renewal.
	// nil, or an empty key: tokens are not renewed.
	RenewWith func() token.Key

	// QueryVariables reports whether a token in the query of a playlist is passed on to its URIs by an
	// HLS variable (EXT-X-DEFINE), instead of being written into each URI. Then the playlist is the same
	// for all viewers, but only players that support variables can play it. nil: no.
	QueryVariables func() bool

	// PublicURL returns the URL at which viewers reach the service through a proxy. It may have a path, which the proxy
	// removes. The URLs in a response begin with it if the request names its host, or came from a proxy that names none.
	// Those for other requests, and all with nil or "", begin with the request's own scheme and host.
	PublicURL func() string

	// OnPort80 says that the edge has that port itself. A plain request for the host of PublicURL then came through a
	// proxy only if it says so.
	OnPort80 bool

	// Packed is how many bytes of long playlists are remembered in compressed form, for viewers whose
	// tokens are in the query; the parts that versions of a playlist share may take as much again.
	// 0: 64 MiB.
	Packed int64

	// Endless has the running streams of endless MPEG-TS, which a node ends when it stops. nil: a group of its own.
	Endless *progressive.Group

	// Clients limits the request rate of each client. nil: unlimited.
	Clients *limit.Clients

	// Revoked has the blocks of addresses, devices and accounts. nil: there are none.
	Revoked *token.Revocations

	// Doorkeeper authorizes new sessions, in addition to tokens. nil: a valid token is enough.
	Doorkeeper Doorkeeper

	// DoorkeeperOnlyCounts says that it admits every new session, so that shared caches may store what it has admitted.
	DoorkeeperOnlyCounts bool

	// Streams counts the concurrent streams of customers whose tokens limit them. nil: no limit.
	Streams *streams.ByAddress

	// Usage returns what the node uses of its limits. Near them the edge sheds load: running sessions go
	// on, while new ones are refused, and DVR and VOD before these. [Edge.Run] must run for that. nil: no
	// load shedding.
	Usage func() Usage

	// Sessions is how many running sessions are remembered for that, at 16 bytes each. 0: 65,536.
	Sessions int

	// Quality returns when the edge offers less than the highest quality. [Edge.Run] calls it a few times a second. Live
	// DASH is lowered only with an Audience. nil: never.
	Quality func() QualityPolicy

	// MinRate returns how fast a client has to read the segment at path, in bytes a second. 0: unknown.
	// nil: there is no minimum.
	MinRate func(path string) int64

	// Audience counts the viewers, and takes what their players report. nil: nobody does.
	Audience *audience.Counter

	// Steering configures HLS Content Steering. nil: off.
	Steering *Steering
	// CurrentSteering takes the place of Steering for an edge that may start to steer while it runs. It must not block,
	// and may return nil only until then.
	CurrentSteering func() *Steering

	// Redirects returns the edges to which starting players can be handed. It must not block, and may return nil only
	// until the edge is in a cluster. It may be nil.
	Redirects func() *reach.Table

	// CDNs send segments in the place of the default route. They need an Aware and Quality, and no QueryAll.
	// It may be nil.
	CDNs *cdn.Set

	// TooFar reports whether the path from the origins cannot carry low latency. Viewers who start a channel in HLS then get
	// its steady form. It must not block. It may be nil.
	TooFar func() bool
}

// The types of fields of [Options].
type (
	// Origin is an upstream server that has every object. Its Name is unique, and appears in logs and
	// metrics.
	Origin = request.Origin
	// Probe configures active health checks of the origins. Without a Path there are none.
	Probe = origins.Probe
	// Peer is another edge, to which requests can be sent.
	Peer = peers.Peer
	// Ring maps each key to the edge of a zone that fetches it. Package edge/cluster has one.
	Ring = peers.Ring
	// Peers are the other edges of the cluster, and the Ring of this edge's zone. Package edge/cluster
	// implements it.
	Peers = peers.Peers
	// Ledger replicates purges between edges, so that none is missed. Package edge/cluster implements it.
	Ledger = peers.Ledger
	// Doorkeeper authorizes sessions when they begin, for example by asking a service of the operator.
	Doorkeeper = access.Doorkeeper
	// Countries knows in which country an address is.
	Countries = access.Countries
	// Steering configures content steering, for HLS and DASH.
	Steering = placement.Steering
	// QualityPolicy says when an edge offers less than the highest quality.
	QualityPolicy = quality.Policy
	// Usage is what a node uses at the moment, and its limits. A limit of 0 means none.
	Usage = overload.Usage
	// Overload is the current load level, and what is refused because of it: see [Edge.Overload].
	Overload = overload.Overload
	// Aware parses the playlists that pass through an edge: it keeps live playlists fresh, never serves an
	// older version after a newer one, and fetches new segments before viewers request them. Its method
	// Judge belongs into the options of the edge's cache.
	Aware = live.Playlists
	// AwareOptions configures an [Aware].
	AwareOptions = live.PlaylistsOptions
	// AwareStats are numbers about an [Aware].
	AwareStats = live.Stats
)

// NewAware returns an Aware that has not seen any playlist yet.
func NewAware(o AwareOptions) *Aware { return live.NewPlaylists(o) }

// complete sets defaults, and returns an error for invalid options.
func (o *Options) complete() error {
	if o.Endless == nil {
		o.Endless = new(progressive.Group)
	}
	o.Cluster = cmp.Or(o.Cluster, "weir")
	if o.Cache == nil || o.Origins == nil {
		return errors.New("edge: Cache and Origins must be given")
	}
	if o.Shield != nil && o.Peers == nil {
		return errors.New("edge: a Shield needs Peers")
	}
	if !request.IsNodeName(o.Node) || !request.IsNodeName(o.Cluster) {
		return fmt.Errorf("edge: Node %q and Cluster %q must be 1 to 64 letters, digits, '.', '_' or '-'", o.Node, o.Cluster)
	}
	for d, def := range map[*time.Duration]time.Duration{
		&o.HopTimeout: 2 * time.Second, &o.OriginTimeout: 10 * time.Second, &o.BlockTimeout: 25 * time.Second,
	} {
		if *d == 0 {
			*d = def
		}
		if *d < 0 {
			return errors.New("edge: timeouts must not be negative")
		}
	}
	o.Fallback = cmp.Or(o.Fallback, peers.DefaultFallback)
	if o.Fallback < 0 {
		return errors.New("edge: Fallback must not be negative")
	}
	if s := o.Steering; s != nil && (s.TTL < time.Second || s.Scheme == "" || s.Edges == nil || o.Aware == nil) {
		return errors.New("edge: Steering needs a TTL of a second or more, Scheme, Edges, and an Aware that knows which playlists are multivariant")
	}
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	return nil
}

func (o *Options) knowsCountries() bool { return o.Countries != nil && o.Countries.Loaded() }

// limitsPackages reports whether a package of the subscribers is limited to countries.
func (o *Options) limitsPackages() bool { return o.Subscribers != nil && o.Subscribers.HasCountries() }

// publicName returns the name by which players know this edge.
func (o *Options) publicName() string {
	if o.HideCacheStatus {
		return o.Cluster
	}
	return o.Node
}

// steering returns how the edge steers players now; nil: it does not.
func (o *Options) steering() *Steering {
	if o.CurrentSteering != nil {
		return o.CurrentSteering()
	}
	return o.Steering
}

// redirects returns the edges that viewers can be handed to; nil: the edge is alone.
func (o *Options) redirects() *reach.Table {
	if o.Redirects == nil {
		return nil
	}
	return o.Redirects()
}
