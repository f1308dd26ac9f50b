package ledger

import (
	"bytes"
	"errors"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"weir/internal/transport/web"
)

// nobody is a cluster of one.
type nobody struct{}

func (nobody) Alive() int       { return 1 }
func (nobody) Others() []string { return nil }
func (nobody) Peer(string) Peer { return nil }

func newLedger(t *testing.T, o Options) *Ledger {
	o.Name, o.Members = "a", nobody{}
	l := New(o)
	t.Cleanup(l.Close)
	return l
}

// A node whose clock is behind that of all whose records are remembered cannot tell
// anything, and says so.
func TestNothingIsIssuedBeforeAllThatIsRemembered(t *testing.T) {
	c := newLedger(t, Options{})
	ahead := uint64(time.Now().Add(time.Hour).UnixNano())
	for i := range uint64(maxRuns) {
		c.Receive(Message(Record{"b", ahead + i, 1, 1, []byte("x")}))
	}
	for range 2 {
		if _, err := c.Issue(t.Context(), 1, []byte("y")); !errors.Is(err, ErrClock) {
			t.Error(err)
		}
	}
}

// Whatever comes that no weir sends is counted, logged once, and changes nothing.
func TestForgedAndOversizedRecordsAreRefused(t *testing.T) {
	var logged bytes.Buffer
	c := newLedger(t, Options{Log: slog.New(slog.NewTextHandler(&logged, nil))})
	good := Message(Record{"b", 7, 1, 1, []byte("x")})
	for i := range good {
		c.Receive(good[:i])
	}
	c.Receive(append(slices.Clone(good), 0))
	c.Receive(Message(Record{"b", 7, 1, 1, make([]byte, MaxPayload+1)}))
	c.Receive(make([]byte, 64<<10))
	c.Merge(make([]byte, maxState+1))
	c.Merge([]byte{stateVersion + 1})
	if c.Received() != 0 || len(c.stored) != 0 {
		t.Error("something was taken in")
	}
	for reason, want := range map[string]bool{"large": true, "unknown": true, "form": true, "sum": false} {
		if n := testutil.ToFloat64(c.metrics.refused.WithLabelValues(reason)); (n > 0) != want {
			t.Errorf("%v times %s", n, reason)
		}
	}
	if n := strings.Count(logged.String(), "gossip refused"); n != 3 {
		t.Errorf("%d lines:\n%s", n, &logged)
	}
	body := string(c.state(nil, maxSend))
	for _, query := range []string{"", "sha256=00", "sha256=" + strings.Repeat("0", 64)} {
		_, err := c.Exchange(t.Context(), &web.Request{Method: "POST", Path: exchangePath, Query: query, Body: strings.NewReader(body)})
		if web.StatusOf(err) != http.StatusForbidden {
			t.Errorf("%q: %v", query, err)
		}
	}
	if _, err := c.Issue(t.Context(), 1, make([]byte, MaxPayload+1)); !errors.Is(err, ErrPayload) {
		t.Error(err)
	}
	if _, err := c.Issue(t.Context(), 1, nil); !errors.Is(err, ErrPayload) {
		t.Error(err)
	}
	c.Receive(good)
	if c.Received() == 0 {
		t.Error("a good one is not taken in")
	}
}

// A node does not remember more runs than it may, nor more records, and all nodes
// remember the same runs.
func TestMemoryOfTheLedgerIsBounded(t *testing.T) {
	told := func(i int) Record { return Record{"b", uint64(i), 1, 1, make([]byte, MaxPayload)} }
	up := newLedger(t, Options{})
	down := newLedger(t, Options{})
	for i := range 3 * maxRuns {
		up.Receive(Message(told(i)))
		down.Receive(Message(told(3*maxRuns - 1 - i)))
	}
	if len(up.runs) != maxRuns || up.Received() != down.Received() {
		t.Errorf("%d runs, %x and %x", len(up.runs), up.Received(), down.Received())
	}
	for i := range 2 * MaxKept {
		r := Record{"c", 1 << 40, uint64(i + 1), 1, make([]byte, MaxPayload)}
		up.Receive(Message(r))
	}
	for i := range 2 * maxEarly {
		up.Receive(Message(Record{"d", 1 << 40, uint64(i + 2), 1, []byte("x")}))
	}
	l := up
	l.mu.Lock()
	defer l.mu.Unlock()
	sum := 0
	for _, r := range l.stored {
		sum += r.size()
	}
	if len(l.stored) > MaxKept || l.bytes > maxKeptBytes || l.bytes != sum || len(l.runs[runID{"d", 1 << 40}].early) > maxEarly {
		t.Errorf("%d records, %d bytes of which %d are counted, %d early", len(l.stored), sum, l.bytes, len(l.runs[runID{"d", 1 << 40}].early))
	}
	if n := len(l.state(nil, maxState)); n > maxState {
		t.Errorf("a state of %d bytes", n)
	}
	if n := len(l.state(nil, maxSend)); n > 60<<10 {
		t.Errorf("a request of %d bytes, of which a peer listener takes 64 KiB", n)
	}
}

func FuzzParseState(f *testing.F) {
	c := New(Options{Name: "a", Members: nobody{}})
	c.Receive(Message(Record{"b", 7, 1, 1, []byte("x")}))
	c.Close()
	f.Add(c.state(nil, maxState))
	f.Add([]byte{stateVersion, 1, 'a', 0, 0})
	f.Fuzz(func(t *testing.T, p []byte) {
		s, err := parseState(p)
		if err != nil {
			return
		}
		if len(s.marks) > maxRuns || len(s.records) > MaxKept {
			t.Error("more than there may be")
		}
		c := New(Options{Name: "z", Members: nobody{}})
		c.receiveAll(s, fromPeer)
		c.Close()
	})
}

func TestARevisedRecordIsSavedAndPassedOnThatWay(t *testing.T) {
	saved := make(chan []byte, 1)
	before := newLedger(t, Options{})
	for _, payload := range []string{"zoltana", "bob"} {
		if _, err := before.Issue(t.Context(), 1, []byte(payload)); err != nil {
			t.Fatal(err)
		}
	}
	l := newLedger(t, Options{State: before.State(), Save: func(state []byte) { saved <- state }})
	l.Revise(func(r Record) []byte { return map[string][]byte{"zoltana": []byte("gone")}[string(r.Payload)] })
	for _, state := range [][]byte{<-saved, l.State()} {
		s, err := parseState(state)
		if err != nil || len(s.records) != 2 || string(s.records[0].Payload) != "gone" || string(s.records[1].Payload) != "bob" {
			t.Errorf("the state is %q, %v", state, err)
		}
	}
	if l.Received() != before.Received() {
		t.Error("other members take it for another record")
	}
}
