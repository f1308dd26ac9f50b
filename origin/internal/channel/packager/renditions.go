package packager

import (
	"cmp"
	"slices"
	"time"

	"weir/origin/internal/channel/daterange"
	"weir/origin/internal/input/paths"
	"weir/origin/internal/input/pushed"
	"weir/origin/internal/input/sequence"
)

// Renditions are those of a channel, in the order in which they were added. The channel's lock guards
// them.
type Renditions []*Rendition

// Named returns the rendition of that name; nil: there is none.
func (all Renditions) Named(name string) *Rendition {
	for _, r := range all {
		if r.Name == name {
			return r
		}
	}
	return nil
}

// Bytes returns how much memory their media take.
func (all Renditions) Bytes() (n int64) {
	for _, r := range all {
		n += r.bytes()
	}
	return n
}

// Latest is when a segment was published last.
func (all Renditions) Latest() (t time.Time) {
	for _, r := range all {
		t = sequence.Later(t, r.last)
	}
	return t
}

// Alive returns how many have segments and are not gone.
func (all Renditions) Alive() (n int) {
	for _, r := range all {
		if !r.gone && len(r.log) > 0 {
			n++
		}
	}
	return n
}

// HaveReplaced reports whether r is gone because its channel has changed between HLS and DASH.
func (all Renditions) HaveReplaced(r *Rendition) bool {
	sameForm := func(x *Rendition) bool { return !x.gone && paths.IsPlaylist(x.Path) == paths.IsPlaylist(r.Path) }
	return r.gone && all.Alive() > 0 && !slices.ContainsFunc(all, sameForm)
}

// Until returns when the last of the delisted segments expires; zero: there are none.
func (all Renditions) Until() (t time.Time) {
	for _, r := range all {
		if n := len(r.delisted); n > 0 && r.delisted[n-1].until.After(t) {
			t = r.delisted[n-1].until
		}
		last, _ := r.index.Last()
		if s, ok := r.index.Find(last); ok {
			t = sequence.Later(t, s.Until)
		}
	}
	return t
}

// Stopped reports whether every rendition has ended or is gone.
func (all Renditions) Stopped() bool {
	return len(all) > 0 && !slices.ContainsFunc(all, func(r *Rendition) bool { return !r.ended && !r.gone })
}

// Lead returns the rendition that decides where a splice begins: one with video, unless that has stalled. See
// [splice.Splice.awaitsCompanion] for why.
func (all Renditions) Lead() (lead *Rendition) {
	for _, r := range all {
		delivers := !r.gone && len(r.log) > r.from && all.Latest().Sub(r.last) < 2*r.TargetDuration()
		if delivers && r.format != pushed.WebVTT && (lead == nil || !lead.HasVideo() && r.HasVideo()) {
			lead = r
		}
	}
	return cmp.Or(lead, all[0])
}

// listedSince returns the earliest and the latest date at which a playlist begins.
func (all Renditions) listedSince() (x daterange.Listed) {
	for _, r := range all {
		if len(r.log) == r.from || r.gone {
			continue
		}
		at := r.log[r.from].Date
		if x.First.IsZero() || at.Before(x.First) {
			x.First = at
		}
		if at.After(x.Latest) {
			x.Latest = at
		}
	}
	return x
}

// timed returns a rendition with media times whose timeline is settled. pending: the origin restarted, and
// others have yet to show whether they continue theirs.
func (all Renditions) timed() (lead *Rendition, pending bool) {
	for _, x := range all {
		switch {
		case x.gone || x.ended || !x.timed || !x.placed || len(x.log) == 0:
		case x.unproven:
			pending = pending || x.restored
		case lead == nil:
			lead = x
		}
	}
	return lead, pending
}

// timeline returns the newest timeline that any of them has reached; 0: none has a segment.
func (all Renditions) timeline() (number uint64) {
	for _, r := range all {
		number = max(number, r.timeline)
	}
	return number
}

// Next returns the number behind all segments, open ones too; 0: there are none.
func (all Renditions) Next() (next uint64) {
	for _, r := range all {
		next = max(next, r.BehindLast())
		if r.open != nil {
			next = max(next, r.open.Number+1)
		}
	}
	return next
}

// Ended reports whether the channel has ended for its viewers, and has published nothing since.
func (all Renditions) Ended() bool {
	ended := func(r *Rendition) bool { return r.ended }
	runs := func(r *Rendition) bool { return !r.ended && !r.gone && len(r.log) > 0 }
	return slices.ContainsFunc(all, ended) && !slices.ContainsFunc(all, runs)
}

// KeepsMedia reports whether viewers can still request segments that have left the playlists.
func (all Renditions) KeepsMedia() bool {
	return slices.ContainsFunc(all, func(r *Rendition) bool {
		_, indexed := r.index.First()
		return indexed || len(r.delisted) > 0
	})
}
