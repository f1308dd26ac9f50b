package pair_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"weir/origin"
)

// The leader sends its multivariant playlist once, so the follower must not take the channel for withdrawn by then.
func TestBothOriginsPlayTheFirstSegmentAfterARest(t *testing.T) {
	inPair(t, origin.Channel{}, func(w *world) {
		for i, first := range []*node{w.a, w.b, w.a, w.b} { // each opening is a handover
			opened := time.Now()
			e := fmp4.push(w, "c", i, first)
			plays := func(n *node) bool { return n.run.PublishedSince("c", opened) }
			for !plays(w.a) && !plays(w.b) && time.Since(opened) < time.Minute {
				time.Sleep(10 * time.Millisecond)
			}
			time.Sleep(200 * time.Millisecond)
			is(w, "whether both origins play", plays(w.a) && plays(w.b), true)
			e.stop()
			for range 10 {
				w.a.run.Rest("c", "")
				w.b.run.Rest("c", "")
				time.Sleep(1030 * time.Millisecond)
			}
		}
	})
}

// The encoders of a pair go idle one after the other. A viewer who opens the channel in between must not get the last
// media of the later one: those are withdrawn a moment later, and players give up at 410.
func TestAViewerWhoComesAsAPairGoesIdleWaitsForTheNewViewing(t *testing.T) {
	const ms = time.Millisecond
	for _, k := range []kind{fmp4, low} {
		for name, x := range map[string]reopening{
			"the follower takes over and stops late": {kind: k, atLeader: true, stops: 1200 * ms, delay: 80 * ms},
			"the leader stops":                       {kind: k, comes: 300 * ms, stops: 400 * ms},
			"the withdrawal is on its way":           {kind: k, delay: 80 * ms},
		} {
			t.Run(k.name+"/"+name, func(t *testing.T) { inPair(t, origin.Channel{}, x.run) })
		}
	}
}

// A reopening has a viewer come to the origin whose encoder has gone idle first.
type reopening struct {
	kind
	atLeader bool
	comes    time.Duration // after that encoder has stopped
	stops    time.Duration // the other encoder, after the viewer has come
	delay    time.Duration // of the link
}

func (x reopening) run(w *world) {
	w.set(func() { w.delay = x.delay })
	encoders := map[*node]*encoder{w.a: x.push(w, "c", 0, w.a)}
	time.Sleep(130 * time.Millisecond)
	encoders[w.b] = x.push(w, "c", 3, w.b)
	time.Sleep(7 * time.Second)
	here := w.leader()
	if !x.atLeader {
		here = here.other()
	}
	path := "/live/c/" + x.renditions[0] + "/index.m3u8"
	flush := func(n *node) {
		e := encoders[n]
		e.stop()
		if e.feed != nil {
			_ = e.feed.Step(w.ctx)
		}
		time.Sleep(20 * time.Millisecond)
	}
	open := func(n *node, nth int) {
		n.run.Rest("c", "")
		x.push(w, "c", nth, n)
	}

	flush(here)
	here.run.Rest("c", "")
	time.Sleep(x.comes)
	open(here, 6)
	opened := time.Now()
	former := make(chan string, 1)
	w.tasks.Go(func() {
		time.Sleep(x.stops)
		flush(here.other())
		_, text := here.other().get(path)
		open(here.other(), 9)
		former <- text
	})

	for !here.run.PublishedSince("c", opened) {
		if time.Since(opened) > 2*target {
			w.Fatal("the channel does not open")
		}
		time.Sleep(10 * time.Millisecond)
	}
	waited := time.Since(opened)
	_, first := here.get(path)
	for range 60 {
		if status, _ := here.get(path); status != http.StatusOK {
			w.Fatalf("the viewer was let in after %v, and got %d after %v", waited, status, time.Since(opened))
		}
		time.Sleep(50 * time.Millisecond)
	}
	for line := range strings.Lines(<-former) {
		if strings.HasSuffix(line, ".m4s\n") && strings.Contains(first, line) {
			w.Fatalf("the viewer was let in after %v, and got a segment of the former viewing: %s", waited, line)
		}
	}
}

// The second origin opens a moment after the first, whose encoder may have delivered media by then. Its viewers do
// not wait for that encoder to stop. For an older one that goes on, they wait at most two seconds.
func TestAViewerGetsTheMediaOfAPeerThatStaysOpen(t *testing.T) {
	f := func(age, wait time.Duration) {
		t.Helper()
		inPair(t, origin.Channel{}, func(w *world) {
			low.push(w, "c", 0, w.a)
			for !w.a.run.PublishedSince("c", time.Time{}) {
				time.Sleep(10 * time.Millisecond)
			}
			time.Sleep(age)
			w.b.run.Rest("c", "")
			opened := time.Now()
			time.Sleep(wait)
			is(w, "whether the second origin plays", w.b.run.PublishedSince("c", opened), true)
		})
	}
	f(500*time.Millisecond, low.every+polled)
	f(5*time.Second, 2*time.Second)
}
