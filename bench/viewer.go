package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"weir/internal/backoff"
	"weir/internal/web"
	"weir/playlist"
)

// ViewerOptions configures a [Viewer].
type ViewerOptions struct {
	Edges []web.Handler // at least one; when one fails the viewer goes on from the next
	Path  string        // of the multivariant playlist, a token prefix or query included
	Rung  int           // which variant is played, counted from the first; beyond the last is the last
	Stats *Stats        // required
	Low   Low           // how it plays with low latency, if it does
	Tries int           // how often one thing is requested before the viewer gives up; 2: once more, elsewhere. 0: 8
	CMCD  bool          // it reports its playback with each request, as CMCD version 2
}

// maxMedia is the largest object that is not a playlist, in bytes.
const maxMedia = 256 << 20

// A Viewer plays one live channel: the multivariant playlist, then a media
// playlist by the cadence of HLSbis 6.3.4 and every segment of it from three
// before the end. It decodes nothing, but it keeps a player's buffer and knows
// when it would have stalled.
type Viewer struct {
	opts  ViewerOptions
	at    int       // the edge it plays from
	cmcd  *reporter // nil: it sends none
	track track     // that it loads
}

// NewViewer returns a Viewer that has not begun to play.
func NewViewer(o ViewerOptions) (*Viewer, error) {
	if len(o.Edges) == 0 || o.Path == "" || o.Stats == nil {
		return nil, errors.New("bench.ViewerOptions needs Edges, Path and Stats")
	}
	o.Tries = cmp.Or(o.Tries, defaultTries)
	v := &Viewer{opts: o}
	if o.CMCD {
		v.cmcd = newReporter()
	}
	return v, nil
}

const (
	defaultTries = 8
	patience     = 250 * time.Millisecond // between two tries
)

// Play plays until ctx is done, which is no error, or until nothing can be had
// from any edge any more.
func (v *Viewer) Play(ctx context.Context) error {
	err := v.play(ctx)
	if ctx.Err() != nil {
		return nil
	}
	return err
}

func (v *Viewer) play(ctx context.Context) error {
	began := time.Now()
	a, err := v.fetch(ctx, v.opts.Path, "multivariant", maxPlaylist)
	if err != nil {
		return err
	}
	multi, err := playlist.ParseMultivariant(a.body)
	if err != nil {
		v.opts.Stats.breach("multivariant: " + err.Error())
		return err
	}
	if len(multi.Variants) == 0 {
		return errors.New("a multivariant playlist without variants")
	}
	variant := &multi.Variants[min(v.opts.Rung, len(multi.Variants)-1)]
	media, err := resolve(v.opts.Path, variant.URI)
	if err != nil {
		return err
	}
	v.track = trackOf(variant)
	if !v.opts.Low.On {
		return v.follow(ctx, media, began)
	}
	targets := []string{media}
	for _, r := range multi.Renditions {
		if r.Type == "AUDIO" && r.Default && r.GroupID == variant.Audio && r.URI != "" {
			audio, err := resolve(v.opts.Path, r.URI)
			if err != nil {
				return err
			}
			targets = append(targets, audio)
		}
	}
	return v.followAll(ctx, targets, began)
}

// follow plays the media playlist at target.
func (v *Viewer) follow(ctx context.Context, target string, began time.Time) error {
	var (
		rules   Rulebook
		next    uint64 // the segment to fetch next
		init    string // the initialization section it has
		buf     buffer
		playing bool // a segment is there
		over    bool // the playlist has ended
	)
	defer func() {
		if playing {
			v.opts.Stats.play(-1)
		}
		if !over {
			v.opts.Stats.stall(buf.end(time.Now()))
		}
	}()
	for {
		loaded := time.Now()
		a, err := v.fetch(ctx, target, "playlist", maxPlaylist)
		if err != nil {
			return err
		}
		m, err := playlist.ParseMedia(a.body)
		if err != nil {
			v.opts.Stats.breach("media playlist: " + err.Error())
			return err
		}
		for _, what := range rules.Check(m) {
			v.opts.Stats.breach(what)
		}
		end := m.MediaSequence + uint64(len(m.Segments))
		changed := next < end
		if next == 0 {
			next = m.MediaSequence + uint64(max(0, len(m.Segments)-3))
		}
		next = max(next, m.MediaSequence)
		for ; next < end; next++ {
			s := &m.Segments[next-m.MediaSequence]
			if s.Map != nil && s.Map.URI != init {
				if err := v.media(ctx, target, s.Map.URI, "init"); err != nil {
					return err
				}
				init = s.Map.URI
			}
			if !s.Gap {
				if err := v.media(ctx, target, s.URI, "segment"); err != nil {
					return err
				}
			}
			if !playing {
				v.opts.Stats.started(time.Since(began))
				v.opts.Stats.play(1)
				playing = true
			}
			stalled, stallTime := buf.add(time.Now(), s.Duration, time.Duration(m.TargetDuration)*time.Second)
			v.opts.Stats.stall(stalled, stallTime)
			v.cmcd.loaded(buf, after(dateOf(m, int(next-m.MediaSequence)), s.Duration), stallTime, began)
		}
		if over = m.EndList; over {
			return nil
		}
		if err := pause(ctx, time.Until(loaded.Add(cadence(m, changed)))); err != nil {
			return err
		}
	}
}

