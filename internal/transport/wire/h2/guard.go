package h2

import "time"

// An Abuse is what a client did too much of: the label of a metric.
type Abuse uint8

// The abuses that end a connection.
const (
	NoAbuse              Abuse = iota
	TooManyStreams             // that were not served
	TooManyResets              // streams opened to be given up: rapid reset (CVE-2023-44487)
	TooManyControls            // SETTINGS, PING and the like
	TooManyWindowUpdates       // beyond those for what was sent
	TooManyContinuations       // of one header
	Abuses                     // how many there are
)

func (a Abuse) String() string {
	return [...]string{"", "streams", "resets", "control", "window_updates", "continuations"}[a]
}

// A rate is how often something may happen: each second, and at once after a rest.
type rate struct{ per, most float32 }

// What one client may do on one connection. "An endpoint that doesn't monitor use of these features exposes
// itself to a risk of denial of service" (RFC 9113 section 10.5).
var (
	streamRate  = rate{per: 1000, most: 3000} // those that were served do not count: a CDN asks for all over one connection
	resetRate   = rate{per: 100, most: 500}   // a player that seeks gives up a few
	controlRate = rate{per: 100, most: 1000}  // SETTINGS, PING, PRIORITY, CONTINUATION, small DATA
	windowRate  = rate{per: 200, most: 2000}  // and one for each updateEvery bytes sent
)

// updateEvery is for how many bytes sent a client may send a WINDOW_UPDATE: the most eager ones send two,
// for stream and connection, for each 4 KiB.
const updateEvery = 2 << 10

// A guard counts the frames that a client sends.
type guard struct {
	streams, resets, controls, windows bucket

	credit int64     // bytes sent for which no WINDOW_UPDATE has come
	now    time.Time // up to when the buckets have leaked
}

// advance lets the buckets leak.
func (g *guard) advance(now time.Time) {
	if passed := float32(now.Sub(g.now).Seconds()); passed > 0 {
		g.now = now
		g.streams.leak(streamRate.per * passed)
		g.resets.leak(resetRate.per * passed)
		g.controls.leak(controlRate.per * passed)
		g.windows.leak(windowRate.per * passed)
	}
}

// frame counts a frame.
func (g *guard) frame(kind, flags byte, length int) Abuse {
	switch {
	case kind == frameHeaders:
		if !g.streams.take(streamRate) {
			return TooManyStreams
		}
	case kind == frameReset:
		if !g.resets.take(resetRate) {
			return TooManyResets
		}
	case kind == frameWindowUpdate:
		if g.credit >= updateEvery {
			g.credit -= updateEvery
		} else if !g.windows.take(windowRate) {
			return TooManyWindowUpdates
		}
	case kind == frameData && (length >= 256 || flags&flagEndStream != 0): // a few bytes cost as much as none
	case !g.controls.take(controlRate):
		return TooManyControls
	}
	return NoAbuse
}

// sent notes bytes of a body.
func (g *guard) sent(n int) { g.credit += int64(n) }

// served notes a complete response that is no error. It pays for its request, and for two updates of windows.
func (g *guard) served() {
	g.streams.leak(1)
	g.credit += 2 * updateEvery
}

// A bucket is how much of a rate is used up.
type bucket float32

func (b *bucket) take(r rate) bool {
	*b++
	return float32(*b) <= r.most
}

func (b *bucket) leak(n float32) { *b = max(0, *b-bucket(n)) }
