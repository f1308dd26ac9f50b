package profiles

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/protocol/profile"
	"weir/internal/protocol/subscriber"
	"weir/internal/storage/records"
)

type countedTable struct {
	records.Table
	gets int
}

func (t *countedTable) Get(ctx context.Context, keys []string) ([][]byte, error) {
	t.gets++
	return t.Table.Get(ctx, keys)
}

func TestABatchOfReadsIsOneQueryAndHasNoPIN(t *testing.T) {
	for name, open := range stores {
		t.Run(name, func(t *testing.T) {
			s := open(t)
			var owners []subscriber.ID
			var changes []profile.Change
			for i := range 200 {
				owners = append(owners, subscriber.ID(fmt.Sprint("fan", i)))
				changes = append(changes, watched(owners[i], string(owners[i]), 1))
			}
			s.send(changes...)
			must(s.call(profile.Call{Op: profile.SetPIN, Owner: "fan7", PIN: "right"}))
			table := &countedTable{Table: s.store.table}
			s.store.table = table
			reply := must(s.call(profile.Call{Op: profile.Read, Owners: append(owners, "nobody"), Meeting: &profile.Meeting{}}))
			if table.gets != 1 || len(reply.Stored) != 201 || reply.Met == nil {
				t.Fatal(table.gets, len(reply.Stored), reply.Met)
			}
			for i, owner := range owners {
				h := must(reply.Stored[i].Decode())
				if h.Profiles[profile.Main].History[0].Name != string(owner) || h.Lock.Hash != "" || (h.Lock.Set != 0) != (i == 7) {
					t.Error(owner, h)
				}
			}
		})
	}
}

// Edges would otherwise read profiles from an origin that lacks them.
func TestAPairNamesItsStoreOnlyWhileItIsInStep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := onFile(t), onFile(t)
		a.o.Peer, b.o.Peer = b.PeerHandler, a.PeerHandler
		nameOf := func(s *Server) string {
			return must(s.call(profile.Call{Op: profile.Read, Owners: []subscriber.ID{""}})).Store
		}
		var many []profile.Change // more than a page
		for i := range 3000 {
			many = append(many, watched(subscriber.ID(fmt.Sprint("fan", i)), "sintel", 1))
		}
		check(a.take(t.Context(), many))
		must(b.pullPage(t.Context(), a.PeerHandler()))
		catchingUp := nameOf(b)
		check(b.pull(t.Context()))
		check(a.pull(t.Context()))
		if catchingUp != "" || nameOf(a) == "" || nameOf(a) != nameOf(b) {
			t.Errorf("%q, and then %q and %q", catchingUp, nameOf(a), nameOf(b))
		}
		time.Sleep(inStepFor + time.Second)
		if nameOf(a) != "" {
			t.Error("a split pair has a name")
		}
	})
}
