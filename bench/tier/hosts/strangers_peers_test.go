package hosts

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"weir/edge/cluster"
	"weir/edge/cluster/auth"
	"weir/edge/cluster/memnet"
	"weir/internal/transport/web"
)

// Who asks the peer listener without a proof, with one that was used, or made for another
// question, by another secret or for another edge, gets nothing.
func atThePeerListener(w *world, t testing.TB) {
	e := w.edges[0]
	target := "/live/cam/hi/index.m3u8"
	proof := func(secret, path string) string { return signed(t, secret, path) }
	good, began := proof(secret, target), time.Now()
	for _, one := range []struct {
		what, reason, proof string
		status, times       int
	}{
		{"with a good proof", "", good, 200, 1},
		{"with it once more", "replayed", good, 403, 100},
		{"unsigned", "unsigned", "", 403, 200},
		{"with a proof made for another path", "proof", proof(secret, "/live/cam/lo/index.m3u8"), 403, 50},
		{"with a proof by another secret", "proof", proof(strings.ToUpper(secret), target), 403, 50},
		{"with nonsense", "proof", strings.Repeat("v1 node=e2;", 30), 403, 50},
		{"with a proof for another edge", "misdirected", signedFor(t, "e2", target), 403, 50},
	} {
		counter := fmt.Sprintf(`weir_cluster_verify_failures_total{reason="%s"}`, one.reason)
		before := 0
		if one.reason != "" {
			before = e.count(counter)
		}
		for range one.times {
			resp, body := ask(t, http.MethodGet, e.peers, target, map[string]string{auth.Header: one.proof})
			if resp.StatusCode != one.status || one.status == 403 && strings.Contains(body, "#EXTM3U") {
				t.Fatalf("%s: %s %.80q", one.what, resp.Status, body)
			}
		}
		if one.reason != "" {
			if n := e.count(counter) - before; n != one.times {
				t.Errorf("%s: %d were counted, of %d", one.what, n, one.times)
			}
		}
	}
	if n := e.lines("peer refused"); n < 4 || n > max(20, 4*(2+int(time.Since(began).Seconds()))) {
		t.Errorf("500 refusals for 4 reasons were told in %d lines", n)
	}
}

// signed is a proof of membership for one question, of nobody in particular.
func signed(t testing.TB, secret, path string) string {
	t.Helper()
	c, err := cluster.New(member("z", []byte(secret)))
	if err != nil {
		t.Fatal(err)
	}
	req := &web.Request{Method: http.MethodGet, Path: path}
	c.Sign(req)
	return req.Header.Get(auth.Header)
}

// signedFor is one for a certain member.
func signedFor(t testing.TB, to, path string) (proof string) {
	t.Helper()
	var net memnet.Network
	o, other := member("z", []byte(secret)), member(to, []byte(secret))
	o.Transport, other.Transport = net.Transport("z"), net.Transport(to)
	o.Join = []string{"10.0.0.2:7946"}
	o.Dial = func(string, string) web.Handler {
		return web.HandlerFunc(func(_ context.Context, req *web.Request) (*web.Response, error) {
			proof = req.Header.Get(auth.Header)
			return web.Text(200, ""), nil
		})
	}
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	var all []*cluster.Cluster
	for _, o := range []cluster.Options{o, other} {
		c, err := cluster.New(o)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, c)
		running.Go(func() { _ = c.Run(ctx) })
	}
	eventually(t, "two members", func() error {
		for _, owner := range all[0].Owners("x", 2) {
			if owner.Peer != nil {
				_, err := owner.Peer.Serve(ctx, &web.Request{Method: http.MethodGet, Path: path})
				return err
			}
		}
		return errors.New("one")
	})
	return proof
}

// ask is one request over a connection of its own.
func ask(t testing.TB, method, addr, target string, header map[string]string) (*http.Response, string) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, "http://"+addr+target, nil)
	if err != nil {
		t.Fatal(err)
	}
	for name, value := range header {
		if value != "" {
			req.Header.Set(name, value)
		}
	}
	resp, err := adminClient.Do(req)
	if err != nil {
		t.Fatalf("%s %s%s: %v", method, addr, target, err)
	}
	defer resp.Body.Close()
	b, _ := io.ReadAll(io.LimitReader(resp.Body, 1<<20))
	return resp, string(b)
}

// Where viewers ask, a proof of membership is worth no token, and what edges say to each other
// means nothing.
func atTheViewersListener(w *world, t testing.TB) {
	target := "/live/cam/hi/index.m3u8"
	between := map[string]string{"Weir-Slice": "0", "Weir-Listed": "1", "Weir-Hinted": "1"}
	for _, e := range w.edges {
		for _, method := range []string{http.MethodGet, http.MethodHead, http.MethodOptions} {
			header := maps.Clone(between)
			header[auth.Header] = signed(t, secret, target)
			resp, body := ask(t, method, e.view, target, header)
			if resp.StatusCode == 200 || resp.Header.Get("Weir-Node") != "" || strings.Contains(body, "#EXTM3U") {
				t.Errorf("%s %s with a proof and no token: %s, Weir-Node %q, %.40q", method, e.name, resp.Status, resp.Header.Get("Weir-Node"), body)
			}
			header[auth.Header] = signed(t, secret, "/t/"+w.token+target)
			resp, body = ask(t, method, e.view, "/t/"+w.token+target, header)
			if resp.Header.Get("Weir-Node") != "" || resp.Header.Get("Weir-Refused") != "" {
				t.Errorf("%s %s with a token answers as to an edge: %s %v", method, e.name, resp.Status, resp.Header)
			}
			if method == http.MethodGet && (resp.StatusCode != 200 || !strings.HasPrefix(body, "#EXTM3U")) {
				t.Errorf("%s with a token and edges' words: %s %.40q", e.name, resp.Status, body)
			}
		}
	}
}
