// Package twins makes one variant of a watermarked segment, which is stored with both.
//
// Its source wraps any other, below encryption and the outputs. It promises that no file of it has a twin, that each marked
// one names its pattern in [watermark.Field], and that the parts of a segment have the segment's pattern and add up to it.
// What is not marked passes through as it is.
package twins

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"

	"weir/internal/format/cmaf"
	"weir/internal/media"
	"weir/internal/protocol/watermark"
	"weir/internal/transport/web"
	"weir/origin/internal/output/hls"
	"weir/origin/internal/response"
)

const (
	maxFile    = 256 << 20 // bytes of a stored segment
	secondMark = "~b"
)

// A Maker is a source that makes its segments from those of others, and so has to read them in a variant itself.
type Maker interface {
	OpenVariant(ctx context.Context, track, name string, v watermark.Variant) (media.File, error)
}

// A Picker wraps the sources of a mount. The zero value is ready for use.
type Picker struct{ sending response.InFlight[fileKey] }

type fileKey struct {
	title, track, name string
	variant            watermark.Variant
}

// MayHave reports whether a source can have marked segments. A video that has arrived as a folder cannot.
func MayHave(src media.Source) bool {
	_, stored := src.(hls.Stored)
	return !stored
}

// Pick returns the selection of a whole title in a variant. The title is one that [MayHave] twins.
func (p *Picker) Pick(sel media.Selection, v watermark.Variant) media.Selection {
	whole := &source{Source: sel.Whole, picker: p, title: sel.Title, variant: v}
	sel.Whole = whole.withAbilities()
	sel.Source = sel.Whole
	return sel
}

// Mark returns what tells the keys of caches and the IVs of a source's variant from those of the other.
func Mark(src media.Source) string {
	if s, ok := src.(interface{ mark() string }); ok {
		return s.mark()
	}
	return ""
}

func (s *source) mark() string {
	if s.variant == watermark.B {
		return secondMark
	}
	return ""
}

// SecondHeader returns the header of a file's variant B, which has another entity tag than that of A.
func SecondHeader(first *web.Header) *web.Header {
	h := first.Clone()
	h.Set("ETag", strings.TrimSuffix(h.Get("ETag"), `"`)+secondMark+`"`)
	return &h
}

// A source is a title, or a span of it, in one variant.
type source struct {
	media.Source
	picker  *Picker
	title   string
	variant watermark.Variant
}

// A channel is the source for one that has a past and key frames.
type channel struct{ *source }

// withAbilities returns s with the optional interfaces of what it wraps.
func (s *source) withAbilities() media.Source {
	_, recorded := s.Source.(media.Recorded)
	switch sized, isSized := s.Source.(media.Sized); {
	case recorded && isSized:
		return &struct {
			channel
			media.Sized
		}{channel{s}, sized}
	case recorded:
		return channel{s}
	case isSized:
		return &struct {
			*source
			media.Sized
		}{s, sized}
	}
	return s
}

// Past implements [media.Recorded].
func (c channel) Past(text string) (_ media.Source, err error) {
	span := *c.source
	span.Source, err = c.Source.(media.Recorded).Past(text)
	return &span, err
}

var errNoKeyFrames = response.Absent("no_iframes", "the rendition has no I-frame playlist", response.Soon)

// KeyFrames implements [media.Seekable].
func (c channel) KeyFrames(track string) (*media.Listing, media.Caching, error) {
	seekable, ok := c.Source.(media.Seekable)
	if !ok {
		return nil, media.Caching{}, errNoKeyFrames
	}
	return flagged(seekable.KeyFrames(track))
}

// Retained implements [media.Retaining]. Its result only describes and lists.
func (s *source) Retained() media.Source {
	if r, ok := s.Source.(media.Retaining); ok {
		return r.Retained()
	}
	return nil
}

// List implements [media.Source].
func (s *source) List(ctx context.Context, track string, q media.Query) (*media.Listing, media.Caching, error) {
	return flagged(s.Source.List(ctx, track, q))
}

// flagged adds [watermark.ListingField] to a listing that has marked segments.
func flagged(l *media.Listing, caching media.Caching, err error) (*media.Listing, media.Caching, error) {
	if err == nil && AreListed(l) {
		caching.Fields = append(slices.Clip(caching.Fields), watermark.ListingField, "1")
	}
	return l, caching, err
}

// Open implements [media.Source].
func (s *source) Open(ctx context.Context, track, name string) (media.File, error) {
	if m, ok := s.Source.(Maker); ok {
		return m.OpenVariant(ctx, track, name, s.variant)
	}
	f, err := s.Source.Open(ctx, track, name)
	if err != nil || !AreIn(f.Segment.Init) {
		return f, err
	}
	data, err := Read(ctx, &f, name, s.variant)
	if err != nil {
		return media.File{}, err
	}
	f.Body = s.picker.sending.Body(fileKey{s.title, track, name, s.variant}, data, func(ctx context.Context) ([]byte, error) {
		f, err := s.Source.Open(ctx, track, name)
		if err != nil {
			return nil, err
		}
		return Read(ctx, &f, name, s.variant)
	})
	return f, nil
}

