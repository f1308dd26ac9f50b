package hosts

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/internal/transport/web"
)

// The owner of an object is killed while its body is on its way to viewers at all edges. Those
// at the other edges get it to the end, every byte of it, and the origin is asked once more for
// what is missing. Objects of other owners are not touched.
func TestWhoFollowsABodyOutlivesItsOwner(test *testing.T) {
	t := story(test)
	const objects, size, following = 4, 4 << 20, 3
	o := newSlowOrigin(t, objects, size)
	w := build(t, plan{edges: 5, origin: o.base, noRamp: true})
	var crowd, begun sync.WaitGroup
	results := make(chan result, objects*5*following)
	begin := func(object int, e *node) {
		client := w.client(e.view)
		for range following {
			begun.Add(1)
			crowd.Go(func() {
				body, err := follow(t.Context(), client, o.path(object), begun.Done)
				results <- result{object, e, err == nil && sha256.Sum256(body) == o.sums[object], len(body), err}
			})
		}
	}
	begin(0, w.edges[0])
	owner := w.firstToAskOrigin()
	for i := range objects {
		for _, e := range w.edges {
			if i > 0 || e != w.edges[0] {
				begin(i, e)
			}
		}
	}
	begun.Wait()
	owner.kill()
	o.resume()
	crowd.Wait()
	close(results)
	whole := map[int]int{}
	for r := range results {
		switch {
		case r.right:
			whole[r.object]++
		case r.e != owner:
			t.Errorf("object %d at %s: %d bytes of %d, %v", r.object, r.e.name, r.bytes, size, r.err)
		case r.err == nil:
			t.Errorf("object %d at %s, which died: %d wrong bytes and no error", r.object, r.e.name, r.bytes)
		}
	}
	t.Logf("%s was killed; whole and right: %v of %d each; the origin was asked %v", owner.name, whole, 5*following, o.log())
	for i := range objects {
		if whole[i] < 4*following {
			t.Errorf("object %d: %d got it, want %d", i, whole[i], 4*following)
		}
		if n := len(o.log()[i]); n > 2 || i == 0 && n != 2 {
			t.Errorf("object %d was asked of the origin %d times, want at most 2", i, n)
		}
	}
}

// Every packet from the owner gets lost while its body is on its way. A viewer of the other edge
// gets all of it, after a pause of two seconds and not of fetch.stall_timeout.
func TestBodyOfOwnerThatIsCutOffIsResumedSoon(test *testing.T) {
	tier.In(test, tier.Timing)
	t := story(test)
	needHosts(t)
	o := newSlowOrigin(t, 1, 4<<20)
	w := build(t, plan{edges: 2, origin: o.base, noRamp: true, cuts: true})
	var crowd, begun sync.WaitGroup
	defer crowd.Wait()
	for _, e := range w.edges {
		client := w.client(e.view)
		begun.Add(1)
		crowd.Go(func() {
			if body, err := follow(t.Context(), client, o.path(0), begun.Done); err != nil || sha256.Sum256(body) != o.sums[0] {
				t.Errorf("a viewer of %s got %d bytes that are not the object: %v", e.name, len(body), err)
			}
		})
	}
	begun.Wait()
	w.split(w.edges[:1], w.edges[1:])
	cut := time.Now()
	o.resume()
	crowd.Wait()
	took, asked := time.Since(cut), o.log()[0]
	t.Logf("viewers had all of it %v after the cut; the origin was asked %q", took.Round(time.Millisecond), asked)
	tier.AtMost(t, "from the cut to the end of the body", took, 7*time.Second) // the pause, and the 2.6 s that the origin takes at most
	if len(asked) != 2 || asked[1] == "" {
		t.Errorf("the origin was asked %q, want once for the object and once for the rest", asked)
	}
}

// follow is [get] within patience. It calls begun once, when the first byte has come or none will.
func follow(ctx context.Context, h web.Handler, target string, begun func()) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	begun = sync.OnceFunc(begun)
	defer begun()
	return get(ctx, web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		resp, err := h.Serve(ctx, req)
		if err == nil && resp.Body != nil {
			_, _ = web.NewReader(ctx, resp.Body, 0).Read(make([]byte, 1)) // get meets the same error
			begun()
		}
		return resp, err
	}), target)
}

