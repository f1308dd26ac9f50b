package trial

import (
	"context"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"sync"
	"time"

	"weir/playlist"
)

// An audit reads all playlists at both origins and the edge, and fetches what they list, for the record.
type audit struct {
	*site
	playlists []string             // paths of the media playlists
	since     map[string]time.Time // by path: its date when the audit began, by the clock that dated the channel
	crew      sync.WaitGroup
}

const edgeName = "edge"

// newAudit returns when viewers can begin to watch every channel.
func newAudit(s *site) *audit {
	a := &audit{site: s, since: map[string]time.Time{}}
	for _, c := range s.plan.channels {
		base := "/live/" + c.name + "/"
		var paths []string
		s.await("the edge has three segments of "+c.name, func() error {
			text, err := s.get(s.Context(), s.edge+base+"index.m3u8")
			if err != nil {
				return err
			}
			m, err := playlist.ParseMultivariant(text)
			if err != nil {
				return err
			}
			paths = nil
			for _, v := range m.Variants {
				paths = append(paths, base+v.URI)
			}
			for _, r := range m.Renditions {
				paths = append(paths, base+r.URI)
			}
			for _, p := range paths {
				r := a.read(s.Context(), s.edge+p, reading{})
				if r.err != nil || len(r.media.Segments) < 3 || (r.media.PartTarget > 0) != c.muxer.parts {
					return fmt.Errorf("%s: %v\n%s", p, r.err, r.text)
				}
				a.since[p] = r.media.Segments[len(r.media.Segments)-1].ProgramDateTime
			}
			return nil
		})
		a.playlists = append(a.playlists, paths...)
	}
	return a
}

// run audits until ctx is done.
func (a *audit) run(ctx context.Context) {
	for _, p := range a.playlists {
		a.crew.Go(func() { a.follow(ctx, reader{node: edgeName, path: p}, nil) })
		a.crew.Go(func() { a.follow(ctx, reader{node: edgeName, path: p, blocking: true}, nil) })
		for _, o := range a.origins {
			a.crew.Go(func() { a.follow(ctx, reader{node: o.name, path: p}, o) })
		}
	}
	for _, o := range a.origins {
		a.crew.Go(func() { a.noteRises(ctx, o, expiredWaits, &a.record.expiries) })
		a.crew.Go(func() { a.noteRises(ctx, o, healedSplits, &a.record.heals) })
	}
	a.crew.Wait()
}

var (
	expiredWaits = regexp.MustCompile(`(?m)^weir_origin_peer_waits_expired_total (.*)`)
	healedSplits = regexp.MustCompile(`(?m)^weir_origin_lead_changes_total\{reason="split_healed"\} (.*)`)
)

// noteRises adds to a list of the record when a counter of an origin has risen.
func (a *audit) noteRises(ctx context.Context, o *originHost, counter *regexp.Regexp, rises *[]period) {
	was, since := "0", time.Now()
	paced(ctx, time.Second, func() {
		asked := time.Now()
		page, _ := a.get(ctx, "http://"+o.admin+"/metrics") // the origin may be down
		if m := counter.FindSubmatch(page); m != nil {
			if is := string(m[1]); is != was && is != "0" {
				a.record.add(func() { *rises = append(*rises, period{since, time.Now()}) })
			}
			was, since = string(m[1]), asked
		}
	})
}

// follow reads a playlist at an origin, or at the edge if that is nil.
func (a *audit) follow(ctx context.Context, r reader, o *originHost) {
	base := a.edge
	if o != nil {
		base = "http://" + o.view
	}
	var last reading
	fetched := map[string]bool{}
	for pause := time.Duration(0); ctx.Err() == nil; time.Sleep(pause) {
		pause = 130 * time.Millisecond
		ready, query := true, ""
		if o != nil {
			_, err := a.get(ctx, "http://"+o.admin+"/-/ready")
			ready = err == nil
			if o.unwatched.Load() {
				continue
			}
		}
		if r.blocking && last.media != nil {
			query = "?" + after(last.media).Canonical()
		}
		now := a.read(ctx, base+r.path+query, last)
		if ctx.Err() != nil {
			return
		}
		now.ready = ready
		if o != nil {
			r.life = o.forgot.Load()
		}
		a.record.add(func() { a.record.readings[r] = append(a.record.readings[r], now) })
		if now.err != nil || now.media == last.media {
			continue
		}
		last = now
		if r.blocking {
			pause = 0
		}
		for _, p := range listed(r.path, now.media) {
			if !fetched[p] {
				fetched[p] = true
				a.crew.Go(func() { a.fetch(ctx, r.node, base, p, true) })
			}
		}
		for _, h := range now.media.Hints {
			if r.blocking || o != nil {
				a.crew.Go(func() { a.fetch(ctx, r.node, base, beside(r.path, h.URI), false) })
			}
		}
	}
}

