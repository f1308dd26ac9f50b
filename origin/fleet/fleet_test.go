package fleet_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/base/cowmap"
	"weir/internal/protocol/api"
	"weir/internal/protocol/progressive"
	"weir/internal/storage/records"
	"weir/internal/storage/records/recordstest"
	"weir/internal/transport/web"
	"weir/origin"
	"weir/origin/fleet"
	"weir/origin/internal/input/ingest"
)

// A world is a fleet under a fake clock, whose origins only note what they are to do.
type world struct {
	*testing.T
	db     *records.DB
	leases recordstest.MemoryLeases
	down   atomic.Bool // the database

	perChange atomic.Int64 // how long it takes to store one, in nanoseconds

	mu    sync.Mutex // guards what follows, and the origins of the nodes
	nodes map[string]*node
	added cowmap.Map[fleet.Want]

	returnAfter time.Duration // of the nodes that start next
	encrypted   string        // the channel that requires the ability "encrypt"
}

func inWorld(t *testing.T, story func(w *world)) {
	synctest.Test(t, func(t *testing.T) {
		db, err := records.Open(records.Options{})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { db.Close() })
		story(&world{T: t, db: db, nodes: map[string]*node{}})
	})
}

// A node is a member of the world, and its own origin, database client and encoder.
type node struct {
	*fleet.Fleet
	records.Store
	w         *world
	name      string
	cut       atomic.Bool  // from the database
	frozen    atomic.Bool  // it responds to no other node
	moved     atomic.Bool  // to another database, where the others have no lease yet
	slow      atomic.Bool  // it responds to viewers after 2 s
	silent    atomic.Bool  // its channels have no segments
	noted     atomic.Int64 // bytes of the leases' notes that it has written or read
	deferrals atomic.Int64 // calls of Defer
	starts    chan string
	kill      func()
	viewers   web.Handler
	take      fleet.Taker

	onAir     map[string]uint64 // generations
	inherited map[string]string // checkpoints
	idle      bool
	removed   string // a channel
	yielded   string // the last channel that was on air until then
	received  string // of publishers' streams

	unreadable string // a channel
	preloaded  []string
}

var errNoDatabase = errors.New("no database")

func (n *node) away() bool { return n.cut.Load() || n.w.down.Load() }

func (n *node) Write(ctx context.Context, changes ...records.Change) error {
	if n.away() {
		return errNoDatabase
	}
	time.Sleep(time.Duration(len(changes)) * time.Duration(n.w.perChange.Load()))
	return n.Store.Write(ctx, changes...)
}

func (n *node) Changes(ctx context.Context, kind string, after uint64) ([]records.Record, error) {
	if n.cut.Load() && n.Started() { // its copy stays as it is
		return nil, nil
	}
	return n.Store.Changes(ctx, kind, after)
}

func (n *node) Changed(kind string) <-chan struct{} {
	if !n.cut.Load() {
		return n.Store.Changed(kind)
	}
	soon := make(chan struct{})
	time.AfterFunc(100*time.Millisecond, func() { close(soon) })
	return soon
}

func (n *node) Hold(ctx context.Context, l records.Lease) (string, error) {
	if n.away() {
		return "", errNoDatabase
	}
	n.noted.Add(int64(len(l.Note)))
	return n.w.leases.Hold(ctx, l)
}

func (n *node) Leases(ctx context.Context, kind string, keys ...string) ([]records.Lease, error) {
	all, err := n.w.leases.Leases(ctx, kind, keys...)
	if n.moved.Load() {
		all = slices.DeleteFunc(all, func(l records.Lease) bool { return l.Holder != n.name })
	}
	for _, l := range all {
		n.noted.Add(int64(len(l.Note)))
	}
	return all, err
}

func (n *node) Drop(context.Context, string, string, string) error { return errors.ErrUnsupported }

func (n *node) Continue(channel string, generation uint64, checkpoint []byte) error {
	defer n.w.lock()()
	if channel == n.removed {
		return origin.ErrRemoved
	}
	n.onAir[channel], n.inherited[channel] = generation, string(checkpoint)
	return nil
}

func (n *node) Defer(channel string, generation uint64) bool {
	n.deferrals.Add(1)
	return strings.HasPrefix(channel, "on-demand")
}

func (n *node) Starts() <-chan string { return n.starts }

func (n *node) Checkpoint(channel string) []byte {
	defer n.w.lock()()
	if channel == n.removed || strings.HasPrefix(channel, "on-demand") && n.onAir[channel] == 0 && channel != n.yielded {
		return nil
	}
	return fmt.Appendf(nil, "%s, on air: %v", n.name, n.onAir[channel] != 0)
}

func (n *node) Yield(channel string) {
	defer n.w.lock()()
	if n.onAir[channel] != 0 {
		n.yielded = channel
	}
	delete(n.onAir, channel)
}

func (n *node) Runs(channel string) bool {
	defer n.w.lock()()
	return n.onAir[channel] != 0
}

