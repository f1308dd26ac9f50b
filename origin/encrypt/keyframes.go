package encrypt

import (
	"context"
	"path"
	"slices"
	"strings"
	"time"

	"weir/internal/format/cmaf"
	"weir/internal/media"
	"weir/origin/internal/response"
)

// listFor bounds the wait for the listing of key frames, which may read from a bucket and need a vendor's first key.
const listFor = 30 * time.Second

// keyFrameVariants returns the tracks of a clear presentation that have I-frame playlists.
func (s *source) keyFrameVariants(p *media.Presentation) (all []media.Variant) {
	if !s.stored {
		return p.KeyFrames
	}
	for _, v := range p.Variants {
		if v.KeyFrameBandwidth == 0 || slices.ContainsFunc(all, func(x media.Variant) bool { return x.Track == v.Track }) {
			continue
		}
		codecs := slices.DeleteFunc(strings.Split(v.Codecs, ","), func(codec string) bool { return !isVideoCodec(codec) })
		all = append(all, media.Variant{Track: v.Track, Bandwidth: v.KeyFrameBandwidth, Codecs: strings.Join(codecs, ","),
			Width: v.Width, Height: v.Height, VideoRange: v.VideoRange})
	}
	return all
}

func isVideoCodec(codec string) bool {
	name, _, _ := strings.Cut(strings.TrimSpace(codec), ".")
	return slices.Contains([]string{"avc1", "avc3", "hvc1", "hev1", "dvh1", "dvhe", "av01", "vp09"}, name)
}

// KeyFrames implements [media.Seekable]. Each frame is a file of its own, with the key of its segment.
func (s *source) KeyFrames(track string) (*media.Listing, media.Caching, error) {
	ctx, cancel := context.WithTimeout(context.Background(), listFor)
	defer cancel()
	clear, caching, err := s.segmentsOfKeyFrames(ctx, track)
	if err != nil {
		return nil, caching, err
	}
	l, err := s.protected(ctx, track, clear)
	if err != nil {
		return nil, caching, err
	}
	return media.Once(&l.Memo, media.KeyFrameMark, func() *media.Listing {
		return relisted(l, func(seg *media.Segment) {
			if seg.Location == nil {
				seg.Ext = media.KeyFrameMark + seg.Ext
				return
			}
			stem, rest, _ := strings.Cut(seg.Location.Name, ".")
			seg.Location = &media.Location{Name: stem + media.KeyFrameMark + "." + rest}
		})
	}), caching, nil
}

// segmentsOfKeyFrames lists the clear segments whose key frames a track's I-frame playlist has.
func (s *source) segmentsOfKeyFrames(ctx context.Context, track string) (*media.Listing, media.Caching, error) {
	if seekable, ok := s.clear.(media.Seekable); ok {
		l, caching, err := seekable.KeyFrames(track)
		if err != nil {
			return nil, caching, err
		}
		return media.Once(&l.Memo, "whole segments", func() *media.Listing {
			return relisted(l, func(seg *media.Segment) { seg.Ext, seg.Location = strings.TrimPrefix(seg.Ext, media.KeyFrameMark), nil })
		}), caching, nil
	}
	if s.stored {
		p, caching, err := s.clear.Describe(ctx)
		if err != nil {
			return nil, caching, err
		}
		if slices.ContainsFunc(s.keyFrameVariants(p), func(v media.Variant) bool { return v.Track == track }) {
			return s.clear.List(ctx, track, media.Query{})
		}
	}
	return nil, media.Caching{}, response.Absent("no_iframes", "the rendition has no I-frame playlist", response.Soon)
}

// relisted returns a listing of key frames with the segments of l, each after a change.
func relisted(l *media.Listing, change func(*media.Segment)) *media.Listing {
	all := slices.AppendSeq(make(media.Slice, 0, l.Segments.Len()), l.Segments.All())
	for i := range all {
		change(&all[i])
	}
	return &media.Listing{Track: l.Track, Segments: all, Events: l.Events, Target: l.Target, KeyFrames: true, Ended: l.Ended,
		Publishing: l.Publishing, Live: l.Live}
}

// cutKeyFrameMark returns the name of the segment that a clear name is of, and whether that ends after its key frame.
func cutKeyFrameMark(name string) (segment string, isKeyFrame bool) {
	ext := path.Ext(name)
	stem, isKeyFrame := strings.CutSuffix(strings.TrimSuffix(name, ext), media.KeyFrameMark)
	return stem + ext, isKeyFrame
}

// throughKeyFrame returns a copy of a segment up to the end of its first key frame. Its samples may be encrypted.
func (s *source) throughKeyFrame(ctx context.Context, track string, seg *media.Segment, data []byte) ([]byte, error) {
	var init *cmaf.Init
	if seg.Init != nil {
		raw, err := s.clearInit(ctx, track, seg.Init)
		if err != nil {
			return nil, err
		}
		init, _ = cmaf.ParseInit(raw) // or else it is of MPEG-TS
	}
	return slices.Clone(media.ThroughKeyFrame(init, data)), nil
}
