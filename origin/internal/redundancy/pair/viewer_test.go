package pair_test

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing/synctest"
	"time"

	"weir/bench"
	"weir/internal/transport/web"
	"weir/playlist"
)

// get returns the status and body of a viewer's request; 0: the origin is down.
func (n *node) get(path string) (int, string) {
	path, query, _ := strings.Cut(path, "?")
	resp, err := n.view(&web.Request{Method: "GET", Path: path, Query: query})
	if err != nil {
		return 0, err.Error()
	}
	defer resp.Close()
	if resp.Body == nil {
		return resp.Status, ""
	}
	text, _ := web.ReadAll(context.Background(), resp.Body, 1<<30)
	return resp.Status, string(text)
}

// fetch gets media, and fails if their URL ever had other contents.
func (n *node) fetch(path string) error {
	status, body := n.get(path)
	if status != 200 {
		return fmt.Errorf("%d %s", status, body)
	}
	sum := sha256.Sum256([]byte(body))
	n.w.mu.Lock()
	defer n.w.mu.Unlock()
	if was, ok := n.w.contents[path]; ok && was != sum {
		return errors.New("the URL had other contents before")
	}
	n.w.contents[path] = sum
	return nil
}

// A viewer reloads the playlist of one rendition of channel c ten times a second, from the first of its origins that
// has it, and holds it to the rules of HLS. At an edge its reloads block, if there are parts.
type viewer struct {
	w  *world
	mu sync.Mutex

	nodes           []*node
	last            *playlist.Media
	text            string // of last
	grew            time.Time
	longest         time.Duration // for which the playlist stood still
	longestUntil    time.Time
	gaps, timelines map[uint64]bool
	gapTimelines    int // how often it saw a discontinuity before a gap, which stops hls.js
}

func (w *world) watch(rendition string, nodes ...*node) *viewer {
	v := &viewer{w: w, nodes: nodes, grew: time.Now(), gaps: map[uint64]bool{}, timelines: map[uint64]bool{}}
	dir := "/live/c/" + rendition + "/"
	var from *node
	var seen string
	book := &bench.Rulebook{Follows: w.rises, Fetch: func(uri string) error { return from.fetch(dir + uri) }}
	w.launch(&encoder{}, func(ctx context.Context) {
		time.Sleep(71 * time.Millisecond) // between the moments at which anything else happens
		for ; ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
			v.mu.Lock()
			nodes := v.nodes
			v.mu.Unlock()
			for _, from = range nodes {
				if status, text := from.get(dir + "index.m3u8" + v.query(from)); status == 200 {
					if from.name+text != seen {
						v.read(book, from, text)
					}
					seen = from.name + text
					break
				}
			}
		}
	})
	return v
}

func (v *viewer) query(from *node) string {
	if from.edge == nil || v.last == nil || v.last.PartTarget == 0 {
		return ""
	}
	return "?" + next(v.last)
}

func (v *viewer) read(book *bench.Rulebook, from *node, text string) {
	m, broken, err := book.Read([]byte(text))
	v.mu.Lock()
	defer v.mu.Unlock()
	// HLS allows both: a hinted part need not come, and a report may be older than the rendition's playlist.
	broken = slices.DeleteFunc(broken, func(s string) bool {
		return strings.HasSuffix(s, "was hinted at") || strings.HasPrefix(s, "LL-27") && strings.Contains(s, "went back")
	})
	if (err != nil || len(broken) > 0) && !v.w.Failed() {
		v.w.Errorf("%s at %s: %v %q\n%s\nafter\n%s", from.name, time.Now().Format("15:04:05.000"), err, broken, text, v.text)
	}
	v.text = text
	if err != nil {
		return
	}
	if v.last == nil || next(m) != next(v.last) {
		if still := time.Since(v.grew); still > v.longest {
			v.longest, v.longestUntil = still, time.Now()
		}
		v.grew = time.Now()
	}
	v.last = m
	timeline := m.DiscontinuitySequence
	for i, s := range m.Segments {
		if s.Discontinuity {
			timeline++
			if s.Gap && (from.edge == nil || len(s.Parts) == 0 && !v.timelines[timeline]) { // an edge lists the parts of a lost origin as a gap
				v.gapTimelines++
			}
		}
		v.timelines[timeline] = true
		if s.Gap {
			v.gaps[m.MediaSequence+uint64(i)] = true
		}
	}
}

// next returns the query that asks for the part after a playlist's end.
func next(m *playlist.Media) string {
	parts := 0
	if m.Partial != nil {
		parts = len(m.Partial.Parts)
	}
	return fmt.Sprintf("_HLS_msn=%d&_HLS_part=%d", m.Next(), parts)
}

// use has the viewer ask other origins.
func (v *viewer) use(nodes ...*node) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.nodes = nodes
}

// saw fails unless the viewer saw so many discontinuities and at most so many gaps, and its playlist stood still no
// longer than that.
func (v *viewer) saw(discontinuities, gaps int, still time.Duration) {
	v.w.Helper()
	v.mu.Lock()
	defer v.mu.Unlock()
	if longest := max(v.longest, time.Since(v.grew)); len(v.timelines)-1 != discontinuities || len(v.gaps) > gaps || longest > still {
		v.w.Errorf("the viewer saw %d discontinuities and %d gaps, and waited %v; want %d, at most %d and %v", len(v.timelines)-1, len(v.gaps), longest, discontinuities, gaps, still)
	}
}

// reports say where other renditions were when a playlist was first requested.
var reports = regexp.MustCompile("#EXT-X-RENDITION-REPORT.*\n")

// same fails unless both origins have the same bytes at these paths of channel c.
func (w *world) same(paths ...string) {
	w.Helper()
	time.Sleep(37 * time.Millisecond)
	synctest.Wait()
	for _, p := range paths {
		sa, a := w.a.get("/live/c/" + p)
		sb, b := w.b.get("/live/c/" + p)
		if sa != 200 || sb != 200 || reports.ReplaceAllString(a, "") != reports.ReplaceAllString(b, "") {
			w.Errorf("%s differs: A has %d\n%s\nB has %d\n%s", p, sa, a, sb, b)
		}
	}
}

// publishing returns the field Weir-Publishing of a rendition's playlist.
func (n *node) publishing(rendition string) string {
	resp, err := n.serve(context.Background(), &web.Request{Method: "HEAD", Path: "/live/c/" + rendition + "/index.m3u8"}, (*process).Viewers)
	if err != nil {
		n.w.Fatal(err)
	}
	return resp.Get("Weir-Publishing")
}
