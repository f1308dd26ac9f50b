package edge

import (
	"bytes"
	"compress/gzip"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/internal/transport/web"
)

// coded answers with what h does, compressed for who can do with it, under a tag of
// its own.
func coded(h web.Handler) web.Handler {
	return web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		resp, err := h.Serve(ctx, req)
		if err != nil || resp.Status != 200 || !strings.HasSuffix(req.Path, ".m3u8") || !web.AcceptsGzip(&req.Header) {
			return resp, err
		}
		text, err := web.ReadAll(ctx, resp.Body, 1<<20)
		resp.Body.Close()
		if err != nil {
			return nil, err
		}
		var b bytes.Buffer
		z := gzip.NewWriter(&b)
		_, _ = z.Write(text)
		_ = z.Close()
		resp.Body = web.Bytes(b.Bytes())
		resp.Header.Set("Content-Encoding", "gzip")
		resp.Header.Set("ETag", strings.TrimSuffix(resp.Get("ETag"), `"`)+`-gz"`)
		return resp, nil
	})
}

// oncePerCoding fails the test if h receives one blocking reload more often than there are
// codings within a second. After that time a version can expire, and a viewer whom a busy
// machine has held up makes the edge fetch it again.
func oncePerCoding(t *testing.T, h web.Handler) web.Handler {
	var mu sync.Mutex
	asked := map[string][]time.Time{}
	expired := func(at time.Time) bool { return time.Since(at) >= time.Second }
	return web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		query := strings.Clone(req.Query)
		mu.Lock()
		asked[query] = append(slices.DeleteFunc(asked[query], expired), time.Now())
		n := len(asked[query])
		mu.Unlock()
		if n > 2 && strings.Contains(query, "_HLS_msn") {
			t.Errorf("%s was asked for %d times within a second", query, n)
		}
		return h.Serve(ctx, req)
	})
}

// plain returns what an answer says, whatever its coding.
func plain(g got) string {
	if g.Get("Content-Encoding") != "gzip" {
		return g.text
	}
	r, err := gzip.NewReader(strings.NewReader(g.text))
	if err != nil {
		return err.Error()
	}
	text, err := io.ReadAll(r)
	if err != nil {
		return err.Error()
	}
	return string(text)
}

// announced returns the part that a playlist of a tower announces, as a number that
// grows.
func announced(text string) int {
	var n, i int
	at := strings.Index(text, "PRELOAD-HINT")
	if at < 0 {
		return -1
	}
	if _, err := fmt.Sscanf(text[at:], "PRELOAD-HINT:TYPE=PART,URI=\"s%d.p%d.m4s\"", &n, &i); err != nil {
		return -1
	}
	return n*perSegment + i
}

// Viewers of all kinds follow a programme that runs as fast as it can, in both codings,
// whole or by delta updates; some fall behind, begin anew, or leave while they wait.
// No viewer receives less than they requested or have seen, and none an error; and the
// origin is asked for no fresh version twice in one coding.
func TestNothingGoesBackWhileEverybodyAsks(t *testing.T) {
	tier.Long(t)
	w := newTower(20, 2)
	edges, _ := towerCluster(t, 3, oncePerCoding(t, coded(w)), Options{HopTimeout: time.Minute, OriginTimeout: time.Minute}) // a machine under load is no dead peer
	over, silence := make(chan struct{}), make(chan struct{})
	go func() { // until nobody waits any more
		defer close(silence)
		for !isClosed(over) {
			time.Sleep(2 * time.Millisecond)
			w.publish(w.onward)
		}
	}()
	var all sync.WaitGroup
	for i := range 24 {
		v := racer{t: t, e: edges[i%len(edges)], rnd: rand.New(rand.NewPCG(uint64(i), 7)), skips: i%5 == 0}
		if i%4 > 0 {
			v.accept = []string{"Accept-Encoding", "gzip"}
		}
		all.Go(func() {
			for n := 0; n < 200 && v.step(); n++ {
			}
		})
	}
	all.Wait()
	close(over)
	<-silence
}

// A racer is a viewer who is in a hurry.
type racer struct {
	t      *testing.T
	e      *Edge
	rnd    *rand.Rand
	accept []string
	skips  bool   // the viewer follows by delta updates
	shown  int    // what was announced in the version that the viewer saw last
	last   string // by which request the viewer got that
}

// step asks for one version, and reports whether that was as it should be.
func (v *racer) step() bool {
	if v.rnd.IntN(4) == 0 {
		time.Sleep(time.Duration(v.rnd.IntN(20)) * time.Millisecond)
	}
	target, least := "/v/index.m3u8", v.shown
	if v.shown > 0 && (v.skips || v.rnd.IntN(8) > 0) {
		target, least = up(v.shown/perSegment, v.shown%perSegment), v.shown+1
		if v.skips {
			target += "&_HLS_skip=YES"
		}
	}
	ctx, leave := context.WithCancel(context.Background())
	defer leave()
	if v.rnd.IntN(8) == 0 {
		time.AfterFunc(time.Duration(v.rnd.IntN(3000))*time.Microsecond, leave)
	}
	resp, err := v.e.Serve(ctx, newRequest("GET", target, v.accept...))
	if err != nil {
		left := ctx.Err() != nil
		if !left {
			v.t.Errorf("%s after %s: %v", target, v.last, err)
		}
		return left
	}
	g := read(resp)
	at := announced(plain(g))
	if g.Status != 200 || at < least {
		v.t.Errorf("%s after %s, which showed %d: %d, which shows %d, %s %s", target, v.last, v.shown, g.Status, at, g.Get("Cache-Status"), g.Get("ETag"))
		return false
	}
	v.shown, v.last = at, target
	return true
}
