package cluster

import (
	"bytes"
	"testing"
	"testing/synctest"
	"time"
)

// An edge that fills up says so to all others within a second, and nobody's log has a
// line of it, nor does a key move; one that closes is closed for all.
func TestTheOthersHearHowFullANodeIs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		defer w.end()
		a := w.start("a", func(o *Options) { o.Public, o.Zone = "https://a.example", "fra" })
		b := w.start("b", func(o *Options) { o.Public, o.Weight = "https://b.example:8443", 20 })
		w.start("c", nil) // viewers are not sent there
		w.within(joinTime, all(3, "a", "b", "c"))
		time.Sleep(time.Second)
		hash := a.Hash()
		b.mu.Lock()
		before := len(b.events)
		b.mu.Unlock()

		a.SetUsed(70)
		time.Sleep(time.Second)
		want := []Frontend{{Name: "a", Zone: "fra", Public: "https://a.example", Weight: 10, Used: 70},
			{Name: "b", Self: true, Public: "https://b.example:8443", Weight: 20}}
		for i := range want {
			want[i].Started = time.UnixMilli(w.nodes[want[i].Name].started)
		}
		if got := b.Frontends(); len(got) != 2 || got[0] != want[0] || got[1] != want[1] {
			t.Errorf("b knows of %+v, want %+v", got, want)
		}
		b.mu.Lock()
		if n := len(b.events); n != before || a.Hash() != hash {
			t.Errorf("%d events for it, and who owns what is another", n-before)
		}
		b.mu.Unlock()

		a.SetUsed(Closed)
		if err := b.Drain(time.Second); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		for _, n := range []*node{a, b, w.nodes["c"]} {
			if d := n.Frontends(); !d[0].Closed || !d[1].Closed {
				t.Errorf("%s does not know that both are closed: %+v", n.opts.Name, d)
			}
		}
	})
}

// Where viewers are sent by gossip is a place that a browser can ask.
func TestPublicAddresses(t *testing.T) {
	f := func(s string, ok bool) {
		t.Helper()
		if err := checkPublic(s); (err == nil) != ok {
			t.Errorf("%q: %v", s, err)
		}
	}
	for _, s := range []string{"https://e1.example", "http://127.0.0.2:8090", "https://[2001:db8::1]", "https://[::1]:8443"} {
		f(s, true)
	}
	for _, s := range []string{"", "e1.example", "ftp://e1", "https://", "https://:8090", "https://e1:", "https://e1:0", "https://e1/", "https://u@e1", "https://::1",
		"https://0.0.0.0", "https://e1\n", "https://" + string(bytes.Repeat([]byte("h"), maxPublic))} {
		f(s, false)
	}
}
