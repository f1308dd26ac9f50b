package encrypt

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"path"
	"slices"
	"strings"

	"weir/internal/format/cmaf"
	"weir/internal/format/mpegts"
	"weir/internal/media"
	"weir/internal/transport/web"
	"weir/origin/internal/response"
)

var (
	errArrivedEncrypted = errors.New("it has arrived encrypted, and passes as it is only with encryption: none")
	errNotMP4           = errors.New("it is not fragmented MP4, and so needs encryption: aes-128")
)

// inspect returns the tracks of a segment's init segment, and the type of its key; "": it has only subtitles. The type
// follows from the media themselves and not from what playlists say of them, and so never changes.
func (s *source) inspect(ctx context.Context, track string, seg *media.Segment) (tracks []cmaf.Track, kind media.TrackType, err error) {
	if seg.Init != nil {
		tracks = seg.Init.Tracks
		if len(tracks) == 0 {
			raw, err := s.clearInit(ctx, track, seg.Init)
			if err != nil {
				return nil, "", err
			}
			if init, err := cmaf.ParseInit(raw); err == nil {
				tracks = init.Tracks
			}
		}
	}
	why := errNotMP4
	switch {
	case slices.ContainsFunc(tracks, func(t cmaf.Track) bool { return t.Protected }):
		why = errArrivedEncrypted
	case s.scheme == media.AES128 && seg.Init == nil:
		kind, err = s.typeOfStream(ctx, track, seg)
		return nil, kind, err
	case s.scheme == media.AES128:
		why = nil
	case len(tracks) > 0:
		why = cmaf.CheckEncryption(tracks)
	}
	if why != nil {
		return nil, "", s.cannot(track, why)
	}
	if len(tracks) > 0 && !slices.ContainsFunc(tracks, func(t cmaf.Track) bool { return t.Kind != cmaf.Text }) {
		return tracks, "", nil
	}
	return tracks, typeOf(tracks), nil
}

// typeOf returns the type of the largest video among tracks, or else that of audio.
func typeOf(tracks []cmaf.Track) media.TrackType {
	pixels := 0
	for _, t := range tracks {
		pixels = max(pixels, t.Width*t.Height)
	}
	if !cmaf.HasVideo(tracks) && slices.ContainsFunc(tracks, func(t cmaf.Track) bool { return t.Kind == cmaf.Audio }) {
		return media.AudioTrack
	}
	return media.VideoType(pixels, 1)
}

// typeOfStream returns the type of a segment of MPEG-TS or of packed audio. It is that of its timeline, since other tracks
// start another timeline. Not every segment states its resolution, and origins begin with different ones, so it
// reads on until one does.
func (s *source) typeOfStream(ctx context.Context, track string, seg *media.Segment) (media.TrackType, error) {
	if isPackedAudio(seg.Where().Name) {
		return media.AudioTrack, nil
	}
	kind, err := cached(ctx, s.inits, fmt.Sprint(s.dir, "/", track, " ", seg.Epoch, " ", seg.Timeline), func() (kind []byte, missing error) {
		locations, err := s.around(ctx, track, seg)
		if err != nil {
			return nil, err
		}
		for _, at := range locations {
			tracks, err := s.streamTracks(ctx, track, at, seg.Timeline)
			if web.StatusOf(err) == http.StatusNotFound || web.StatusOf(err) == http.StatusGone {
				missing = cmp.Or(missing, err)
				continue
			} else if err != nil {
				return nil, err
			}
			kind = []byte(typeOf(tracks))
			if string(kind) == string(media.AudioTrack) || slices.ContainsFunc(tracks, func(t cmaf.Track) bool { return t.Width > 0 }) {
				break
			}
		}
		if kind == nil {
			return nil, cmp.Or(missing, s.refuse(seg.Name()))
		}
		return kind, nil
	})
	return media.TrackType(kind), err
}

// maxLooks is how many segments in a row may fail to state the size of their pictures.
const maxLooks = 16

// around returns the files that may tell the type of a segment's timeline. Those of a folder, whose size may change without
// a discontinuity, are always the first of the timeline.
func (s *source) around(ctx context.Context, track string, seg *media.Segment) (locations []media.Location, _ error) {
	if s.stored {
		l, _, err := s.whole.List(ctx, track, media.Query{})
		if err != nil {
			return nil, err
		}
		for x := range l.Segments.All() {
			if x.Timeline == seg.Timeline && !x.Gap && len(locations) < maxLooks {
				locations = append(locations, x.Where())
			}
		}
		return locations, nil
	}
	locations = append(locations, seg.Where())
	for n := uint64(1); n < maxLooks; n++ {
		for _, number := range []uint64{seg.Number - min(n, seg.Number), seg.Number + n} {
			locations = append(locations, (&media.Segment{Epoch: seg.Epoch, Number: number, Ext: seg.Ext}).Where())
		}
	}
	// The first segment of a timeline may have only parts yet. A channel that has ended has no listing, and no parts.
	if l, _, err := s.whole.List(ctx, track, media.Query{}); err == nil && l.Live != nil && len(l.Live.OpenParts) > 0 {
		locations = append(locations, media.Location{Name: l.Live.OpenParts[0].Name})
	}
	return locations, nil
}

// streamTracks returns the tracks at the start of a file of a timeline; none: it is not MPEG-TS.
func (s *source) streamTracks(ctx context.Context, track string, at media.Location, timeline uint64) ([]cmaf.Track, error) {
	f, err := media.Open(ctx, s.whole, track, at)
	if err != nil {
		return nil, err
	}
	p, err := sniff(ctx, f.Body, 1<<20)
	if !s.stored && f.Segment.Timeline != timeline {
		return nil, response.NoFile(at.Name, response.Soon)
	}
	if info, unread := mpegts.Inspect(p); err == nil && unread == nil {
		return info.Tracks, nil
	}
	return nil, err
}

func isPackedAudio(name string) bool {
	return slices.Contains([]string{".aac", ".ac3", ".ec3", ".mp3"}, strings.ToLower(path.Ext(name)))
}

// clearInit returns the bytes of an init segment as it is stored.
func (s *source) clearInit(ctx context.Context, track string, i *media.Init) ([]byte, error) {
	if i.Raw != nil {
		return i.Raw, nil
	}
	return cached(ctx, s.inits, fmt.Sprint(s.dir, "/", track, "/", i.Location), func() ([]byte, error) { return media.Read(ctx, s.whole, track, i.Location) })
}
