package audience

import (
	"encoding/binary"
	"errors"
	"math"
	"net/netip"
	"time"
)

// MaxForm is the most bytes that [ParseSnapshot] reads. The samples of 2,000,000 viewers take a third of it.
const MaxForm = 64 << 20

// formVersion is the first byte of a snapshot's wire form. A later release may append to the form and keep it.
const formVersion = 1

var errForm = errors.New("the snapshot of an audience is malformed")

// Append appends the wire form of s: its fields in order, numbers as varints, strings and lists after their length.
func (s *Snapshot) Append(b []byte) []byte {
	w := formWriter(append(b, formVersion))
	w.text(s.Edge)
	w.numbers(s.At.UnixNano(), int64(len(s.Channels)))
	for i := range s.Channels {
		w.channel(&s.Channels[i])
	}
	w.numbers(int64(len(s.Networks)))
	for _, n := range s.Networks {
		w.prefix(n.Prefix)
		w.quality(&n.Quality)
		w.numbers(int64(n.Addresses), int64(n.StallingAddresses))
	}
	w.numbers(int64(len(s.Errors)))
	for _, e := range s.Errors {
		w.numbers(e.At.UnixNano())
		w.text(e.Channel)
		w.prefix(e.Network)
		w.text(e.Code)
	}
	return w
}

type formWriter []byte

func (w *formWriter) numbers(all ...int64) {
	for _, n := range all {
		*w = binary.AppendUvarint(*w, uint64(n))
	}
}

func (w *formWriter) text(s string) {
	w.numbers(int64(len(s)))
	*w = append(*w, s...)
}

func (w *formWriter) prefix(p netip.Prefix) {
	b, _ := p.MarshalBinary() // it never fails
	w.text(string(b))
}

func (w *formWriter) quality(q *Quality) {
	w.numbers(int64(q.Reporting), int64(q.Stalling), int64(q.Watched), int64(q.Stalls), int64(q.Stalled), int64(q.Errors),
		int64(q.Starts), int64(q.SlowStarts), int64(q.FirstFrame), int64(q.Bitrates), q.Bitrate, int64(q.Latencies), int64(q.Latency))
}

func (w *formWriter) channel(c *Channel) {
	w.text(c.Name)
	w.quality(&c.Quality)
	w.numbers(c.Since.UnixNano(), c.Bytes, int64(c.Watched), int64(c.Shift), int64(len(c.Groups)))
	for _, g := range c.Groups {
		w.text(g.Rendition)
		w.text(g.Country)
		w.numbers(int64(g.Viewers))
	}
	w.numbers(int64(len(c.Samples)))
	for _, s := range c.Samples {
		*w = binary.BigEndian.AppendUint64(*w, s.ID)
		*w = binary.BigEndian.AppendUint16(*w, s.Idle)
		w.numbers(int64(s.Group))
	}
}

// ParseSnapshot reads what [Snapshot.Append] has written. What it returns is safe to [Merge], and takes memory in
// proportion to b.
func ParseSnapshot(b []byte) (*Snapshot, error) {
	if len(b) == 0 || len(b) > MaxForm || b[0] != formVersion {
		return nil, errForm
	}
	r := &formReader{rest: b[1:]}
	s := &Snapshot{Edge: r.text(), At: r.time()}
	s.Channels = readList(r, 1<<16, r.channel)
	s.Networks = readList(r, MaxNetworks, func() Network {
		return Network{Prefix: r.prefix(), Quality: r.quality(), Addresses: r.count(), StallingAddresses: r.count()}
	})
	s.Errors = readList(r, maxErrors, func() PlayerError {
		return PlayerError{At: r.time(), Channel: r.text(), Network: r.prefix(), Code: r.text()}
	})
	for i := 1; i < len(s.Channels); i++ {
		r.require(s.Channels[i-1].Name < s.Channels[i].Name)
	}
	if r.failed {
		return nil, errForm
	}
	return s, nil
}

// A formReader returns zeros once it has failed.
type formReader struct {
	rest   []byte
	failed bool
}

func (r *formReader) require(ok bool) bool {
	if !ok {
		r.rest, r.failed = nil, true
	}
	return ok
}

func (r *formReader) number(most uint64) uint64 {
	n, size := binary.Uvarint(r.rest)
	if !r.require(size > 0 && n <= most) {
		return 0
	}
	r.rest = r.rest[size:]
	return n
}

func (r *formReader) count() int              { return int(r.number(math.MaxInt32)) }
func (r *formReader) sum() int64              { return int64(r.number(math.MaxUint64)) } // which may have wrapped around
func (r *formReader) duration() time.Duration { return time.Duration(r.sum()) }
func (r *formReader) time() time.Time         { return time.Unix(0, r.sum()) }
func (r *formReader) text() string            { return string(r.bytes(int(r.number(1024)))) }

func (r *formReader) bytes(n int) (b []byte) {
	if !r.require(n <= len(r.rest)) {
		return make([]byte, n)
	}
	b, r.rest = r.rest[:n], r.rest[n:]
	return b
}

func (r *formReader) prefix() (p netip.Prefix) {
	r.require(p.UnmarshalBinary([]byte(r.text())) == nil)
	return p
}

func (r *formReader) quality() Quality {
	return Quality{Reporting: r.count(), Stalling: r.count(), Watched: r.duration(), Stalls: r.count(), Stalled: r.duration(),
		Errors: r.count(), Starts: r.count(), SlowStarts: r.count(), FirstFrame: r.duration(), Bitrates: r.count(), Bitrate: r.sum(),
		Latencies: r.count(), Latency: r.duration()}
}

func (r *formReader) channel() Channel {
	c := Channel{Name: r.text(), Quality: r.quality(), Since: r.time(), Bytes: r.sum(), Watched: r.duration(), Shift: uint8(r.number(64))}
	c.Groups = readList(r, math.MaxUint16, func() Group {
		g := Group{Rendition: r.text(), Country: r.text(), Viewers: r.count()}
		if r.require(g.Viewers <= math.MaxInt32-c.Viewers) {
			c.Viewers += g.Viewers
		}
		return g
	})
	c.Samples = readList(r, min(maxSamples, c.Viewers), func() Sample {
		b := r.bytes(10)
		return Sample{ID: binary.BigEndian.Uint64(b), Idle: binary.BigEndian.Uint16(b[8:]), Group: uint16(r.number(uint64(len(c.Groups) - 1)))}
	})
	return c
}

// readList allocates for the items that are there, not for those that the length announces.
func readList[T any](r *formReader, most int, item func() T) (list []T) {
	for n := r.number(uint64(most)); n > 0 && !r.failed; n-- {
		list = append(list, item())
	}
	return list
}
