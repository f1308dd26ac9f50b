package partition

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/edge"
	edgesubscribers "weir/edge/subscribers"
	"weir/internal/protocol/api"
	"weir/internal/storage/records"
	"weir/internal/transport/web"
	"weir/origin/subscribers"
)

const secret = "the secret of this service"

// An origin is a store with its subscribers.
type origin struct {
	*subscribers.Registry
	db   *records.DB
	stop func()
}

// A service is a pair and an edge. The test decides when the origins meet, and which of them the edge reaches.
type service struct {
	*testing.T
	origins  [2]atomic.Pointer[origin]
	edge     *edgesubscribers.Copy
	stopEdge func()
	edgeFile string
	slow     atomic.Bool // an offer takes a second

	mu      sync.Mutex
	reached int             // by the edge; -1: neither
	link    context.Context // ends when that changes
	cut     func()
}

func (s *service) ok(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func inService(t *testing.T, test func(*service)) {
	synctest.Test(t, func(t *testing.T) {
		s := &service{T: t, edgeFile: filepath.Join(t.TempDir(), "subscribers")}
		s.link, s.cut = context.WithCancel(t.Context())
		s.start(0, nil)
		s.start(1, nil)
		s.meet()
		s.startEdge()
		test(s)
	})
}

func (s *service) run(task func(context.Context) error) (stop func()) {
	ctx, cancel := context.WithCancel(s.Context())
	var running sync.WaitGroup
	running.Go(func() { _ = task(ctx) })
	stop = func() { cancel(); running.Wait() }
	s.Cleanup(stop)
	return stop
}

func (s *service) at(i int) *origin { return s.origins[i].Load() }

// start starts an origin from a backup, or with an empty store, in place of the former one.
func (s *service) start(i int, backup []byte) {
	if former := s.at(i); former != nil {
		s.reach(-1)
		former.stop()
	}
	file := filepath.Join(s.TempDir(), "records.db")
	s.ok(os.WriteFile(file, backup, 0o600))
	s.ok(os.WriteFile(file+records.ReserveSuffix, nil, 0o600))
	db, err := records.Open(records.Options{File: file})
	s.ok(err)
	s.Cleanup(func() { s.ok(db.Close()) })
	o := &origin{db: db, Registry: subscribers.New(subscribers.Options{Records: db, Secret: secret, Stale: db.MayWrite,
		Choices: func() []api.PackageChoice { return nil }})}
	o.stop = s.run(o.Run)
	s.origins[i].Store(o)
}

func (s *service) backUp(i int) []byte {
	var file bytes.Buffer
	s.ok(s.at(i).db.Snapshot(&file))
	return file.Bytes()
}

// meet has the origins exchange all, and adopts one that was restored.
func (s *service) meet() {
	for range 3 {
		for i := range 2 {
			db := s.at(i).db
			s.ok(db.Mirror().Pull(s.Context(), s.at(1-i).db.Mirror()))
			_, err := db.Adopt(s.Context(), nil)
			s.ok(err)
		}
	}
	synctest.Wait()
}

func (s *service) startEdge() {
	if s.stopEdge != nil {
		s.stopEdge()
	}
	origins := []edge.Origin{{Name: "the origin", Handler: web.HandlerFunc(s.serveEdge)}}
	s.edge = edgesubscribers.New(edgesubscribers.Options{Secret: secret, File: s.edgeFile, Origins: func() []edge.Origin { return origins }})
	s.stopEdge = s.run(s.edge.Run)
	s.settle()
}

func (s *service) serveEdge(ctx context.Context, req *web.Request) (*web.Response, error) {
	s.mu.Lock()
	i, link := s.reached, s.link
	s.mu.Unlock()
	if i < 0 {
		return nil, errors.New("connection refused")
	}
	if req.Body != nil && s.slow.Load() {
		time.Sleep(time.Second)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(link, cancel)()
	return s.at(i).Feed.Before(nil).Serve(ctx, req)
}

// reach lets the edge reach only one origin, or with -1 none.
func (s *service) reach(i int) {
	s.mu.Lock()
	s.cut()
	s.reached = i
	s.link, s.cut = context.WithCancel(s.Context())
	s.mu.Unlock()
	s.settle()
}

func (s *service) settle() {
	time.Sleep(5 * time.Second)
	synctest.Wait()
}

// try sends a PUT with a body in JSON.
func (s *service) try(i int, name, body string) error {
	var req api.SubscriberRequest
	s.ok(api.Decode([]byte(body), &req))
	time.Sleep(time.Second)
	_, _, err := s.at(i).Accounts.Set(s.Context(), name, req, true)
	return err
}

func (s *service) put(i int, name, body string) {
	s.Helper()
	s.ok(s.try(i, name, body))
	s.settle()
}

var guesses atomic.Uint32

// login returns nil if the edge refuses a subscriber. Each attempt has an address of its own, so none is slowed.
func (s *service) login(name, password string) *edgesubscribers.Account {
	n := guesses.Add(1)
	a, _ := s.edge.Login(name, password, netip.AddrFrom4([4]byte{10, byte(n >> 16), byte(n >> 8), byte(n)}), "tv", time.Now())
	return a
}

// admits checks what the edge has of subscribers with the password "pw", as in "ann:2037,1 bob:-".
func (s *service) admits(want string, names ...string) {
	s.Helper()
	var got []byte
	for _, name := range names {
		if a := s.login(name, "pw"); a != nil {
			got = fmt.Appendf(got, " %s:%d,%d", name, time.Unix(a.Expires, 0).UTC().Year(), a.Streams)
		} else {
			got = fmt.Appendf(got, " %s:-", name)
		}
	}
	if string(got[1:]) != want {
		s.Errorf("the edge has %s, want %s", got[1:], want)
	}
}

func (s *service) keeps(i, want int) {
	s.Helper()
	all, got, err := s.at(i).Offers.Kept(s.Context(), 10)
	if err != nil || got != want || (len(s.at(i).Warnings()) > 0) != (want > 0) {
		s.Errorf("the origin keeps %s, want %d: %v, %q", all, want, err, s.at(i).Warnings())
	}
}
