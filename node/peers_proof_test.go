package node

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weir/edge/cluster"
	"weir/edge/cluster/auth"
	"weir/edge/keys"
	"weir/edge/members"
	"weir/edge/streamlimit"
	"weir/internal/transport/web"
	"weir/node/config"
	"weir/node/operations/admin"
)

// member is a client that knows a cluster's secret and signs its requests.
func member(t *testing.T, secret string) *cluster.Cluster {
	t.Helper()
	c, err := cluster.New(cluster.Options{Name: "somebody", PeerAddr: "127.0.0.1:1", Bind: "127.0.0.1:0", Secret: []byte(secret),
		Dial: func(string, string) web.Handler { return nil }})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// proof returns the Weir-Peer field of a request that a member makes.
func proof(c *cluster.Cluster, method, path string) string {
	path, query, _ := strings.Cut(path, "?")
	req := &web.Request{Method: method, Path: path, Query: query}
	c.Sign(req)
	return req.Header.Get(auth.Header)
}

// Over the network: a client that lacks the cluster's secret, has another one, or
// replays a request, is refused by the peer listener, counted by reason, and
// logged once, not once for each. Viewers have none of a peer's powers: by
// no field do they get past their token, choose what is asked upstream, or read
// what is kept of others; nor do they get at the peer listener by their token.
func TestPeerListenerRequiresProofOfMembership(t *testing.T) {
	t.Parallel()
	var fetched atomic.Int64
	upstream := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fetched.Add(1)
		for name := range r.Header {
			if strings.HasPrefix(name, "Weir-") {
				t.Errorf("the origin is told %s", name)
			}
		}
		w.Header().Set("Cache-Control", "max-age=60")
		fmt.Fprint(w, "bytes")
	}))
	defer upstream.Close()
	key, sign := tokenKey(t, "k1")
	c := edgeConfig(upstream.URL)
	c.Cluster.Secret = "cluster-secret-16"
	c.Tokens.Keys, c.Hooks.Sessions = []config.TokenKey{key}, true
	e := startEdge(t, c)
	peers, viewers := "http://"+e.Addrs().Peers, "http://"+e.Addrs().Viewers
	token := "/t/" + tokenFor(t, sign, "/live/")

	f := func(want int, base, path, method string, fields ...string) {
		t.Helper()
		before := fetched.Load()
		code, body := ask(t, method, base+path, fields...)
		if code != want {
			t.Errorf("%s %s%s %v: %d %q, want %d", method, base, path, fields, code, body, want)
		}
		if code >= 400 && fetched.Load() != before {
			t.Errorf("%s %s%s: refused, and the origin was asked", method, base, path)
		}
	}
	us, them := member(t, c.Cluster.Secret), member(t, "another-secret-16")
	field := auth.Header

	began := time.Now()
	good := proof(us, "GET", "/live/1.ts")
	f(200, peers, "/live/1.ts", "GET", field, good)
	for range 50 {
		f(403, peers, "/live/1.ts", "GET", field, good) // recorded, and sent again
		f(403, peers, "/live/2.ts", "GET", field, proof(them, "GET", "/live/2.ts"))
		f(403, peers, "/live/2.ts", "GET")
	}
	f(403, peers, "/live/2.ts", "GET", field, proof(us, "GET", "/live/1.ts"))
	f(403, peers, "/live/1.ts", "HEAD", field, proof(us, "GET", "/live/1.ts"))
	f(403, peers, token+"/live/1.ts", "GET")
	for reason, want := range map[string]float64{"replayed": 50, "proof": 52, "unsigned": 51} {
		if n := e.counter(t, "weir_cluster_verify_failures_total", "reason", reason); n != want {
			t.Errorf("%v counted as %s, want %v", n, reason, want)
		}
	}
	if n := strings.Count(e.log.String(), `msg="peer refused"`); n < 3 || n > 3*(2+int(time.Since(began).Seconds())) { // once a second and reason
		t.Errorf("refusals take %d lines of the log", n)
	}

	// Who watches, and who was thrown out, is for members alone.
	for _, path := range []string{members.SessionsPath + "?limit=1", keys.RevocationsPath, admin.PeerMachinePath} {
		f(403, peers, path, "GET")
		f(403, peers, path, "GET", field, proof(them, "GET", path))
		f(403, viewers, path, "GET", field, proof(us, "GET", path))
		f(200, peers, path, "GET", field, proof(us, "GET", path))
	}
	f(403, peers, streamlimit.ByAddressPath, "POST")
	f(403, peers, streamlimit.ByAddressPath, "POST", field, proof(them, "POST", streamlimit.ByAddressPath))

	for _, path := range []string{"/live/1.ts", "/live/3.ts"} { // kept, and not
		signed := func() string { return proof(us, "GET", path) }
		f(403, viewers, path, "GET", field, signed())
		f(403, viewers, path, "GET", field, signed(), "Weir-Kept", "1")
		f(403, viewers, path, "GET", field, signed(), "Weir-Listed", "1", "Weir-Hinted", "1", "Weir-Resume", "1")
		f(403, viewers, path, "GET", field, signed(), "Weir-Slice", "bytes 0-4/5", "Range", "bytes=0-4", "If-Range", `"v1"`)
	}
	f(200, viewers, token+"/live/4.ts", "GET", "Weir-Kept", "1", "Weir-Listed", "1", "Weir-Hinted", "1", "Weir-Resume", "1", "Weir-Slice", "bytes 0-4/5")
	f(405, viewers, "/live/1.ts", "POST", field, proof(us, "POST", "/live/1.ts"))
	if n := e.counter(t, "weir_edge_peer_requests_total"); n != 154 {
		t.Errorf("%v requests of peers counted, want those to their listener", n)
	}
}
