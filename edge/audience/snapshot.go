package audience

import (
	"net/netip"
	"slices"
	"sync"
	"time"
)

// A Snapshot is the audience of one edge at a moment.
type Snapshot struct {
	Edge     string
	At       time.Time
	Channels []Channel     // by name: those that it has sent bytes of in the last hour, or that have viewers
	Networks []Network     // the largest first, MaxNetworks at most: those with players that report
	Errors   []PlayerError // the newest first, maxErrors at most
	CDNs     []CDN         // that have had viewers. Each is among the Channels too, and only there in the wire form: see [CDNOf]
}

// Limits of a [Snapshot].
const (
	MaxNetworks = 256
	maxErrors   = 20
	maxSamples  = 16384 // of a channel
)

// A Channel is the audience of one channel on one edge.
type Channel struct {
	Name    string // "news" for /live/news; else the first two directories, as "/vod/film"; or Other
	Viewers int
	Groups  []Group // the viewers by rendition and country
	Quality Quality
	Twice   int // after [Join]: by how much the sum of the edges' own counts exceeds Viewers. It is not in the wire form

	// Bytes were sent and Watched was watched since Since. An edge that has forgotten the channel begins anew.
	// Both are without rehearsals.
	Since   time.Time
	Bytes   int64
	Watched time.Duration // the time between each viewer's requests for segments, and the tails after their last ones

	// Samples are the viewers in whose ID the highest Shift bits are zero, so with Shift 0 all. Since all edges
	// pick the same viewers, samples show how many viewers are counted by more than one.
	Samples []Sample
	Shift   uint8

	rehearsals []uint16 // the Groups of test subscribers; not in the wire form
}

// A Group is the viewers of a channel who watch one rendition in one country.
type Group struct {
	Rendition string // the directory of the segments; "": that of the channel
	Country   string // "": not known
	Viewers   int
}

// A Sample is one viewer of a channel.
type Sample struct {
	ID    uint64 // a hash, the same on every edge
	Group uint16 // an index into Groups
	Idle  uint16 // milliseconds between the viewer's last segment, or the end of its tail, and At
}

// Quality is what the players of some viewers have reported. All fields are sums over the viewers who watch or stall
// now, each since the beginning of their session on this edge, so those of several edges can be added.
type Quality struct {
	Reporting int // viewers whose players send CMCD
	Stalling  int // of these, those with a stall in the last minute

	Watched time.Duration
	Stalls  int
	Stalled time.Duration // of the stalls whose length is known
	Errors  int

	Starts     int // viewers whose time to the first frame is known
	SlowStarts int // of these, those who waited longer than slowStart
	FirstFrame time.Duration

	Bitrates  int // viewers whose bitrate is known
	Bitrate   int64
	Latencies int // viewers whose latency is known
	Latency   time.Duration
}

// slowStart is the longest wait for the first frame that is good.
const slowStart = 2 * time.Second

// Add adds the sums of o.
func (q *Quality) Add(o Quality) {
	*q = Quality{q.Reporting + o.Reporting, q.Stalling + o.Stalling, q.Watched + o.Watched, q.Stalls + o.Stalls,
		q.Stalled + o.Stalled, q.Errors + o.Errors, q.Starts + o.Starts, q.SlowStarts + o.SlowStarts,
		q.FirstFrame + o.FirstFrame, q.Bitrates + o.Bitrates, q.Bitrate + o.Bitrate, q.Latencies + o.Latencies, q.Latency + o.Latency}
}

// A Network is the viewers of all channels who come from one network: see [NetworkOf].
type Network struct {
	Prefix  netip.Prefix
	Quality Quality

	// Addresses is from how many addresses (of IPv6, networks of 48 bits) players report, and StallingAddresses
	// from how many of them stalls. A client can make up sessions, but hardly addresses.
	Addresses, StallingAddresses int
}

// A PlayerError is an error that a player has reported.
type PlayerError struct {
	At      time.Time
	Channel string
	Network netip.Prefix
	Code    string // as the player names it: up to 64 printable ASCII characters
}

// playerErrors are the latest errors.
type playerErrors struct {
	mu   sync.Mutex
	list []PlayerError // guarded by mu; the newest first
}

func (p *playerErrors) add(e PlayerError) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.list = slices.Insert(p.list[:min(len(p.list), maxErrors-1)], 0, e)
}

func (p *playerErrors) latest() []PlayerError {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.list)
}
