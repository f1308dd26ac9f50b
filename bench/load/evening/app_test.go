package evening

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"path"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"weir/bench"
	"weir/internal/base/backoff"
	"weir/playlist"
)

// An app is a subscriber's, with its own connections. It repeats no request, so each failure shows.
type app struct {
	link     string // the subscriber's URL
	client   http.Client
	received atomic.Int64 // bytes of media
}

func newApp(link string) *app {
	return &app{link: link, client: http.Client{Transport: &http.Transport{IdleConnTimeout: 10 * time.Second}}}
}

// A viewing is what came of a plan.
type viewing struct {
	plan
	start  time.Duration // until the first media
	loaded time.Duration
	bytes  int64
	paused bool
	err    error
}

// watch follows a plan, at most until ctx is done.
func (a *app) watch(ctx context.Context, p plan) viewing {
	ctx, fail := context.WithCancelCause(ctx)
	began, b := time.Now(), newBuffer(p, fail)
	defer b.close()
	switch path.Ext(p.path) {
	case ".m3u8":
		fail(a.playHLS(ctx, b))
	case ".ts":
		fail(a.playTS(ctx, b))
	default:
		fail(a.playFile(ctx, b))
	}
	v := viewing{plan: p, start: b.first.Sub(began), loaded: b.loaded, bytes: a.received.Swap(0), paused: b.paused}
	if err := context.Cause(ctx); !errors.Is(err, errLeft) && !errors.Is(err, context.Canceled) {
		v.err = err
	} else if v.loaded > 5*segment && float64(8*v.bytes) < 0.8*bitRate*v.loaded.Seconds() {
		v.err = fmt.Errorf("%v of media have only %d bytes", v.loaded, v.bytes)
	}
	return v
}

// A refusal is a response with a status other than the expected one.
type refusal struct {
	status     int
	file, text string
}

func (r *refusal) Error() string { return fmt.Sprintf("%s: status %d: %s", r.file, r.status, r.text) }

// open sends a request, for a range of bytes unless that is "".
func (a *app) open(ctx context.Context, target, bytes string) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, target, nil)
	if err != nil {
		return nil, err
	}
	want := http.StatusOK
	if bytes != "" {
		req.Header.Set("Range", "bytes="+bytes)
		want = http.StatusPartialContent
	}
	resp, err := a.client.Do(req)
	if err != nil || resp.StatusCode == want {
		return resp, err
	}
	defer resp.Body.Close()
	text, _ := io.ReadAll(io.LimitReader(resp.Body, 300)) // the status says enough
	return nil, &refusal{resp.StatusCode, path.Base(req.URL.Path), strings.TrimSpace(string(text))}
}

