package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/transport/web"
	"weir/playlist"
)

// ViewerOptions configures a [Viewer].
type ViewerOptions struct {
	Edges []web.Handler // at least one; when one fails the viewer goes on from the next
	Path  string        // of the multivariant playlist, the MPD or the MPEG-TS, a token prefix or query included
	Rung  int           // which variant is played, counted from the first; beyond the last is the last
	Stats *Stats        // required
	Low   Low           // how it plays with low latency, if it does
	Tries int           // how often one thing is requested before the viewer gives up; 2: once more, elsewhere. 0: 8
	CMCD  bool          // it reports its playback with each request, as CMCD version 2

	Clients   []*Client  // edges across sockets, beside or in place of Edges
	Playlists *Playlists // shared by viewers, it spares them parsing; may be nil

	Adaptive bool  // it chooses variants by the throughput that it measures, and ignores Rung. They must share their sequence numbers
	Audio    bool  // it also loads the default audio rendition, as it always does with low latency
	Line     int64 // the speed of its line in bit/s; 0: no limit
}

// maxMedia is the largest object that is not a playlist, in bytes.
const maxMedia = 256 << 20

// A Viewer plays one title: the multivariant playlist, then a media playlist by the
// cadence of HLSbis 6.3.4 and every segment of it, from three before the end or from
// a video's start. It plays an MPD likewise, and MPEG-TS that comes in one response. It decodes nothing, but it keeps a
// player's buffer and knows when it would have stalled.
type Viewer struct {
	opts   ViewerOptions
	edges  []getter
	at     int       // the edge it plays from
	cmcd   *reporter // nil: it sends none
	line   *line     // nil: no limit
	ladder *ladder   // what it loads; nil until it has the multivariant playlist

	opening Step                         // to which its first request belongs; "": Playback
	onStart func(*Viewer, time.Duration) // is told the start-up time in place of the Stats; may be nil
}

// NewViewer returns a Viewer that has not begun to play.
func NewViewer(o ViewerOptions) (*Viewer, error) {
	if len(o.Edges)+len(o.Clients) == 0 || o.Path == "" || o.Stats == nil {
		return nil, errors.New("bench.ViewerOptions needs Edges, Path and Stats")
	}
	o.Tries = cmp.Or(o.Tries, defaultTries)
	v := &Viewer{opts: o}
	for _, h := range o.Edges {
		v.edges = append(v.edges, handler{h})
	}
	for _, c := range o.Clients {
		v.edges = append(v.edges, c)
	}
	if o.CMCD {
		v.cmcd = newReporter()
		v.cmcd.dash = isMPD(o.Path)
	}
	if o.Line > 0 {
		v.line = &line{speed: o.Line}
	}
	return v, nil
}

