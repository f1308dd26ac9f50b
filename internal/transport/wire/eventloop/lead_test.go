package eventloop

import (
	"testing"
	"time"
)

// On a slow line so much is sent at once as leaves in a moment; on a fast one all that there is.
func TestLeadFollowsTheLine(t *testing.T) {
	l := lead{now: mostLead}
	at := time.Now()
	// send has a client take this much a second for a while, of which the kernel takes some at once and
	// then nothing for long, and returns the lead then.
	send := func(rate int) int {
		for i := range 400 {
			var took time.Duration
			if i%4 == 3 {
				took = 4 * leastLead * time.Second / time.Duration(rate)
			}
			l.learn(leastLead, at, at.Add(took), took > 0)
			at = at.Add(took)
		}
		return l.now
	}
	f := func(name string, rate, least, most int) {
		t.Helper()
		if got := send(rate); got < least || got > most || l.slow() != (least < mostLead) {
			t.Errorf("%s: %d bytes, want %d to %d", name, got, least, most)
		}
	}
	f("1 Gbit/s", 125e6, mostLead, mostLead)
	f("4 Mbit/s", 5e5, leastLead, 2*leastLead)
	f("40 Mbit/s", 5e6, 30e3, 120e3)
	f("10 Mbit/s", 125e4, leastLead, 2*leastLead)
	for range 100 { // a playlist now and then says nothing of the line
		at = at.Add(time.Second)
		if l.learn(leastLead, at, at, false) {
			t.Fatal("a slow line became a fast one by playlists")
		}
	}
	f("1 Gbit/s again", 125e6, mostLead, mostLead)
}