func (n *node) RunningChannels() []string {
	defer n.w.lock()()
	return slices.Sorted(maps.Keys(n.onAir))
}

func (n *node) Idle(string) bool {
	defer n.w.lock()()
	return n.idle
}

func (w *world) lock() func() {
	w.mu.Lock()
	return w.mu.Unlock
}

// start starts a node at an address, which is its name unless that has an @. Names that begin with e only encode.
func (w *world) start(address string, offer fleet.Node, onDisk ...string) *node {
	name, _, _ := strings.Cut(address, "@")
	n := &node{Store: w.db, w: w, name: name, starts: make(chan string), onAir: map[string]uint64{}, inherited: map[string]string{}}
	for _, channel := range onDisk {
		n.onAir[channel] = 1
	}
	o := fleet.Options{Name: name, Address: name, Machine: address, ID: func() string { return "id" }, Records: n, Leases: n, Dial: w.dial,
		Self: func() fleet.Node { return offer }, Added: func() cowmap.Map[fleet.Want] { defer w.lock()(); return w.added }}
	if name[0] != 'e' {
		o.Origin, offer.Channels = n, 1000
	}
	o.ReturnAfter, o.Requires = w.returnAfter, w.requires
	o.Database = func() string { return fmt.Sprint(n.moved.Load()) }
	if o.Origin != nil {
		o.OnAir = func(channel string) bool { return n.Runs(channel) && !n.silent.Load() }
	}
	n.Fleet = fleet.New(o)
	n.OfferInputs(n)
	n.viewers = n.Router().Viewers(web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		if n.slow.Load() && !backoff.Sleep(ctx, 2*time.Second) {
			return nil, context.Cause(ctx)
		}
		if strings.Contains(req.Path, "/skipped-by-"+name+"/") {
			return web.NewResponse(http.StatusOK, web.String("a pause"), progressive.SkipsField, "1"), nil
		}
		if _, of, ok := strings.Cut(req.Path, "/of-"); ok && of != name {
			return nil, web.Errorf(http.StatusNotFound, "not here")
		}
		return web.Text(http.StatusOK, name), nil
	}))
	n.take = n.Router().Streams(func(_ context.Context, _, _ string, stream io.Reader) error {
		for b := []byte{0}; ; {
			if _, err := stream.Read(b); err != nil {
				return nil
			}
			unlock := w.lock()
			n.received += string(b)
			unlock()
		}
	}, func(string) *fleet.Want { return &fleet.Want{Cost: 1} }, func(r, _ io.Reader) io.Reader { return r })
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { _ = n.Run(ctx) })
	n.kill = func() {
		cancel()
		running.Wait()
		defer w.lock()()
		if w.nodes[address] == n {
			delete(w.nodes, address)
		}
	}
	w.Cleanup(n.kill)
	unlock := w.lock()
	w.nodes[address] = n
	unlock()
	synctest.Wait()
	return n
}

func (w *world) dial(address string) web.Handler {
	return web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		unlock := w.lock()
		n := w.nodes[address]
		unlock()
		if n == nil {
			return nil, errors.New("connection refused")
		}
		if n.frozen.Load() {
			backoff.Sleep(ctx, time.Minute)
			return nil, errors.New("timeout")
		}
		resp, err := n.Handler().Serve(ctx, req)
		if ctx.Err() != nil {
			return nil, ctx.Err()
		} else if err != nil {
			return web.ErrorResponse(err), nil
		}
		return resp, nil
	})
}

// add adds channels by the API, and lets them be placed.
func (w *world) add(want fleet.Want, names ...string) {
	unlock := w.lock()
	for _, name := range names {
		w.added = w.added.With(map[string]*fleet.Want{name: &want})
	}
	for _, n := range w.nodes {
		n.Refresh()
	}
	unlock()
	settle()
}

// settle waits until a lease has expired and its channels have moved.
func settle() {
	time.Sleep(5 * time.Second)
	synctest.Wait()
}

// has checks what each origin publishes, as in "o1: a b; o2:".
func (w *world) has(want string) {
	w.Helper()
	var all []string
	for _, address := range slices.Sorted(maps.Keys(w.nodes)) {
		if n := w.nodes[address]; address[0] != 'e' {
			all = append(all, strings.Join(append([]string{address + ":"}, n.RunningChannels()...), " "))
		}
	}
	if got := strings.Join(all, "; "); got != want {
		w.Errorf("the origins have %q, want %q", got, want)
	}
}

func (n *node) warns(want string) {
	n.w.Helper()
	if got := strings.Join(n.Warnings().Texts(), "\n"); !strings.Contains(got, want) || want == "" && got != "" {
		n.w.Errorf("%s warns %q, want %q", n.name, got, want)
	}
}

// get returns the origin that serves a viewer of the node, or the status of the error.
func (n *node) get(path string) string {
	body, status, err := web.Fetch(n.w.Context(), n.viewers, &web.Request{Method: http.MethodGet, Path: path}, 1<<10)
	if err != nil && status == 0 {
		status = web.StatusOf(err)
	}
	if status != http.StatusOK {
		return fmt.Sprint(status)
	}
	return strings.TrimSpace(string(body))
}