func (v *Viewer) media(ctx context.Context, base, uri, what string) error {
	target, err := resolve(base, uri)
	if err != nil {
		v.opts.Stats.breach(what + ": " + err.Error())
		return err
	}
	_, err = v.fetch(ctx, target, what, 0)
	return err
}

// fetch gets target, from the next edge when one fails. A 4xx is the answer
// and final, as it is for players.
func (v *Viewer) fetch(ctx context.Context, target, what string, keep int64) (*answer, error) {
	var last error
	began := time.Now()
	for try := range v.opts.Tries {
		if try > 0 {
			if err := pause(ctx, patience); err != nil {
				return nil, err
			}
		}
		reporting, news := v.cmcd.report(target, what, v.track)
		a, err := get(ctx, v.opts.Edges[v.at], reporting, keep)
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		if err == nil && a.status == http.StatusOK {
			v.opts.Stats.request(a.size)
			v.opts.Stats.wait(time.Since(began))
			return a, nil
		}
		v.opts.Stats.request(0)
		failure, final := what+" cut", false
		if err == nil {
			err = &statusError{target, a.status}
			failure, final = fmt.Sprintf("%s %d", what, a.status), a.status < 500
		}
		v.opts.Stats.fail(failure)
		v.cmcd.failed(failure, news)
		if final {
			return nil, err
		}
		last = err
		if len(v.opts.Edges) > 1 {
			v.at = (v.at + 1) % len(v.opts.Edges)
			v.opts.Stats.move()
		}
	}
	return nil, last
}

// statusError is an answer that was no.
type statusError struct {
	target string
	status int
}

func (e *statusError) Error() string { return fmt.Sprintf("%s: status %d", e.target, e.status) }

func pause(ctx context.Context, d time.Duration) error {
	backoff.Sleep(ctx, d)
	return ctx.Err()
}

// A buffer is a player's. It begins to play once it holds what the client
// should keep from the live edge, three target durations (HLSbis 6.3.3), begins
// again after a stall with half of that, and knows when it ran empty.
type buffer struct {
	until time.Time     // when it runs empty; zero: it does not play
	held  time.Duration // what it holds while it does not play
	empty time.Time     // since when it does not play, after it did
	began bool
}

// add says that media of length d is there at now, and reports whether
// playback had stopped for want of it, and once it goes on, for how long.
func (b *buffer) add(now time.Time, d, target time.Duration) (stalled bool, stallTime time.Duration) {
	if !b.until.IsZero() && now.After(b.until) {
		b.empty, b.until, stalled = b.until, time.Time{}, true
	}
	if !b.until.IsZero() {
		b.until = b.until.Add(d)
		return false, 0
	}
	want := 3 * target
	if b.began || stalled {
		want /= 2
	}
	if b.held += d; b.held < want {
		return stalled, 0
	}
	if !b.empty.IsZero() {
		stallTime, b.empty = now.Sub(b.empty), time.Time{}
	}
	b.until, b.held, b.began = now.Add(b.held), 0, true
	return stalled, stallTime
}

// stands reports whether playback has stopped for want of media.
func (b *buffer) stands(now time.Time) bool { return b.began && now.After(b.until) }

// ahead returns how much it holds.
func (b *buffer) ahead(now time.Time) time.Duration {
	if b.until.IsZero() {
		return b.held
	}
	return max(0, b.until.Sub(now))
}

// end says that nothing more comes, and reports whether playback had stopped for want of it, and for
// how long it has stalled.
func (b *buffer) end(now time.Time) (stalled bool, stallTime time.Duration) {
	switch {
	case !b.until.IsZero() && now.After(b.until):
		return true, now.Sub(b.until)
	case !b.empty.IsZero():
		return false, now.Sub(b.empty)
	}
	return false, 0
}
