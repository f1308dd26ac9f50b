package subscribers

import (
	"errors"
	"path/filepath"
	"testing"

	"weir/internal/protocol/subscriber"
	"weir/internal/storage/records"
)

// After a restart viewers have their profiles at once, however many subscribers the origin still has to read.
func TestProfilesDoNotWaitForTheFirstReading(t *testing.T) {
	r := start(t)
	ids := []subscriber.ID{subscriber.NewID("ann", r.put("ann", `{"packages": ["all"]}`).Created.Unix())}
	_, err := r.Accounts.Remove(t.Context(), "ann", "")
	check(t, err)

	restarted := New(Options{Secret: secret, Records: r.o.Records})
	if gone, err := restarted.Owners.Gone(t.Context(), ids); err != nil || len(gone) > 0 || restarted.Feed.isLoaded() {
		t.Errorf("at the start: %v are gone, %v; it has read the store: %v", gone, err, restarted.Feed.isLoaded())
	}
	if _, all := restarted.Owners.TakeRemoved(); !all {
		t.Error("a sweep is called for while it cannot find anybody")
	}
	check(t, restarted.replica.catchUp(t.Context()))
	if _, all := restarted.Owners.TakeRemoved(); all {
		t.Error("the profiles that were passed over stay until the next day's sweep")
	}
	if gone, err := restarted.Owners.Gone(t.Context(), ids); err != nil || len(gone) != 1 {
		t.Errorf("after the reading: %v are gone, %v", gone, err)
	}
}

// The origin is killed right after a removal, and then reads only a hash of the name.
func TestAStartKnowsWhoWasRemovedAndSweepsTheirProfiles(t *testing.T) {
	file := filepath.Join(t.TempDir(), "records.db")
	store := newStore(t, file)
	before := running{New(Options{Secret: secret, Records: store}), Options{}, t}
	link := before.put("Ann", `{"password": "s3cretword"}`).Link
	_, err := before.Accounts.Remove(t.Context(), "ann", "")
	check(t, errors.Join(err, store.Close()))

	r := start(t, on(newStore(t, file)))
	check(t, r.replica.catchUp(t.Context()))
	if _, all := r.Owners.TakeRemoved(); all || !r.Owners.IsRemoved("ANN") || r.Owners.IsRemoved("bob") {
		t.Error("it calls for no sweep, or does not know who was removed")
	}
	if again := r.put("ann", `{"password": "s3cretword"}`); again.Link == link || r.Owners.IsRemoved("ann") {
		t.Error("added again, she has her former link, or counts as removed")
	}
}

// The origin has missed her addition, and has her from an edge that has missed her removal. Its peer has restarted since,
// and so sends only a hash of her name.
func TestAHashedRemovalEndsAnEdgesOffer(t *testing.T) {
	peer, r := start(t), start(t)
	peer.put("ann", `{"password": "s3cretword"}`)
	ann, err := peer.replica.find("ann")
	check(t, err)
	r.isOffered(ann.change())
	_, err = peer.Accounts.Remove(t.Context(), "ann", "")
	check(t, err)
	removal, err := peer.o.Records.Get(t.Context(), subscriberKind, "ann")
	check(t, err)
	if _, err := r.Accounts.Get(t.Context(), "ann"); err != nil {
		t.Fatal("the offer is not in force:", err)
	}

	removal.Key = records.HashedKey("ann")
	check(t, r.o.Records.Merge(t.Context(), false, removal))
	if _, err := r.Accounts.Get(t.Context(), "ann"); err == nil {
		t.Error("she can still watch")
	}
}