var (
	usual = fleet.Node{Capacity: 100}
	small = fleet.Want{Cost: 10}
)

func TestChannelsAreSpreadByFreeCapacityAndStay(t *testing.T) {
	inWorld(t, func(w *world) {
		w.start("o1", usual)
		w.start("o2", fleet.Node{Capacity: 200})
		w.add(small, "a", "b", "c")
		w.has("o1: b; o2: a c")
		w.start("o3", usual)
		settle()
		w.add(small, "d")
		w.has("o1: b; o2: a c; o3: d")
	})
}

// A slow node takes fewer ladders, and as many copied channels. One that has not measured yet takes no ladder.
func TestALadderCostsWhatANodeHasMeasured(t *testing.T) {
	inWorld(t, func(w *world) {
		o1 := w.start("o1", fleet.Node{Capacity: 200, Slowness: 1.64})
		w.start("o2", fleet.Node{Capacity: 200, Measuring: true})
		w.add(fleet.Want{Cost: 50, Ladder: true}, "a", "b", "c")
		w.has("o1: a b; o2:")
		if got := o1.Placement("a").Cost; got != 82 {
			t.Errorf("a ladder costs %v", got)
		}
		if got := o1.Placement("c").Problem; !strings.Contains(got, "has 36.0 left (fleet.capacity), and the channel costs 82.0") {
			t.Error(got)
		}
		w.add(fleet.Want{Cost: 180}, "d")
		w.add(fleet.Want{Cost: 30}, "e")
		w.has("o1: a b e; o2: d")
	})
}

// The origin that dies is also the one that places.
func TestADeadOriginsChannelsContinueFromItsCheckpoints(t *testing.T) {
	inWorld(t, func(w *world) {
		o1, o2 := w.start("o1", usual), w.start("o2", usual)
		w.add(small, "a", "b")
		o1.kill()
		time.Sleep(3 * time.Second)
		w.has("o2: b")
		began := time.Now()
		if got := o2.get("/live/a/index.m3u8"); got != "o2" || time.Since(began) > 1600*time.Millisecond {
			t.Errorf("a viewer gets %s after %v", got, time.Since(began))
		}
		w.has("o2: a b")
		if got := fmt.Sprint(maps.Collect(o2.Directory().Channels.All()), o2.inherited["a"]); got != "map[a:{2 [o2] [o1]} b:{1 [o2] []}]o1, on air: true" {
			t.Error(got)
		}
		w.start("o1", usual, "a")
		w.has("o1:; o2: a b")
	})
}

// An origin of a pair may copy a channel from its peer after the fleet has moved that away.
func TestAChannelThatStartsAwayFromItsPlaceIsYielded(t *testing.T) {
	inWorld(t, func(w *world) {
		w.start("o1", usual)
		o2 := w.start("o2", usual)
		w.add(small, "a")
		w.has("o1: a; o2:")
		unlock := w.lock()
		o2.onAir["a"] = 1
		unlock()
		settle()
		w.has("o1: a; o2:")
	})
}

// Its origin dies before the next sweep, and the successor still continues from its checkpoint.
func TestANewChannelCostsOnlyItsOwnCheckpoint(t *testing.T) {
	inWorld(t, func(w *world) {
		o1 := w.start("o1", usual)
		var others []string
		for i := range 200 {
			others = append(others, fmt.Sprint("other-", i))
		}
		w.add(fleet.Want{Cost: 0.1}, others...)
		time.Sleep(1100 * time.Millisecond) // just after a sweep
		before := o1.noted.Load()
		unlock := w.lock()
		w.added = w.added.With(map[string]*fleet.Want{"new": &small})
		unlock()
		o1.Refresh()
		time.Sleep(500 * time.Millisecond)
		if n := o1.noted.Load() - before; n > 200 {
			t.Errorf("the origin has written and read %d bytes of notes for one channel", n)
		}
		o1.kill()
		o2 := w.start("o2", usual)
		settle()
		if got := o2.inherited["new"]; got != "o1, on air: true" {
			t.Errorf("the successor continues from %q", got)
		}
	})
}

// Thousands of channels on demand that nobody watches do not keep the database busy, and none loses its checkpoint.
func TestASweepOfManyChannelsStoresOnlyTheCheckpointsThatHaveChanged(t *testing.T) {
	inWorld(t, func(w *world) {
		o1 := w.start("o1", usual)
		var names []string
		for i := range 600 {
			names = append(names, fmt.Sprint("c", i))
		}
		w.add(fleet.Want{Cost: 0.01}, names...)
		time.Sleep(2 * time.Minute) // longer than a lease of checkpoints lasts
		// A sweep stores all at most once in 15 s, so wait for that.
		for last := o1.noted.Load(); o1.noted.Load()-last < 600*50; time.Sleep(500 * time.Millisecond) {
			last = o1.noted.Load()
		}
		before := o1.noted.Load()
		o1.Yield("c7") // which changes its checkpoint
		time.Sleep(5 * time.Second)
		if n := o1.noted.Load() - before; n > 1000 {
			t.Errorf("the origin has written and read %d bytes of notes for one channel", n)
		}
		o1.kill()
		o2 := w.start("o2", usual)
		settle()
		if changed, same := o2.inherited["c7"], o2.inherited["c8"]; changed != "o1, on air: false" || same != "o1, on air: true" {
			t.Errorf("the successor continues from %q and %q", changed, same)
		}
	})
}

