package muxed

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash"
	"net/http"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"weir/internal/format/cmaf"
	"weir/internal/format/language"
	"weir/internal/media"
	"weir/internal/protocol/progressive"
	"weir/internal/transport/web"
	"weir/origin/internal/output/frames"
	"weir/origin/internal/output/hls"
	"weir/origin/internal/output/twins"
	"weir/origin/internal/response"
	"weir/playlist"
)

// maxPeriods bounds the discontinuities of a file: a segment is read for each before the first byte.
const maxPeriods = 256

// A layout says where the segments of a variant and its audio lie in their file. It never changes.
type layout struct {
	head   []byte
	header *web.Header
	groups [][]part // each is a segment of the video, and then the other parts of its time
	ends   []int64  // of the head and of each group
	// render returns the bytes that a group has in the file.
	render func(ctx context.Context, src media.Source, group []part) ([]byte, error)
}

// A part is a segment in the file.
type part struct {
	cmaf.Piece
	timeline uint64
	track    string
	location media.Location
	member   *cmaf.Member  // nil: it stays as it is
	by       time.Duration // its times are moved
	text     *textPart     // nil: it is not of subtitles
}

// A keptLayout keeps a layout with the listing that it is made of. It keeps no failure.
type keptLayout struct {
	mu sync.Mutex // held while it is made
	*layout
}

// Serve responds with a track of a finished title and its audio as one file, or with ranges of that. A span of a
// channel becomes a [spanFile].
//
// Fragmented MP4 becomes a header with an index, and then all segments and subtitles in the order of their times, as MP4
// or as Matroska. Segments of MPEG-TS that have their audio are only joined.
func (f *Files) Serve(ctx context.Context, req *web.Request, sel media.Selection, _ response.Counter) (*web.Response, media.Caching, error) {
	if _, recorded := sel.Whole.(media.Recorded); recorded && strings.HasPrefix(req.Path, sel.Title+"/"+playlist.SpanMark) {
		return f.serveSpan(ctx, req, sel)
	}
	track, isMatroska := strings.CutSuffix(sel.Track, progressive.AsMatroska)
	l, caching, err := sel.List(ctx, track, media.Query{})
	if err != nil {
		return nil, caching, err
	}
	if l.Live != nil || !l.Ended {
		return nil, caching, response.NoFile(req.Path, response.Soon)
	}
	if twins.AreListed(l) {
		return nil, caching, noFile(track, "it is watermarked")
	}
	kept := media.Once(&l.Memo, "file"+sel.Track[len(track):], func() *keptLayout { return new(keptLayout) })
	kept.mu.Lock()
	if kept.layout == nil {
		kept.layout, err = lay(ctx, sel, l, isMatroska)
	}
	x := kept.layout
	kept.mu.Unlock()
	if err = cmp.Or(err, f.busy()); err != nil {
		return nil, caching, err
	}
	read := func(ctx context.Context, i int, _ bool) ([]byte, error) {
		if i == 0 {
			return x.head, nil
		}
		return x.render(ctx, sel.Whole, x.groups[i-1])
	}
	return f.respond(req, &pieces{x.ends, read}, x.header, caching.Life.All), caching, nil
}

// read returns the bytes that are stored for a part of video or audio.
func (p *part) read(ctx context.Context, src media.Source) ([]byte, error) {
	data, err := media.Read(ctx, src, p.track, p.location)
	if err == nil && int64(len(data)) != p.Size {
		err = fmt.Errorf("it has %d bytes instead of %d", len(data), p.Size)
	}
	return data, p.failure(err)
}

// failure adds the name of the part's file to an error; nil stays nil.
func (p *part) failure(err error) error {
	if err != nil {
		return fmt.Errorf("read %s/%s: %w", p.track, p.location.Name, err)
	}
	return nil
}

func renderAsStored(ctx context.Context, src media.Source, group []part) ([]byte, error) {
	return group[0].read(ctx, src)
}

func renderMP4(ctx context.Context, src media.Source, group []part) (_ []byte, err error) {
	pieces := make([][]byte, len(group))
	for i := range group {
		p := &group[i]
		if p.text != nil {
			pieces[i], err = p.textFragment(ctx, src)
		} else if pieces[i], err = p.read(ctx, src); err == nil {
			err = p.failure(p.member.Move(pieces[i], p.by))
		}
		if err != nil {
			return nil, err
		}
	}
	data, err := cmaf.Interleave(pieces)
	return data, group[0].failure(err)
}

func noFile(track string, why any) error {
	return &response.Refusal{Status: http.StatusUnprocessableEntity, Reason: frames.ReasonUnsupported, Keep: response.Soon,
		Text: fmt.Sprintf("rendition %s cannot be one file: %v; play index.m3u8 or index.ts", response.Quote(track), why)}
}

