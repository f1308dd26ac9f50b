package cluster

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench/tier"
	"weir/edge/cluster/ledger"
	"weir/internal/transport/web"
)

// A reader is what a test's node was told.
type reader struct {
	mu   sync.Mutex // guards the rest
	got  []string
	lost int

	deaf atomic.Bool // its node cannot send requests to others
}

func (r *reader) texts() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.got)
}

func (r *reader) losses() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.lost
}

// A talk is a world in which nodes can ask each other.
type talk struct {
	*world
	asked sync.Map // *node by name
}

func newTalk(t *testing.T) *talk { return &talk{world: newWorld(t)} }

// tells starts a node; deaf says that it cannot ask others.
func (w *talk) tells(name string, deaf bool, change func(*Options)) (*node, *reader) {
	w.t.Helper()
	r := &reader{}
	r.deaf.Store(deaf)
	n := w.start(name, func(o *Options) {
		o.ApplyRecord = func(rec Record) {
			r.mu.Lock()
			defer r.mu.Unlock()
			r.got = append(r.got, string(rec.Payload))
		}
		o.LostRecords = func() { r.mu.Lock(); r.lost++; r.mu.Unlock() }
		o.Dial = func(to, _ string) web.Handler {
			return web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
				found, _ := w.asked.Load(to)
				other, ok := found.(*node)
				if r.deaf.Load() || !ok || !w.net.Reaches(name, to) {
					return nil, web.Errorf(http.StatusBadGateway, "not to be reached")
				}
				if err := other.Verify(req); err != nil {
					return web.ErrorResponse(err), nil
				}
				return other.Exchange(ctx, req)
			})
		}
		if change != nil {
			change(o)
		}
	})
	w.asked.Store(name, n)
	return n, r
}

func issue(t *testing.T, n *node, text string) Record {
	t.Helper()
	rec, err := n.Issue(t.Context(), 1, []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return rec
}

func missing(acks []Ack) (names []string) {
	for _, a := range acks {
		if !a.Done {
			names = append(names, a.Member)
		}
	}
	return names
}

// What one node tells is applied by every member when Await says so, in order and once,
// and is known under the same name everywhere.
func TestARecordReachesEveryMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTalk(t)
		defer w.end()
		var nodes []*node
		var readers []*reader
		want := map[string]int{}
		for i := range 5 {
			n, r := w.tells(fmt.Sprint("n", i+1), false, nil)
			nodes, readers, want[n.opts.Name] = append(nodes, n), append(readers, r), 5
		}
		w.within(joinTime, want)
		var last Record
		for i := range 20 {
			last = issue(t, nodes[1], fmt.Sprint("r", i))
		}
		began := time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		if left := missing(nodes[1].Await(ctx, last)); left != nil {
			t.Fatalf("after %v %v have not applied it", time.Since(began), left)
		}
		for i, r := range readers {
			if got := r.texts(); len(got) != 20 || got[0] != "r0" || got[19] != "r19" {
				t.Errorf("n%d applied %q", i+1, got)
			}
			if nodes[i].Heard() != nodes[1].Heard() || nodes[i].Heard() == 0 || !nodes[i].Applied(nodes[1].Heard()) {
				t.Errorf("n%d says %x, n2 %x", i+1, nodes[i].Heard(), nodes[1].Heard())
			}
		}
		time.Sleep(30 * time.Second)
		for i, r := range readers {
			if got := r.texts(); len(got) != 20 {
				t.Errorf("n%d applied %d records in the end", i+1, len(got))
			}
		}
	})
}

// Nobody can be asked directly and a third of all packets gets lost: of a burst of five
// hundred each arrives everywhere all the same, in order.
func TestABurstArrivesWhateverGossipLoses(t *testing.T) {
	tier.Long(t)
	synctest.Test(t, func(t *testing.T) {
		w := newTalk(t)
		defer w.end()
		var nodes []*node
		var readers []*reader
		want := map[string]int{}
		for i := range 6 {
			n, r := w.tells(fmt.Sprint("n", i+1), true, nil)
			nodes, readers, want[n.opts.Name] = append(nodes, n), append(readers, r), 6
		}
		w.within(joinTime, want)
		w.net.Trouble(0.3, 0)
		began := time.Now()
		var last Record
		for i := range 500 {
			last = issue(t, nodes[0], fmt.Sprintf("/live/channel/%03d%s", i, strings.Repeat("x", 180)))
		}
		byGossip := 0
		for i := range readers {
			for len(readers[i].texts()) < 500 {
				if time.Since(began) > 5*time.Minute {
					t.Fatalf("n%d applied %d of 500", i+1, len(readers[i].texts()))
				}
				time.Sleep(100 * time.Millisecond)
			}
			if got := readers[i].texts(); !slices.IsSorted(got) || len(got) != 500 {
				t.Errorf("n%d applied %d, in order %v", i+1, len(got), slices.IsSorted(got))
			}
			if i > 0 {
				byGossip += int(nodes[i].value("weir_cluster_records_total", "gossip"))
			}
			if readers[i].losses() > 0 {
				t.Errorf("n%d took records for lost", i+1)
			}
		}
		// Only exchanges of states tell it, which are each with one of the others.
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
		defer cancel()
		if left := missing(nodes[0].Await(ctx, last)); left != nil {
			t.Errorf("it is not told that %v have applied all", left)
		}
		t.Logf("all everywhere after %v; %d of 2500 came by gossip, the others by exchanges of states", time.Since(began), byGossip)
	})
}

