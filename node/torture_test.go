package node

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/node/config"
)

var (
	tortureFor  = flag.Duration("torture", 8*time.Second, "how long the torture test lasts at least")
	tortureSeed = flag.Uint64("torture-seed", 1, "of the torture test's choices; 0: a random one")
)

// slack is by how much an answer may be older than it says: ages are in whole
// seconds, at each of two edges, and who asks while a fill is in the air joins it.
const slack = 4 * time.Second

// Two edges before two origins that do everything wrong that a server can, asked
// by clients who do the same. Whatever a client gets is allowed, and when all
// have left nothing is held any more.
func TestTorture(t *testing.T) {
	tier.Long(t)
	seed := *tortureSeed
	if seed == 0 {
		seed = rand.Uint64()
	}
	t.Logf("-torture-seed %d", seed)
	r := rand.New(rand.NewPCG(seed, 0))
	s := &torture{t: t, things: newThings(r, 84), counts: map[string]int{}}
	t.Cleanup(func() { // after all others
		http.DefaultClient.CloseIdleConnections()
		for end := time.Now().Add(ample); len(ours()) > 1; time.Sleep(5 * time.Millisecond) {
			if time.Now().After(end) {
				t.Fatalf("goroutines of ours that do not end:\n%s", strings.Join(ours(), "\n\n"))
			}
		}
	})
	one := newTormentor(t, rand.New(rand.NewPCG(seed, 5)), s.things)
	two := newTormentor(t, rand.New(rand.NewPCG(seed, 6)), s.things)
	s.origins = []*tormentor{one, two}
	dir := t.TempDir()
	newAuthority(t, dir, "ca").pair("edge", "edge.example", time.Now().Add(time.Hour))
	for i := range 2 {
		c := edgeConfig(one.url(), two.url())
		c.Query, c.Name = config.QueryAll, fmt.Sprint("e", i+1)
		c.Cache.SliceOver, c.Cache.Slice = 512*config.KiB, 256*config.KiB
		c.Cache.Memory, c.Cache.MaxObject = 32*config.MiB, 1*config.MiB
		c.Cache.Disk = config.Disk{Dir: filepath.Join(dir, c.Name), Max: 64 * config.MiB}
		c.TLS.Listen, c.TLS.CertFile, c.TLS.KeyFile = "127.0.0.1:0", filepath.Join(dir, "edge.pem"), filepath.Join(dir, "edge.key")
		c.Cluster.Secret = "abcdefghijklmnop"
		c.Fetch, c.Cluster.Ramp = config.DefaultEdge().Fetch, config.DefaultEdge().Cluster.Ramp // peers may time out, and keys move
		c.Fetch.StallTimeout, c.Fetch.HeadTimeout = 2*time.Second, 2*time.Second
		if len(s.edges) > 0 {
			c.Cluster.Join = []string{s.edges[0].Addrs().Gossip}
		}
		s.edges = append(s.edges, startEdge(t, c))
	}
	for _, e := range s.edges {
		eventually(t, "two members", func() bool {
			code, body, err := try("GET", "http://"+e.Addrs().Admin+"/-/ready")
			return err == nil && code == 200 && strings.Contains(body, `"members": 2`)
		})
	}

	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var all sync.WaitGroup
	for i := range 200 {
		own := rand.New(rand.NewPCG(r.Uint64(), 2))
		all.Go(func() { s.client(ctx, i+1, own) })
	}
	for range 3 {
		own := rand.New(rand.NewPCG(r.Uint64(), 3))
		all.Go(func() { s.writer(ctx, own) })
	}
	own := rand.New(rand.NewPCG(r.Uint64(), 4))
	all.Go(func() { s.weather(ctx, own) })
	time.Sleep(*tortureFor)
	for end := time.Now().Add(3 * ample); len(s.unseen()) > 0 && time.Now().Before(end); {
		time.Sleep(100 * time.Millisecond)
	}
	stop()
	all.Wait()
	for _, o := range s.origins {
		o.setDown(false)
		o.mu.Lock()
		for op, n := range o.ops {
			if n > 1 {
				t.Errorf("POST %s was obeyed %d times", op, n)
			}
		}
		o.mu.Unlock()
	}
	t.Logf("%v", s.counts)
	if unseen := s.unseen(); len(unseen) > 0 {
		t.Errorf("no answer was %v: nothing was tested", unseen)
	}
	s.nothingIsHeld()
}

// ours are the stacks of goroutines that run code of this module, but for TestMain, parallel tests that wait for their
// turn and the one that starts FFmpeg, which stays for good.
func ours() (stacks []string) {
	all := make([]byte, 4<<20)
	for g := range strings.SplitSeq(string(all[:runtime.Stack(all, true)]), "\n\n") {
		waits := strings.Contains(g, "testing.(*M).Run") || strings.Contains(g, "testing.(*T).Parallel")
		if strings.Contains(g, "weir/") && !waits && !strings.Contains(g, "ffmpeg/spawn.go") {
			stacks = append(stacks, g)
		}
	}
	return stacks
}

