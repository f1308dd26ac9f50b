package hlsinput

import (
	"hash/crc32"
	"time"
)

const (
	minLoop       = 20 * time.Second // of repeats, before a playlist counts as a loop
	maxRemembered = 4096             // segments
)

// A loopCheck finds out whether a playlist goes on with the same segments, under whatever names and numbers. An
// advertisement is repeated too, but the programme is in between. So more than a whole round has to be repeated.
type loopCheck struct {
	ends     map[fingerprint]time.Duration // where each segment ended last
	now      time.Duration                 // the length of all segments
	repeated time.Duration                 // the length of those since the last new one
	loops    bool
}

type fingerprint struct {
	size int
	sum  uint32
}

// add takes the next segment, and reports whether the playlist loops.
func (l *loopCheck) add(data []byte, length time.Duration) bool {
	key := fingerprint{len(data), crc32.ChecksumIEEE(data)}
	last, isRepeat := l.ends[key]
	l.now += length
	if isRepeat {
		l.repeated += length
		l.loops = l.loops || l.repeated >= minLoop && l.repeated > l.now-last
	} else {
		l.repeated, l.loops = 0, false
	}
	if l.ends == nil || len(l.ends) >= maxRemembered {
		l.ends = map[fingerprint]time.Duration{}
	}
	l.ends[key] = l.now
	return l.loops
}