// The origin that places sees the death 400 ms before the successor reads the leases again.
func TestASuccessorDoesNotWaitForADeadOriginsFinalCheckpoint(t *testing.T) {
	inWorld(t, func(w *world) {
		w.start("o1", fleet.Node{})
		o2 := w.start("o2", fleet.Node{Capacity: 200})
		time.Sleep(400 * time.Millisecond)
		w.start("o3", usual)
		w.add(small, "a")
		w.has("o1:; o2: a; o3:")
		o2.kill() // 400 ms after its last renewal
		time.Sleep(3650 * time.Millisecond)
		w.has("o1:; o3: a")
	})
}

// Only the node that takes the change has called Refresh yet. The others must not take the channel for a removed one.
func TestANodeReadsAPlacementTogetherWithItsDefinition(t *testing.T) {
	inWorld(t, func(w *world) {
		o1, o2 := w.start("o1", fleet.Node{}), w.start("o2", fleet.Node{})
		w.start("e1", usual)
		settle()
		unlock := w.lock()
		w.added = w.added.With(map[string]*fleet.Want{"a": &small})
		unlock()
		o2.Refresh()
		if err := o2.Place(w.Context(), "a", nil); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		if got, want := *o1.Placement("a"), (api.Placement{Origin: "o1", Encoder: "e1", Generation: 1, Cost: 10}); got != want {
			t.Errorf("the other origin has %+v, want %+v", got, want)
		}
	})
}

func TestAnOriginThatStopsHandsOverItsFinalCheckpoints(t *testing.T) {
	inWorld(t, func(w *world) {
		o1, o2 := w.start("o1", usual), w.start("o2", usual)
		w.add(small, "a", "b")
		o2.Leave(w.Context())
		time.Sleep(100 * time.Millisecond)
		w.has("o1: a b; o2:")
		if o1.inherited["b"] != "o2, on air: false" {
			t.Errorf("b continues from %q", o1.inherited["b"])
		}
		o1.Leave(w.Context()) // with no other node group, its channels wait for its restart
		o1.kill()
		o2.kill()
		settle()
		o1 = w.start("o1", usual)
		if o1.onAir["a"] != 1 || o1.inherited["a"] != "o1, on air: true" {
			t.Errorf("a has generation %d, from %q", o1.onAir["a"], o1.inherited["a"])
		}
	})
}

func TestAnHourWithoutTheDatabaseMovesNothing(t *testing.T) {
	inWorld(t, func(w *world) {
		o1, o2 := w.start("o1", usual), w.start("o2", usual)
		w.add(small, "a", "b")
		w.down.Store(true)
		time.Sleep(time.Hour)
		o2.kill()
		o2 = w.start("o2", usual)
		w.has("o1: a; o2: b")
		if got := o1.get("/live/b/index.m3u8"); got != "o2" {
			t.Errorf("b is served by %s", got)
		}
		if o2.NodeGroups()["o1"] != "o1" || o2.Placement("a").Problem != "" {
			t.Errorf("the origin that has restarted knows of %v and %+v", o2.NodeGroups(), o2.Placement("a"))
		}
		for _, err := range []error{o1.Writable(), o1.Drain(w.Context(), "o2", true), o1.Place(w.Context(), "new", &fleet.Want{})} {
			if web.StatusOf(err) != http.StatusServiceUnavailable || !strings.Contains(err.Error(), "database") {
				t.Errorf("a change gives %v", err)
			}
		}
		o2.cut.Store(true) // it reconnects later than o1, which finds its lease expired
		w.down.Store(false)
		time.Sleep(3 * time.Second)
		o2.cut.Store(false)
		settle()
		w.has("o1: a; o2: b")
		o1.warns("")
	})
}

// All leases have expired when the database returns. An operator's command must still reach the channel's origin.
func TestTheFirstNodeBackAtTheDatabaseTakesNoOtherForDead(t *testing.T) {
	for _, restarts := range []bool{false, true} {
		inWorld(t, func(w *world) {
			o1, o2 := w.start("o1", usual), w.start("o2", usual)
			w.add(small, "a", "b")
			w.down.Store(true)
			time.Sleep(time.Minute)
			if restarts {
				o1.kill()
				o1 = w.start("o1", usual)
			}
			o2.cut.Store(true)
			w.down.Store(false)
			time.Sleep(2 * time.Second)
			resp, err := o1.Router().Call(w.Context(), "b", false, &web.Request{Method: http.MethodDelete, Path: "/b"})
			if resp == nil && err == nil {
				t.Errorf("restarted %v: o1 serves a command about o2's channel itself", restarts)
			}
			o2.kill()
			settle()
			w.has("o1: a b")
		})
	}
}

