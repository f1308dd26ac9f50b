package cluster

import (
	"encoding/binary"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// A note reaches the members that steer, and no other: a version without notes would log it as an error.
// It is forgotten when no other follows.
func TestNotesReachThoseWhoReadThem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		defer w.end()
		a := w.start("a", func(o *Options) { o.Public = "https://a.example" })
		b := w.start("b", func(o *Options) { o.Public = "https://b.example" })
		c := w.start("c", nil)
		w.within(joinTime, all(3, "a", "b", "c"))
		for _, text := range []string{"first", strings.Repeat("x", maxNote)} {
			a.Post([]byte(text))
			a.Post(make([]byte, maxNote+1))
			time.Sleep(time.Second)
			if got := b.Notes(); len(got) != 1 || string(got["a"]) != text || len(a.Notes())+len(c.Notes()) > 0 {
				t.Errorf("a has %q, b %q, c %q", a.Notes(), got, c.Notes())
			}
		}
		if refusedRecords(t, b) > 0 {
			t.Error("b took a note for a malformed record")
		}
		time.Sleep(NoteLife)
		if got := b.Notes(); len(got) > 0 {
			t.Errorf("b still has %q", got)
		}
	})
}

func refusedRecords(t *testing.T, n *node) (sum float64) {
	families, err := n.reg.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		for _, m := range f.GetMetric() {
			if f.GetName() == "weir_cluster_records_refused_total" {
				sum += m.GetCounter().GetValue()
			}
		}
	}
	return sum
}

// COMPAT(1.2): such an edge confirms no block while a member lacks the flag.
func TestMetaSaysThatBlocksAreEnforced(t *testing.T) {
	if got := (meta{weight: 1, peer: ":1"}).append(nil)[1]; got != 1<<6 {
		t.Errorf("the flags are %08b, want only bit 6", got)
	}
}

// Notes that are cut short, too long, overtaken, old or a stranger's change nothing.
func TestBadNotesAreIgnored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		defer w.end()
		a := w.start("a", nil)
		w.start("b", nil)
		w.within(joinTime, all(2, "a", "b"))
		packet := func(from string, ahead time.Duration, text string) []byte {
			p := binary.BigEndian.AppendUint64([]byte{messageNote}, uint64(time.Now().Add(ahead).UnixMilli()))
			return append(append(p, byte(len(from))), from+text...)
		}
		receive := delegate{a.Cluster}.NotifyMsg
		receive(packet("b", -time.Minute, "old"))
		if got := a.Notes(); len(got) > 0 {
			t.Errorf("%q", got)
		}
		receive(packet("b", 0, "good"))
		empty := packet("b", time.Second, "")
		for i := range empty {
			receive(empty[:i+1])
		}
		receive(packet("b", time.Second, strings.Repeat("x", maxNote+1)))
		receive(packet("b", -time.Second, "overtaken"))
		receive(packet("b", time.Hour, "ahead"))
		receive(packet("a", time.Second, "its own"))
		receive(packet("x", time.Second, "a stranger's"))
		if got := a.Notes(); len(got) != 1 || string(got["b"]) != "good" {
			t.Errorf("%q", got)
		}
	})
}