// A torture is the oracle: it knows every version that was, and when.
type torture struct {
	t       *testing.T
	things  []*thing
	origins []*tormentor
	edges   []*running
	op      atomic.Int64

	mu     sync.Mutex
	counts map[string]int // guarded by mu: answers, by what they were
	said   int            // guarded by mu: violations
}

func (s *torture) bad(format string, args ...any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.said++
	if s.said <= 30 {
		s.t.Errorf(format, args...)
	}
}

func (s *torture) count(what string) { s.mu.Lock(); defer s.mu.Unlock(); s.counts[what]++ }

// unseen returns the kinds of answers that no client has got yet.
func (s *torture) unseen() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.DeleteFunc([]string{"200", "206", "304", "404", "302", "cut", "several"}, func(kind string) bool { return s.counts[kind] > 0 })
}

// nothingIsHeld waits for both edges to come to rest.
func (s *torture) nothingIsHeld() {
	for _, e := range s.edges {
		for _, name := range []string{"weir_http_in_flight", "weir_cache_flights", "weir_cache_waiters", "weir_cache_parked_bytes", "weir_upstream_in_flight",
			"weir_upstream_waiting", "weir_edge_held", "weir_cache_disk_queue_bytes"} {
			for end := time.Now().Add(ample); ; time.Sleep(20 * time.Millisecond) {
				n := e.counter(s.t, name)
				if n == 0 {
					break
				}
				if time.Now().After(end) {
					_, debug, _ := try("GET", "http://"+e.Addrs().Admin+"/debug/cache")
					s.t.Errorf("%s: %s is %v at rest\n%.3000s", e.Name(), name, n, debug)
					break
				}
			}
		}
		const idle = 64 << 10 // beside the disk's index, which grows with what was ever kept
		var held float64
		for end := time.Now().Add(ample); ; time.Sleep(20 * time.Millisecond) {
			var cache struct{ Disk struct{ Index float64 } }
			_, debug, _ := try("GET", "http://"+e.Addrs().Admin+"/debug/cache")
			if err := json.Unmarshal([]byte(debug), &cache); err != nil {
				s.t.Fatal(err)
			}
			held = e.counter(s.t, "weir_cache_bytes", "tier", "held") - cache.Disk.Index
			if held < idle || time.Now().After(end) {
				break
			}
		}
		if held >= idle {
			_, debug, _ := try("GET", "http://"+e.Addrs().Admin+"/debug/cache")
			s.t.Errorf("%s: %v bytes are held at rest\n%.3000s", e.Name(), held, debug)
		}
		for _, name := range []string{"weir_http_panics_total"} {
			if n := e.counter(s.t, name); n != 0 {
				s.t.Errorf("%s: %s is %v", e.Name(), name, n)
			}
		}
		if n := e.counter(s.t, "weir_cache_fill_errors_total", "reason", "panic"); n != 0 {
			s.t.Errorf("%s: %v fills panicked", e.Name(), n)
		}
	}
}

// weather changes things, and takes origins down for a moment.
func (s *torture) weather(ctx context.Context, r *rand.Rand) {
	for ctx.Err() == nil {
		time.Sleep(time.Duration(r.IntN(60)) * time.Millisecond)
		s.things[r.IntN(len(s.things))].change()
		switch r.IntN(40) {
		case 0:
			o := s.origins[r.IntN(2)]
			o.setDown(true)
			time.AfterFunc(time.Duration(r.IntN(400))*time.Millisecond, func() { o.setDown(false) })
		case 1:
			for _, o := range s.origins {
				o.setDown(true)
				time.AfterFunc(time.Duration(r.IntN(200))*time.Millisecond, func() { o.setDown(false) })
			}
		}
	}
}

// newHTTP makes a client's way to an edge.
func (s *torture) newHTTP(r *rand.Rand, e *running) (c *http.Client, base string) {
	tr := &http.Transport{DisableCompression: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, Protocols: new(http.Protocols)}
	base = "http://" + e.Addrs().Viewers
	secure, h2 := r.IntN(2) == 0, r.IntN(3) > 0
	if secure {
		base = "https://" + e.Addrs().ViewersTLS
	}
	tr.Protocols.SetHTTP1(!secure || !h2)
	tr.Protocols.SetHTTP2(secure && h2)
	return &http.Client{Transport: tr, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}, base
}