const (
	defaultTries = 8
	maxRedirects = 5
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
	if isMPD(v.opts.Path) {
		return v.playDASH(ctx, began)
	}
	var a *answer
	var err error
	if isPlaylist(v.opts.Path) {
		a, err = v.open(ctx, "multivariant", maxPlaylist)
	} else {
		a, err = v.playStream(ctx, began)
	}
	if err != nil || a == nil {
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
	variants := multi.Variants
	if !v.opts.Adaptive {
		variants = variants[min(v.opts.Rung, len(variants)-1):][:1]
	}
	if v.ladder, err = newLadder(v.opts.Path, variants); err != nil {
		return err
	}
	for _, r := range multi.Renditions {
		if (v.opts.Audio || v.opts.Low.On) && r.Type == "AUDIO" && r.Default && r.GroupID == variants[0].Audio && r.URI != "" {
			target, err := resolve(v.opts.Path, r.URI)
			if err != nil {
				return err
			}
			return v.followWithAudio(ctx, target, func(ctx context.Context, v *Viewer, counts bool) error { return v.follow(ctx, began, counts) })
		}
	}
	return v.follow(ctx, began, true)
}

// followWithAudio plays the ladder and the audio rendition, until one of them ends.
func (v *Viewer) followWithAudio(ctx context.Context, target string, follow func(ctx context.Context, v *Viewer, counts bool) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	audio := *v // it keeps an edge of its own
	audio.ladder = &ladder{renditions: []rendition{{target, track{object: "a"}}}}
	errs := make(chan error, 2)
	go func() { errs <- follow(ctx, v, true) }()
	go func() { errs <- follow(ctx, &audio, false) }()
	err := <-errs
	cancel()
	if other := <-errs; err == nil || errors.Is(err, context.Canceled) {
		err = other
	}
	if errors.Is(err, context.Canceled) {
		return nil
	}
	return err
}

// follow plays the ladder. Start-up and bit rate are counted for a viewer's main ladder only.
func (v *Viewer) follow(ctx context.Context, began time.Time, counts bool) error {
	if v.opts.Low.On {
		return (&lowPlayer{Viewer: v, rules: v.rulebook()}).play(ctx, began, counts)
	}
	var (
		rules = v.rulebook()
		next  uint64 // the segment to fetch next
		init  string // the initialization section it has
		key   string // the URI of the key it has
	)
	d := deck{Viewer: v, opened: began, counts: counts}
	defer d.close()
reload:
	for {
		loaded, from := time.Now(), v.ladder.current()
		target := from.target
		a, err := v.fetch(ctx, target, "playlist", maxPlaylist)
		if err != nil {
			return err
		}
		m, err := v.opts.Playlists.parse(a.body)
		if err != nil {
			v.opts.Stats.breach("media playlist: " + err.Error())
			return err
		}
		for _, what := range rules.Check(m) {
			v.opts.Stats.breach(what)
		}
		end := m.MediaSequence + uint64(len(m.Segments))
		changed, video := next < end, m.Type == playlist.VOD
		if next == 0 && !video {
			next = m.MediaSequence + uint64(max(0, len(m.Segments)-3))
		}
		next = max(next, m.MediaSequence)
		for ; next < end; next++ {
			s := &m.Segments[next-m.MediaSequence]
			if v.adapt() {
				rules, init = v.rulebook(), ""
				continue reload
			}
			if err := v.unlock(ctx, target, keyOf(s), &key); err != nil {
				return err
			}
			if s.Map != nil && s.Map.URI != init {
				if err := v.media(ctx, target, s.Map.URI, "init"); err != nil {
					return err
				}
				init = s.Map.URI
			}
			if !s.Gap {
				if err := v.media(ctx, target, s.URI, "segment"); errors.Is(err, errSkipped) {
					continue
				} else if err != nil {
					return err
				}
			}
			d.put(s.Duration, time.Duration(m.TargetDuration)*time.Second, from.bitrate, after(dateOf(m, int(next-m.MediaSequence)), s.Duration))
			if video {
				if err := d.playDown(ctx, maxAhead); err != nil {
					return err
				}
			}
		}
		d.over = m.EndList
		if d.over && video {
			return d.playOut(ctx)
		} else if d.over {
			return nil
		}
		if err := pause(ctx, time.Until(loaded.Add(cadence(m, changed)))); err != nil {
			return err
		}
	}
}

// rulebook returns an empty one. Viewers who share their playlists are thousands, so each remembers little.
func (v *Viewer) rulebook() Rulebook {
	if v.opts.Playlists != nil {
		return Rulebook{Remember: 5}
	}
	return Rulebook{}
}

// adapt is called between two segments. It reports whether the viewer has switched to another variant.
func (v *Viewer) adapt() bool {
	switched := v.ladder.adapt()
	if switched {
		v.opts.Stats.switched()
	}
	return switched
}

func (v *Viewer) media(ctx context.Context, base, uri, what string) error {
	if edge, ok := v.edges[v.at].(*Client); ok && what == "segment" && hasHost(uri) {
		return v.segmentFromCDN(ctx, edge, uri)
	}
	target, err := resolve(base, uri)
	if err != nil {
		v.opts.Stats.breach(what + ": " + err.Error())
		return err
	}
	_, err = v.fetch(ctx, target, what, 0)
	return err
}

// errSkipped says that a CDN has failed, which was counted. Players then go on with the next segment.
var errSkipped = errors.New("the segment was skipped")

// segmentFromCDN loads a segment that a playlist lists on another host.
func (v *Viewer) segmentFromCDN(ctx context.Context, edge *Client, uri string) error {
	cdn, target, err := edge.follow(uri)
	if err != nil {
		v.opts.Stats.breach("segment: " + err.Error())
		return err
	}
	if _, err := v.send(ctx, "segment", request{target: target, cdn: cdn}); err != nil {
		return cmp.Or(ctx.Err(), errSkipped)
	}
	return nil
}

// keyOf returns the URI at which the edge has the key of a segment; "" if it is clear, or its key lies elsewhere.
func keyOf(s *playlist.Segment) string {
	if s.Key == nil || s.Gap {
		return ""
	}
	for _, k := range append([]playlist.Key{*s.Key}, s.Key.Also...) {
		if u, err := url.Parse(k.URI); err == nil && u.Scheme == "" && u.Host == "" && cmp.Or(k.KeyFormat, "identity") == "identity" {
			return k.URI
		}
	}
	return ""
}

// unlock requests the key at uri, unless it is the one that the track has.
func (v *Viewer) unlock(ctx context.Context, base, uri string, has *string) error {
	if uri == "" || uri == *has {
		return nil
	}
	*has = uri
	return v.media(ctx, base, uri, "key")
}

// open gets the multivariant playlist or the MPD. After a redirect the viewer plays from where that has led, as players do.
func (v *Viewer) open(ctx context.Context, what string, keep int64) (*answer, error) {
	return v.openBy(ctx, what, request{keep: keep})
}

// openBy is open by any request.
func (v *Viewer) openBy(ctx context.Context, what string, r request) (*answer, error) {
	for range maxRedirects + 1 {
		began := time.Now()
		r.target, r.location = v.opts.Path, new(string)
		a, err := v.send(ctx, what, r)
		if err != nil || a.status != http.StatusFound {
			return a, err
		}
		from := v.edges[v.at].(*Client) // no other getter sets the location
		to, target, err := from.follow(*r.location)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", what, err)
		}
		v.opts.Path = target
		if to != from {
			v.opts.Stats.stepDone(Redirect, time.Since(began))
			v.edges = append(slices.Clip(v.edges), to)
			v.at = len(v.edges) - 1
		}
	}
	return nil, fmt.Errorf("%s: more than %d redirects", what, maxRedirects)
}

