package encrypt

import (
	"cmp"
	"context"
	"iter"
	"path"
	"reflect"
	"slices"
	"sort"
	"strings"
	"sync/atomic"
	"time"

	"weir/internal/format/cmaf"
	"weir/internal/media"
	"weir/origin/internal/output/hls"
)

// Describe implements [media.Source].
func (s *source) Describe(ctx context.Context) (*media.Presentation, media.Caching, error) {
	p, caching, err := s.clear.Describe(ctx)
	if err != nil {
		return nil, caching, err
	}
	x := &media.Presentation{Variants: p.Variants, Alternatives: p.Alternatives, KeyFrames: s.keyFrameVariants(p),
		Independent: p.Independent, Start: p.Start, Span: p.Span}
	var kinds []media.TrackType
	for _, v := range p.Variants {
		if v.Width > 0 {
			kinds = append(kinds, media.VideoType(v.Width, v.Height))
		}
	}
	if len(kinds) == 0 || slices.ContainsFunc(p.Alternatives, func(a media.Alternative) bool { return a.Kind == media.Audio && a.Track != "" }) {
		kinds = append(kinds, media.AudioTrack)
	}
	for _, kind := range kinds {
		key, _, err := s.key(ctx, kind, time.Now())
		if err != nil {
			return nil, caching, err
		}
		known := slices.ContainsFunc(x.Keys, func(p *media.Protection) bool { return p.KeyID == key.KeyID })
		x.Systems = key.Systems
		if len(x.Systems) > 0 && !s.rotates() && !known {
			x.Keys = append(x.Keys, new(key.Protection))
		}
	}
	kept := media.Once(&p.Memo, string(s.scheme), func() *atomic.Pointer[media.Presentation] { return new(atomic.Pointer[media.Presentation]) })
	if was := kept.Load(); was != nil && describeAlike(was, x) {
		return was, caching, nil
	}
	kept.Store(x)
	return x, caching, nil
}

// describeAlike reports whether two protected forms of one presentation are the same.
func describeAlike(a, b *media.Presentation) bool {
	sameKey := func(a, b *media.Protection) bool { return a.KeyID == b.KeyID }
	return slices.EqualFunc(a.Keys, b.Keys, sameKey) && reflect.DeepEqual(a.Systems, b.Systems) && len(a.KeyFrames) == len(b.KeyFrames)
}

// List implements [media.Source].
func (s *source) List(ctx context.Context, track string, q media.Query) (*media.Listing, media.Caching, error) {
	l, caching, err := s.clear.List(ctx, track, q)
	if err != nil {
		return nil, caching, err
	}
	l, err = s.protected(ctx, track, l)
	return l, caching, err
}

// protected returns what viewers receive of a clear listing. It makes that once.
func (s *source) protected(ctx context.Context, track string, l *media.Listing) (*media.Listing, error) {
	kept := media.Once(&l.Memo, string(s.scheme), func() *atomic.Pointer[listing] { return new(atomic.Pointer[listing]) })
	was := kept.Load()
	if was != nil && was.holds(ctx, s) {
		return &was.Listing, nil
	}
	x, err := s.list(ctx, track, l)
	if err != nil {
		return nil, err
	}
	kept.CompareAndSwap(was, x)
	return &kept.Load().Listing, nil
}

// A listing is that of a protected track.
type listing struct {
	media.Listing
	clear   media.Segments
	stored  bool
	keyless bool  // init segments of MP4 stay clear
	runs    []run // by their numbers
}

// A run is consecutive segments that have one form and one key.
type run struct {
	form
	first       uint64
	date, until time.Time // the KeyDate of the first, and from when segments may have another key; zero: never
	kind        media.TrackType
	protection  *media.Protection // nil: they stay clear
	init        *media.Init       // as it is listed
	ext         string            // likewise
	lastMark    string            // its own or, without a key, that of the run before it
}

// A form is what decides the track type of clear segments.
type form struct {
	stored   *media.Init
	clearExt string

	// Of segments without an init segment:
	text, gap bool // WebVTT keeps its names
	timeline  uint64
	epoch     string
}

// holds reports whether the listing has the keys that are in use. Those of a video change with the settings, and the
// oldest of a channel when a former secret ends.
func (x *listing) holds(ctx context.Context, s *source) bool {
	last := len(x.runs) - 1
	first := slices.IndexFunc(x.runs[:last], func(r run) bool { return r.protection != nil })
	return x.runs[last].holds(ctx, s) && (first < 0 || x.runs[first].holds(ctx, s))
}

