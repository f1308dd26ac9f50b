package bench

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"weir/internal/format/dash"
)

func isMPD(target string) bool {
	path, _, _ := strings.Cut(target, "?")
	return strings.HasSuffix(path, ".mpd")
}

// A listing is one version of an MPD, with the segments of all its periods. It never changes.
type listing struct {
	*dash.MPD
	video, audio []rendition         // of its last period, with their IDs as targets
	segments     map[string][]listed // by those IDs
}

// listed is a segment whose Start counts from that of the MPD.
type listed struct {
	dash.Segment
	of   *dash.Representation
	init string
}

// maxListed is how many segments of an MPD a viewer knows.
const maxListed = 1 << 20

func readListing(text []byte) (*listing, error) {
	m, err := dash.Read(text)
	if err != nil {
		return nil, err
	}
	if len(m.Periods) == 0 {
		return nil, errors.New("it has no period")
	}
	l, room := &listing{MPD: m, segments: map[string][]listed{}}, maxListed
	for _, r := range m.Periods[len(m.Periods)-1].Representations {
		switch r.Kind {
		case "video":
			l.video = append(l.video, rendition{r.ID, track{"v", r.Bitrate}})
		case "audio":
			l.audio = append(l.audio, rendition{r.ID, track{"a", r.Bandwidth}})
		default:
			continue
		}
		for _, p := range m.Periods {
			i := slices.IndexFunc(p.Representations, func(o dash.Representation) bool { return o.ID == r.ID })
			if i < 0 {
				i = slices.IndexFunc(p.Representations, func(o dash.Representation) bool { return o.Kind == r.Kind })
				if i < 0 {
					continue
				}
			}
			of := &p.Representations[i]
			init := of.InitURL()
			segments, _ := of.Segments(room)
			for _, s := range segments {
				s.Start += p.Start
				l.segments[r.ID], room = append(l.segments[r.ID], listed{s, of, init}), room-1
			}
		}
	}
	if room == maxListed {
		return nil, errors.New("it has no SegmentTimeline of video or audio")
	}
	return l, nil
}

// A dashPlayer is what a viewer's video and audio share: the MPD, and the edge's clock.
type dashPlayer struct {
	began time.Time
	skew  time.Duration // from this machine's clock to the time source

	newest chan loadedMPD // holds it, except while a track loads the next
}

// A loadedMPD is a listing, and when the viewer requested it.
type loadedMPD struct {
	*listing
	loaded time.Time
}

func (v *Viewer) playDASH(ctx context.Context, began time.Time) error {
	p := &dashPlayer{began: began, newest: make(chan loadedMPD, 1)}
	p.newest <- loadedMPD{}
	l, err := p.after(ctx, v, loadedMPD{})
	if err != nil {
		return err
	}
	if l.Dynamic() && l.Clock != "" {
		if err := p.setClock(ctx, v, l.Clock); err != nil {
			return err
		}
	}
	main := slices.Clone(l.video)
	if len(main) == 0 {
		main = l.audio[:1]
	}
	if v.opts.Adaptive {
		slices.SortStableFunc(main, func(a, b rendition) int { return cmp.Compare(a.bitrate, b.bitrate) })
	} else {
		main = main[min(v.opts.Rung, len(main)-1):][:1]
	}
	v.ladder = &ladder{renditions: main}
	if (v.opts.Audio || v.opts.Low.On) && len(l.video) > 0 && len(l.audio) > 0 {
		return v.followWithAudio(ctx, l.audio[0].target, p.follow)
	}
	return p.follow(ctx, v, true)
}

// setClock asks the MPD's time source.
func (p *dashPlayer) setClock(ctx context.Context, v *Viewer, source string) error {
	a, err := v.fetchBeside(ctx, "time", source, request{keep: 100})
	if err != nil {
		return err
	}
	now, err := time.Parse(time.RFC3339, string(a.body))
	if err != nil {
		v.opts.Stats.breach("the MPD's time source gives no date")
		return err
	}
	p.skew = time.Until(now)
	return nil
}

// fetchBeside requests a URL that the MPD names. One with a host goes to the viewer's edge too, since edges write their
// own name there.
func (v *Viewer) fetchBeside(ctx context.Context, what, uri string, r request) (a *answer, err error) {
	if u, err := url.Parse(uri); err == nil && u.Host != "" {
		uri = u.RequestURI()
	}
	if r.target, err = resolve(v.opts.Path, uri); err != nil {
		v.opts.Stats.breach(what + ": " + err.Error())
		return nil, err
	}
	return v.send(ctx, what, r)
}

// after returns a version of the MPD that was loaded after old. It loads one, unless the other track has.
func (p *dashPlayer) after(ctx context.Context, v *Viewer, old loadedMPD) (loadedMPD, error) {
	if old.listing != nil {
		if err := pause(ctx, time.Until(old.loaded.Add(max(old.Update, patience)))); err != nil {
			return old, err
		}
	}
	now := <-p.newest
	defer func() { p.newest <- now }()
	if now.loaded.After(old.loaded) {
		return now, nil
	}
	loaded := time.Now()
	a, err := v.open(ctx, "mpd", dash.MaxBytes)
	if err != nil {
		return old, err
	}
	l, err := v.opts.Playlists.listing(a.body)
	if err != nil {
		v.opts.Stats.breach("MPD: " + err.Error())
		return old, err
	}
	if old.listing != nil && l.Dynamic() && l.Published.Before(old.Published) {
		v.opts.Stats.breach("the MPD's publishTime went back")
	}
	now = loadedMPD{l, loaded}
	return now, nil
}

