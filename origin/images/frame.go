package images

import (
	"context"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"path"
	"slices"
	"time"

	"weir/encoder/ffmpeg"
	"weir/internal/media"
	"weir/internal/transport/web"
	"weir/playlist"
)

const (
	maxOfTitle = 64 << 20 // bytes of a file that is read
	// A frame is from a fifth into a recording, and at most from latestFrame. So it is past the margin and the opening
	// titles, and does not give a result away.
	latestFrame = 10 * time.Minute
)

// loadFrame takes a frame of a recording and keeps it. An error says that it was not tried to the end.
func (s *Store) loadFrame(id string, from Source) (result, error) {
	select {
	case s.framing <- struct{}{}:
		defer func() { <-s.framing }()
	case <-time.After(fetchWithin):
		return result{}, errNoTurn
	case <-s.running.Done():
		return result{}, errNoTurn
	}
	ctx, cancel := context.WithTimeout(s.running, fetchWithin)
	defer cancel()
	dir := path.Dir(from.Frame)
	file, err := s.takeFrame(ctx, dir+"/index.m3u8")
	switch {
	case s.running.Err() != nil:
		return result{}, errNoTurn
	case err != nil:
		s.quiet.Logger(s.opts.Log, "frame", "", time.Minute).Warn("a recording has no picture, since no frame can be taken", "asset", path.Base(dir), "error", err, "retry_in", retryAfter)
	default:
		s.warnOfDisk(s.lasting.folder.write(id, file))
	}
	return result{file, err, from, time.Now()}, nil
}

// takeFrame returns a frame of the title that has a multivariant playlist, as JPEG.
func (s *Store) takeFrame(ctx context.Context, index string) ([]byte, error) {
	rendition, err := s.chooseRendition(ctx, index)
	if err != nil {
		return nil, err
	}
	segment, err := s.readSegment(ctx, rendition)
	if err != nil {
		return nil, err
	}
	return s.decodeFrame(ctx, segment)
}

// chooseRendition returns the path of the media playlist whose height is nearest to ffmpeg.FrameHeight.
func (s *Store) chooseRendition(ctx context.Context, index string) (string, error) {
	text, err := s.readTitle(ctx, index, nil)
	if err != nil {
		return "", err
	}
	m, err := playlist.ParseMultivariant(text)
	if err != nil {
		return "", fmt.Errorf("read %s: %w", index, err)
	}
	if len(m.Variants) == 0 {
		return "", fmt.Errorf("%s has no rendition", index)
	}
	distance := func(v playlist.Variant) int {
		if v.Height == 0 { // it may have no video
			return math.MaxInt32
		}
		return max(v.Height-ffmpeg.FrameHeight, ffmpeg.FrameHeight-v.Height)
	}
	return resolve(index, slices.MinFunc(m.Variants, func(a, b playlist.Variant) int { return distance(a) - distance(b) }).URI)
}

// readSegment returns the segment of a media playlist that has the frame, after its initialization section.
func (s *Store) readSegment(ctx context.Context, rendition string) ([]byte, error) {
	text, err := s.readTitle(ctx, rendition, nil)
	if err != nil {
		return nil, err
	}
	m, err := playlist.ParseMedia(text)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", rendition, err)
	}
	var chosen *playlist.Segment
	var section, chosenSection *playlist.Map
	var at time.Duration
	for i := range m.Segments {
		segment := &m.Segments[i]
		if chosen != nil && (at > latestFrame || 5*i > len(m.Segments)) {
			break
		}
		if segment.Map != nil {
			section = segment.Map
		}
		if !segment.Gap {
			chosen, chosenSection = segment, section
		}
		at += segment.Duration
	}
	if chosen == nil {
		return nil, fmt.Errorf("%s has no media", rendition)
	}
	var head []byte
	if chosenSection != nil {
		if head, err = s.readBeside(ctx, rendition, chosenSection.URI, chosenSection.ByteRange); err != nil {
			return nil, err
		}
	}
	body, err := s.readBeside(ctx, rendition, chosen.URI, chosen.ByteRange)
	return slices.Concat(head, body), err
}

// decodeFrame returns the first frame of a segment as JPEG.
func (s *Store) decodeFrame(ctx context.Context, segment []byte) ([]byte, error) {
	const nice = 10 // so that live channels go first
	file, err := ffmpeg.Frame(ctx, s.opts.FFmpeg(), s.opts.Sandbox, nice, segment)
	if err != nil {
		return nil, err
	}
	return s.check(file)
}

// readBeside returns a file that a playlist names.
func (s *Store) readBeside(ctx context.Context, list, uri string, part *playlist.ByteRange) ([]byte, error) {
	at, err := resolve(list, uri)
	if err != nil {
		return nil, err
	}
	return s.readTitle(ctx, at, part)
}

// resolve returns the path of a URI in a playlist.
func resolve(list, uri string) (string, error) {
	u, err := (&url.URL{Path: list}).Parse(uri)
	if err != nil {
		return "", fmt.Errorf("read %s: %w", list, err)
	}
	return u.Path, nil
}

// readTitle returns a file of this origin without encryption, or with part only that.
func (s *Store) readTitle(ctx context.Context, at string, part *playlist.ByteRange) ([]byte, error) {
	req := &web.Request{Method: http.MethodGet, Path: at}
	if part != nil {
		req.Header.Set("Range", fmt.Sprintf("bytes=%d-%d", part.Offset, part.Offset+part.Length-1))
	}
	resp, err := s.opts.Titles.Serve(media.Internal(ctx), req)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", at, err)
	}
	defer resp.Close()
	if resp.Status != http.StatusOK && resp.Status != http.StatusPartialContent || resp.Body == nil {
		return nil, fmt.Errorf("read %s: the origin responds with %d", at, resp.Status)
	}
	return web.ReadAll(ctx, resp.Body, maxOfTitle)
}
