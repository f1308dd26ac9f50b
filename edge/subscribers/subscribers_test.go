package subscribers

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"reflect"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/edge/internal/request"
	"weir/internal/protocol/lineup"
	"weir/internal/protocol/subscriber"
	"weir/internal/transport/web"
)

const secret = "the secret of this test"

var (
	keys = subscriber.NewKeys(secret)
	home = netip.MustParseAddr("192.0.2.1")
)

func set(name, password string, packages ...string) subscriber.Change {
	return subscriber.Change{Op: subscriber.SetSubscriber, Subscriber: subscriber.Subscriber{Name: name, Hash: keys.Hash(name, password), Packages: packages}}
}

func pack(p subscriber.Package) subscriber.Change {
	return subscriber.Change{Op: subscriber.SetPackage, Package: p}
}

// An origin has a list of changes, and the cursor is their number.
type origin struct {
	mu      sync.Mutex
	changes []subscriber.Change
	epoch   string // of its cursors
	changed chan struct{}
	resets  int

	down, frozen atomic.Bool
}

func newOrigin(changes ...subscriber.Change) *origin {
	return &origin{changes: changes, changed: make(chan struct{})}
}

func (o *origin) add(changes ...subscriber.Change) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.changes = append(o.changes, changes...)
	close(o.changed)
	o.changed = make(chan struct{})
}

func (o *origin) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	cursor := req.Header.Get(subscriber.CursorField)
	o.mu.Lock()
	current, changed := cursor == o.epoch+strconv.Itoa(len(o.changes)), o.changed
	o.mu.Unlock()
	if current && !o.down.Load() {
		select {
		case <-changed:
		case <-time.After(subscriber.MaxWait):
		case <-ctx.Done():
		}
	}
	if o.frozen.Load() {
		<-ctx.Done()
	}
	if o.down.Load() || ctx.Err() != nil {
		return nil, errors.New("connection refused")
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	var body []byte
	number, ours := strings.CutPrefix(cursor, o.epoch)
	from, err := strconv.Atoi(number)
	if !ours || err != nil || from > len(o.changes) {
		from, body = 0, (&subscriber.Change{Op: subscriber.Reset}).Append(nil)
		o.resets++
	}
	for _, c := range o.changes[from:] {
		body = c.Append(body)
	}
	body = (&subscriber.Change{Op: subscriber.Commit, Cursor: o.epoch + strconv.Itoa(len(o.changes))}).Append(body)
	return web.NewResponse(http.StatusOK, web.Bytes(body), "Content-Type", subscriber.FeedType), nil
}

// start runs a copy in a bubble, until it has nothing to do.
func start(t *testing.T, o Options, origins ...*origin) (c *Copy, stop func()) {
	var list []request.Origin
	for i, h := range origins {
		list = append(list, request.Origin{Name: fmt.Sprint("origin", i+1), Handler: h})
	}
	o.Secret, o.Origins = secret, func() []request.Origin { return list }
	c = New(o)
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { _ = c.Run(ctx) })
	stop = func() { cancel(); running.Wait() }
	t.Cleanup(stop)
	synctest.Wait()
	return c, stop
}

func logsIn(t *testing.T, c *Copy, name, password string, want error) *Account {
	t.Helper()
	synctest.Wait()
	a, err := c.Login(name, password, home, "tv", time.Now())
	if err == nil {
		err = a.Active(time.Now())
	}
	if !errors.Is(err, want) {
		t.Fatalf("%s logs in: %v, want %v", name, err, want)
	}
	return a
}

