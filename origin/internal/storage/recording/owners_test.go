package recording

import (
	"crypto/rand"
	"log/slog"
	"testing"

	"weir/internal/storage/disk/disktest"
)

// The other origin starts with a new disk again and again. Its newest store is always known, also after a restart.
func TestOwnersForgetTheOldestPeers(t *testing.T) {
	s, err := Open(Options{Config: Config{Dir: "/data", FS: disktest.NewFake().FS()}, Metrics: NewMetrics(nil, nil), Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	o, err := s.Owners()
	var id string
	for i := 0; i < 2*maxPeers && err == nil; i++ {
		id = rand.Text()
		err = o.AddPeers(o.ID, "../x", id)
	}
	again, _ := s.Owners()
	if err != nil || !o.Has(id) || !again.Has(id) || len(o.Peers()) != maxPeers || len(again.Peers()) != maxPeers {
		t.Errorf("it has %d peers, and then %d: %v", len(o.Peers()), len(again.Peers()), err)
	}
}
