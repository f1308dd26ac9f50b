package main

import (
	"encoding/json"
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
	first.must(first.cmd.Process.Signal(syscall.SIGHUP))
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

// An operator is dismissed, and has kept an invitation.
func TestRemovingAnOperatorWithdrawsTheirInvitations(t *testing.T) {
	tier.Long(t)
	first := newMember(t).start("serve")
	kept := first.invite("edge")
	post := func(path, token, body string) (response struct{ Token, Text string }) {
		req, err := http.NewRequest(http.MethodPost, "http://"+first.address("admin")+"/api/v1"+path, strings.NewReader(body))
		first.must(err)
		req.Header.Set("Content-Type", "application/json")
		if token != "" {
			req.Header.Set("Authorization", "Bearer "+token)
		}
		resp, err := http.DefaultClient.Do(req)
		first.must(err)
		defer resp.Body.Close()
		if resp.StatusCode/100 != 2 {
			t.Fatalf("%s: %s", path, resp.Status)
		}
		first.must(json.NewDecoder(resp.Body).Decode(&response))
		return response
	}
	const carol = `{"name": "Carol", "password": "correct-horse-battery"}`
	post("/operators", first.secret("admin.token"), carol)
	hers := post("/invitations", post("/login", "", carol).Token, `{"role": "edge"}`).Text
	first.says("carol", "invite", "list")
	first.do("operators", "remove", "CAROL", "--yes")
	post("/operators", first.secret("admin.token"), `{"name": "admin", "password": "correct-horse-battery"}`) // as the token is called
	first.do("operators", "remove", "admin", "--yes")
	newMember(t).cannotJoin("withdrawn", hers)
	newMember(t).start("join", kept)
}

// An origin gets a DNS name by one command, and its edge gossips under that without a restart.
func TestAnOriginTakesANewNameWhileItRuns(t *testing.T) {
	tier.Long(t)
	first := newMember(t).start("serve")
	edge := newMember(t).start("join", first.invite("edge"))
	first.do("machines", "address", "localhost")
	edge.says("localhost", "machines")
	edge.until(`"localhost:`, func() string {
		_, body := edge.ask("/api/v1/cluster", edge.secret("admin.token"))
		return body
	})
	edge.serves(first.subscribe("ann"), loggedIn)
	first.says("All is well", "status")
}
