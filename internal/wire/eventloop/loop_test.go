package eventloop

import "testing"

// When a part and then its playlist wake many viewers, each gets both together, and connections that have had a turn
// come last.
func TestMailServesWaitingViewersFirst(t *testing.T) {
	const viewers = firstBatch + maxEvents/2
	l := new(loop)
	wake := func(from int32) {
		for place := from; place < viewers; place++ {
			l.post(post{exchange: &exchange{c: &conn{place: place}, stage: over}})
		}
	}
	wake(0)
	for range 2 * maxEvents {
		l.post(post{conn: &conn{gone: true}, again: true})
	}
	if posts := l.mail(); len(posts) != firstBatch || !l.work(posts) {
		t.Fatalf("the loop polls after %d posts, while viewers wait", len(posts))
	}
	wake(firstBatch)
	posts := l.mail()
	for i, p := range posts {
		if want := int32(firstBatch + i/2); p.exchange == nil || p.exchange.c.place != want {
			t.Fatalf("post %d is not of viewer %d", i, want)
		}
	}
	if !l.work(posts) || l.work(l.mail()) {
		t.Error("the loop must poll after the first batch with second turns, and not before")
	}
}