func (r *run) holds(ctx context.Context, s *source) bool {
	if r.protection == nil {
		return true
	}
	key, _, err := s.key(ctx, r.kind, r.date)
	return err == nil && key.KeyID == r.protection.KeyID
}

func (s *source) list(ctx context.Context, track string, l *media.Listing) (*listing, error) {
	x := &listing{clear: l.Segments, stored: s.stored, keyless: s.scheme == media.AES128, Listing: media.Listing{Track: l.Track, Span: l.Span, Events: l.Events, Target: l.Target,
		Independent: l.Independent, Ended: l.Ended, Publishing: l.Publishing, Runs: l.Runs, BitRate: l.BitRate}}
	var last media.Segment
	for last = range x.candidates(l) {
		if err := x.add(ctx, s, track, &last); err != nil {
			return nil, err
		}
	}
	if len(x.runs) == 0 { // the DVR has lost them since it has listed them
		return nil, s.refuse(hls.Index)
	}
	x.Segments, x.Encrypt, x.Mark = x, x.encrypt, x.markAt
	if b, ok := l.Segments.(hls.Blocks); ok {
		x.Segments = struct {
			media.Segments
			hls.Blocks
		}{x, b}
	}
	if l.Live == nil {
		return x, nil
	}
	return x, x.addEdge(ctx, s, track, *l.Live, last)
}

// candidates returns the segments of a listing that may start a run, each once the one before it has been added. Those of a
// live window are all of them.
func (x *listing) candidates(l *media.Listing) iter.Seq[media.Segment] {
	skipper, ok := l.Segments.(media.Skipper)
	if !ok || l.Live != nil {
		return l.Segments.All()
	}
	return func(yield func(media.Segment) bool) {
		for seg, ok := skipper.Skip(nil, time.Time{}); ok && yield(seg); {
			until := x.runs[len(x.runs)-1].until
			if !until.IsZero() {
				until = until.Add(seg.Date.Sub(seg.KeyDate()))
			}
			seg, ok = skipper.Skip(&seg, until)
		}
	}
}

// add starts a run with the next segment, unless that continues the last.
func (x *listing) add(ctx context.Context, s *source, track string, seg *media.Segment) (err error) {
	if seg.Tags.Encrypted() {
		return s.cannot(track, errArrivedEncrypted)
	}
	r, before := run{first: seg.Number, date: seg.KeyDate(), form: form{stored: seg.Init, clearExt: seg.Ext}}, run{}
	if seg.Init == nil {
		r.text, r.gap, r.timeline, r.epoch = isText(seg), seg.Gap, seg.Timeline, seg.Epoch
	}
	if n := len(x.runs); n > 0 {
		before = x.runs[n-1]
		sameKey := !s.rotates() || !r.date.Before(before.date) && (before.until.IsZero() || r.date.Before(before.until))
		if r.form == before.form && sameKey {
			return nil
		}
	}
	var tracks []cmaf.Track
	switch {
	case r.text, r.gap && s.scheme != media.AES128:
	case r.gap: // no player requests its key, but a playlist without one would look as if it had clear media
		r.kind = media.SD
	default:
		if tracks, r.kind, err = s.inspect(ctx, track, seg); err != nil {
			return err
		}
	}
	mark := ""
	if r.kind != "" {
		key, until, err := s.key(ctx, r.kind, r.date)
		if err != nil {
			return err
		}
		r.protection, r.until = before.protection, until
		if r.protection == nil || r.protection.KeyID != key.KeyID {
			r.protection = new(key.Protection) // a copy, through which the secret cannot be reached
		}
		mark = key.Mark()
	}
	r.lastMark = cmp.Or(mark, before.lastMark, string(s.scheme))
	r.ext = mark + seg.Ext
	if seg.Init != nil {
		r.init = x.listedInit(seg, tracks, mark)
		if before.init != nil && before.init.Name == r.init.Name {
			r.init = before.init
		}
	}
	x.runs = append(x.runs, r)
	return nil
}

// listedInit returns the init segment of a run that starts with seg, and whose key has that mark.
func (x *listing) listedInit(seg *media.Segment, tracks []cmaf.Track, mark string) *media.Init {
	name := seg.Init.Name
	if x.stored {
		name = folderInit(seg.Number)
	}
	keyless := mark != "" && x.keyless && mayStayClear(tracks)
	if keyless {
		mark = media.KeylessMark
	}
	return &media.Init{Location: media.Location{Name: marked(name, mark)}, Tracks: tracks, Keyless: keyless}
}

// mayStayClear reports whether the init segment with these tracks needs no key under aes-128. VLC and inputstream.adaptive
// decrypt none. One that is not MP4 has no tracks, and may have media.
func mayStayClear(tracks []cmaf.Track) bool { return len(tracks) > 0 }

