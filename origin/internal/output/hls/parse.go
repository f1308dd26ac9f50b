package hls

import (
	"fmt"
	"net/url"
	"path"
	"strings"
	"time"

	"weir/internal/media"
	"weir/playlist"
)

// A ParseError says that a playlist is malformed, or names what is not in its folder.
type ParseError struct{ error }

// PathOf returns the path of a track's playlist in a folder. Where that is not an index.m3u8, the track has the name of
// the playlist, as if that were a directory.
func PathOf(track string) string {
	if strings.HasSuffix(track, ".m3u8") {
		return track
	}
	return track + "/" + Index
}

// ParsePresentation reads the multivariant playlist of a folder. I-frame playlists are left out.
func ParsePresentation(text []byte) (*media.Presentation, error) {
	m, err := playlist.ParseMultivariant(text)
	if err != nil {
		return nil, ParseError{err}
	}
	p := Presentation(m)
	for i := range p.Variants {
		for _, frames := range p.KeyFrames {
			if v := &p.Variants[i]; frames.Height == v.Height {
				v.KeyFrameBandwidth = max(v.KeyFrameBandwidth, frames.Bandwidth)
			}
		}
	}
	p.KeyFrames = nil // a folder is not seekable
	setTrack := func(track *string, uri string) {
		if uri == "" || err != nil {
			return
		}
		*track, err = fileOf(uri)
		if PathOf(TrackOf(*track)) == *track {
			*track = TrackOf(*track)
		}
	}
	for i, v := range m.Variants {
		setTrack(&p.Variants[i].Track, v.URI)
	}
	for i, r := range m.Renditions {
		setTrack(&p.Alternatives[i].Track, r.URI)
	}
	return p, err
}

// ParseListing reads the finished media playlist of a track of a folder.
func ParseListing(track string, text []byte) (*media.Listing, error) {
	dir := ""
	if PathOf(track) == track {
		dir = "../"
	}
	location := func(uri string, part *playlist.ByteRange) (at media.Location, err error) {
		at.Name, err = fileOf(uri)
		if part != nil {
			at.Offset, at.Length = part.Offset, part.Length
		}
		at.Name = dir + at.Name
		return at, err
	}
	var list media.Slice
	var before media.Segment
	m, err := playlist.WalkMedia(text, func(x *playlist.Segment) error {
		s := media.Segment{Timeline: before.Timeline, Date: x.ProgramDateTime, Duration: x.Duration, Gap: x.Gap}
		if x.Discontinuity {
			s.Timeline++
		} else if s.Date.IsZero() && !before.Date.IsZero() {
			s.Date = before.End()
		}
		tags := playlist.SegmentTags{Key: x.Key, Marks: x.Marks}
		if x.Map != nil {
			at, err := location(x.Map.URI, x.Map.ByteRange)
			if err != nil {
				return err
			}
			s.Init, tags.MapKey = before.Init, x.Map.Key
			if s.Init == nil || s.Init.Location != at {
				s.Init = &media.Init{Location: at}
			}
		}
		if was := before.Tags; was != nil && was.Key == tags.Key && was.MapKey == tags.MapKey && was.Marks == nil && tags.Marks == nil {
			s.Tags = was
		} else if tags.Key != nil || tags.MapKey != nil || tags.Marks != nil {
			s.Tags = new(tags)
		}
		if x.Gap { // its URI may name anything
			s.Epoch = "gap"
		} else if at, err := location(x.URI, x.ByteRange); err != nil {
			return err
		} else {
			s.Location = &at
		}
		list, before = append(list, s), s
		return nil
	})
	if err != nil {
		return nil, ParseError{err}
	}
	for i := range list {
		list[i].Number, list[i].Timeline = m.MediaSequence+uint64(i), m.DiscontinuitySequence+list[i].Timeline
	}
	l := &media.Listing{Track: track, Segments: list, Target: time.Duration(m.TargetDuration) * time.Second, Independent: m.IndependentSegments, Ended: true}
	for _, r := range m.DateRanges {
		l.Events = append(l.Events, media.Event{DateRange: r})
	}
	return l, nil
}

// fileOf returns the path that a relative URI names.
func fileOf(uri string) (string, error) {
	u, err := url.Parse(uri)
	if err != nil || u.Host != "" || u.Scheme != "" || u.Path == "" || u.Path[0] == '/' {
		return "", ParseError{fmt.Errorf("it names %.80q, which is not beside it", uri)}
	}
	return path.Clean(u.Path), nil
}