// AreIn reports whether the segments of an init segment, which may be nil, are stored with twins.
func AreIn(init *media.Init) bool {
	for i := 0; init != nil && i < len(init.Tracks); i++ {
		if init.Tracks[i].Twinned {
			return true
		}
	}
	return false
}

// SizeOfVariant returns about how many of a segment's stored bytes a viewer receives.
func SizeOfVariant(init *media.Init, stored int64) int64 {
	if AreIn(init) {
		return stored / 2
	}
	return stored
}

// Read returns a variant of a stored file whose init segment has twins. It closes the body, and makes the rest of f
// describe the result.
func Read(ctx context.Context, f *media.File, name string, v watermark.Variant) ([]byte, error) {
	body, end := f.Body, f.Offset+f.Body.Len()
	if f.Whole != nil {
		body = web.Section(f.Whole, 0, end) // the two have one reference
	}
	defer body.Close()
	stored, err := web.ReadAll(ctx, body, maxFile)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", name, err)
	}
	if strings.HasPrefix(name, media.InitPrefix) {
		cmaf.HideTwins(stored)
		f.Segment.Init = new(*f.Segment.Init)
		f.Segment.Init.Raw = stored
		return stored, nil
	}
	data, pattern, err := cmaf.Variant(stored, v == watermark.B)
	if err == nil && f.Whole != nil {
		var before []byte
		before, _, err = cmaf.Variant(stored[:f.Offset], v == watermark.B)
		f.Whole, f.Offset = web.Bytes(data), int64(len(before))
		data = slices.Clone(data[f.Offset:])
	}
	if err != nil {
		return nil, response.Absent("damaged_segment", fmt.Sprintf("%s has no variant: %v", response.Quote(name), err), response.Soon)
	}
	if pattern >= 0 { // a fill has none
		f.Fields = WithPattern(f.Fields, watermark.Pattern(pattern).String())
	}
	return data, nil
}

// PatternIn returns the value of [watermark.Field] among names and values; "": they are not of a marked segment.
func PatternIn(fields []string) string {
	if i := slices.Index(fields, watermark.Field); i >= 0 {
		return fields[i+1]
	}
	return ""
}

// WithPattern returns names and values that have a pattern in the place of their own; "": they stay as they are.
func WithPattern(fields []string, pattern string) []string {
	if pattern == "" {
		return fields
	}
	if i := slices.Index(fields, watermark.Field); i >= 0 {
		fields = slices.Concat(fields[:i], fields[i+2:])
	}
	return append(slices.Clip(fields), watermark.Field, pattern)
}

// Indexed is [media.Segments] that know their init segments without going through the segments, of which a DVR has days.
type Indexed interface {
	// MayHaveInit reports false only if the function does for the init segment of each.
	MayHaveInit(func(*media.Init) bool) bool
}

// AreListed reports whether a listing has marked segments.
func AreListed(l *media.Listing) bool {
	if l.Live != nil && l.Live.Open != nil && AreIn(l.Live.Open.Init) {
		return true
	}
	return media.Once(&l.Memo, "twins", func() bool {
		if index, ok := l.Segments.(Indexed); ok && !index.MayHaveInit(AreIn) {
			return false
		}
		for s := range unlike(l) {
			if AreIn(s.Init) {
				return true
			}
		}
		return false
	})
}

// unlike returns the segments of a listing, or at least one with each init segment.
func unlike(l *media.Listing) iter.Seq[media.Segment] {
	skipper, ok := l.Segments.(media.Skipper)
	if !ok {
		return l.Segments.All()
	}
	return func(yield func(media.Segment) bool) {
		for s, ok := skipper.Skip(nil, time.Time{}); ok && yield(s); {
			s, ok = skipper.Skip(&s, time.Time{})
		}
	}
}

// AreOffered reports whether the video of a selection has marked segments. All its renditions are marked together, so
// one tells. What cannot be listed has none: the request for its playlist reports the error.
func AreOffered(ctx context.Context, sel media.Selection) bool {
	if !MayHave(sel.Whole) {
		return false
	}
	p, _, err := sel.Describe(ctx)
	if err != nil {
		return false
	}
	i := slices.IndexFunc(p.Variants, func(v media.Variant) bool { return v.Height > 0 })
	if i < 0 {
		return false
	}
	l, _, err := sel.List(ctx, p.Variants[i].Track, media.Query{Steady: true})
	return err == nil && AreListed(l)
}
