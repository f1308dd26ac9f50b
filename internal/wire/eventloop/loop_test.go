package eventloop

import "testing"

// When a part wakes many viewers, each gets its posts together, and connections that have had a turn come last.
func TestMailServesWaitingViewersFirst(t *testing.T) {
	const viewers = maxEvents
	l := new(loop)
	busy := &conn{gone: true}
	l.later(busy)
	for range 2 { // the playlist, and the part
		for place := range int32(viewers) {
			l.post(post{exchange: &exchange{c: &conn{place: place}, stage: over}})
		}
	}
	for range maxEvents - 1 {
		l.post(post{conn: busy, again: true})
	}
	for batch := range 2 {
		posts := l.mail()
		for i, p := range posts {
			if want := int32(batch*maxEvents+i) / 2; p.exchange == nil || p.exchange.c.place != want {
				t.Fatalf("post %d of batch %d is not of viewer %d", i, batch, want)
			}
		}
		if !l.work(posts) {
			t.Errorf("the loop polls after batch %d, while viewers may wait", batch)
		}
	}
	if posts := l.mail(); len(posts) != maxEvents || l.work(posts) {
		t.Errorf("the loop does not poll after %d second turns", len(posts))
	}
}
