package profiles

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"weir/bench/fixture/pgserver"
	"weir/bench/tier"
	"weir/internal/protocol/profile"
	"weir/internal/protocol/subscriber"
	"weir/internal/protocol/viewerapi"
	"weir/internal/storage/records"
	"weir/internal/storage/records/postgres"
	"weir/internal/transport/web"
)

func must[T any](v T, err error) T {
	check(err)
	return v
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

// allBut has all subscribers but one.
type allBut struct{ gone subscriber.ID }

func (*allBut) Admits(credential string) bool        { return credential == "edge" }
func (*allBut) TakeRemoved() ([]subscriber.ID, bool) { return nil, false }

func (a *allBut) Gone(_ context.Context, ids []subscriber.ID) ([]subscriber.ID, error) {
	return slices.DeleteFunc(slices.Clone(ids), func(id subscriber.ID) bool { return id != a.gone }), nil
}

func newFile(t testing.TB) (file *records.TableFile, name string) {
	name = filepath.Join(t.TempDir(), records.ProfilesFile)
	file = records.NewTableFile(name)
	t.Cleanup(func() { check(file.Close()) })
	return file, name
}

func onFile(t testing.TB) *Server {
	file, _ := newFile(t)
	return New(Options{File: file, Subscribers: &allBut{}})
}

func onDatabase(t testing.TB) *Server {
	tier.Long(t)
	db := must(postgres.Open(t.Context(), postgres.Options{URL: pgserver.Start(t).URL}))
	table := must(db.Profiles())
	t.Cleanup(func() {
		check(table.Close())
		check(db.Close())
	})
	return New(Options{Database: table, Subscribers: &allBut{}})
}

var stores = map[string]func(testing.TB) *Server{"file": onFile, "postgres": onDatabase}

var notFound = web.HandlerFunc(func(context.Context, *web.Request) (*web.Response, error) { return web.Text(404, ""), nil })

func (s *Server) call(c profile.Call) (profile.Reply, error) {
	return profile.Send(context.Background(), s.Before(notFound), "edge", &c)
}

func (s *Server) send(changes ...profile.Change) {
	must(s.call(profile.Call{Op: profile.Store, Changes: changes}))
}

func (s *Server) history(owner subscriber.ID) []viewerapi.MemoryItem {
	reply := must(s.call(profile.Call{Op: profile.Read, Owners: []subscriber.ID{owner}}))
	return must(reply.Stored[0].Decode()).Profiles[profile.Main].History
}

// dump returns all rows as text.
func (s *Server) dump() (text string) {
	for rows, err := range records.Pages(context.Background(), s.store.table, false) {
		text += fmt.Sprintf("%s", must(rows, err))
	}
	return text
}

func change(owner subscriber.ID, m viewerapi.Memory) profile.Change {
	h := profile.Household{Profiles: map[string]profile.Profile{profile.Main: {Memory: m}}}
	return profile.Change{Owner: owner, Household: h.Encode()}
}

func watched(owner subscriber.ID, name string, at int64) profile.Change {
	return change(owner, viewerapi.Memory{History: []viewerapi.MemoryItem{{Kind: "vod", Name: name, At: at, Position: 1234, Duration: 5400}}})
}

func TestConcurrentBatchesLoseNothingAndDeletionsErase(t *testing.T) {
	for name, open := range stores {
		t.Run(name, func(t *testing.T) {
			s := open(t)
			var edges sync.WaitGroup
			for i := range 12 {
				edges.Go(func() { s.send(watched("ann", fmt.Sprint("sintel", i), 1), watched("bob", fmt.Sprint("bunny", i), 1)) })
			}
			edges.Wait()
			if len(s.history("ann")) != 12 || len(s.history("bob")) != 12 {
				t.Fatal(s.dump())
			}
			s.send(change("ann", viewerapi.Memory{Cleared: 2}))
			if all := s.dump(); strings.Contains(all, "sintel") || !strings.Contains(all, "bunny") {
				t.Error("after the history was deleted:", all)
			}
			s.o.Subscribers.(*allBut).gone = "bob"
			check((&sweeper{store: s.store, subscribers: s.o.Subscribers}).sweep(t.Context()))
			s.send(watched("bob", "late", 3))
			if all := s.dump(); strings.Contains(all, "bob") || !strings.Contains(all, "ann") {
				t.Error("after the subscriber was deleted:", all)
			}
		})
	}
}

func TestOnlyEdgesMayCall(t *testing.T) {
	server := onFile(t).Before(notFound)
	forwarded := web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		req.Header.Add("CDN-Loop", "weir")
		return server.Serve(ctx, req)
	})
	for credential, to := range map[string]web.Handler{"": server, "wrong": server, "edge": forwarded} {
		if _, err := profile.Send(t.Context(), to, credential, &profile.Call{Op: profile.Read, Owners: []subscriber.ID{"ann"}}); err == nil {
			t.Errorf("served with %q", credential)
		}
	}
}