// A laying is a layout while it is made.
type laying struct {
	layout
	sel     media.Selection
	parts   []part
	members []*cmaf.Member
	about   []media.Alternative // of each member
	periods map[uint64]*period  // by timeline
	media   []byte              // the entity tag of a segment, which tells versions apart
	sum     hash.Hash           // becomes the entity tag of the file
}

// A period is a timeline of all tracks.
type period struct {
	starts time.Duration // in the file
	zero   time.Duration // the earliest media time on it
}

func lay(ctx context.Context, sel media.Selection, lead *media.Listing, isMatroska bool) (*layout, error) {
	p, _, err := sel.Describe(ctx)
	if err != nil {
		return nil, err
	}
	x, within := &laying{sel: sel, periods: map[uint64]*period{}, sum: sha256.New()}, media.Alternative{}
	audio := slices.DeleteFunc(frames.AudioOf(p, lead.Track, true), func(a media.Alternative) bool {
		if a.Track == "" {
			within = a
		}
		return a.Track == ""
	})
	if err := x.add(ctx, lead, within); err != nil {
		return nil, err
	}
	for _, a := range audio {
		l, _, err := sel.List(ctx, a.Track, media.Query{})
		if err == nil {
			err = x.add(ctx, l, a)
		}
		if err != nil {
			return nil, err
		}
	}
	switch {
	case !slices.ContainsFunc(x.parts, func(p part) bool { return p.Member == 0 }):
		return nil, noFile(lead.Track, "it has only gaps")
	case x.members[0] == nil:
		x.render = renderAsStored
		x.group()
		return x.finish(response.ContentType(path.Ext(x.parts[0].location.Name), true), sizeOfGroup), nil
	}
	if err := x.arrange(ctx, subtitlesOf(p, lead.Track)); err != nil {
		return nil, err
	}
	finish := x.finishMP4
	if isMatroska {
		finish = x.finishMatroska
	}
	done, err := finish()
	if err != nil {
		return nil, noFile(lead.Track, err)
	}
	return done, nil
}

// add adds the segments of a track. Their times are still those of the media.
func (x *laying) add(ctx context.Context, l *media.Listing, about media.Alternative) (err error) {
	var member *cmaf.Member
	var header, init []byte // the file's init segment, and the present one
	var before *media.Segment
	var listed, at time.Duration
	for s := range l.Segments.All() {
		listed += s.Duration
		if s.Gap {
			at += s.Duration
			continue
		}
		p := part{Piece: cmaf.Piece{Member: len(x.members), Duration: s.Duration}, track: l.Track, location: locationOf(&s), timeline: s.Timeline}
		switch {
		case s.Tags.Encrypted():
			return noFile(l.Track, "it is encrypted")
		case s.Init == nil && (len(x.members) > 0 || member != nil), len(x.members) > 0 && x.members[0] == nil:
			return noFile(l.Track, "its tracks are separate, and not all fragmented MP4")
		case s.Init != nil && (before == nil || before.Init == nil || s.Init.Location != before.Init.Location):
			raw, err := media.Read(ctx, x.sel.Whole, l.Track, s.Init.Location)
			switch {
			case err != nil:
				return err
			case before == nil:
				if member, err = cmaf.NewMember(raw); err != nil {
					return noFile(l.Track, err)
				}
				header, member.Language = raw, language.Code(about.Language)
			case bytes.Equal(raw, init):
			case member == nil, s.Timeline != before.Timeline, !member.Takes(raw):
				return noFile(l.Track, "its init segment changes")
			default: // as from a channel to its slate
				joint := []*media.Segment{&s}
				if !bytes.Equal(init, header) {
					joint = append(joint, before)
				}
				if err := x.needSets(ctx, member, l.Track, joint...); err != nil {
					return err
				}
			}
			init = raw
		}
		if member != nil && (before == nil || s.Timeline != before.Timeline) {
			if at, err = x.start(ctx, member, &p, listed-s.Duration); err != nil {
				return err
			}
		}
		if p.Size, err = x.sizeOf(ctx, &p); err != nil {
			return err
		}
		p.member, p.Start = member, at
		x.parts, before, at = append(x.parts, p), &s, at+s.Duration
	}
	if before == nil && len(x.members) > 0 { // audio that has only gaps
		return nil
	}
	if !bytes.Equal(init, header) {
		if err := x.needSets(ctx, member, l.Track, before); err != nil {
			return err
		}
	}
	x.members, x.about = append(x.members, member), append(x.about, about)
	return nil
}