// A member that was cut off hears of what it missed when it is back; one that missed
// more than anybody remembers is told that.
func TestWhoWasAwayCatchesUp(t *testing.T) {
	tier.Long(t)
	f := func(records, want, lost int) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			w := newTalk(t)
			defer w.end()
			n1, r1 := w.tells("n1", false, nil)
			n2, _ := w.tells("n2", false, nil)
			_, r3 := w.tells("n3", false, nil)
			w.within(joinTime, all(3, "n1", "n2", "n3"))
			issue(t, n1, "before")
			time.Sleep(time.Second)
			w.net.Cut([]string{"n1", "n2"}, []string{"n3"})
			for i := range records {
				issue(t, n2, fmt.Sprint(i))
				if i%500 == 499 {
					time.Sleep(time.Second) // for n1, or it would lack more than is kept, too
				}
			}
			time.Sleep(20 * time.Second)
			if got := r3.texts(); len(got) != 1 {
				t.Fatalf("the one that is cut off applied %q", got)
			}
			w.net.Heal()
			time.Sleep(30 * time.Second)
			if got := r3.texts(); len(got) != 1+want || r3.losses() != lost {
				t.Errorf("it applied %d of %d, and took records for lost %d times", len(got)-1, records, r3.losses())
			}
			if len(r1.texts()) != 1+records || r1.losses() != 0 {
				t.Errorf("the others applied %d", len(r1.texts()))
			}
			if sum := n1.Heard(); w.nodes["n3"].Heard() != sum || n2.Heard() != sum || !w.nodes["n3"].Applied(sum) {
				t.Error("they do not know the same")
			}
		})
	}
	f(10, 10, 0)
	f(ledger.MaxKept, ledger.MaxKept, 0)
	f(ledger.MaxKept+7, ledger.MaxKept, 1)
}

// A node that starts anew with what it had saved applies nothing twice, and one without
// applies what the others remember.
func TestARestartKnowsWhatWasApplied(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTalk(t)
		defer w.end()
		n1, _ := w.tells("n1", false, nil)
		var saved []byte
		n2, _ := w.tells("n2", false, func(o *Options) { o.SaveLedger = func(p []byte) { saved = p } })
		w.within(joinTime, all(2, "n1", "n2"))
		issue(t, n1, "a")
		issue(t, n2, "b")
		time.Sleep(time.Second)
		n2.kill()
		if err := n2.Close(); err != nil || saved == nil {
			t.Fatal(err, saved)
		}
		issue(t, n1, "c")
		f := func(name string, state []byte, want ...string) {
			t.Helper()
			_, r := w.tells(name, false, func(o *Options) { o.LedgerState = state })
			time.Sleep(15 * time.Second)
			if got := r.texts(); !slices.Equal(got, want) || r.losses() != 0 {
				t.Errorf("%s applied %q, want %q; lost %d", name, got, want, r.losses())
			}
		}
		f("n3", saved, "c")
		f("n4", nil, "a", "b", "c")
		f("n5", saved[:len(saved)-1], "a", "b", "c")
	})
}

// A member that gossip has not reached yet is told when it is asked, so that nobody
// relies on what it does not know.
func TestWhoLacksARecordCanBeTold(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTalk(t)
		defer w.end()
		n1, r1 := w.tells("n1", false, nil)
		n2, r2 := w.tells("n2", false, nil)
		w.within(joinTime, all(2, "n1", "n2"))
		r1.deaf.Store(true)
		issue(t, n1, "a")
		synctest.Wait()
		r1.deaf.Store(false)
		if n2.Applied(n1.Heard()) {
			t.Fatal("it says that it has applied what it has not heard")
		}
		var wg sync.WaitGroup
		for range 10 {
			wg.Go(func() {
				if err := n1.Catch(t.Context(), "n2"); err != nil {
					t.Error(err)
				}
				if !n2.Applied(n1.Heard()) {
					t.Error("told, and not applied")
				}
			})
		}
		wg.Wait()
		if got := r2.texts(); !slices.Equal(got, []string{"a"}) {
			t.Errorf("%q", got)
		}
		// One that knows more does not ask twice.
		r2.deaf.Store(true)
		heard := n1.Heard()
		issue(t, n2, "b")
		if !n2.Applied(heard) {
			t.Error("who knows more takes itself for behind")
		}
	})
}

// That a node was not there when it was to be told something does not keep it from
// being told at once when it is.
func TestWhoWasNotThereIsToldAtOnceLater(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTalk(t)
		defer w.end()
		n1, _ := w.tells("n1", false, nil)
		// Something of its is missing, of which others have told.
		delegate{n1.Cluster}.NotifyMsg(ledger.Message(Record{Node: "n2", Run: 7, Seq: 2, Kind: 1, Payload: []byte("x")}))
		synctest.Wait()
		w.tells("n2", false, nil)
		w.within(joinTime, all(2, "n1", "n2"))
		time.Sleep(10 * time.Second)
		last := issue(t, n1, "a")
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond) // less than gossip takes
		defer cancel()
		if left := missing(n1.Await(ctx, last)); left != nil {
			t.Errorf("%v are not told", left)
		}
	})
}