// marked returns a name with a mark before its extension.
func marked(name, mark string) string {
	ext := path.Ext(name)
	return strings.TrimSuffix(name, ext) + mark + ext
}

func isText(seg *media.Segment) bool {
	ext := seg.Ext
	if seg.Location != nil {
		ext = path.Ext(seg.Location.Name)
	}
	return strings.EqualFold(ext, ".vtt") || strings.EqualFold(ext, ".webvtt")
}

// markAt is [media.Listing.Mark].
func (x *listing) markAt(number uint64) string {
	if x.keyless {
		return x.runOf(number).lastMark + media.KeylessMark
	}
	return x.runOf(number).lastMark
}

func (x *listing) runOf(number uint64) *run {
	return &x.runs[max(0, sort.Search(len(x.runs), func(i int) bool { return x.runs[i].first > number })-1)]
}

// encrypt makes of a clear segment the one that is listed.
func (x *listing) encrypt(seg *media.Segment) {
	r := x.runOf(seg.Number)
	switch {
	case r.text:
		return
	case x.stored:
		seg.Location = &media.Location{Name: marked(folderName(seg), r.ext)}
	default:
		seg.Ext, seg.Location = r.ext, nil
	}
	seg.Init, seg.Protection = r.init, r.protection
}

// Len implements [media.Segments].
func (x *listing) Len() int { return x.clear.Len() }

// All implements [media.Segments].
func (x *listing) All() iter.Seq[media.Segment] {
	return func(yield func(media.Segment) bool) {
		for seg := range x.clear.All() {
			x.encrypt(&seg)
			if !yield(seg) {
				return
			}
		}
	}
}

// addEdge lists the parts, the open segment and the hints of a live edge. last is the last clear segment.
func (x *listing) addEdge(ctx context.Context, s *source, track string, edge media.Live, last media.Segment) error {
	x.Live = &edge
	markOf := func(number uint64) string {
		r := x.runOf(number)
		return strings.TrimSuffix(r.ext, r.clearExt)
	}
	rename := func(clear []media.Part, number uint64) (parts []media.Part) {
		for _, p := range clear {
			p.Name = marked(p.Name, markOf(number))
			parts = append(parts, p)
		}
		return parts
	}
	all := edge.Parts
	edge.Parts = make([][]media.Part, len(all))
	for i := range all {
		edge.Parts[i] = rename(all[i], last.Number-uint64(len(all)-1-i))
	}
	inForce := x.runOf(last.Number).protection // at the end of the playlist
	if edge.Open != nil {
		last, edge.Open = *edge.Open, new(*edge.Open)
		if err := x.add(ctx, s, track, &last); err != nil {
			return err
		}
		x.encrypt(edge.Open)
		edge.OpenParts, last.Duration = rename(edge.OpenParts, last.Number), 0
		for _, p := range edge.OpenParts {
			last.Duration += p.Duration
		}
		if edge.NextInit != nil {
			edge.NextInit = edge.Open.Init
		}
		if len(edge.OpenParts) > 0 {
			inForce = edge.Open.Protection
		}
	}
	if edge.NextPart == "" {
		return nil
	}
	// The next segment is expected where this one ends. If it starts elsewhere and has another key, the hint is wrong,
	// which players allow for (HLSbis 6.2.6).
	if stem, _, _ := strings.Cut(last.Name(), "."); !strings.HasPrefix(edge.NextPart, stem+".") {
		init := x.runOf(last.Number).init
		last.Number, last.Date = last.Number+1, last.End()
		if err := x.add(ctx, s, track, &last); err != nil {
			return err
		}
		if next := x.runOf(last.Number).init; next != init {
			edge.NextInit = next
		}
	}
	edge.NextPart = marked(edge.NextPart, markOf(last.Number))
	if s.scheme == media.AES128 {
		keyHints(&edge, inForce, x.runOf(last.Number).protection)
	}
	return nil
}

// keyHints names the key of the next part where it is not in force, since Shaka decrypts all that is hinted at with the key
// of the last tag. It drops the hints that no tag can serve: those of a clear init segment, and those behind the parts of an
// open segment, to which players would apply the next key too.
func keyHints(edge *media.Live, inForce, next *media.Protection) {
	switch {
	case edge.NextInit != nil && edge.NextInit.Keyless, next != inForce && len(edge.OpenParts) > 0:
		edge.NextPart, edge.NextInit = "", nil
	case next != inForce:
		edge.NextKey = next
	}
}
