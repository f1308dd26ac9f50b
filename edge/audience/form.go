package audience

import (
	"encoding/binary"
	"errors"
	"math"
	"net/netip"
	"time"

	"weir/internal/format/varint"
)

// MaxForm is the most bytes that [ParseSnapshot] reads. The samples of 2,000,000 viewers take a third of it.
const MaxForm = 64 << 20

// formVersion is the first byte of a snapshot's wire form. A later release may append to the form and keep it.
const formVersion = 1

var errForm = errors.New("the snapshot of an audience is malformed")

// Append appends the wire form of s: its fields in order, numbers as varints, strings and lists after their length.
func (s *Snapshot) Append(b []byte) []byte {
	w := encoder(append(b, formVersion))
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

type encoder []byte

func (w *encoder) numbers(all ...int64) {
	for _, n := range all {
		*w = binary.AppendUvarint(*w, uint64(n))
	}
}

func (w *encoder) text(s string) { *w = varint.AppendString(*w, s) }

func (w *encoder) prefix(p netip.Prefix) {
	b, _ := p.MarshalBinary() // it never fails
	w.text(string(b))
}

func (w *encoder) quality(q *Quality) {
	w.numbers(int64(q.Reporting), int64(q.Stalling), int64(q.Watched), int64(q.Stalls), int64(q.Stalled), int64(q.Errors),
		int64(q.Starts), int64(q.SlowStarts), int64(q.FirstFrame), int64(q.Bitrates), q.Bitrate, int64(q.Latencies), int64(q.Latency))
}

func (w *encoder) channel(c *Channel) {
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
	r := &decoder{varint.NewReader(b[1:])}
	s := &Snapshot{Edge: r.text(), At: r.time()}
	s.Channels = readList(r, 1<<16, r.channel)
	s.Networks = readList(r, MaxNetworks, func() Network {
		return Network{Prefix: r.prefix(), Quality: r.quality(), Addresses: r.count(), StallingAddresses: r.count()}
	})
	s.Errors = readList(r, maxErrors, func() PlayerError {
		return PlayerError{At: r.time(), Channel: r.text(), Network: r.prefix(), Code: r.text()}
	})
	for i := 1; i < len(s.Channels); i++ {
		r.Require(s.Channels[i-1].Name < s.Channels[i].Name)
	}
	if r.Failed() {
		return nil, errForm
	}
	return s, nil
}

// maxText is the most bytes of a name, a code or a prefix.
const maxText = 1024

type decoder struct{ varint.Reader }

func (r *decoder) count() int              { return int(r.Uint(math.MaxInt32)) }
func (r *decoder) sum() int64              { return int64(r.Uint(math.MaxUint64)) } // which may have wrapped around
func (r *decoder) duration() time.Duration { return time.Duration(r.sum()) }
func (r *decoder) time() time.Time         { return time.Unix(0, r.sum()) }
func (r *decoder) text() string            { return r.Text(maxText) }

func (r *decoder) prefix() (p netip.Prefix) {
	r.Require(p.UnmarshalBinary(r.Bytes(maxText)) == nil)
	return p
}

func (r *decoder) quality() Quality {
	return Quality{Reporting: r.count(), Stalling: r.count(), Watched: r.duration(), Stalls: r.count(), Stalled: r.duration(),
		Errors: r.count(), Starts: r.count(), SlowStarts: r.count(), FirstFrame: r.duration(), Bitrates: r.count(), Bitrate: r.sum(),
		Latencies: r.count(), Latency: r.duration()}
}

func (r *decoder) channel() Channel {
	c := Channel{Name: r.text(), Quality: r.quality(), Since: r.time(), Bytes: r.sum(), Watched: r.duration(), Shift: uint8(r.Uint(64))}
	c.Groups = readList(r, math.MaxUint16, func() Group {
		g := Group{Rendition: r.text(), Country: r.text(), Viewers: r.count()}
		if r.Require(g.Viewers <= math.MaxInt32-c.Viewers) {
			c.Viewers += g.Viewers
		}
		return g
	})
	c.Samples = readList(r, min(maxSamples, c.Viewers), func() Sample {
		b := r.Take(10)
		if b == nil {
			return Sample{}
		}
		return Sample{ID: binary.BigEndian.Uint64(b), Idle: binary.BigEndian.Uint16(b[8:]), Group: uint16(r.Uint(uint64(len(c.Groups) - 1)))}
	})
	return c
}

// readList allocates for the items that are there, not for those that the length announces.
func readList[T any](r *decoder, most int, item func() T) (list []T) {
	for n := r.Uint(uint64(most)); n > 0 && !r.Failed(); n-- {
		list = append(list, item())
	}
	return list
}
