package encrypt

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"weir/internal/cmaf"
	"weir/internal/media"
	"weir/internal/mpegts"
)

var (
	errArrivedEncrypted = errors.New("it has arrived encrypted, and passes as it is only with encryption: none")
	errNotMP4           = errors.New("it is not fragmented MP4, and so needs encryption: aes-128")
)

// inspect returns the tracks of a segment's init segment, and the type of its key; "": it has only subtitles. The type
// follows from the media themselves and not from what playlists say of them, and so never changes.
func (s *source) inspect(ctx context.Context, track string, seg *media.Segment) (tracks []cmaf.Track, kind media.TrackType, err error) {
	if seg.Init != nil {
		if tracks = seg.Init.Tracks; len(tracks) == 0 {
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

// typeOfStream returns the type of a segment of MPEG-TS or of packed audio. It reads the start of one segment of each
// timeline, since other tracks start another timeline.
func (s *source) typeOfStream(ctx context.Context, track string, seg *media.Segment) (media.TrackType, error) {
	at := seg.Where()
	if isPackedAudio(at.Name) {
		return media.AudioTrack, nil
	}
	kind, err := s.inits.get(ctx, fmt.Sprint(s.dir, "/", track, " ", seg.Epoch, " ", seg.Timeline), func() ([]byte, error) {
		f, err := media.Open(ctx, s.whole, track, at)
		if err != nil {
			return nil, err
		}
		defer f.Body.Close()
		p, err := head(ctx, f.Body, min(f.Body.Len(), 1<<20))
		var tracks []cmaf.Track
		if info, err := mpegts.Inspect(p); err == nil {
			tracks = info.Tracks
		}
		return []byte(typeOf(tracks)), err
	})
	return media.TrackType(kind), err
}

func isPackedAudio(name string) bool {
	return slices.Contains([]string{".aac", ".ac3", ".ec3", ".mp3"}, strings.ToLower(path.Ext(name)))
}

// clearInit returns the bytes of an init segment as it is stored.
func (s *source) clearInit(ctx context.Context, track string, i *media.Init) ([]byte, error) {
	if i.Raw != nil {
		return i.Raw, nil
	}
	return s.inits.get(ctx, fmt.Sprint(s.dir, "/", track, "/", i.Place), func() ([]byte, error) { return media.Read(ctx, s.whole, track, i.Place) })
}