func TestAnOriginThatLostTheDatabaseYieldsWhenItIsBack(t *testing.T) {
	inWorld(t, func(w *world) {
		o1, o2 := w.start("o1", usual), w.start("o2", usual)
		w.add(small, "a", "b")
		o1.cut.Store(true)
		o2.frozen.Store(true) // for o1
		settle()
		w.has("o1: a; o2: a b")
		if o1.Directory().Channels.Get("a").Generation >= o2.Directory().Channels.Get("a").Generation {
			t.Error("the successor's generation is not higher")
		}
		o1.cut.Store(false)
		settle()
		w.has("o1:; o2: a b")
	})
}

// The other nodes follow into the new database a moment later, and no viewer notices.
func TestTheFirstNodeInANewDatabaseTakesNoChannels(t *testing.T) {
	inWorld(t, func(w *world) {
		o1 := w.start("o1", usual)
		w.start("o2", usual)
		w.add(fleet.Want{Cost: 10}, "a", "b")
		settle()
		w.has("o1: a; o2: b")
		o1.moved.Store(true)
		time.Sleep(2 * time.Second)
		synctest.Wait()
		w.has("o1: a; o2: b")
	})
}

func TestAChannelThatFitsNowhereWaitsAndHarmsNone(t *testing.T) {
	inWorld(t, func(w *world) {
		o1, o2 := w.start("o1", usual), w.start("o2", fleet.Node{})
		w.add(fleet.Want{Cost: 60}, "a", "b")
		w.add(fleet.Want{Cost: 1, Needs: []string{"gpu"}}, "c")
		w.add(fleet.Want{Cost: 1, Pair: true, Local: true}, "d")
		w.has("o1: a; o2:")
		o2.warns("channel b: it fits nowhere: o1 has 40.0 left (fleet.capacity), and the channel costs 60.0; o2 does not encode")
		o2.warns("channel c: it fits nowhere: o1 lacks the label gpu (fleet.labels)")
		o2.warns("channel d: it fits nowhere: o1 is no pair")
		if got := o2.get("/live/b/index.m3u8"); got != "503" {
			t.Errorf("a viewer of b gets %s", got)
		}
		w.add(fleet.Want{Cost: 150}, "a")
		o1.warns("channel a: it fits nowhere")
		w.has("o1: a; o2:")
		w.add(fleet.Want{Cost: 60}, "a")
		e1 := w.start("e1", fleet.Node{Capacity: 100, Labels: []string{"gpu"}})
		w.start("p1", fleet.Node{Capacity: 10, Pair: "p"})
		w.start("p2", fleet.Node{Capacity: 10, Pair: "p"})
		settle()
		w.has("o1: a c; o2: b; p1: d; p2: d")
		o1.warns("")
		if !e1.Encodes("b") || !e1.Encodes("c") || o1.Encodes("c") {
			t.Error("e1 does not encode b and c alone")
		}
		w.nodes["p1"].kill()
		settle()
		w.has("o1: a c; o2: b; p2: d")
		o1.warns("")
	})
}

func TestChannelsOfConfigFilesStayAmongTheirNodes(t *testing.T) {
	inWorld(t, func(w *world) {
		with := func(digest string) fleet.Node {
			return fleet.Node{Capacity: 100, File: map[string]fleet.Want{"a": {Cost: 1, Digest: digest}}}
		}
		o1, o3 := w.start("o1", usual), w.start("o3", with("same"))
		w.start("o4", with("same"))
		settle()
		o1.warns("")
		w.start("o2", with("other"))
		settle()
		w.has("o1:; o2:; o3: a; o4:")
		o1.warns("channel a: the config files of o3 and o2 both define it, and differ: that of o3 counts")
		o3.kill()
		settle()
		w.has("o1:; o2:; o4: a")
	})
}

func TestANodeWhoseNameIsTakenRunsNothing(t *testing.T) {
	inWorld(t, func(w *world) {
		w.start("o1", usual)
		w.add(small, "a")
		twin := w.start("o1@elsewhere", usual, "a")
		settle()
		w.has("o1: a; o1@elsewhere:")
		twin.warns("the one on o1 has its name (fleet.name)")
		if got := twin.get("/live/a/index.m3u8"); got != "o1" || twin.Directory().Self != "" {
			t.Errorf("its viewers are served by %s, and it calls itself %q", got, twin.Directory().Self)
		}
	})
}

func TestAnOriginThatJoinsKeepsTheChannelsOnItsDisk(t *testing.T) {
	inWorld(t, func(w *world) {
		w.start("o1", fleet.Node{Capacity: 1000})
		w.start("o2", usual, "a", "pushed")
		w.add(small, "a")
		w.has("o1:; o2: a pushed")
	})
}

