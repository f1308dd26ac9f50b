package fleet

import (
	"bytes"
	"io"
	"time"
)

const (
	// replayFor is how much of a publisher's stream the next encoder of its channel receives again. The former one does not
	// publish what it has read last. If a key frame were lost with that, viewers would get no segment for three GOPs.
	replayFor = time.Second
	// maxReplay and maxReplayReads bound the memory for that.
	maxReplay      = 8 << 20
	maxReplayReads = 1 << 14
)

// A replayer reads a stream, and can repeat the latest of it. Its calls must not overlap.
type replayer struct {
	stream  io.Reader
	latest  bytes.Buffer
	reads   []pastRead // that have filled latest
	pending []byte     // the end of latest that has yet to be repeated
}

type pastRead struct {
	at   time.Time
	size int
}

// rewind has the next reads repeat the latest bytes.
func (r *replayer) rewind() { r.pending = r.latest.Bytes() }

// Read implements [io.Reader].
func (r *replayer) Read(p []byte) (int, error) {
	if len(r.pending) > 0 {
		n := copy(p, r.pending)
		r.pending = r.pending[n:]
		return n, nil
	}
	n, err := r.stream.Read(p)
	r.keep(p[:n], time.Now())
	return n, err
}

// keep adds what was read now, and drops the oldest reads that are beyond the bounds.
func (r *replayer) keep(p []byte, now time.Time) {
	r.latest.Write(p)
	r.reads = append(r.reads, pastRead{now, len(p)})
	for len(r.reads) > 0 && (now.Sub(r.reads[0].at) >= replayFor || r.latest.Len() > maxReplay || len(r.reads) > maxReplayReads) {
		r.latest.Next(r.reads[0].size)
		r.reads = r.reads[1:]
	}
}