// read returns a document, and the URL to which its own are relative.
func (a *app) read(ctx context.Context, target string) ([]byte, *url.URL, error) {
	resp, err := a.open(ctx, target, "")
	if err != nil {
		return nil, nil, err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	return text, resp.Request.URL, err
}

const readSize = 128 << 10

var readers = sync.Pool{New: func() any { return bufio.NewReaderSize(nil, readSize) }}

// receive passes a body to take, in pieces whose size is a multiple of unit, and closes it.
func (a *app) receive(body io.ReadCloser, unit int, take func([]byte) error) error {
	defer body.Close()
	in := readers.Get().(*bufio.Reader)
	defer readers.Put(in)
	in.Reset(body)
	for {
		if _, err := in.Peek(unit); err == io.EOF {
			return nil
		} else if err != nil {
			return fmt.Errorf("the body is cut: %w", err)
		}
		piece, _ := in.Peek(in.Buffered() / unit * unit) // it has so much
		a.received.Add(int64(len(piece)))
		if err := take(piece); err != nil {
			return err
		}
		_, _ = in.Discard(len(piece))
	}
}

// load receives a file that a playlist names.
func (a *app) load(ctx context.Context, base *url.URL, uri string, part *playlist.ByteRange) error {
	target, err := base.Parse(uri)
	if err != nil {
		return err
	}
	var bytes string
	if part != nil {
		bytes = fmt.Sprintf("%d-%d", part.Offset, part.Offset+part.Length-1)
	}
	resp, err := a.open(ctx, target.String(), bytes)
	if err != nil {
		return err
	}
	return a.receive(resp.Body, 1, func([]byte) error { return nil })
}

// playHLS plays the first variant with its audio.
func (a *app) playHLS(ctx context.Context, b *buffer) error {
	text, base, err := a.read(ctx, a.link+b.path)
	if err != nil {
		return err
	}
	multi, err := playlist.ParseMultivariant(text)
	if err != nil {
		return err
	}
	if len(multi.Variants) == 0 {
		return errors.New("the multivariant playlist has no variant")
	}
	var tracks sync.WaitGroup
	for _, r := range multi.Renditions {
		if r.Type == "AUDIO" && r.GroupID == multi.Variants[0].Audio && r.URI != "" {
			audio := newBuffer(b.plan, b.fail)
			audio.begins = nil
			tracks.Go(func() {
				defer audio.close()
				if err := a.playTrack(ctx, base, r.URI, audio); !errors.Is(err, errLeft) {
					b.fail(fmt.Errorf("audio: %w", err))
				}
			})
			break
		}
	}
	b.fail(a.playTrack(ctx, base, multi.Variants[0].URI, b))
	tracks.Wait()
	return context.Cause(ctx)
}

// playTrack plays a media playlist. The sources have no flaws, so a gap or a discontinuity is a hole.
func (a *app) playTrack(ctx context.Context, base *url.URL, uri string, b *buffer) error {
	target, err := base.Parse(uri)
	if err != nil {
		return err
	}
	rules := bench.Rulebook{Remember: 5}
	var next uint64
	for {
		requested := time.Now()
		m, err := a.readTrack(ctx, target, &rules)
		if err != nil {
			return err
		}
		if b.loaded == 0 {
			if err := b.checkExtent(m); err != nil {
				return err
			}
			next = m.MediaSequence + uint64(firstSegment(m, b.plan))
		}
		if next < m.MediaSequence {
			return fmt.Errorf("hole: %d segments were never listed", m.MediaSequence-next)
		}
		reload := time.Duration(m.TargetDuration) * time.Second / 2 // HLSbis 6.3.4
		for ; next < m.MediaSequence+uint64(len(m.Segments)); next++ {
			s := &m.Segments[next-m.MediaSequence]
			if err := a.playSegment(ctx, target, s, b); err != nil {
				return err
			}
			reload = s.Duration
		}
		if m.EndList && strings.HasPrefix(b.path, "/vod/") {
			return errLeft
		}
		backoff.Sleep(ctx, time.Until(requested.Add(reload)))
	}
}

func (a *app) readTrack(ctx context.Context, target *url.URL, rules *bench.Rulebook) (*playlist.Media, error) {
	text, _, err := a.read(ctx, target.String())
	if err != nil {
		return nil, err
	}
	m, err := playlist.ParseMedia(text)
	if err != nil {
		return nil, err
	}
	if broken := rules.Check(m); len(broken) > 0 {
		return nil, fmt.Errorf("the playlist breaks a rule: %s", broken[0])
	}
	return m, nil
}

// checkExtent returns an error unless a first playlist has the whole video, or begins where catch-up should.
func (p plan) checkExtent(m *playlist.Media) error {
	if len(m.Segments) == 0 {
		return errors.New("the playlist is empty")
	}
	var length time.Duration
	for i := range m.Segments {
		length += m.Segments[i].Duration
	}
	if p.length > 0 && (length-p.length).Abs() > segment {
		return fmt.Errorf("a video of %v lists %v", p.length, length)
	}
	off := m.Segments[0].ProgramDateTime.Sub(p.from)
	if !p.from.IsZero() && off.Abs() > 3*segment {
		return fmt.Errorf("catch-up begins %v from the requested time", off)
	}
	return nil
}

// firstSegment returns the index of the segment with which a player begins.
func firstSegment(m *playlist.Media, p plan) int {
	if m.EndList || strings.Contains(p.path, playlist.SpanMark) {
		return int(p.seek * float64(len(m.Segments)))
	}
	return max(0, len(m.Segments)-3)
}

func (a *app) playSegment(ctx context.Context, base *url.URL, s *playlist.Segment, b *buffer) error {
	switch {
	case s.Gap:
		return errors.New("hole: a segment is a gap")
	case s.Discontinuity && b.loaded > 0:
		return errors.New("hole: a discontinuity")
	case s.Map != nil && b.loaded == 0:
		if err := a.load(ctx, base, s.Map.URI, s.Map.ByteRange); err != nil {
			return err
		}
	}
	if err := a.load(ctx, base, s.URI, s.ByteRange); err != nil {
		return err
	}
	return b.put(ctx, s.Duration)
}

// playTS plays endless MPEG-TS.
func (a *app) playTS(ctx context.Context, b *buffer) error {
	resp, err := a.open(ctx, a.link+b.path, "")
	if err != nil {
		return err
	}
	stream := newTransportStream()
	err = a.receive(resp.Body, packetSize, func(packets []byte) error {
		length, err := stream.read(packets)
		if err != nil || length == 0 {
			return err
		}
		return b.put(ctx, length)
	})
	if err == nil {
		return errors.New("the stream ends")
	}
	return err
}

// playFile reads the index at the start of the movie's file, and plays from where the viewer seeks to.
func (a *app) playFile(ctx context.Context, b *buffer) error {
	resp, err := a.open(ctx, a.link+b.path, "0-")
	if err != nil {
		return err
	}
	size := resp.ContentLength
	_, err = io.CopyN(io.Discard, resp.Body, readSize)
	resp.Body.Close()
	if err != nil {
		return fmt.Errorf("the index is cut: %w", err)
	}
	from := int64(b.seek * float64(size))
	resp, err = a.open(ctx, a.link+b.path, fmt.Sprintf("%d-", from))
	if err != nil {
		return err
	}
	return a.receive(resp.Body, 1, func(piece []byte) error {
		if resp.ContentLength != size-from {
			return fmt.Errorf("a range of %d bytes has %d", size-from, resp.ContentLength)
		}
		return b.put(ctx, movieLength*time.Duration(len(piece))/time.Duration(size))
	})
}