// firstToAskOrigin waits until an edge has a response from the origin, and returns that edge.
func (w *world) firstToAskOrigin() (first *node) {
	w.Helper()
	eventually(w, "an edge sends a request to the origin", func() error {
		for _, e := range w.edges {
			if e.count(`weir_edge_upstream_requests_total{result="2xx",upstream="origin"}`) > 0 {
				first = e
				return nil
			}
		}
		return fmt.Errorf("nobody did")
	})
	return first
}

type result struct {
	object int
	e      *node
	right  bool
	bytes  int
	err    error
}

// A slowOrigin serves a few objects at 1.6 MB/s a request. It holds back all but the first quarter
// of each until resume is called, so that a fault always meets bodies on their way.
type slowOrigin struct {
	base   string
	bodies [][]byte
	sums   [][32]byte
	rest   chan struct{} // closed by resume

	mu    sync.Mutex
	asked map[int][]string // by object: the ranges that were asked for
}

func newSlowOrigin(t testing.TB, objects, size int) *slowOrigin {
	t.Helper()
	o := &slowOrigin{asked: map[int][]string{}, rest: make(chan struct{})}
	dice := rand.NewChaCha8([32]byte{1})
	for range objects {
		b := make([]byte, size)
		_, _ = dice.Read(b)
		o.bodies, o.sums = append(o.bodies, b), append(o.sums, sha256.Sum256(b))
	}
	l, err := net.Listen("tcp", here()+":0")
	if err != nil {
		t.Fatal(err)
	}
	o.base = "http://" + l.Addr().String()
	s := &http.Server{Handler: o, ReadHeaderTimeout: 5 * time.Second}
	done := make(chan struct{})
	go func() { _ = s.Serve(l); close(done) }()
	t.Cleanup(func() { _ = s.Close(); <-done })
	return o
}

func (o *slowOrigin) resume() { close(o.rest) }

func (o *slowOrigin) path(object int) string { return fmt.Sprintf("/live/slow/%d.ts", object) }

// ServeHTTP implements http.Handler.
func (o *slowOrigin) ServeHTTP(rw http.ResponseWriter, r *http.Request) {
	var object int
	if _, err := fmt.Sscanf(strings.TrimPrefix(r.URL.Path, "/live/slow/"), "%d.ts", &object); err != nil || object >= len(o.bodies) {
		http.NotFound(rw, r)
		return
	}
	o.mu.Lock()
	o.asked[object] = append(o.asked[object], r.Header.Get("Range"))
	o.mu.Unlock()
	rw.Header().Set("ETag", fmt.Sprintf(`"%x"`, o.sums[object][:8]))
	rw.Header().Set("Cache-Control", "max-age=60")
	rw.Header().Set("Content-Type", "video/mp2t")
	http.ServeContent(rw, r, "", time.Time{}, &slowly{r.Context(), o.rest, bytes.NewReader(o.bodies[object])})
}

func (o *slowOrigin) log() map[int][]string {
	o.mu.Lock()
	defer o.mu.Unlock()
	copied := make(map[int][]string, len(o.asked))
	for k, v := range o.asked {
		copied[k] = slices.Clone(v)
	}
	return copied
}

// slowly reads no more than 32 KiB every 20 ms, and only a quarter until rest is closed.
type slowly struct {
	ctx  context.Context
	rest <-chan struct{}
	body *bytes.Reader
}

// Seek implements io.Seeker.
func (s *slowly) Seek(offset int64, whence int) (int64, error) { return s.body.Seek(offset, whence) }

// Read implements io.Reader.
func (s *slowly) Read(p []byte) (int, error) {
	if int64(s.body.Len()) <= s.body.Size()*3/4 {
		select {
		case <-s.rest:
		case <-s.ctx.Done():
			return 0, s.ctx.Err()
		}
	}
	select {
	case <-time.After(20 * time.Millisecond):
	case <-s.ctx.Done():
		return 0, s.ctx.Err()
	}
	return s.body.Read(p[:min(len(p), 32<<10)])
}
