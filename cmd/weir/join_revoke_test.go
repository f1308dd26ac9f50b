package main

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"weir/bench/tier"
)

// pull requests the catalogue on an origin's plain port, and returns the status or the error.
func pull(address, key string) string {
	req, _ := http.NewRequest(http.MethodGet, "http://"+address+"/catalog/lineup.json", nil)
	req.Header.Set("Weir-Pull-Key", key)
	req.Close = true
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return err.Error()
	}
	resp.Body.Close()
	return resp.Status
}

// A rented edge is given back without being stopped. Its secrets stop working, while subscribers and a CDN notice nothing.
func TestLeavingRevokesWhatAnEdgeKeeps(t *testing.T) {
	tier.Long(t)
	first := newMember(t).start("serve")
	ann := first.subscribe("ann")
	rented := newMember(t).start("join", first.invite("edge"), "--name", "rented")
	own := newMember(t).start("join", first.invite("edge"), "--name", "own")
	rented.serves(ann, loggedIn)
	first.stop()
	origin := first.start("serve").address("origin_listen")
	pullKey, clusterKey := rented.secret("pull.key"), rented.secret("cluster.key")
	for _, address := range []string{origin, first.address("peers"), own.address("peers")} {
		if got := pull(address, pullKey); !strings.Contains(got, "refused") {
			t.Errorf("a plain port is open: %s", got)
		}
	}

	const cdnKey = "3f9a1c5e7b2d4f6a8c0e1b3d5f7a9c2e"
	first.must(os.WriteFile(filepath.Join(first.state, "keys", "pull.key"), []byte("edges "+pullKey+"\ncdn "+cdnKey+"\n"), 0o600))
	first.do("reload")
	first.until("200 OK", func() string { return pull(origin, cdnKey) })

	first.must(rented.cmd.Process.Signal(syscall.SIGSTOP))
	first.do("leave", "rented", "--yes")
	first.until("403", func() string { return pull(origin, pullKey) })
	for _, m := range []*member{first, own} {
		m.until("false", func() string { return fmt.Sprint(m.secret("cluster.key") == clusterKey) })
	}
	if got := pull(origin, cdnKey); got != "200 OK" {
		t.Errorf("the CDN gets %s", got)
	}
	own.serves(ann, loggedIn)
	own.serves(first.subscribe("bob"), loggedIn)

	first.must(rented.cmd.Process.Signal(syscall.SIGCONT))
	rented.exitsAsLeft()
	rented.lacks(own, "pull.key", "cluster.key")
	first.until("false", func() string {
		_, metrics := first.ask("/metrics", first.secret("admin.token"))
		return fmt.Sprint(strings.Contains(metrics, `weir_node_callers_refused_total{reason="removed"} 0`))
	})
}
