package audience

import (
	"strings"
	"sync"
	"sync/atomic"
	"time"
	"unicode/utf8"
)

// Other is the name under which channels and renditions beyond the limits are counted, and files of no channel.
const Other = "(other)"

// Limits of how many channels and renditions an edge counts separately. Films have a limit of their own, so that they leave room for live channels.
const (
	maxLive       = 4000
	maxFilms      = 2000 // and other directories
	maxRenditions = 64   // of a channel
	maxName       = 200  // bytes

	// forgetAfter is for how long a channel is remembered after its last response.
	forgetAfter = time.Hour
)

// A channel is a live channel, a film, or another directory with playlists.
type channel struct {
	name      string
	label     string // in metrics: the name, or Other if that may be a secret
	prefix    string // of its paths
	live      bool
	since     time.Time
	all       *metrics
	bytes     atomic.Int64 // without those of rehearsals
	rehearsed atomic.Int64 // their bytes
	failed    atomic.Int64 // when the edge last could not send something of it, as a session's time; 0: never

	reported atomic.Pointer[playerMetrics] // nil: no player has reported yet

	mu         sync.Mutex
	renditions map[string]string // guarded by mu; sessions share these strings

	// Of Count.
	metrics   channelMetrics
	watched   time.Duration // without rehearsals
	recently  time.Duration // watched by all since the last count
	counted   int64         // all bytes at the last count
	booked    int64         // of bytes, those that are in the history
	active    time.Time
	lastShift uint8
}

func (c *channel) bytesOf(rehearsal bool) *atomic.Int64 {
	if rehearsal {
		return &c.rehearsed
	}
	return &c.bytes
}

func (c *channel) allBytes() int64 { return c.bytes.Load() + c.rehearsed.Load() }

// nameOf returns the name of the channel with a prefix.
func nameOf(prefix string) (name string, live bool) {
	name, live = strings.CutPrefix(prefix, "/live/")
	if live && name != "" && name != Other && CDNOf(name) == "" {
		return name, true
	}
	return max(prefix, "/"), false
}

// rendition returns the name under which a rendition is counted.
func (c *channel) rendition(name string) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if known, ok := c.renditions[name]; ok {
		return known
	}
	if len(c.renditions) == maxRenditions || !usable(name) {
		return Other
	}
	name = strings.Clone(name)
	c.renditions[name] = name
	return name
}

// playerMetrics returns the series about the channel's players, which begin with the first report.
func (c *channel) playerMetrics() *playerMetrics {
	if c.reported.Load() == nil {
		c.reported.CompareAndSwap(nil, c.all.ofPlayers(c.label))
	}
	return c.reported.Load()
}

func usable(name string) bool { return len(name) <= maxName && utf8.ValidString(name) }

// channels are those that an edge has served lately, by the prefix of their paths.
type channels struct {
	metrics *metrics
	other   *channel
	known   sync.Map // of string to *channel

	mu          sync.Mutex // guards the following, and changes of known
	live, films int
}

func newChannels(m *metrics) *channels {
	cs := &channels{metrics: m}
	cs.other = cs.make(Other, Other, time.Now())
	cs.other.playerMetrics() // so that sums over all channels exist from the start
	return cs
}

func (cs *channels) make(name, label string, now time.Time) *channel {
	return &channel{name: name, label: label, prefix: name, since: now, active: now, all: cs.metrics,
		metrics: cs.metrics.ofChannel(label), renditions: make(map[string]string)}
}

// of returns the channel with a prefix, or the one for all others if it is not known.
func (cs *channels) of(prefix string) *channel {
	if c, ok := cs.known.Load(prefix); ok {
		return c.(*channel)
	}
	return cs.other
}

// add is like of, but makes the channel if there is room. Metrics count a secret one among the others.
func (cs *channels) add(prefix string, secret bool, now time.Time) *channel {
	if !usable(prefix) {
		return cs.other
	}
	prefix = strings.Clone(prefix)
	name, live := nameOf(prefix)
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if c, ok := cs.known.Load(prefix); ok {
		return c.(*channel)
	}
	switch {
	case live && cs.live < maxLive:
		cs.live++
	case !live && cs.films < maxFilms:
		cs.films++
	default:
		return cs.other
	}
	label := name
	if secret {
		label = Other
	}
	c := cs.make(name, label, now)
	c.live, c.prefix = live, prefix
	cs.known.Store(prefix, c)
	return c
}

// all returns the channels, after it has forgotten those that have been idle for long.
func (cs *channels) all(now time.Time) []*channel {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	list := []*channel{cs.other}
	for prefix, value := range cs.known.Range {
		c := value.(*channel)
		if now.Sub(c.active) < forgetAfter || c.allBytes() != c.counted {
			list = append(list, c)
			continue
		}
		cs.known.Delete(prefix)
		cs.metrics.forget(c.name)
		if c.live {
			cs.live--
		} else {
			cs.films--
		}
	}
	return list
}
