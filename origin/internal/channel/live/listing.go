package live

import (
	"context"
	"iter"
	"maps"
	"net/http"
	"slices"
	"time"

	"weir/internal/media"
	"weir/internal/transport/web"
	"weir/origin/internal/channel/daterange"
	"weir/origin/internal/input/pushed"
	"weir/origin/internal/response"
	"weir/origin/internal/storage/dvr"
)

var errGone = response.Gone("rendition_gone", "the rendition's encoder is gone", response.Soon)

// list returns the newest version, or the first that has what the query waits for.
func (c *Playlist) list(ctx context.Context, q media.Query) (_ *media.Listing, caching media.Caching, err error) {
	s, held, err := c.shown(ctx)
	caching.Held = held
	if err != nil {
		return nil, caching, err
	}
	named := false
	if q.Steady {
		q.Part = -1
	}
	switch {
	case s.Ended || s.Gone: // "A Server MUST ignore" directives where there is an EXT-X-ENDLIST tag (HLSbis 6.2.5.2)
	case q.Invalid != nil:
		return nil, caching, response.Errorf(http.StatusBadRequest, "directive", "%s: %w", c.name, q.Invalid)
	case q.Wait && len(s.Window) > 0:
		if err := s.within(q.Position); err != nil {
			return nil, caching, err
		}
		named = q.Number >= s.Window[0].Number // the URL names the version, unless its segment left the playlist
		s, held, err = c.park(ctx, Goal{MSN: q.Number, Part: s.partAsked(q.Position), orWhole: q.OrWhole}, response.MediaPlaylist, s.Block)
		caching.Held += held
		if err != nil {
			return nil, caching, err
		}
	}
	caching.Life = s.lives.plain
	switch {
	case s.Gone:
		return nil, caching, errGone
	case len(s.Window) == 0:
		return nil, caching, response.Absent("not_yet", "the rendition has not begun to publish", response.Soon)
	case s.Ended:
		caching.Life = dvr.CachedFor(EndedLife).Life
	case named:
		caching.Life = s.lives.version
	case q.Steady:
		caching.Life = s.lives.steady
	}
	switch before := q.Elsewhere && s.Before != nil || q.HandedOver && s.continuesBefore(); {
	case before && q.Steady:
		return media.Once(&s.listings, "steady, before", func() *media.Listing { return s.withBefore(c.steadyListing(s)) }), caching, nil
	case before:
		return media.Once(&s.listings, "segments, before", func() *media.Listing { return s.withBefore(c.listing(s)) }), caching, nil
	case q.Steady:
		return media.Once(&s.listings, "steady", func() *media.Listing { return c.steadyListing(s) }), caching, nil
	}
	return media.Once(&s.listings, "segments", func() *media.Listing { return c.listing(s) }), caching, nil
}

const (
	// MaxHeld is how long a request waits for a playlist that is withheld. Players and edges give up after 10 s.
	MaxHeld = 9 * time.Second
	// MaxDoubt is how long a playlist is withheld that may be up to date, and any span of catch-up. Neither must depend
	// on an encoder that stays away.
	MaxDoubt = 30 * time.Second
)

// isWithheld reports whether viewers have to wait for a later version.
func (s *Version) isWithheld() bool {
	return s.Outrun && !s.Gone && len(s.Window) > 0 && (s.ShownAt.IsZero() || time.Now().Before(s.ShownAt))
}

// shown returns the newest version, and waits while that has less than viewers may have had before a restart. held is
// for how long it waited.
func (c *Playlist) shown(ctx context.Context) (_ *Version, held time.Duration, err error) {
	s := c.Latest()
	if !s.isWithheld() {
		return s, 0, nil
	}
	within := min(s.Block, MaxHeld)
	if !s.ShownAt.IsZero() {
		within = min(within, time.Until(s.ShownAt))
	}
	s, held, err = c.park(ctx, Goal{Part: -1}, response.MediaPlaylist, within)
	if web.ReasonOf(err) != ReasonStalled {
		return s, held, err
	}
	s = c.Latest()
	if s.isWithheld() {
		return nil, held, c.withheld()
	}
	return s, held, nil
}

func (c *Playlist) withheld() error {
	e := response.Errorf(http.StatusServiceUnavailable, ReasonStalled,
		"%s: the origin has restarted with less than viewers may have had, and waits for the encoder's next segment", c.name)
	e.RetryAfter = time.Second
	return e
}