// needSets refuses the file unless these segments bring their own parameter sets. The file has only those of its first init
// segment. So the first segment after a change needs its own, and the last under other ones stands for those before it.
func (x *laying) needSets(ctx context.Context, member *cmaf.Member, track string, segments ...*media.Segment) error {
	for _, s := range segments {
		data, err := media.Read(ctx, x.sel.Whole, track, locationOf(s))
		if err != nil {
			return err
		}
		has, err := member.HasSets(data)
		if err != nil {
			return noFile(track, err)
		} else if !has {
			return noFile(track, "its init segment changes, and its key frames have no parameter sets")
		}
	}
	return nil
}

func locationOf(s *media.Segment) media.Location {
	if s.Location != nil {
		return *s.Location
	}
	return media.Location{Name: s.Name()}
}

// start returns the media time of a track's first segment on a timeline, which is listed so long after the track's start.
func (x *laying) start(ctx context.Context, member *cmaf.Member, p *part, listed time.Duration) (time.Duration, error) {
	data, err := media.Read(ctx, x.sel.Whole, p.track, p.location)
	if err != nil {
		return 0, err
	}
	at, err := member.Start(data)
	if err = cmp.Or(err, member.Move(data, 0)); err != nil {
		return 0, noFile(p.track, err)
	}
	if on := x.periods[p.timeline]; on != nil {
		on.zero = min(on.zero, at)
	} else {
		x.periods[p.timeline] = &period{listed, at}
		if len(x.periods) > maxPeriods {
			return 0, noFile(p.track, fmt.Sprintf("it has more than %d discontinuities", maxPeriods))
		}
	}
	return at, nil
}

// sizeOf reads no media.
func (x *laying) sizeOf(ctx context.Context, p *part) (int64, error) {
	if p.location.Length > 0 && x.media != nil {
		return p.location.Length, nil
	}
	if s, ok := x.sel.Whole.(media.Sized); ok {
		return s.Size(ctx, p.track, p.location.Name)
	}
	f, err := x.sel.Whole.Open(ctx, p.track, p.location.Name)
	if err != nil {
		return 0, err
	}
	defer f.Body.Close()
	x.media = []byte(f.Header.Get("ETag"))
	return cmp.Or(p.location.Length, f.Body.Len()), nil
}

// arrange gives the parts their times in the file, adds subtitles, and makes the groups.
func (x *laying) arrange(ctx context.Context, subtitles []media.Alternative) error {
	var lead []part
	for i := range x.parts {
		p := &x.parts[i]
		p.by = x.periods[p.timeline].starts - x.periods[p.timeline].zero
		p.Start += p.by
		if p.Member == 0 {
			lead = append(lead, *p)
		}
	}
	for _, a := range subtitles {
		if err := x.addText(ctx, a, lead); err != nil && !isFaulty(err) {
			return err
		}
	}
	// The others follow the video that starts at about their time, so that a player which seeks to the video finds them.
	order := func(p *part) time.Duration {
		if p.Member == 0 || p.text != nil {
			return p.Start
		}
		return p.Start + 300*time.Millisecond
	}
	slices.SortStableFunc(x.parts[1:], func(a, b part) int { return cmp.Compare(order(&a), order(&b)) })
	x.group()
	return nil
}

// isFaulty reports whether an error says that a file is missing or cannot be parsed, so that it would fail again. A video
// plays without such subtitles, as it does in HLS, where the requests for them are refused and counted.
func isFaulty(err error) bool {
	_, malformed := errors.AsType[hls.ParseError](err)
	return malformed || web.StatusOf(err) < http.StatusInternalServerError
}

// group starts a group at each part of the video, with which the parts begin.
func (x *laying) group() {
	from := 0
	for i := 1; i <= len(x.parts); i++ {
		if i == len(x.parts) || x.parts[i].Member == 0 {
			x.groups, from = append(x.groups, x.parts[from:i]), i
		}
	}
}

func sizeOfGroup(group []part) (size int64) {
	for i := range group {
		size += group[i].Size
	}
	return size
}

func (x *laying) finishMP4() (_ *layout, err error) {
	pieces := make([]cmaf.Piece, len(x.parts))
	for i := range x.parts {
		pieces[i] = x.parts[i].Piece
	}
	if x.head, err = cmaf.Join(x.members, pieces); err != nil {
		return nil, err
	}
	x.render = renderMP4
	return x.finish("video/mp4", sizeOfGroup), nil
}

func (x *laying) finish(contentType string, size func(group []part) int64) *layout {
	x.ends = []int64{int64(len(x.head))}
	for i, group := range x.groups {
		x.ends = append(x.ends, x.ends[i]+size(group))
	}
	x.sum.Write(slices.Concat(x.head, x.media))
	for i := range x.parts {
		fmt.Fprintln(x.sum, x.parts[i].location, x.parts[i].Size)
	}
	x.header = response.MediaHeader(contentType, fmt.Sprintf("%.12x", x.sum.Sum(nil)))
	return new(x.layout)
}