func TestChangesHoldAtOnceAndTheLinkStays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOrigin(pack(subscriber.Package{Name: "basic", Channels: []string{"news"}}), set("Ann", "pw", "basic"))
		c, _ := start(t, Options{}, o)
		ann := logsIn(t, c, "aNN", "pw", nil)
		logsIn(t, c, "ann", "PW", ErrUnknown)
		if !ann.Opens("/live/news/hd/1.m4s") || ann.Opens("/live/news2/index.m3u8") || ann.Opens("/vod/news/index.m3u8") {
			t.Error("the package opens other paths than its channel")
		}

		o.add(pack(subscriber.Package{Name: "basic", Videos: []string{"sintel"}}))
		if now := logsIn(t, c, "ann", "pw", nil); now.Opens("/live/news/index.m3u8") || !now.Opens("/vod/sintel/index.m3u8") || now.Reach() == ann.Reach() {
			t.Error("the package's change does not hold")
		}
		changed := set("Ann", "pw", "basic")
		changed.Subscriber.Suspended = true
		o.add(changed)
		logsIn(t, c, "ann", "pw", ErrSuspended)
		changed.Subscriber.Suspended, changed.Subscriber.Expires = false, time.Now().Unix()+1
		o.add(changed)
		if logsIn(t, c, "ann", "pw", nil).Code != ann.Code {
			t.Error("the link has changed")
		}
		time.Sleep(time.Second)
		logsIn(t, c, "ann", "pw", ErrExpired)

		o.add(set("Ann", "new"))
		logsIn(t, c, "ann", "new", nil)
		if _, err := c.Link(ann.Code, home, time.Now()); !errors.Is(err, ErrUnknown) {
			t.Errorf("the link of the former password: %v", err)
		}
		o.add(subscriber.Change{Op: subscriber.RemoveSubscriber, Name: "ann"})
		logsIn(t, c, "ann", "new", ErrUnknown)
	})
}

func TestGroupsAndSeriesFollowTheLineup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var current *lineup.Lineup
		with := func(group string) {
			var err error
			if current, err = lineup.Parse([]byte(`{"groups":[{"name":"Éire"},{"name":"Sport"}],"series":[{"name":"Tears"}],
				"channels":[{"dir":"/live/news/","id":1,"groups":["`+group+`"]}],
				"videos":[{"dir":"/vod/e1/","id":2,"series":"Tears"},{"dir":"/vod/sintel/","id":3}]}`), nil); err != nil {
				t.Fatal(err)
			}
		}
		c, _ := start(t, Options{Lineup: func() *lineup.Lineup { return current }},
			newOrigin(pack(subscriber.Package{Name: "p", Groups: []string{"ÉIRE"}, Series: []string{"tears"}}), set("ann", "pw", "gone", "p")))
		ann := logsIn(t, c, "ann", "pw", nil)
		if ann.Opens("/live/news/index.m3u8") {
			t.Error("a group opens a channel without a lineup")
		}
		with("Éire")
		if !ann.Opens("/vod/e1/index.m3u8") || ann.Opens("/vod/sintel/index.m3u8") || !ann.Opens("/live/news/index.m3u8") {
			t.Error("the group and the series open other titles")
		}
		with("Sport")
		if ann.Opens("/live/news/index.m3u8") {
			t.Error("a channel that has left the group stays open")
		}
	})
}

