package hlsfolder

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"io/fs"
	"path"
	"time"

	"weir/internal/format/cmaf"
	"weir/playlist"
)

const (
	// slack is by how much EXTINF may be wrong: before version 3 it is rounded to whole seconds.
	slack = 600 * time.Millisecond
	// maxJump is by how much a segment may begin before or after the end of the one before.
	maxJump = time.Second
	maxInit = 4 << 20
)

// A rendition checks the segments of one media playlist, in order.
type rendition struct {
	*checker
	list   *mediaList
	number uint64 // of the next segment

	initOf *playlist.Map
	init   *cmaf.Init // nil: there is none, or it cannot be read
	header []byte     // what goes before each segment, where EXT-X-MAP is no MP4

	last     *content // of the segment before; nil: this one need not go on from it
	lastName string
	lastSaid time.Duration
	short    error // the segment before is too short, unless this one goes on from it

	said, found time.Duration // sums of EXTINF, and of the distances between the beginnings of the same segments
}

// checkMedia reads all segments of a playlist.
func (c *checker) checkMedia(l *mediaList) error {
	r := &rendition{checker: c, list: l, number: l.sequence}
	_, err := playlist.WalkMedia(l.text, func(s *playlist.Segment) error {
		defer func() { r.number++ }()
		return r.checkSegment(s)
	})
	switch {
	case err != nil:
		return err
	case r.short != nil:
		return r.short
	case (r.said - r.found).Abs() > maxJump+r.said/20:
		return fmt.Errorf("segments that last %v have EXTINF of %v in all", r.found.Round(time.Millisecond), r.said)
	}
	return nil
}

func (r *rendition) checkSegment(s *playlist.Segment) error {
	if err := context.Cause(r.ctx); err != nil {
		return err
	}
	if s.Gap || s.Discontinuity {
		r.last = nil
		if s.Gap || r.short != nil {
			return r.short
		}
	}
	if s.Map != r.initOf {
		if err := r.readInit(s.Map); err != nil {
			return fmt.Errorf("%s: %w", r.pathOf(s.Map.URI), err)
		}
	}
	name := r.pathOf(s.URI)
	if s.ByteRange != nil {
		name = fmt.Sprintf("%s at byte %d", name, s.ByteRange.Offset)
	}
	is, err := r.readSegment(s)
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return r.checkTimes(name, s.Duration, is)
}

func (r *rendition) pathOf(uri string) string { return pathOf(path.Dir(r.list.name), uri) }

func (r *rendition) readInit(m *playlist.Map) error {
	r.initOf, r.init, r.header = m, nil, nil
	in, _, err := r.open(m.URI, m.ByteRange, m.Key)
	if err != nil || in == nil {
		return err
	}
	defer in.Close()
	p, err := io.ReadAll(io.LimitReader(in, maxInit))
	if err != nil {
		return err
	}
	if kind := kindOf(p); kind == transport || kind == subtitles {
		r.header = p
		return nil
	}
	if r.init, err = cmaf.ParseInit(p); err != nil {
		return fmt.Errorf("it is no initialization section, or a truncated one: %w", err)
	}
	return nil
}

// readSegment returns what a segment holds; nil: that cannot or need not be known.
func (r *rendition) readSegment(s *playlist.Segment) (*content, error) {
	in, size, err := r.open(s.URI, s.ByteRange, s.Key)
	if err != nil {
		return nil, err
	}
	r.list.peak = max(r.list.peak, int64(float64(8*size)/max(s.Duration, time.Second).Seconds()), 1)
	if in == nil {
		return nil, nil
	}
	defer in.Close()
	is, err := inspect(io.MultiReader(bytes.NewReader(r.header), in), r.init, r.list.tracks == nil, r.buf)
	if is != nil && r.list.tracks == nil {
		r.list.tracks = is.tracks
	}
	return is, err
}

// open returns the clear bytes of a file or a range of it, and how many are stored. There is no reader if they
// cannot or need not be read.
func (r *rendition) open(uri string, part *playlist.ByteRange, key *playlist.Key) (_ io.ReadCloser, size int64, err error) {
	f := r.files[r.pathOf(uri)]
	if f == nil {
		return nil, 0, fs.ErrNotExist
	}
	if err := r.sum(f); err != nil {
		return nil, 0, err
	}
	if part == nil {
		part = &playlist.ByteRange{Length: f.Size}
	}
	switch {
	case part.Offset+part.Length > f.Size:
		return nil, 0, fmt.Errorf("it is truncated: the byte range ends at %d, the file at %d", part.Offset+part.Length, f.Size)
	case part.Length == 0:
		return nil, 0, errEmpty
	case r.list.iframes: // pieces of segments, which their own playlist has checked
		return nil, part.Length, nil
	}
	decrypt, err := r.decryption(key, part.Length)
	if err != nil || decrypt == nil {
		return nil, part.Length, err
	}
	in, err := r.Open(f.Path)
	if err != nil {
		return nil, 0, err
	}
	if s, ok := in.(io.Seeker); ok {
		_, err = s.Seek(part.Offset, io.SeekStart)
	} else {
		_, err = io.CopyN(io.Discard, in, part.Offset)
	}
	if err != nil {
		_ = in.Close() // it was only read
		return nil, 0, err
	}
	return struct {
		io.Reader
		io.Closer
	}{decrypt(io.LimitReader(in, part.Length)), in}, part.Length, nil
}

// checkTimes compares a segment's media with its EXTINF, and with the segment before.
func (r *rendition) checkTimes(name string, said time.Duration, is *content) error {
	last, lastName, lastSaid, short := r.last, r.lastName, r.lastSaid, r.short
	r.last, r.lastName, r.lastSaid, r.short = is, name, said, nil
	if is == nil || is.longest == 0 {
		r.last = nil
		return short
	}
	// A frame that is held at the end of a transport stream has no duration: only the packet counters tell.
	if short != nil && !is.continues(last) {
		return short
	}
	if last != nil && last.timed && is.timed {
		distance := is.since(last)
		if (distance - lastSaid).Abs() > maxJump {
			return fmt.Errorf("%s: its EXTINF is %v, but %s begins %v after it, without EXT-X-DISCONTINUITY", lastName, lastSaid, name, distance.Round(time.Millisecond))
		}
		r.said, r.found = r.said+lastSaid, r.found+distance
	}
	switch {
	case said > is.longest+slack:
		r.short = fmt.Errorf("%s: it is truncated, or its EXTINF is wrong: it lasts %v, not %v", name, is.longest.Round(time.Millisecond), said)
	case said < is.shortest-slack:
		return fmt.Errorf("%s: its EXTINF is %v, but it lasts %v", name, said, is.shortest.Round(time.Millisecond))
	}
	return nil
}