func TestViewersGetMediaFromTheFormerOriginToo(t *testing.T) {
	inWorld(t, func(w *world) {
		o1, _, o3 := w.start("o1", usual), w.start("o2", usual), w.start("o3", usual)
		w.add(small, "a")
		if err := o3.Drain(w.Context(), "o1", true); err != nil {
			t.Fatal(err)
		}
		settle()
		for _, n := range []*node{o1, o3} {
			for path, want := range map[string]string{"a/index.m3u8": "o2", "a/of-o1": "o1", "a/of-o2": "o2", "a/of-o3": "404", "unknown/index.m3u8": n.name} {
				if got := n.get("/live/" + path); got != want {
					t.Errorf("%s at %s: %s, want %s", path, n.name, got, want)
				}
			}
		}
	})
}

func TestAnOriginWithoutTheDatabaseHearsOfMoves(t *testing.T) {
	inWorld(t, func(w *world) {
		o1, _ := w.start("o1", usual), w.start("o2", usual)
		w.add(small, "a", "b")
		o1.cut.Store(true)
		time.Sleep(time.Second)
		settle()
		w.has("o1:; o2: a b")
		if o1.get("/live/a/index.m3u8") != "o2" || o1.Encodes("a") {
			t.Error("o1 does not leave a to o2")
		}
	})
}

func TestOriginsThatStopTogetherKeepTheirChannels(t *testing.T) {
	inWorld(t, func(w *world) {
		o1, o2 := w.start("o1", usual), w.start("o2", usual)
		w.add(small, "a", "b")
		go o1.Leave(w.Context())
		time.Sleep(50 * time.Millisecond)
		o2.Leave(w.Context())
		o1.kill()
		o2.kill()
		w.start("o1@new", usual).warns("") // their names are free at once
		w.start("o2@new", usual)
		w.has("o1@new: a; o2@new: b")
	})
}

func TestARequestThatIsUnderWaySurvivesADrain(t *testing.T) {
	for drained, path := range map[string]string{"e1": "/live/a/index.m3u8", "o1": "/live/a/of-o1"} {
		inWorld(t, func(w *world) {
			o1, o2 := w.start("o1", fleet.Node{}), w.start("o2", fleet.Node{})
			w.start("e1", usual)
			w.start("e2", usual)
			w.add(small, "a")
			o1.slow.Store(true)
			time.AfterFunc(time.Second, func() { _ = o2.Drain(w.Context(), drained, true) })
			if got, p := o2.get(path), o2.Placement("a"); got != "o1" || p.Origin == drained || p.Encoder == drained {
				t.Errorf("%s is drained to %+v, and a viewer gets %s", drained, p, got)
			}
		})
	}
}

func TestAViewerWaitsForAFrozenOriginOnlyUntilItsLeaseExpires(t *testing.T) {
	f := func(pair, path string) {
		inWorld(t, func(w *world) {
			offer := fleet.Node{Capacity: 100, Pair: pair}
			o1, _, o3 := w.start("o1", offer), w.start("o2", offer), w.start("o3", fleet.Node{})
			w.add(small, "a")
			o1.frozen.Store(true)
			o1.cut.Store(true)
			began := time.Now()
			if got := o3.get(path); got != "o2" || time.Since(began) > 5*time.Second {
				t.Errorf("pair %q: a viewer of %s gets %s after %v", pair, path, got, time.Since(began))
			}
		})
	}
	f("", "/live/a/index.m3u8")
	f("p", "/live/a/index.m3u8")
	f("", "/live/a/v/slot-1-2-3.m4s")
}

func TestARemovedChannelDoesNotComeBackWithAMove(t *testing.T) {
	inWorld(t, func(w *world) {
		o1 := w.start("o1", usual)
		w.add(small, "added")
		if err := o1.Place(w.Context(), "pushed", &fleet.Want{}); err != nil {
			t.Fatal(err)
		}
		o2 := w.start("o2", usual)
		unlock := w.lock()
		o1.removed = "pushed"
		w.added = w.added.With(map[string]*fleet.Want{"added": nil})
		unlock()
		w.add(small)
		o1.Leave(w.Context())
		o1.kill()
		settle()
		w.has("o2:")
		if len(o2.Channels()) != 0 {
			t.Errorf("the fleet still has %v", o2.Channels())
		}
	})
}

// A node's copy has a placement that a restored database has lost, and the database has another by now.
func TestAConflictOfPlacementsIsSettledByAHigherGeneration(t *testing.T) {
	inWorld(t, func(w *world) {
		o1, _ := w.start("o1", usual), w.start("o2", usual)
		w.add(small, "a")
		lost := records.Record{Kind: "placement", Key: "a", Value: []byte(`{"origin":"o2","encoder":"o2","generation":7}`), Version: 5, By: "x", Seen: map[string]int64{"x": 5}}
		if err := w.db.Merge(w.Context(), false, lost); err != nil {
			t.Fatal(err)
		}
		settle()
		if left, err := records.Conflicts(w.Context(), w.db); err != nil || len(left) > 0 || o1.onAir["a"] != 8 {
			t.Errorf("a has generation %d, and the conflicts are %v (%v)", o1.onAir["a"], left, err)
		}
	})
}