func TestARestartNeedsNoOrigin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		opts := Options{File: filepath.Join(t.TempDir(), "state", "subscribers.gz")}
		o := newOrigin(set("ann", "pw"), set("bob", "pw"))
		o.down.Store(true)
		c, stop := start(t, opts, o)
		logsIn(t, c, "ann", "pw", ErrLoading)
		o.down.Store(false)
		time.Sleep(time.Second)
		logsIn(t, c, "ann", "pw", nil)
		o.add(subscriber.Change{Op: subscriber.RemoveSubscriber, Name: "bob"}, set("cat", "pw"))
		synctest.Wait()
		stop()

		o.down.Store(true)
		c, stop = start(t, opts, o)
		logsIn(t, c, "cat", "pw", nil)
		logsIn(t, c, "bob", "pw", ErrUnknown)
		time.Sleep(3 * time.Second)
		if w := c.Warnings().Texts(); len(w) != 1 || !strings.Contains(w[0], "origin1: connection refused") {
			t.Errorf("warnings without an origin: %q", w)
		}
		o.down.Store(false)
		time.Sleep(3 * time.Second)
		if len(c.Warnings()) > 0 || o.resets != 1 {
			t.Errorf("with the origin back: %d resets, warnings %q", o.resets, c.Warnings())
		}
		o.add(set("dan", "pw")) // it is appended to the file
		synctest.Wait()
		stop()

		text, _ := os.ReadFile(opts.File)
		if err := os.WriteFile(opts.File, text[:len(text)-5], 0o600); err != nil { // as a power cut leaves it
			t.Fatal(err)
		}
		o.down.Store(true)
		c, _ = start(t, opts, o)
		logsIn(t, c, "ann", "pw", nil)
		o.down.Store(false)
		time.Sleep(time.Second)
		logsIn(t, c, "cat", "pw", nil)
		if o.resets != 2 {
			t.Errorf("%d resets: a damaged file's cursor was trusted", o.resets)
		}
	})
}

func TestADiskThatFailsHoldsUpNoChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := filepath.Join(t.TempDir(), "state")
		if err := os.WriteFile(dir, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		o, opts := newOrigin(set("ann", "pw")), Options{File: filepath.Join(dir, "subscribers.gz")}
		c, stop := start(t, opts, o)
		o.add(set("bob", "pw"))
		logsIn(t, c, "bob", "pw", nil)
		if len(c.Warnings()) != 1 {
			t.Errorf("warnings: %q", c.Warnings())
		}
		_ = os.Remove(dir)
		time.Sleep(2 * retrySave)
		stop()
		o.down.Store(true)
		c, _ = start(t, opts, o)
		logsIn(t, c, "bob", "pw", nil)
	})
}

func TestARestoredStoreReplacesTheCopy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOrigin(pack(subscriber.Package{Name: "all", All: true}), set("ann", "pw", "all"), set("bob", "pw"))
		c, _ := start(t, Options{}, o)
		logsIn(t, c, "bob", "pw", nil)
		o.mu.Lock()
		o.epoch, o.changes = "restored", o.changes[1:2]
		o.mu.Unlock()
		o.add()
		logsIn(t, c, "bob", "pw", ErrUnknown)
		if logsIn(t, c, "ann", "pw", nil).Opens("/live/news/index.m3u8") || c.Len() != 1 {
			t.Error("what the backup lacks is still there")
		}
	})
}

func TestAnOriginThatHangsOrLagsDelaysNoChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		one, two := newOrigin(set("ann", "pw"), set("bob", "pw")), newOrigin(set("ann", "pw"))
		c, _ := start(t, Options{}, one, two)
		time.Sleep(10 * time.Second)
		logsIn(t, c, "bob", "pw", nil)
		if two.resets != 1 {
			t.Errorf("the origin that lags started %d resets", two.resets)
		}
		two.add(set("bob", "pw"))
		time.Sleep(15 * time.Second)
		one.frozen.Store(true)
		two.add(set("cat", "pw"))
		logsIn(t, c, "cat", "pw", nil)
	})
}

func TestTheTableAgreesWithAMap(t *testing.T) {
	c, want := New(Options{Secret: secret}), map[string]subscriber.Subscriber{}
	random := rand.New(rand.NewPCG(1, 2))
	const names = 3000
	nameOf := func(i int) string { return fmt.Sprint([]string{"Üser", "User", "user"}[i%3], i) }
	for range 40_000 {
		name := nameOf(random.IntN(names))
		change := set(name, fmt.Sprint(random.IntN(2)), "a", fmt.Sprint(random.IntN(300)))
		change.Subscriber.Expires, change.Subscriber.MaxBitrate = random.Int64N(1<<38), random.Int64N(1<<31)
		want[name] = change.Subscriber
		if random.IntN(5) == 0 {
			change = subscriber.Change{Op: subscriber.RemoveSubscriber, Name: subscriber.Fold(name)}
			delete(want, name)
		}
		if err := c.apply(&change); err != nil {
			t.Fatal(err)
		}
		c.account(keys.Code(change.Subscriber.Hash))
	}
	for i := range 2 * names {
		name := nameOf(i / 2)
		hash := keys.Hash(name, fmt.Sprint(i%2))
		if a := c.account(keys.Code(hash)); (a != nil) != (want[name].Hash == hash) || a != nil && !reflect.DeepEqual(a.Subscriber, want[name]) {
			t.Fatalf("%s is %+v, want %+v", name, a, want[name])
		}
	}
	if c.Len() != len(want) || len(c.table.chunks) > 1 {
		t.Errorf("%d subscribers in %d chunks, want %d in one", c.Len(), len(c.table.chunks), len(want))
	}
}