func (a *audit) read(ctx context.Context, url string, last reading) (r reading) {
	r.from = time.Now()
	body, err := a.get(ctx, url)
	r.to, r.err = time.Now(), err
	switch {
	case err != nil:
	case last.media != nil && string(body) == last.text:
		r.text, r.media = last.text, last.media
	default:
		r.text = string(body)
		r.media, r.err = playlist.ParseMedia(body)
	}
	return r
}

// fetch gets a file for the record. A node owes what it has just listed.
func (a *audit) fetch(ctx context.Context, node, base, path string, owed bool) {
	if owed {
		ctx = context.WithoutCancel(ctx)
	}
	from := time.Now()
	body, err := a.get(ctx, base+path)
	switch {
	case err == nil:
		a.record.holds(node, path, body)
	case owed:
		a.record.add(func() { a.record.misses = append(a.record.misses, miss{period{from, time.Now()}, node, path, err}) })
	}
}

func beside(playlistPath, uri string) string { return path.Join(path.Dir(playlistPath), uri) }

// listed returns the paths of all init segments, segments and parts of a playlist, except gaps.
func listed(playlistPath string, m *playlist.Media) (paths []string) {
	all := m.Segments
	if m.Partial != nil {
		all = append(slices.Clip(all), *m.Partial)
	}
	for _, s := range all {
		if s.Map != nil && !s.Gap {
			paths = append(paths, beside(playlistPath, s.Map.URI))
		}
		if s.URI != "" && !s.Gap {
			paths = append(paths, beside(playlistPath, s.URI))
		}
		for _, p := range s.Parts {
			if !p.Gap {
				paths = append(paths, beside(playlistPath, p.URI))
			}
		}
	}
	return paths
}

// compare waits until both origins have the same playlists, byte for byte. They may differ in what
// a split has left in the window.
func (a *audit) compare() {
	paths := slices.Clone(a.playlists)
	for _, c := range a.plan.channels {
		paths = append(paths, "/live/"+c.name+"/index.m3u8")
	}
	end := time.Now().Add(2*window + 2*target)
	if a.plan.strangers || a.abandoned {
		end = time.Now()
	}
	for _, p := range paths {
		for ; ; time.Sleep(100 * time.Millisecond) {
			one, err1 := a.get(a.Context(), "http://"+a.origins[0].view+p)
			two, err2 := a.get(a.Context(), "http://"+a.origins[1].view+p)
			if err1 == nil && err2 == nil && string(one) == string(two) {
				break
			}
			if time.Now().After(end) {
				a.record.find(sameAtTheEnd, "%s differs (%v, %v):\n%s\n%s", p, err1, err2, one, two)
				break
			}
		}
	}
}

// recall reads the DVR of each origin that has one, and asks both origins again for every file
// that any node ever delivered. They need not have it any more.
func (a *audit) recall() {
	for i, o := range a.origins {
		for _, p := range a.playlists {
			if !a.plan.disk[i] {
				continue
			}
			channel := path.Dir(path.Dir(p))
			past := channel + "/@" + a.since[p].UTC().Format("20060102T150405Z") + p[len(channel):]
			r := a.read(a.Context(), "http://"+o.view+past, reading{})
			r.ready = true
			a.record.readings[reader{node: o.name, path: past}] = []reading{r}
			if r.err == nil {
				for _, file := range slices.Compact(listed(past, r.media)) {
					a.fetch(a.Context(), o.name, "http://"+o.view, file, true)
				}
			}
		}
	}
	for _, p := range slices.Collect(maps.Keys(a.record.files)) {
		for _, o := range a.origins {
			a.fetch(a.Context(), o.name, "http://"+o.view, p, false)
		}
	}
}