func TestAPublishersLimitOfChannelsHoldsForTheWholeFleet(t *testing.T) {
	inWorld(t, func(w *world) {
		receivers := []*node{w.start("o1", usual), w.start("o2", usual)}
		for i, channel := range []string{"a", "b", "c", "a"} {
			h := receivers[i%2].Router().Publishers(receivers[i%2].viewers, func(req *web.Request) error {
				to := ingest.Target{Channel: channel, Publisher: "studio"}
				to.Limits.Channels = 2
				req.Admitted = to
				return nil
			}, func(string) *fleet.Want { return &fleet.Want{} })
			_, err := h.Serve(w.Context(), &web.Request{Method: http.MethodPut, Path: "/ingest/" + channel + "/index.m3u8"})
			settle()
			if (err != nil) != (channel == "c") {
				t.Errorf("channel %s: %v", channel, err)
			}
		}
		w.has("o1: a; o2: b")
	})
}

// slowStream gives a byte every second.
type slowStream struct{ io.Reader }

func (s slowStream) Read(p []byte) (int, error) {
	time.Sleep(time.Second)
	return s.Reader.Read(p[:1])
}

func TestAPublishersStreamFollowsItsChannelWhichIsReleasedWhenIdle(t *testing.T) {
	inWorld(t, func(w *world) {
		o1, o2 := w.start("o1", usual), w.start("o2", usual)
		ended := make(chan error)
		go func() { ended <- o2.take(w.Context(), "a", "studio", slowStream{strings.NewReader("0123456789")}) }()
		time.Sleep(3500 * time.Millisecond)
		if err := o1.Drain(w.Context(), "o2", true); err != nil {
			t.Fatal(err)
		}
		// The 3 reaches o2 when that has lost the channel, and it may be a key frame.
		if err := <-ended; err != nil || o2.received != "0123" || o1.received != "3456789" {
			t.Errorf("the origins received %q and %q (%v)", o2.received, o1.received, err)
		}
		time.Sleep(time.Hour)
		w.has("o1: a; o2:")
		unlock := w.lock()
		o1.idle = true
		unlock()
		time.Sleep(2 * time.Minute)
		w.has("o1:; o2:")
		if len(o2.Channels()) != 0 {
			t.Errorf("the fleet still has %v", o2.Channels())
		}
		if err := o2.Place(w.Context(), "a", &fleet.Want{}); err != nil || o2.Placement("a").Generation != 3 {
			t.Errorf("the name is placed again at %+v (%v)", o2.Placement("a"), err)
		}
	})
}

// After each fault, each channel is on exactly one origin and one encoder with room, and its generation has not fallen.
func TestEachChannelHasOnePlaceWhateverHappens(t *testing.T) {
	for seed := range uint64(4) {
		inWorld(t, func(w *world) {
			random, names, channels := rand.New(rand.NewPCG(seed, 0)), []string{"e1", "o1", "o2", "o3"}, strings.Split("abcdefghijklmnopqrst", "")
			for _, name := range names {
				w.start(name, usual)
			}
			w.add(small, channels...)
			generations := map[string]uint64{}
			for range 20 {
				name, pause := names[random.IntN(len(names))], time.Duration(random.IntN(8000))*time.Millisecond
				switch n := w.nodes[name]; random.IntN(4) {
				case 0:
					n.Leave(w.Context())
					fallthrough
				case 1:
					n.kill()
					time.Sleep(pause)
					w.start(name, usual, n.RunningChannels()...)
				case 2:
					n.cut.Store(true)
					time.Sleep(pause)
					n.cut.Store(false)
				case 3:
					w.down.Store(true)
					time.Sleep(pause)
					w.down.Store(false)
				}
				settle()
				load := map[string]float64{}
				for _, channel := range channels {
					origins, encoders := 0, 0
					for _, n := range w.nodes {
						if g := n.onAir[channel]; g != 0 && g >= generations[channel] {
							origins, generations[channel] = origins+1, g
						} else if g != 0 {
							t.Fatalf("seed %d: channel %s has generation %d after %d", seed, channel, g, generations[channel])
						}
						if n.Encodes(channel) {
							encoders, load[n.name] = encoders+1, load[n.name]+small.Cost
						}
					}
					if origins != 1 || encoders != 1 {
						t.Fatalf("seed %d: channel %s has %d origins and %d encoders", seed, channel, origins, encoders)
					}
				}
				if slices.Max(slices.Collect(maps.Values(load))) > usual.Capacity {
					t.Fatalf("seed %d: the load is %v", seed, load)
				}
			}
		})
	}
}

