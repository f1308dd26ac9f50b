package daterange

import (
	"slices"
	"time"

	"weir/internal/media"
	"weir/playlist"
)

// A Range is a date range that playlists list. It never changes; another takes its place.
type Range struct {
	playlist.DateRange
	ends   time.Time     // the first date that is not of it; zero: not known, it stays
	shift  time.Duration // of its dates against those of its encoder
	pushed bool          // an encoder stated it last, and not the operator
	told   time.Time     // when an encoder stated it last
	left   bool          // its encoder tells it no more, and never stated its end: it goes with its start
	since  time.Time     // when playlists last began to list it, or an attribute of it
}

// Within returns those of list that reach into a playlist that begins at a date: "MUST NOT remove an
// EXT-X-DATERANGE tag ... if any date in the range maps to a Media Segment in the Playlist" (HLSbis 6.2.1).
func Within(list []Range, from time.Time) (out []Range) {
	for i := range list {
		if d := &list[i]; !d.before(from) {
			out = append(out, *d)
		}
	}
	return out
}

// Plain returns ranges as a playlist lists them.
func Plain(list []Range) []playlist.DateRange {
	out := make([]playlist.DateRange, len(list))
	for i := range list {
		out[i] = list[i].DateRange
	}
	return out
}

// Events returns ranges as the model has them.
func Events(list []Range) []media.Event {
	out := make([]media.Event, len(list))
	for i := range list {
		out[i] = media.Event{DateRange: list[i].DateRange, Changed: list[i].since}
	}
	return out
}

func indexOf(list []Range, id string) int {
	return slices.IndexFunc(list, func(d Range) bool { return d.ID == id })
}

// Removed is a range that a playlist listed, and lists no more.
type Removed struct {
	ID string
	at time.Time // since when
}

// RemovedLately returns what was removed from a playlist within keep of now. list is what had been removed
// before it listed next instead of was. It changes nothing of list, which playlists share.
func RemovedLately(list []Removed, was, next []Range, now time.Time, keep time.Duration) []Removed {
	for len(list) > 0 && now.Sub(list[0].at) > keep {
		list = list[1:]
	}
	list = list[:len(list):len(list)]
	for i := range was {
		if indexOf(next, was[i].ID) < 0 {
			list = append(list, Removed{was[i].ID, now})
		}
	}
	return list
}

// IDs returns those of removed ranges.
func IDs(list []Removed) []string {
	out := make([]string, len(list))
	for i := range list {
		out[i] = list[i].ID
	}
	return out
}

// before reports whether all dates of d are before t.
func (d *Range) before(t time.Time) bool {
	if d.left {
		return d.Start.Before(t)
	}
	return !d.ends.IsZero() && (d.ends.Before(t) || d.ends.Equal(t) && d.Start.Before(t))
}

// end returns the first date that is not of d; zero: it is not known. "The end of [its] range is
// equal to the START-DATE of its Following Range", that of the same CLASS "with the earliest
// START-DATE after" its own (HLSbis 4.4.5.1).
func (d *Range) end(all []Range) (t time.Time) {
	switch {
	case !d.End.IsZero():
		return d.End
	case d.Duration != nil:
		return d.Start.Add(*d.Duration)
	case !d.EndOnNext:
		return t
	}
	for i := range all {
		o := &all[i]
		if o.Class == d.Class && o.Start.After(d.Start) && (t.IsZero() || o.Start.Before(t)) {
			t = o.Start
		}
	}
	return t
}

// shiftDates brings the encoder's dates to the channel's, in milliseconds, as they are rendered.
func (d *Range) shiftDates() {
	for _, t := range []*time.Time{&d.Start, &d.End} {
		if !t.IsZero() {
			*t = t.Add(d.shift).Truncate(time.Millisecond)
		}
	}
}

// size returns about how many bytes of a playlist ranges take.
func size(list []Range) (n int) {
	for i := range list {
		n += sizeOf(&list[i].DateRange)
	}
	return n
}

func sizeOf(d *playlist.DateRange) int {
	n := 160 + len(d.ID) + len(d.Class) + len(d.SCTE35Cmd) + len(d.SCTE35Out) + len(d.SCTE35In)
	for i := range d.X {
		n += 2 + len(d.X[i].Name) + len(d.X[i].Value)
	}
	return n
}
