package eventloop

import "testing"

// Viewers who wait for a part get it before busy connections have their second turn, even if these asked first.
func TestMailServesWaitingViewersFirst(t *testing.T) {
	l := new(loop)
	for range 2 * roundSize {
		l.later(&conn{gone: true})
	}
	if l.sleeps() {
		t.Fatal("the loop sleeps while connections wait for their turn")
	}
	for range 2 * roundSize {
		l.post(post{exchange: &exchange{stage: over}})
	}
	for batch := range 2 {
		if posts := l.mail(); len(posts) != roundSize || posts[0].again || !l.work(posts) {
			t.Fatalf("batch %d is not of viewers, or the loop polls after it", batch)
		}
	}
	if posts := l.mail(); len(posts) != roundSize || l.work(posts) {
		t.Error("the loop must poll after the first batch with second turns")
	}
}