// fetch gets target, from the next edge when one fails. Once all have failed, it obeys Retry-After. A 4xx without that
// is the answer and final, as it is for players.
func (v *Viewer) fetch(ctx context.Context, target, what string, keep int64) (*answer, error) {
	return v.send(ctx, what, request{target: target, keep: keep})
}

// send is fetch of any request.
func (v *Viewer) send(ctx context.Context, what string, r request) (*answer, error) {
	var last error
	began, target, wait := time.Now(), r.target, patience
	for try := range v.opts.Tries {
		if try > 0 {
			if err := pause(ctx, wait); err != nil {
				return nil, err
			}
		}
		reporting, news := v.cmcd.report(target, what, v.ladder.current().track)
		sent := time.Now()
		r.target = reporting
		a, err := v.sendOnce(ctx, what, r)
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		if err == nil && r.accepts(a.status) {
			if r.endless {
				return a, nil
			}
			v.opts.Stats.request(a.size)
			v.opts.Stats.wait(time.Since(began))
			if r.tap == nil && (what == "segment" || what == "part") {
				v.ladder.measure(a.size, time.Since(sent))
			}
			return a, nil
		}
		v.opts.Stats.request(0)
		if err == nil && a.status == http.StatusFound && r.location != nil && *r.location != "" {
			return a, nil
		}
		failure, refusal, final := what+" cut", CutShort, false
		wait = patience
		if err == nil {
			no := &statusError{target, a.status, a.retryAfter}
			err, final = no, no.isFinal()
			failure, refusal = fmt.Sprintf("%s %d", what, a.status), a.refusal()
			if (try+1)%len(v.edges) == 0 {
				wait = max(patience, a.retryAfter)
			}
		} else {
			sent = time.Now() // an endless body may have played for hours
		}
		v.opts.Stats.fail(failure)
		v.opts.Stats.stepRefused(cmp.Or(r.step, v.stepOf(what)), refusal, sent)
		v.cmcd.failed(failure, news)
		if final || r.cdn != nil {
			return nil, err
		}
		last = err
		if len(v.edges) > 1 {
			v.at = (v.at + 1) % len(v.edges)
			v.opts.Stats.move()
		}
	}
	return nil, last
}