func TestGuessingIsSlowedAndLocksNoCustomerOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := start(t, Options{}, newOrigin(set("ann", "pw"), set("bob", "pw"), set("cat", "pw")))
		address := func(i int) netip.Addr { return netip.AddrFrom4([4]byte{198, 51, 100, byte(i)}) }
		checked := func(n int, try func(i int) (*Account, error)) (count int) {
			for i := range n {
				if _, err := try(i); errors.Is(err, ErrUnknown) {
					count++
				} else if web.StatusOf(err) != http.StatusTooManyRequests {
					t.Fatal(err)
				}
			}
			return count
		}
		atAnn := func(from netip.Addr) func(int) (*Account, error) {
			return func(i int) (*Account, error) { return c.Login("Ann", fmt.Sprint(i), from, "script", time.Now()) }
		}
		ann := logsIn(t, c, "ann", "pw", nil)
		if n := checked(500, func(int) (*Account, error) { return c.Login("ann", "old", home, "radio", time.Now()) }); n != 500 {
			t.Errorf("a device with an old password was slowed after %d attempts", n)
		}
		if n := checked(500, atAnn(home)); n != 9 {
			t.Errorf("%d guesses of one address at one name were checked", n)
		}
		if _, err := c.Login("ann", "pw", home, "script", time.Now()); err == nil {
			t.Error("a guess that was not to be checked has shown that it is right")
		}
		if n := checked(500, func(i int) (*Account, error) { return c.Login("ann", fmt.Sprint("x", i), home, "tv", time.Now()) }); n != 0 {
			t.Errorf("%d guesses under the User-Agent of the customer's device were checked", n)
		}
		logsIn(t, c, "ann", "pw", nil)
		logsIn(t, c, "bob", "pw", nil)

		checked(500, atAnn(address(1)))
		if n := checked(500, atAnn(address(2))); n != 2 {
			t.Errorf("%d guesses at a name under attack were checked", n)
		}
		if _, err := c.Login("ann", "pw", address(3), "phone", time.Now()); err != nil {
			t.Errorf("the customer at a new address: %v", err)
		}

		links := func(i int) (*Account, error) { return c.Link(subscriber.Code(i).Text(), home, time.Now()) }
		if n := checked(500, links); n != 60 {
			t.Errorf("%d guesses at links were checked", n)
		}
		if _, err := c.Link(strings.ToUpper(ann.Code), home, time.Now()); err != nil {
			t.Errorf("the customer's link at the guesser's address: %v", err)
		}
		if _, err := c.Link(keys.Code(keys.Hash("bob", "pw")).Text(), address(4), time.Now()); err != nil {
			t.Errorf("a link at another address: %v", err)
		}
		if _, err := c.Link(keys.Code(keys.Hash("cat", "pw")).Text(), home, time.Now()); err != nil {
			t.Errorf("a neighbour's link that is new at the guesser's address: %v", err)
		}
		time.Sleep(5 * time.Second)
		if n := checked(500, func(i int) (*Account, error) { return links(i + 500) }); n != 5 {
			t.Errorf("%d guesses were checked after five seconds", n)
		}
	})
}
