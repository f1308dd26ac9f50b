package sim

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"path"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench"
	"weir/internal/transport/web"
	"weir/playlist"
)

// A site is a world with a pair of origins, at each of which an encoder runs by itself. That of o1 is on air.
type site struct {
	*world
	t          *testing.T
	parts      bool
	renditions []string
	encoding   [2]context.CancelFunc
	watchers   []*watcher
	watching   []context.CancelFunc
}

// newSite starts a site whose encoders' segment boundaries are so far apart.
func newSite(t *testing.T, parts bool, edges int, apart time.Duration) *site {
	s := &site{world: &world{ctx: t.Context(), settle: synctest.Wait}, t: t, parts: parts, renditions: []string{"180p"}}
	s.must("world edges=%d origins=2 pair=yes", edges)
	if parts {
		s.must("encoder cam chunked=yes sources=lo,sound names=a,b")
		s.renditions = []string{"media_0", "media_1"}
	} else {
		s.must("encoder cam names=a,b")
	}
	s.restartEncoder(0)
	s.wait(2*bench.ClipSegment + apart)
	s.restartEncoder(1)
	return s
}

// must carries out a command of scenarios.
func (s *site) must(format string, args ...any) {
	s.t.Helper()
	if _, err := s.do(parseLine(fmt.Sprintf(format, args...))); err != nil {
		s.t.Fatal(err)
	}
}

func (s *site) restartEncoder(i int) {
	if stop := s.encoding[i]; stop != nil {
		stop()
	}
	if !s.parts {
		s.encoders["cam"][i].Restart()
		s.encoding[i] = s.run(s.encoders["cam"][i].Run)
		return
	}
	if err := s.feeds["cam"][i].Restart(); err != nil {
		s.t.Fatal(err)
	}
	s.encoding[i] = s.run(s.feeds["cam"][i].Run)
}

// watch has the edges ask the origins in that order, and starts watchers of each rendition at each edge: one
// that polls, one that blocks for the next segment, and others for the next part or for delta updates.
func (s *site) watch(first, second string) {
	queries := []string{"", "msn", "msn skip"}
	if s.parts {
		queries = []string{"", "msn", "part", "part skip"}
	}
	for _, e := range s.edges {
		s.must("front %s %s,%s", e.name, first, second)
	}
	for _, e := range s.edges {
		for _, r := range s.renditions {
			for _, query := range queries {
				s.follow(&watcher{edge: seat{s.seat(), e.viewers}, name: e.name, path: "/live/cam/" + r + "/index.m3u8", query: query})
			}
		}
	}
}

// follow starts a watcher.
func (s *site) follow(v *watcher) {
	s.watchers, s.watching = append(s.watchers, v), append(s.watching, s.run(v.watch))
}

var epochsOfHint = regexp.MustCompile(`^LL-07: part \d+ of segment \d+ is (\w+)-\S+, and (\w+)-\S+ was hinted at$`)

// leave ends the watchers, and returns them.
func (s *site) leave() []*watcher {
	for i, v := range s.watchers {
		s.watching[i]()
		v.wasDue()
		maps.DeleteFunc(v.broken, func(rule string, _ int64) bool { // the last hint of an epoch may never come
			m := epochsOfHint.FindStringSubmatch(rule)
			return m != nil && m[1] != m[2]
		})
	}
	s.settle()
	return s.watchers
}

// A watcher reloads a playlist, and notes how late new media come.
type watcher struct {
	edge              web.Handler
	name, path, query string

	rules           bench.Rulebook
	list            *playlist.Media
	newest          string    // the last segment or part that it can play
	due             time.Time // of the next one
	late            time.Duration
	began, timeline uint64 // the first and the newest discontinuity number
	broken          map[string]int64
}

func (v *watcher) String() string { return v.name + v.path + "?" + v.query }

func (v *watcher) watch(ctx context.Context) error {
	v.broken = map[string]int64{}
	for ctx.Err() == nil {
		d := v.directives()
		text, err := v.get(ctx, v.path, d.Canonical())
		var broken []string
		if err == nil {
			v.list, broken, err = v.rules.Read(text)
		}
		if errors.Is(err, playlist.ErrUnmergeable) || errors.Is(err, errUnavailable) && d.MSN >= 0 {
			v.list = nil // as players do, it asks for the whole playlist
			pause(ctx)
			continue
		}
		if err != nil {
			if ctx.Err() == nil {
				v.broken[err.Error()]++
			}
			return err
		}
		if d.MSN >= 0 && v.directives() == d {
			v.broken["the playlist lacks "+d.Canonical()]++
			return nil
		}
		for _, rule := range broken {
			v.broken[rule]++
		}
		v.note(ctx)
		if v.query == "" {
			pause(ctx)
		}
	}
	return nil
}

// pause is the time between two requests that do not block. Its callers look at ctx themselves.
func pause(ctx context.Context) { _ = travel(ctx, 250*time.Millisecond) }

func (v *watcher) directives() playlist.Directives {
	d := playlist.Directives{MSN: -1, Part: -1}
	if v.list == nil || v.query == "" {
		return d
	}
	d.MSN = int64(v.list.Next())
	if strings.HasPrefix(v.query, "part") {
		d.Part = 0
		if v.list.Partial != nil {
			d.Part = int64(len(v.list.Partial.Parts))
		}
	}
	if strings.HasSuffix(v.query, "skip") {
		d.Skip = "YES"
	}
	return d
}

var errUnavailable = errors.New("status 503")

func (v *watcher) get(ctx context.Context, path, query string) ([]byte, error) {
	resp, err := v.edge.Serve(ctx, &web.Request{Method: http.MethodGet, Path: path, Query: query, Host: "sim"})
	if err != nil {
		return nil, fmt.Errorf("%s?%s: %w", path, query, err)
	}
	defer resp.Close()
	if resp.Status == http.StatusServiceUnavailable {
		return nil, fmt.Errorf("%s?%s: %w", path, query, errUnavailable)
	}
	if resp.Status != http.StatusOK {
		return nil, fmt.Errorf("%s?%s: status %d", path, query, resp.Status)
	}
	return web.ReadAll(ctx, resp.Body, 16<<20)
}

// note fetches the newest media of the playlist, if they are new. A gap is none.
func (v *watcher) note(ctx context.Context) {
	m, low := v.list, strings.HasPrefix(v.query, "part")
	newest, usual := v.newest, bench.ClipSegment
	v.timeline = m.DiscontinuitySequence
	all := m.Segments
	if m.Partial != nil {
		all = append(all[:len(all):len(all)], *m.Partial)
	}
	for _, s := range all {
		if s.Discontinuity {
			v.timeline++
		}
		if low && len(s.Parts) > 0 {
			newest, usual = s.Parts[len(s.Parts)-1].URI, m.PartTarget
		} else if !s.Gap && s.URI != "" {
			newest = s.URI
		}
	}
	if v.newest == "" {
		v.began = v.timeline
	}
	if newest == v.newest {
		return
	}
	v.wasDue()
	v.newest, v.due = newest, time.Now().Add(usual)
	if _, err := v.get(ctx, path.Join(path.Dir(v.path), newest), ""); err != nil && ctx.Err() == nil {
		v.broken[err.Error()]++
	}
}

// wasDue notes for how long the next media have been due.
func (v *watcher) wasDue() {
	if !v.due.IsZero() {
		v.late = max(v.late, time.Since(v.due))
	}
}
