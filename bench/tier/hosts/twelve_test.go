package hosts

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weir/internal/transport/upstream"
	"weir/playlist"
)

// Twelve edges find each other within seconds. All of them are asked for each segment at one
// moment, and the origin is asked once. Three are killed one after the other and come back; the
// others go on without a failure.
func TestTwelveEdgesAskTheOriginOnce(test *testing.T) {
	t := story(test)
	began := time.Now()
	w := build(t, plan{edges: 12, noRamp: true})
	t.Logf("twelve edges see each other %v after the first was made", time.Since(began).Round(10*time.Millisecond))
	c := w.encode("cam", 2, 30_000)
	a := newAudience(c)
	c.goesOn(5)
	asked := w.together(a)
	objects, most := tally(w.fetches(), time.Time{}, time.Now())
	t.Logf("each of %d segments asked for at all edges at one moment: %s", asked, times(objects))
	if most > 1 || objects[1] != asked || asked < 12 {
		t.Errorf("the origin was asked %d times for one object, for %d of %d objects", most, objects[1], asked)
	}
	stop := map[*node]*atomic.Bool{}
	for _, e := range w.edges {
		stop[e] = new(atomic.Bool)
		a.read(w, e, 400*time.Millisecond, stop[e])
	}
	first := a.follows(w, time.Time{}, 5)
	objects, most = tally(w.fetches(), time.Time{}, first)
	t.Logf("with viewers at all: %s", times(objects))
	if most > 1 {
		t.Errorf("the origin was asked %d times for one object, with twelve that live", most)
	}

	var alive []*node
	for i, e := range w.edges {
		if i != 2 && i != 5 && i != 8 {
			alive = append(alive, e)
			continue
		}
		stop[e].Store(true)
		time.Sleep(500 * time.Millisecond) // its readers are gone
		e.kill()
		killed := time.Now()
		noticed := eventually(t, "the others count eleven", func() error { return w.edges[0].sees(11) })
		time.Sleep(time.Until(killed.Add(3 * time.Second)))
		e.start()
		back := eventually(t, "the others count twelve", w.whole)
		t.Logf("%s was killed, which was noticed after %v; %v after its next start all see twelve", e.name, noticed.Round(10*time.Millisecond), back.Round(10*time.Millisecond))
	}
	a.content(alive...)
	c.right()
	objects, most = tally(w.fetches(), first, time.Now())
	t.Logf("while three were killed: %s", times(objects))
	if most > 3 {
		t.Errorf("an object was asked of the origin %d times, want at most 3", most)
	}
}

// together asks all edges at one moment for what nobody has asked for, a segment after the other,
// and returns how many it asked for.
func (w *world) together(a *audience) (asked int) {
	w.Helper()
	origin := w.client(w.origin.view)
	clients := map[*node]*upstream.Client{}
	for _, e := range w.edges {
		clients[e] = w.client(e.view)
	}
	for _, rendition := range a.c.renditions {
		text, err := get(w.Context(), origin, "/live/"+a.c.name+"/"+rendition+"/index.m3u8")
		w.must(err)
		m, err := playlist.ParseMedia(text)
		w.must(err)
		for i := range m.Segments {
			var all sync.WaitGroup
			for e, client := range clients {
				all.Go(func() { _ = a.segment(w.Context(), client, e.name, rendition, m.Segments[i].URI) })
			}
			all.Wait()
			asked++
		}
	}
	// The origin logs a request after it has answered it.
	eventually(w, "the origin's log names all segments", func() error {
		logged := map[string]bool{}
		for _, f := range w.fetches() {
			logged[f.path] = true
		}
		if len(logged) < asked {
			return fmt.Errorf("it names %d of %d", len(logged), asked)
		}
		return nil
	})
	return asked
}
