package playout

import (
	"slices"
	"sync"

	"weir/internal/media"
)

// A version is a listing that is made once, at the first request for it.
type version struct {
	of          *history
	first, last int64
	build       func() (*media.Listing, error)
}

// versions are the listings of a channel that were requested.
type versions struct {
	mu    sync.Mutex // guards the maps
	live  map[string]*version
	shown map[string]*media.Listing // the newest of live that could be made
	spans map[string]*version
	// starts has the segments with which runs began. They are the same in every history.
	starts map[string]*version
}

// get returns a listing from one of the maps, or makes it. A failure is not kept.
func (v *versions) get(in map[string]*version, most int, key string, want version) (*media.Listing, error) {
	v.mu.Lock()
	is := in[key]
	if is == nil || is.of != want.of || is.first != want.first || is.last != want.last {
		for other := range in {
			if len(in) < most {
				break
			}
			delete(in, other)
		}
		want.build = sync.OnceValues(want.build)
		is, in[key] = &want, &want
	}
	v.mu.Unlock()
	l, err := is.build()
	if err != nil {
		v.mu.Lock()
		defer v.mu.Unlock()
		if in[key] == is {
			delete(in, key)
		}
	}
	return l, err
}

// orShown remembers the newest listing of a rendition, or returns it in place of one that failed.
func (v *versions) orShown(name string, l *media.Listing) *media.Listing {
	v.mu.Lock()
	defer v.mu.Unlock()
	if l != nil {
		v.shown[name] = l
	}
	return v.shown[name]
}

// segments lists stretches that follow each other.
func (c *channel) segments(h *history, r rendition, list []stretch, programmes []*programme) (all media.Slice, _ error) {
	if len(list) == 0 {
		return nil, errNothing
	}
	timeline := uint64(list[0].timeline)
	var init *media.Init
	for i := range list {
		s, p := &list[i], programmes[i]
		t, extension := p.trackFor(r)
		if r.Kind == kindSubtitles {
			t = p.lead()
		} else if t == nil {
			return nil, errOtherFormat
		}
		x, id, first := t.periods[s.index], s.epoch(), c.segmentDuration.from(s.start)
		lead := p.lead().periods[s.index].starts
		end, cuts := s.shown(c.segmentDuration, lead), s.cuts(c.segmentDuration, x.starts, lead)
		if i > 0 && h.hasDiscontinuity(&list[i-1], s) {
			timeline++
		}
		name := initName(id, first)
		if s.joint != nil {
			name = sharedInitName(x.setup.Init)
		}
		if !x.init.exists() || r.Kind == kindSubtitles {
			init = nil
		} else if init == nil || init.Name != name {
			init = &media.Init{Location: media.Location{Name: name}, Tracks: x.marked}
		}
		date := func(n int64) millis {
			j, left := int(n-first), millis(len(cuts)-1)-millis(n-first)
			if left == 0 {
				return h.dateAtSeam(s.edition, n, s.start+end)
			}
			return h.dateAtSeam(s.edition, n, s.start+min(x.starts[cuts[j]], end-left))
		}
		for n := s.first; n < s.next; n++ {
			all = append(all, media.Segment{Number: uint64(n), Timeline: timeline, Epoch: id, Ext: extension, Init: init,
				Date: date(n).time(), Duration: max(1, date(n+1)-date(n)).duration(),
				Gap: r.Kind != kindSubtitles && !slices.ContainsFunc(x.files[cuts[n-first]:cuts[n-first+1]], file.exists)})
		}
	}
	return all, nil
}