// keyFrames returns the key frames of the newest version.
func (c *Playlist) keyFrames() (*media.Listing, media.Caching, error) {
	s, _, err := c.shown(context.Background()) // it waits for MaxHeld at most
	if err != nil {
		return nil, media.Caching{}, err
	}
	life := s.TargetDuration() / 2
	switch {
	case s.Gone:
		return nil, media.Caching{}, errGone
	case !s.Framed():
		return nil, media.Caching{}, response.Absent("no_iframes", "no segment of the rendition begins with a key frame", response.Soon)
	case s.Ended:
		life = EndedLife
	}
	return media.Once(&s.listings, "key frames", func() *media.Listing {
		frames := make(media.Slice, len(s.Window))
		for i, seg := range s.Window {
			frames[i] = seg.model
			frames[i].Gap = frames[i].Gap || !seg.Framed()
			frames[i].Location = &media.Location{Name: seg.Name, Offset: seg.KeyFrame.Offset, Length: seg.KeyFrame.Length}
		}
		return &media.Listing{Track: c.name, Segments: frames, Events: daterange.Events(s.Ranges), Target: s.TargetDuration(),
			KeyFrames: true, Ended: s.Ended, Publishing: s.Epoch, Live: &media.Live{}}
	}), dvr.CachedFor(life), nil
}

// steadyListing returns the whole segments of a version, as the model has them.
func (c *Playlist) steadyListing(s *Version) *media.Listing {
	lead, _ := s.lead()
	live := &media.Live{Waits: s.blocksForSegments(), Updates: true, Unseen: s.unseen(), Published: s.made, Depth: s.Depth,
		Lead: lead, Lost: s.slip.lost, Removed: daterange.IDs(s.removed)}
	return &media.Listing{Track: c.name, Segments: window(s.Window), Events: daterange.Events(s.Ranges), Target: s.TargetDuration(),
		BitRate: s.BitRate, Independent: s.Independent, Ended: s.Ended, Publishing: s.Epoch, Live: live, Runs: runs{s, c.group}}
}

// listing returns a version with its parts, and with where the other renditions are at this moment.
func (c *Playlist) listing(s *Version) *media.Listing {
	l := c.steadyListing(s)
	live := l.Live
	live.Others = c.others()
	if s.PartTarget > 0 {
		live.Waits, live.PartTarget = true, s.PartTarget
		parted := s.Window[s.parted():]
		live.Parts = make([][]media.Part, len(parted))
		for i, seg := range parted {
			live.Parts[i] = partsOf(seg.Name, seg.Parts)
		}
		if s.Open != nil {
			live.Open, live.OpenParts = new(s.Open.Past()), partsOf(s.Open.Name, s.Parts)
			if s.Open.Timed && s.Open.Init != nil {
				live.Open.SetTimes(media.Timescale(s.Open.Init.Tracks), s.Open.Start, s.Open.Start+Total(s.Parts))
			}
		}
	}
	if msn, i, ok := s.Hint(); ok {
		live.NextPart = PartName(s.NameOf(msn), i)
		if len(s.Parts) == 0 && s.Open != nil && s.LastInit() != s.Open.Init { // that is known once its segment has begun
			live.NextInit = s.Open.Init.Indexed()
		}
	}
	return l
}

func partsOf(segment string, parts []Part) []media.Part {
	out := make([]media.Part, len(parts))
	for i, p := range parts {
		out[i] = media.Part{Name: PartName(p.listedUnder(segment), i), Duration: p.Duration, Independent: p.Independent}
	}
	return out
}

// others says where all other renditions are. Of one that was farther when this process was not there yet, as far as is
// known, it says nothing: what viewers receive never goes back.
func (c *Playlist) others() (out []media.Edge) {
	all := *c.group.all.Load()
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if s := all[name].Latest(); all[name] != c && !s.Gone && !s.Outrun && len(s.Window) > 0 {
			msn, part := s.at()
			out = append(out, media.Edge{Track: name, Position: media.Position{Number: msn, Part: part}})
		}
	}
	return out
}

// A window is the listed segments of a version. It is [media.Segments].
type window []*Segment

func (w window) Len() int { return len(w) }

func (w window) All() iter.Seq[media.Segment] {
	return func(yield func(media.Segment) bool) {
		for _, seg := range w {
			if !yield(seg.model) {
				return
			}
		}
	}
}

// describe sets the model of a complete segment, with the media times that ingest has read. It is for the publisher,
// which alone may read those in the upload.
func (s *Segment) describe() {
	s.model, s.location = s.Past(), media.Location{Name: s.Name}
	s.model.Location = &s.location
	switch u := s.Upload; {
	case u == nil || !u.Timed || u.Start != s.Start || (u.End-u.Start-s.Duration).Abs() > frameOff: // only its bytes tell
	case s.Init != nil:
		s.model.SetTimes(media.Timescale(s.Init.Tracks), u.Start, u.End)
	case u.Format == pushed.TS:
		s.model.SetTimes(media.MPEGTimescale, u.Start, u.End)
	}
}
