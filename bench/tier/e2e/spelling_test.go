package e2e

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weir/bench/fixture/testport"
	"weir/bench/tier"
)

// Two edges in front of an origin that tells "a%2Bb" from "a+b", as S3 does: viewers of both get
// what they name, to the letter, and the origin is asked once for each.
func TestPathsReachTheOriginAsTheyWereSent(t *testing.T) {
	story(t, tier.Edge)
	asked := make(chan string, 100)
	origin := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		asked <- r.Method + " " + r.RequestURI
		w.Header().Set("Cache-Control", "max-age=60")
		_, _ = w.Write([]byte(r.RequestURI))
	}))
	origin.Config.DisableGeneralOptionsHandler = true
	origin.Start()
	defer origin.Close()
	dir, port := t.TempDir(), testport.Loopback(t, 8)
	if err := os.WriteFile(filepath.Join(dir, "cluster.key"), []byte("e2e-cluster-secret-0123456789abcdef\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	var edges, admins []string
	seed := ""
	for i := range 2 {
		view, peers, gossip, admin := port(), port(), port(), port()
		if seed == "" {
			seed = gossip
		}
		file := filepath.Join(dir, fmt.Sprintf("e%d.yaml", i+1))
		if err := os.WriteFile(file, fmt.Appendf(nil, `
listen: %s
name: e%d
origins: [%s]
query: all
cluster: {bind: %s, advertise: %s, peers: %s, join: [%s], secret_file: cluster.key}
admin: {listen: %s}
drain: {delay: 0s}
%s`, view, i+1, origin.URL, gossip, gossip, peers, seed, admin, patientFetch()), 0o600); err != nil {
			t.Fatal(err)
		}
		start(t, fmt.Sprintf("e%d", i+1), weirBinary, "edge", "--config", file)
		edges, admins = append(edges, "http://"+view), append(admins, "http://"+admin)
	}
	for _, admin := range admins {
		eventually(t, 20*time.Second, "the edges know each other", func() error {
			text, err := get(t.Context(), admin+"/metrics")
			if err == nil && !strings.Contains(text, "weir_cluster_members{state=\"alive\"} 2") {
				err = errors.New("one is alone")
			}
			return err
		})
	}
	next := func() string { // what the origin was asked for last
		select {
		case line := <-asked:
			return line
		default:
			return "nothing"
		}
	}
	for _, path := range []string{"/a+b.ts", "/a%2Bb.ts", "/a%2fb.ts", "/a//b.ts", "//a/b.ts", "/x/../a.ts", "/a(1)|b.ts?x=%2f+", "/%E9.ts", "/a%20b.ts"} {
		for _, edge := range edges {
			if r := raw(t, edge, "GET", path, ""); r.status != 200 || r.body != path {
				t.Errorf("%s is %d %q", path, r.status, r.body)
			}
		}
		if got := next(); got != "GET "+path || len(asked) > 0 {
			t.Errorf("%s: the origin was asked for %q and %d more", path, got, len(asked))
		}
	}
	if r := raw(t, edges[0], "GET", "HTTP://other.example:80/a%2Bb.ts", ""); r.body != "/a%2Bb.ts" || len(asked) > 0 {
		t.Errorf("a whole URL is %d %q", r.status, r.body)
	}
	if r := raw(t, edges[1], "PUT", "/a%2bb.ts", ""); r.status != 200 || next() != "PUT /a%2bb.ts" {
		t.Errorf("what is passed on is %d %q", r.status, r.body)
	}
	if r := raw(t, edges[1], "OPTIONS", "*", ""); r.status != 200 || next() != "OPTIONS *" {
		t.Errorf("what asks about the server is %d %q", r.status, r.body)
	}
	for _, path := range []string{"/../a.ts", "/a/..%2f..%2Fb.ts", "/a%00.ts", "/a%zz"} {
		raw(t, edges[0], "GET", path, "").is(t, 400, "bad_path")
	}
}
