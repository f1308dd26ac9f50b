package origin

import (
	"cmp"
	"slices"
	"time"

	"weir/origin/internal/daterange"
	"weir/origin/internal/dvr"
	"weir/origin/internal/pushed"
	"weir/origin/internal/sequence"
)

// renditions are those of a channel, in the order in which they were added. The channel's lock guards
// them.
type renditions []*rendition

// named returns the rendition of that name; nil: there is none.
func (all renditions) named(name string) *rendition {
	for _, r := range all {
		if r.name == name {
			return r
		}
	}
	return nil
}

// bytes returns how much memory their media take.
func (all renditions) bytes() (n int64) {
	for _, r := range all {
		n += r.bytes()
	}
	return n
}

// latest is when a segment was published last.
func (all renditions) latest() (t time.Time) {
	for _, r := range all {
		t = sequence.Later(t, r.last)
	}
	return t
}

// alive returns how many have segments and are not gone.
func (all renditions) alive() (n int) {
	for _, r := range all {
		if !r.gone && len(r.log) > 0 {
			n++
		}
	}
	return n
}

// until returns when the last of the delisted segments expires; zero: there are none.
func (all renditions) until() (t time.Time) {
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

// stopped reports whether every rendition has ended or is gone.
func (all renditions) stopped() bool {
	return len(all) > 0 && !slices.ContainsFunc(all, func(r *rendition) bool { return !r.ended && !r.gone })
}

// lead returns the rendition that decides where a splice begins: one with video, unless that has stalled. See
// [splice.awaitsCompanion] for why.
func (all renditions) lead() (lead *rendition) {
	for _, r := range all {
		delivers := !r.gone && len(r.log) > r.from && all.latest().Sub(r.last) < 2*r.targetDuration()
		if delivers && r.format != pushed.WebVTT && (lead == nil || !lead.hasVideo() && r.hasVideo()) {
			lead = r
		}
	}
	return cmp.Or(lead, all[0])
}

// listedSince returns the earliest and the latest date at which a playlist begins.
func (all renditions) listedSince() (x daterange.Listed) {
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
func (all renditions) timed() (lead *rendition, pending bool) {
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

// indexes returns the indexes of segments that only the disk has.
func (all renditions) indexes() (list []*dvr.Index) {
	for _, r := range all {
		list = append(list, r.index)
	}
	return list
}

// behindAll returns the number behind all segments, open ones too; 0: there are none.
func (all renditions) behindAll() (next uint64) {
	for _, r := range all {
		if next = max(next, r.behindLast()); r.open != nil {
			next = max(next, r.open.Number+1)
		}
	}
	return next
}

// timeline returns the newest timeline that any of them has reached; 0: none has a segment.
func (all renditions) timeline() (number uint64) {
	for _, r := range all {
		number = max(number, r.timeline)
	}
	return number
}

// ends returns the latest date at which the whole segments of a live rendition end; zero: none has any.
func (all renditions) ends() (date time.Time) {
	for _, r := range all {
		if r.placed && !r.gone && r.date.After(date) {
			date = r.date
		}
	}
	return date
}

// ended reports whether the channel has ended for its viewers, and has published nothing since.
func (all renditions) ended() bool {
	ended := func(r *rendition) bool { return r.ended }
	runs := func(r *rendition) bool { return !r.ended && !r.gone && len(r.log) > 0 }
	return slices.ContainsFunc(all, ended) && !slices.ContainsFunc(all, runs)
}

// keepsMedia reports whether viewers can still request segments that have left the playlists.
func (all renditions) keepsMedia() bool {
	return slices.ContainsFunc(all, func(r *rendition) bool {
		_, indexed := r.index.First()
		return indexed || len(r.delisted) > 0
	})
}
