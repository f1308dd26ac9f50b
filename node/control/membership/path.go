package membership

import (
	"sync/atomic"
	"time"

	"weir/internal/transport/tunnel"
)

// A player with low latency has about 0.7 s of buffer, and one lost packet delays a part by two or three round trips.
const (
	// Below safeRoundTrip that buffer bridges lost packets. From hopelessRoundTrip on a new connection alone uses it up.
	safeRoundTrip     = 100 * time.Millisecond
	hopelessRoundTrip = 250 * time.Millisecond
	// A path between the two carries low latency once it has delivered provenBytes, and as many for each loss.
	provenBytes = 24 << 20
	// pathMemory is about how long bytes and losses count.
	pathMemory = 5 * time.Minute
	// sampleEvery is how often an edge looks at its connections.
	sampleEvery = time.Second
)

// A path is the way from the origins to an edge, as its tunnels show it.
type path struct {
	roundTrip      time.Duration // to the nearest origin that has responded last
	received, lost float64       // over long round trips; they fade within pathMemory
	tooFar         atomic.Bool   // for low latency; the only field for other goroutines
}

// add takes in the samples of one interval.
func (p *path) add(samples []tunnel.Sample) {
	const fade = 1 - float64(sampleEvery)/float64(pathMemory)
	p.received *= fade
	p.lost *= fade
	connected := false
	for _, s := range samples {
		if s.Service == Media && (!connected || s.RoundTrip < p.roundTrip) {
			p.roundTrip, connected = s.RoundTrip, true
		}
		if s.RoundTrip < safeRoundTrip {
			continue
		}
		p.received += float64(s.Received)
		if s.Lost {
			p.lost++
		}
	}
	isProven := p.received >= provenBytes*max(p.lost, 1)
	p.tooFar.Store(p.roundTrip >= hopelessRoundTrip || p.roundTrip >= safeRoundTrip && !isProven)
}

// TooFarForLowLatency reports whether this machine is an edge whose viewers would stall with low latency. t may be nil.
func (t *Transport) TooFarForLowLatency() bool { return t != nil && t.path.tooFar.Load() }