// writer changes things through the edges. Only the edge that is written through
// forgets, and others may get what they have from the owner: written through one,
// the other and the first again it was once the owner first, and the other after.
func (s *torture) writer(ctx context.Context, r *rand.Rand) {
	var ways [2]*http.Client
	var bases [2]string
	for i := range ways {
		ways[i], bases[i] = s.newHTTP(r, s.edges[i])
		defer ways[i].CloseIdleConnections()
	}
	for ctx.Err() == nil {
		th := s.things[r.IntN(len(s.things))]
		first, from := -1, r.IntN(2)
		for i := range 3 {
			at := (from + i) % 2
			op := strconv.FormatInt(s.op.Add(1), 10)
			method := [...]string{"PUT", "POST"}[r.IntN(2)]
			var body io.Reader = strings.NewReader(string(uploadOf(op)))
			if r.IntN(2) == 0 {
				body = struct{ io.Reader }{body} // in chunks
			}
			req, err := http.NewRequestWithContext(ctx, method, bases[at]+th.path, body)
			if err != nil {
				s.bad("%v", err)
				return
			}
			req.Header.Set("X-Op", op)
			resp, err := ways[at].Do(req)
			if err != nil {
				first = -1
				break
			}
			_, _ = io.Copy(io.Discard, resp.Body)
			resp.Body.Close()
			s.count(method + " " + strconv.Itoa(resp.StatusCode))
			if resp.StatusCode != 200 {
				first = -1
				break
			}
			if v, err := strconv.Atoi(resp.Header.Get("X-Version")); err == nil && first < 0 && i == 0 {
				first = v
			}
		}
		if first >= 0 {
			th.mu.Lock()
			th.least = append(th.least, least{time.Now(), first})
			th.mu.Unlock()
		}
		time.Sleep(time.Duration(r.IntN(100)) * time.Millisecond)
	}
}

// A visitor is one client.
type visitor struct {
	*torture
	id   int
	r    *rand.Rand
	tags map[*thing]string // what it was told of each
}

func (s *torture) client(ctx context.Context, id int, r *rand.Rand) {
	v := &visitor{s, id, r, map[*thing]string{}}
	e := s.edges[id%2]
	c, base := s.newHTTP(r, e)
	defer c.CloseIdleConnections()
	th := s.things[0]
	for ctx.Err() == nil {
		if r.IntN(3) > 0 { // else the viewer comes back, and asks what has changed
			th = s.things[min(r.IntN(len(s.things)), r.IntN(len(s.things)))]
		}
		v.visit(ctx, c, base, e.Name(), th)
		time.Sleep(time.Duration(r.IntN(40)) * time.Millisecond)
	}
}

func (v *visitor) visit(ctx context.Context, c *http.Client, base, edge string, th *thing) {
	r := v.r
	leaves := r.IntN(10) == 0
	var cancel context.CancelFunc
	if leaves {
		ctx, cancel = context.WithTimeout(ctx, time.Duration(r.IntN(60))*time.Millisecond)
	} else {
		ctx, cancel = context.WithTimeout(context.WithoutCancel(ctx), 30*time.Second)
	}
	defer cancel()
	method := "GET"
	if r.IntN(10) == 0 {
		method = "HEAD"
	}
	req, err := http.NewRequestWithContext(ctx, method, base+th.path, nil)
	if err != nil {
		v.bad("%v", err)
		return
	}
	req.Header.Set("X-Client", strconv.Itoa(v.id))
	if r.IntN(2) == 0 {
		req.Header.Set("X-Lang", string(rune('a'+r.IntN(2))))
	}
	if r.IntN(2) == 0 {
		req.Header.Set("Accept-Encoding", [...]string{"gzip", "gzip, br", "br"}[r.IntN(3)])
	}
	if tag := v.tags[th]; tag != "" && r.IntN(3) == 0 {
		req.Header.Set("If-None-Match", tag)
	}
	if method == "GET" && r.IntN(3) == 0 {
		a, b := r.IntN(th.size+50), r.IntN(2000)
		req.Header.Set("Range", [...]string{fmt.Sprintf("bytes=%d-%d", a, a+b), fmt.Sprintf("bytes=%d-", a), fmt.Sprintf("bytes=-%d", 1+b),
			fmt.Sprintf("bytes=0-5,%d-%d,-7", a, a+b)}[r.IntN(4)])
		if tag := v.tags[th]; tag != "" && r.IntN(2) == 0 {
			req.Header.Set("If-Range", tag)
		}
	}
	asked := time.Now()
	resp, err := c.Do(req)
	if err != nil {
		if !leaves {
			v.count("cut")
			if e, ok := errors.AsType[interface {
				error
				Timeout() bool
			}](err); ok && e.Timeout() {
				v.bad("%s %s from %s: %v", method, th.path, edge, err)
			}
		}
		return
	}
	defer resp.Body.Close()
	var from io.Reader = resp.Body
	if leaves && r.IntN(2) == 0 {
		from = io.LimitReader(from, int64(r.IntN(5000)))
	}
	if r.IntN(30) == 0 {
		from = &slowly{from}
	}
	body, err := io.ReadAll(from)
	what := fmt.Sprintf("%s %s (rule %q, tags %q) of %s from %s %s with %v: %d", method, th.path, th.rule.fields, th.tags, asked.Format("05.000"), edge, resp.Proto, req.Header, resp.StatusCode)
	v.judge(what, th, req, asked, resp, body, err, leaves)
}

// slowly reads a little now and then.
type slowly struct{ io.Reader }

func (s *slowly) Read(p []byte) (int, error) {
	time.Sleep(5 * time.Millisecond)
	return s.Reader.Read(p[:min(len(p), 8<<10)])
}
