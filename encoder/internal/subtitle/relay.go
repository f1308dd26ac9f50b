package subtitle

import (
	"bytes"
	"slices"
	"sync"
	"time"

	"weir/internal/format/mpegts"
	"weir/internal/media"
)

const (
	// A stream keeps its units for as long as a source may be read ahead, and within a size.
	relayFor, relayBytes = time.Minute, 2 << 20
	// unitCost is the memory of a unit beside its data.
	unitCost = 64
	// tooLate is by how much a unit may be older than the video that would carry it.
	tooLate = 3 * time.Second
	// tooEarly is how far ahead of that video a unit cannot be of the same clock.
	tooEarly = 2 * relayFor
)

// A Relay keeps the DVB and teletext subtitles of a source as they came, for viewers of MPEG-TS. The zero value has none.
type Relay struct {
	mu      sync.Mutex
	streams []mpegts.Stream // is replaced, and never changed
	queues  []*queue        // of each
}

// A queue has the newest units of a stream, in the order in which they came.
type queue struct {
	units   []unit
	dropped uint64 // units before those
	bytes   int
}

type unit struct {
	at   time.Duration
	data []byte
}

// SetStreams takes the subtitles among the streams of a programme.
func (r *Relay) SetStreams(all []mpegts.Stream) {
	r.mu.Lock()
	defer r.mu.Unlock()
	streams := mpegts.SubtitlesOf(all)
	queues := make([]*queue, len(streams))
	for i, s := range streams {
		queues[i] = new(queue)
		if was := r.indexOf(s.PID); was >= 0 && r.streams[was].Coding == s.Coding {
			queues[i] = r.queues[was]
		}
	}
	r.streams, r.queues = streams, queues
}

func (r *Relay) indexOf(pid uint16) int {
	return slices.IndexFunc(r.streams, func(s mpegts.Stream) bool { return s.PID == pid })
}

// Add keeps a copy of the payload of a PES packet, which is shown at a media time.
func (r *Relay) Add(pid uint16, at time.Duration, data []byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	i := r.indexOf(pid)
	if i < 0 || len(data) == 0 || len(data) > mpegts.MaxSubtitle {
		return
	}
	q := r.queues[i]
	q.units, q.bytes = append(q.units, unit{at, bytes.Clone(data)}), q.bytes+len(data)+unitCost
	for q.bytes > relayBytes || at-q.units[0].at > relayFor {
		q.bytes -= len(q.units[0].data) + unitCost
		q.units[0] = unit{} // so that its data can be freed
		q.units = q.units[1:]
		q.dropped++
	}
}

// A Reader takes each unit of a Relay once, for one track of video. It is for one goroutine.
type Reader struct {
	relay *Relay
	later time.Duration
	next  map[*queue]uint64
}

// NewReader returns a Reader for video whose media time is ahead of the source's by so much.
func (r *Relay) NewReader(later time.Duration) *Reader {
	return &Reader{relay: r, later: later, next: map[*queue]uint64{}}
}

// Take returns the subtitles that a chunk of video carries: those that are due before it ends, with times from its start.
func (x *Reader) Take(start, end time.Duration) (s mpegts.Subtitles) {
	r := x.relay
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(x.next) > len(r.queues) { // the programme has changed
		for q := range x.next {
			if !slices.Contains(r.queues, q) {
				delete(x.next, q)
			}
		}
	}
	s.Streams = r.streams
	for i, q := range r.queues {
		n := max(x.next[q], q.dropped)
		for _, u := range q.units[n-q.dropped:] {
			at := u.at + x.later
			if at >= end && at-end < tooEarly {
				break
			}
			if at < end && start-at < tooLate {
				s.AddUnit(i, ticks(at-start), u.data)
			}
			n++
		}
		x.next[q] = n
	}
	return s
}

// ticks returns a duration in 90 kHz.
func ticks(d time.Duration) int64 {
	if d < 0 {
		return -ticks(-d)
	}
	return media.TicksOf(d, media.MPEGTimescale)
}
