package pair_test

import (
	"fmt"
	"regexp"
	"strconv"
	"testing"
	"time"

	"weir/origin"
)

// slotAt returns a function that names the slot of a time, by a node's simple MPD.
func (n *node) slotAt() func(time.Time) string {
	n.w.Helper()
	status, text := n.get("/live/c/simple.mpd")
	m := regexp.MustCompile(`media="([^"]*slot-\d+-(\d+)-)`).FindStringSubmatch(text)
	if m == nil {
		n.w.Fatalf("%d %s", status, text)
	}
	each, _ := strconv.ParseInt(m[2], 10, 64)
	return func(at time.Time) string { return fmt.Sprintf("/live/c/%s%d.m4s", m[1], at.Unix()/each) }
}

// While the publisher is away, GStreamer and the edge have their response before they give the request up.
func TestAPairHoldsASlotOnlyOnce(t *testing.T) {
	inPair(t, origin.Channel{}, func(w *world) {
		e := fmp4.push(w, "c", 0, w.a, w.b)
		time.Sleep(21 * time.Second)
		slot := w.a.slotAt()
		e.stop()
		began := time.Now()
		if status, text := w.a.get(slot(began.Add(6 * time.Second))); status != 404 || time.Since(began) >= 15*time.Second {
			t.Errorf("after %v: %d %s", time.Since(began), status, text)
		}
	})
}

// An origin that is behind does not keep a viewer waiting for what its peer has.
func TestAnOriginThatIsBehindPassesSlotsOn(t *testing.T) {
	inWorld(t, origin.Channel{}, func(w *world) {
		w.b.withDisk()
		w.a.start()
		w.b.start()
		fmp4.push(w, "c@a", 0, w.a)
		time.Sleep(20 * time.Second)
		w.b.kill()
		time.Sleep(30 * time.Second)
		w.set(func() { w.cutMedia = true })
		w.b.start()
		time.Sleep(time.Second + time.Second/2)
		began := time.Now()
		path := w.a.slotAt()(began.Add(-8 * time.Second))
		_, want := w.a.get(path)
		if status, got := w.b.get(path); status != 200 || got != want || time.Since(began) > time.Second {
			t.Errorf("after %v: %d %.99q", time.Since(began), status, got)
		}
	})
}

// Viewers of mpv request nothing but slots, and count in a split as others do.
func TestTheOriginWithTheViewersOfSlotsWinsASplit(t *testing.T) {
	for _, stay := range []bool{true, false} {
		inPair(t, origin.Channel{}, func(w *world) {
			fmp4.push(w, "c", 0, w.a, w.b)
			time.Sleep(21 * time.Second)
			winner, slot := w.leader(), w.leader().slotAt()
			if !stay {
				winner = winner.other()
			}
			w.set(func() { w.cut = true })
			for range 15 {
				time.Sleep(time.Second)
				winner.get(slot(time.Now().Add(-10 * time.Second)))
			}
			w.set(func() { w.cut = false })
			time.Sleep(2 * time.Second)
			is(t, "leader", w.leader(), winner)
		})
	}
}
