package secrets

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"weir/internal/protocol/api"
	"weir/internal/protocol/secret"
)

// A thief has a former secret, and gets a later secrets.json. That of an earlier release is rewritten at the start.
func TestALedgersFileGivesAFormerSecretNoSuccessor(t *testing.T) {
	earlier := replaced(t, api.SecretPull, pull)
	text, err := json.Marshal(earlier.list())
	check(t, err)
	file := write(t, filepath.Join(t.TempDir(), FileName), string(text))
	l, err := Open(file)
	check(t, err)
	check(t, l.merge(nil))

	var stolen []replacement
	check(t, json.Unmarshal([]byte(read(t, file)), &stolen))
	if r := stolen[0]; r.open(r.Forward, pull, r.New) != "" {
		t.Error("the former secret opens its successor")
	}
	l, err = Open(file)
	check(t, err)
	if got := l.inUse(api.SecretPull, pull); got == pull || got != earlier.inUse(api.SecretPull, pull) {
		t.Error("the node has lost the successor")
	}
	check(t, os.Remove(keyFileOf(file)))
	if _, err := Open(file); err == nil || !strings.Contains(err.Error(), KeyFileName) {
		t.Errorf("without its key the ledger counts as empty: %v", err)
	}
}

func TestAnAdminTokenThatNoFileGetsIsHandedOut(t *testing.T) {
	inService(t, func(s *service) {
		const former = "the-first-admin-token"
		for _, n := range []*node{s.serve, s.origin} {
			n.stop()
			n.held = append(n.held, Held{Kind: api.SecretAdmin, Text: former})
			s.start(n)
		}
		done, err := s.serve.Replace(s.Context(), api.SecretAdmin, api.SecretRequest{})
		check(s.T, err)
		if done.Token == former || done.Token != s.serve.has(api.SecretAdmin)[0] || done.Token != s.origin.has(api.SecretAdmin)[0] {
			s.Errorf("the operator gets %q, and the nodes use %q and %q", done.Token, s.serve.has(api.SecretAdmin), s.origin.has(api.SecretAdmin))
		}
	})
}

func TestANodeOfAnEarlierReleaseKeepsThePairsKey(t *testing.T) {
	c := &change{Replacement: *secret.Named(api.SecretPair).Replacement, name: api.SecretPair, grace: time.Minute}
	edge, origin := api.NodeSecrets{Parts: []string{api.PartEdge}}, api.NodeSecrets{Parts: []string{api.PartOrigin}}
	check(t, c.check([]api.NodeSecrets{edge}, "old", ""))
	if err := c.check([]api.NodeSecrets{origin}, "old", ""); err == nil || !strings.Contains(err.Error(), "older weir") {
		t.Error(err)
	}
}

func TestNodesWithOneDirectoryAgreeOnItsKey(t *testing.T) {
	all := replaced(t, api.SecretPull, pull).list()
	for range 20 {
		file := filepath.Join(t.TempDir(), FileName)
		var nodes sync.WaitGroup
		for _, n := range []int{300, 300, 1, 1} { // the long ones are written last
			nodes.Go(func() {
				if err := writeLedger(file, slices.Repeat(all, n)); err != nil {
					t.Error(err)
				}
			})
		}
		nodes.Wait()
		_, err := Open(file)
		check(t, err)
	}
}
