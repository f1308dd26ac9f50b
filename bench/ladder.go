package bench

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"weir/playlist"
)

// A rendition is a media playlist that a viewer can play.
type rendition struct {
	target string // its path
	track
}

// A ladder chooses among renditions by the throughput of the latest downloads. It starts with the lowest.
// It is safe for concurrent use.
type ladder struct {
	renditions []rendition // by rising bit rate; with only one, the viewer never switches

	mu            sync.Mutex
	at            int     // the rendition that the viewer loads
	bits, seconds float64 // sums over the downloads, in which older ones count less
	estimate      float64 // of the line, in bit/s; 0: none yet
}

const (
	// decay is the weight that earlier downloads keep with each new one.
	decay = 0.7
	// A viewer switches up to a rendition that needs upShare of the estimate at most, and down from one that needs
	// more than downShare. The gap keeps them from switching back and forth.
	upShare, downShare = 0.75, 0.95
)

// newLadder returns the ladder of the variants in the multivariant playlist at base.
func newLadder(base string, variants []playlist.Variant) (*ladder, error) {
	l := &ladder{}
	for i := range variants {
		target, err := resolve(base, variants[i].URI)
		if err != nil {
			return nil, err
		}
		l.renditions = append(l.renditions, rendition{target, trackOf(&variants[i])})
	}
	if slices.ContainsFunc(l.renditions, func(r rendition) bool { return r.object != "a" }) {
		l.renditions = slices.DeleteFunc(l.renditions, func(r rendition) bool { return r.object == "a" }) // players do not drop the video
	}
	slices.SortStableFunc(l.renditions, func(a, b rendition) int { return cmp.Compare(a.bitrate, b.bitrate) })
	return l, nil
}

// current returns the rendition that the viewer loads; none before they have a ladder.
func (l *ladder) current() rendition {
	if l == nil {
		return rendition{}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.renditions[l.at]
}

// measure notes a download. The estimate falls at once and rises slowly.
func (l *ladder) measure(size int64, took time.Duration) {
	bits, seconds := float64(8*size), max(took, time.Microsecond).Seconds()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.bits, l.seconds = decay*l.bits+bits, decay*l.seconds+seconds
	l.estimate = min(bits/seconds, l.bits/l.seconds)
}

// adapt switches to the rendition that the estimate allows, and reports whether that is another one.
func (l *ladder) adapt() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	best := 0
	for i, r := range l.renditions {
		share := downShare
		if i > l.at {
			share = upShare
		}
		if float64(r.bitrate) <= share*l.estimate {
			best = i
		}
	}
	switched := best != l.at
	l.at = best
	return switched
}