// Most channels of a partner's list are never watched. They cost an origin nothing, and do not delay a failover.
func TestChannelsOnDemandCostNothingUntilTheyStart(t *testing.T) {
	inWorld(t, func(w *world) {
		o1 := w.start("o1", usual)
		w.add(small, "on-demand-1", "on-demand-2", "open")
		o2 := w.start("o2", usual)
		w.has("o1: open; o2:")
		unlock := w.lock()
		o1.onAir["on-demand-2"] = 1 // a viewer opens it
		unlock()
		settle()
		before := o1.deferrals.Load()
		time.Sleep(20 * time.Second)
		if n := o1.deferrals.Load() - before; n < 2*9 || n > 2*11 { // a sweep may fall on either end
			w.Errorf("about ten sweeps have visited %d channels, want the two that run", n)
		}

		o1.kill()
		settle()
		w.has("o2: on-demand-2 open")
		if got := o2.inherited["on-demand-2"]; got != "o1, on air: true" || o2.Generation("on-demand-1") != 2 {
			w.Errorf("the watched one has inherited %q, and the other has generation %d", got, o2.Generation("on-demand-1"))
		}
	})
}

// Without the final checkpoint, the first viewer would lose the former window, and an operator's end would be forgotten.
func TestAChannelOnDemandThatHasJustStartedMovesWithItsFinalCheckpoint(t *testing.T) {
	inWorld(t, func(w *world) {
		o1 := w.start("o1", usual)
		w.add(small, "on-demand")
		o2 := w.start("o2", usual)
		settle()
		unlock := w.lock()
		o1.onAir["on-demand"] = 1
		unlock()
		o1.starts <- "on-demand"
		synctest.Wait()
		o1.cut.Store(true) // so it learns of the move after the next origin
		time.AfterFunc(50*time.Millisecond, func() { o1.cut.Store(false) })
		if _, err := o2.Move(w.Context(), "on-demand", "o2", true); err != nil {
			w.Fatal(err)
		}
		settle()
		w.has("o1:; o2: on-demand")
		if got := o2.inherited["on-demand"]; got != "o1, on air: false" {
			w.Errorf("it has inherited %q", got)
		}
	})
}

// An encoder that is being stopped may still start a channel at the origin that it has left.
func TestAChannelOnDemandThatStartsAfterItsMoveIsYielded(t *testing.T) {
	inWorld(t, func(w *world) {
		o1 := w.start("o1", usual)
		w.add(small, "on-demand")
		w.start("o2", usual)
		settle()
		if _, err := o1.Move(w.Context(), "on-demand", "o2", true); err != nil {
			w.Fatal(err)
		}
		unlock := w.lock()
		o1.onAir["on-demand"] = 1
		unlock()
		settle()
		w.has("o1:; o2:")
	})
}

// The lease of a dead origin keeps its checkpoints. Numbers that follow from those may be below the ones that viewers have.
func TestAChannelOnDemandDoesNotContinueFromAnOutdatedCheckpoint(t *testing.T) {
	inWorld(t, func(w *world) {
		o1 := w.start("o1", usual)
		w.add(small, "on-demand")
		o2 := w.start("o2", usual)
		unlock := w.lock()
		o1.onAir["on-demand"] = 1
		unlock()
		settle()
		o1.kill()
		settle()
		w.has("o2: on-demand")
		o2.Yield("on-demand") // as its origin deletes it when it is unused
		time.Sleep(time.Hour)
		w.start("o3", usual)
		o2.kill()
		settle()
		w.has("o3:")
	})
}

func TestChannelsThatRunMoveBeforeHundredsThatRest(t *testing.T) {
	f := func(within time.Duration, stop func(*node)) {
		inWorld(t, func(w *world) {
			o2 := w.start("o2", usual)
			names := make([]string, 300)
			for i := range names {
				names[i] = fmt.Sprint("on-demand-", i)
			}
			w.add(fleet.Want{Local: true}, names...)
			w.add(small, "open")
			o1 := w.start("o1", usual)
			unlock := w.lock()
			o2.onAir["on-demand-99"] = 1
			unlock()
			settle()
			w.perChange.Store(int64(10 * time.Millisecond))
			go stop(o2)
			time.Sleep(within)
			if got := fmt.Sprint(o1.RunningChannels()); got != "[on-demand-99 open]" {
				w.Errorf("after %v the next origin runs %s", within, got)
			}
			settle()
			if n := o1.Published(); n != 301 {
				w.Errorf("it has %d channels in the end", n)
			}
		})
	}
	f(5*time.Second, func(n *node) { n.kill() })
	f(2*time.Second, func(n *node) { n.Leave(n.w.Context()) })
}

func TestTheRosterIsBuiltOnceForEachChange(t *testing.T) {
	inWorld(t, func(w *world) {
		o1 := w.start("o1", usual)
		w.add(small, "b")
		if first := o1.Roster(); &first[0] != &o1.Roster()[0] {
			w.Error("it was built again")
		}
		w.add(fleet.Want{}, "pushed")
		w.add(fleet.Want{Cost: 1000}, "a-large-one")
		if got := fmt.Sprint(o1.Roster()); got != "[{a-large-one } {b o1} {pushed }]" {
			w.Error(got)
		}
	})
}