// date returns when this machine's clock reaches a time of the presentation.
func (p *dashPlayer) date(l *listing, t time.Duration) time.Time { return l.Start.Add(t - p.skew) }

// startOf returns the time of the presentation at which a viewer begins, and how much they buffer before they play.
func (p *dashPlayer) startOf(l *listing, all []listed, low bool) (from, delay time.Duration) {
	var longest time.Duration
	for _, s := range all[max(0, len(all)-3):] {
		longest = max(longest, s.Duration)
	}
	if !l.Dynamic() {
		return all[0].Start, 3 * longest
	}
	last := all[len(all)-1]
	edge := min(time.Since(p.date(l, 0)), last.Start+last.Duration)
	delay = cmp.Or(l.Latency, l.Delay)
	if !low || !last.of.Growing {
		delay = max(l.Delay, 3*longest)
		edge = all[0].Start
		for _, s := range all {
			if !p.date(l, s.Start+s.Duration).After(time.Now()) {
				edge = s.Start + s.Duration
			}
		}
	}
	return all[max(0, startingAfter(all, edge-delay)-1)].Start, delay
}

// startingAfter returns the index of the first segment that starts after a time.
func startingAfter(all []listed, t time.Duration) int {
	i, _ := slices.BinarySearchFunc(all, t+1, func(s listed, t time.Duration) int { return cmp.Compare(s.Start, t) })
	return i
}

// slack is by how much the starts of a segment may differ between renditions.
const slack = 20 * time.Millisecond

// follow plays the viewer's ladder, and reloads the MPD whenever it has loaded all that is listed.
func (p *dashPlayer) follow(ctx context.Context, v *Viewer, counts bool) error {
	d := deck{Viewer: v, opened: p.began, counts: counts}
	defer d.close()
	l := <-p.newest
	p.newest <- l
	var (
		past, delay time.Duration // where the last segment that it has loaded starts; 0 delay: it has not begun
		init, key   string
		err         error
	)
	for {
		v.adapt()
		from := v.ladder.current()
		all := l.segments[from.target]
		if delay == 0 && len(all) > 0 {
			past, delay = p.startOf(l.listing, all, v.opts.Low.On)
			past -= 2 * slack
		}
		i := startingAfter(all, past+slack)
		d.over = i == len(all) && !l.Dynamic()
		if d.over {
			return d.playOut(ctx)
		}
		if i == len(all) {
			if l, err = p.after(ctx, v, l); err != nil {
				return err
			}
			continue
		}
		s := all[i]
		if s.init != init && s.init != "" {
			if _, err := v.fetchBeside(ctx, "init", s.init, request{}); err != nil {
				return err
			}
		}
		if s.of.KeyID != key && strings.Contains(s.of.License, "weir.clearkey") {
			id, _ := hex.DecodeString(strings.ReplaceAll(s.of.KeyID, "-", "")) // the edge refuses what is no ID
			post := `{"kids":["` + base64.RawURLEncoding.EncodeToString(id) + `"],"type":"temporary"}`
			if _, err := v.fetchBeside(ctx, "licence", s.of.License, request{post: post}); err != nil {
				return err
			}
		}
		past, init, key = s.Start, s.init, s.of.KeyID
		if err := p.load(ctx, &d, l.listing, s, delay/3, from.bitrate); err != nil {
			return err
		}
	}
}

// load requests a segment once it is available and the buffer has room, and puts it into the deck.
func (p *dashPlayer) load(ctx context.Context, d *deck, l *listing, s listed, target time.Duration, bitrate int64) error {
	var starts time.Time
	var early time.Duration
	if l.Dynamic() {
		starts = p.date(l, s.Start)
	}
	if d.opts.Low.On {
		early = min(s.of.Early, s.Duration)
	}
	if err := cmp.Or(pause(ctx, time.Until(after(starts, s.Duration-early))), d.playDown(ctx, maxAhead)); err != nil {
		return err
	}
	var r request
	var had, busy time.Duration // the media that the deck has of it, and how long bytes were arriving
	if early > 0 && time.Since(starts) < s.Duration {
		// The segment is growing. Bytes that arrive stand for the media up to now, except for the last chunk.
		r.tap = func() io.Writer {
			var last time.Time
			return writerFunc(func(b []byte) (int, error) {
				if idle := time.Since(last); idle < (s.Duration-early)/2 {
					busy += idle
				}
				last = time.Now()
				if len(b) > 0 && min(last.Sub(starts), early) > had {
					more := min(last.Sub(starts), early) - had
					had += more
					d.put(more, target, bitrate, starts.Add(had))
				}
				return len(b), nil
			})
		}
	}
	a, err := d.fetchBeside(ctx, "segment", s.URL, r)
	if no := (*statusError)(nil); r.tap != nil && errors.As(err, &no) && no.status == http.StatusNotFound {
		return nil // The encoder has stopped, and the next version lists another.
	}
	if err != nil {
		return err
	}
	if r.tap != nil {
		if d.opts.Line > 0 {
			busy = max(busy, time.Duration(a.size)*8*time.Second/time.Duration(d.opts.Line))
		}
		d.ladder.measure(a.size, busy)
	}
	d.put(s.Duration-had, target, bitrate, after(starts, s.Duration))
	return nil
}