// stepOf returns the step to which a player's request belongs.
func (v *Viewer) stepOf(what string) Step {
	if what == "multivariant" || what == "stream" || what == "mpd" && v.ladder == nil {
		return cmp.Or(v.opening, Playback)
	}
	return Watching
}

// noteStart notes that the viewer has their first media.
func (v *Viewer) noteStart(took time.Duration) {
	if v.onStart != nil {
		v.onStart(v, took)
		return
	}
	v.opts.Stats.started(took)
}

// sendOnce sends a request, and follows the redirect of a segment: to a CDN, or to another rendition in MPEG-TS.
func (v *Viewer) sendOnce(ctx context.Context, what string, r request) (*answer, error) {
	from := v.edges[v.at]
	if r.cdn != nil {
		from = r.cdn
	}
	client, isSocket := from.(*Client)
	if !isSocket || what != "segment" {
		return r.send(ctx, from, v.line)
	}
	r.location = new(string)
	for redirects := 0; ; redirects++ {
		a, err := r.send(ctx, client, v.line)
		if err != nil || a.status != http.StatusFound || *r.location == "" || redirects == maxRedirects {
			return a, err
		}
		if hasHost(*r.location) {
			client, r.target, err = client.follow(*r.location)
		} else {
			r.target, err = resolve(r.target, *r.location)
		}
		if err != nil {
			return nil, err
		}
	}
}

// statusError is an answer that was no.
type statusError struct {
	target     string
	status     int
	retryAfter time.Duration
}

// isFinal reports whether the same request would be refused again.
func (e *statusError) isFinal() bool {
	return e.status < 500 && (e.status != http.StatusTooManyRequests || e.retryAfter == 0)
}

func (e *statusError) Error() string {
	path, _, _ := strings.Cut(e.target, "?") // the query may hold a token
	return fmt.Sprintf("%s: status %d", path, e.status)
}

func pause(ctx context.Context, d time.Duration) error {
	backoff.Sleep(ctx, d)
	return ctx.Err()
}

// A buffer is a player's. It begins to play once it holds what the client
// should keep from the live edge, three target durations (HLSbis 6.3.3), begins
// again after a stall with half of that, and knows when it ran empty.
// A start that takes longer than those three target durations and all that it holds is a stall too.
type buffer struct {
	until time.Time     // when it runs empty; zero: it does not play
	held  time.Duration // what it holds while it does not play
	empty time.Time     // since when it does not play, after it did
	due   time.Time     // before it began: when it would have run empty, had it begun late with what it holds
	began bool
}

// add says that media of length d is there at now, and reports whether
// playback had stopped for want of it, and once it goes on, for how long.
func (b *buffer) add(now time.Time, d, target time.Duration) (stalled bool, stallTime time.Duration) {
	if dry := b.runsDry(); !dry.IsZero() && now.After(dry) {
		b.empty, b.until, b.began, stalled = dry, time.Time{}, true, true
	}
	if !b.until.IsZero() {
		b.until = b.until.Add(d)
		return false, 0
	}
	want := 3 * target
	if b.began {
		want /= 2
	} else {
		b.due = cmp.Or(b.due, now.Add(want)).Add(d)
	}
	b.held += d
	if b.held < want {
		return stalled, 0
	}
	if !b.empty.IsZero() {
		stallTime, b.empty = now.Sub(b.empty), time.Time{}
	}
	b.until, b.held, b.began = now.Add(b.held), 0, true
	return stalled, stallTime
}

// runsDry returns when a stall begins unless media arrives; zero: it has no media yet, or is stalled.
func (b *buffer) runsDry() time.Time {
	if b.began {
		return b.until
	}
	return b.due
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
	switch dry := b.runsDry(); {
	case !dry.IsZero() && now.After(dry):
		return true, now.Sub(dry)
	case !b.empty.IsZero():
		return false, now.Sub(b.empty)
	}
	return false, 0
}
