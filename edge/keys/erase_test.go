package keys

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/edge/cluster"
	"weir/token"
)

// Only one edge knows of the removal. The others have joined since, and have the block from an edge of an earlier release.
func TestARemovedSubscriberLeavesTheRevocationsOfAllEdges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir, edges := t.TempDir(), make([]*Revoker, 3)
		record := func(name string) cluster.Record {
			payload, _ := json.Marshal(token.Block{Kind: token.OfAccount, Value: name}.Revocation(time.Now(), time.Hour))
			return cluster.Record{Kind: RevocationRecord, Payload: payload}
		}
		removed, other := record("zoltana"), record("bob")
		var running sync.WaitGroup
		t.Cleanup(running.Wait)
		for i := range edges {
			edges[i] = NewRevoker(RevokerOptions{Revocations: openRevocations(t, filepath.Join(dir, strconv.Itoa(i)))})
			edges[i].Apply(removed)
			edges[i].Apply(other)
		}
		for i, r := range edges {
			running.Go(func() { _ = r.Run(t.Context()) })
			running.Go(func() { _ = r.Pull(t.Context(), ring{i, edges, new(atomic.Int32)}) })
		}
		isRemoved := func(name string) bool { return name == "zoltana" }
		running.Go(func() {
			_ = edges[0].EraseNames(t.Context(), ErasureOptions{IsRemoved: isRemoved, Cluster: func() *cluster.Cluster { return nil }})
		})
		time.Sleep(10 * time.Second)
		for i, r := range edges {
			r.Apply(removed)
			time.Sleep(2 * saveInterval)
			file := filepath.Join(dir, strconv.Itoa(i))
			if text, err := os.ReadFile(file); err != nil || strings.Contains(string(text), "zoltana") || !strings.Contains(string(text), "bob") {
				t.Errorf("edge %d has saved %s, %v", i, text, err)
			}
			if !openRevocations(t, file).Set.BlocksViewer(&token.Viewer{Subject: "zoltana"}, time.Now()) {
				t.Errorf("a restart of edge %d lifts the block", i)
			}
			if payload := r.erasedPayload(removed, nil); payload == nil || strings.Contains(string(payload), "zoltana") || r.erasedPayload(other, isRemoved) != nil {
				t.Errorf("the ledger of edge %d gets %q, or loses another name", i, payload)
			}
		}
		if openRevocations(t, "").erasedPayload(removed, isRemoved) == nil {
			t.Error("the ledger keeps the name in a block that the edge has forgotten")
		}
	})
}