func TestAChildGetsOneAttemptADay(t *testing.T) {
	lock, checked := profile.Lock{Hash: "right"}, 0
	var now int64
	for ; now < 365*24*time.Hour.Milliseconds(); now += 10 * time.Minute.Milliseconds() {
		if tryPIN(&lock, "wrong", now) == errWrongPIN {
			checked++
		}
	}
	if checked < 365 || checked > 385 || web.ReasonOf(tryPIN(&lock, "right", lock.Tried+1)) != "rate_pin" {
		t.Error(checked, "attempts in a year")
	}
	if tryPIN(&lock, "right", now+longestWait.Milliseconds()) != nil || lock.Wrong != 0 || tryPIN(&profile.Lock{}, "", now) == nil {
		t.Error(lock)
	}
}

// If the right PIN worked while attempts cannot be counted, a child could try them all during a backup.
func TestAFrozenFileIsReadAndChecksNoPIN(t *testing.T) {
	file, name := newFile(t)
	s := New(Options{File: file, Subscribers: &allBut{}})
	s.send(watched("ann", "sintel", 1))
	must(s.call(profile.Call{Op: profile.SetPIN, Owner: "ann", PIN: "right"}))
	try := profile.Call{Op: profile.TryPIN, Owner: "ann", PIN: "right"}
	thaw := must(records.FreezeTable(t.Context(), name))
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Millisecond)
	defer cancel()
	if _, err := s.respond(ctx, &try); err == nil || profile.IsRefusal(err) || len(s.history("ann")) != 1 {
		t.Error(err)
	}
	check(thaw())
	must(s.call(try))
}

func TestAPairMergesAfterASplitAndComesToRest(t *testing.T) {
	a, b := onFile(t), onFile(t)
	a.o.Peer, b.o.Peer = b.PeerHandler, a.PeerHandler
	for i := range 5 {
		a.send(watched("ann", fmt.Sprint("a", i), 1))
		b.send(watched("ann", fmt.Sprint("b", i), 1))
	}
	for range 2 {
		check(a.pull(t.Context()))
		check(b.pull(t.Context()))
	}
	for _, s := range []*Server{a, b} {
		if more := must(s.pullPage(t.Context(), s.o.Peer())); more || len(s.history("ann")) != 10 {
			t.Error(more, s.dump())
		}
	}
}

func TestAFileIsMovedIntoTheDatabaseAndServedMeanwhile(t *testing.T) {
	file, name := newFile(t)
	New(Options{File: file, Subscribers: &allBut{}}).send(watched("ann", "sintel", 1), watched("bob", "bunny", 1))
	database, _ := newFile(t)
	s := New(Options{File: file, Database: database, Subscribers: &allBut{}})
	s.send(watched("ann", "later", 2))
	before := s.history("ann")
	check(s.moveFile(t.Context()))
	if left := must(os.ReadDir(filepath.Dir(name))); len(before) != 2 || len(s.history("bob")) != 1 || len(left) > 0 {
		t.Error(before, s.dump(), left)
	}
}

func TestADamagedFileIsAWarning(t *testing.T) {
	file, name := newFile(t)
	check(os.WriteFile(name, []byte(strings.Repeat("damaged ", 4096)), 0o600))
	s := New(Options{File: file, Subscribers: &allBut{}})
	if _, err := s.call(profile.Call{Op: profile.Read, Owners: []subscriber.ID{"ann"}}); err == nil || !strings.Contains(fmt.Sprint(s.Warnings()), name) {
		t.Error(err, s.Warnings())
	}
	check(os.Remove(name))
	s.send(watched("ann", "sintel", 1))
}

// One parent lowers a child's age limit while the other has the form open, and then saves a new name.
func TestAStaleFormKeepsAnotherDevicesAgeLimit(t *testing.T) {
	var h profile.Household
	shown := viewerapi.ProfileFields{Name: "Kim", AgeLimit: new(12)}
	for i, c := range []profile.Call{
		{Op: profile.SetPIN, PIN: "hash"},
		{Op: profile.Add, Profile: "kim", Fields: shown},
		{Op: profile.Replace, Profile: "kim", Fields: viewerapi.ProfileFields{Name: "Kim", AgeLimit: new(6)}, Was: &shown},
		{Op: profile.Replace, Profile: "kim", Fields: viewerapi.ProfileFields{Name: "Kimberly", AgeLimit: new(12)}, Was: &shown},
	} {
		check(apply(&h, &c, int64(i+1)))
	}
	if d := h.Profiles["kim"].Details; d.Name != "Kimberly" || *d.AgeLimit != 6 {
		t.Errorf("%s has the limit %d", d.Name, *d.AgeLimit)
	}
}
