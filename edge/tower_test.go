package edge

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"weir/edge/internal/live"
	"weir/edge/internal/request"
	"weir/internal/transport/web"
	"weir/playlist"
)

// A tower is a low-latency origin of one rendition, /v/index.m3u8: segments of two
// seconds, four parts each, which a test puts on the air. It holds requests as HLSbis
// 6.2.5.2 and 6.2.6 say.
type tower struct {
	mu      sync.Mutex
	next    int         // the number of the open segment, of which
	parts   int         // there are so many parts
	whole   map[int]int // how many parts a segment has, where that is not perSegment
	hint    string
	name    string // of the publishing
	ended   bool
	down    bool          // it refuses connections
	changed chan struct{} // closed at each change
	cut     chan struct{} // closed when the connections of all who wait break
	cap     time.Duration
	asked   map[string]int
	waiting int // requests that it holds
}

// waits is how many requests it holds.
func (w *tower) waits() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.waiting
}

const perSegment = 4

func newTower(next, parts int) *tower {
	w := &tower{name: "e1", next: next, parts: parts, changed: make(chan struct{}), cut: make(chan struct{}), cap: 6 * time.Second, asked: map[string]int{}, whole: map[int]int{}}
	w.hint = w.partName(next, parts)
	return w
}

func (w *tower) partName(n, i int) string { return fmt.Sprintf("s%d.p%d.m4s", n, i) }

// publish changes what there is, and tells all who wait.
func (w *tower) publish(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
	close(w.changed)
	w.changed = make(chan struct{})
}

func (w *tower) change(f func()) {
	w.publish(f)
	synctest.Wait()
}

// air puts the next part on the air.
func (w *tower) air() { w.change(w.onward) }

// onward is for publish: the next part is there.
func (w *tower) onward() {
	w.parts++
	if w.parts == perSegment {
		w.next, w.parts = w.next+1, 0
	}
	w.hint = w.partName(w.next, w.parts)
}

// short ends the segment before its next part, which was announced.
func (w *tower) short() {
	w.change(func() {
		w.whole[w.next] = w.parts
		w.next, w.parts = w.next+1, 0
		w.hint = w.partName(w.next, 0)
	})
}

func (w *tower) partsOf(n int) int {
	if m, ok := w.whole[n]; ok {
		return m
	}
	return perSegment
}

// breakOff breaks the connections of all who wait.
func (w *tower) breakOff() {
	w.mu.Lock()
	close(w.cut)
	w.cut = make(chan struct{})
	w.mu.Unlock()
	synctest.Wait()
}

// count returns how often what was asked for since the last call; "": everything.
func (w *tower) count(what string) (n int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for k, m := range w.asked {
		if what == "" || k == what {
			n += m
			delete(w.asked, k)
		}
	}
	return n
}

func (w *tower) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	what := req.Path
	if req.Query != "" {
		what += "?" + req.Query
	}
	w.mu.Lock()
	w.asked[what]++
	w.waiting++
	down, cut, most := w.down, w.cut, w.cap
	w.mu.Unlock()
	defer func() {
		w.mu.Lock()
		w.waiting--
		w.mu.Unlock()
	}()
	if down {
		return nil, &web.Error{Status: 502, Reason: request.ReasonUnreachable, Err: errors.New("connection refused")}
	}
	late := time.NewTimer(most)
	defer late.Stop()
	for {
		w.mu.Lock()
		resp, changed := w.answer(req), w.changed
		w.mu.Unlock()
		if resp != nil {
			resp.Header.Add("Date", web.FormatHTTPDate(time.Now()))
			return web.Select(req, resp), nil
		}
		select {
		case <-changed:
		case <-cut:
			return nil, &web.Error{Status: 502, Reason: request.ReasonClosed, Err: errors.New("connection reset")}
		case <-late.C:
			return web.NewResponse(503, web.String("no_new_segment\n"), "Cache-Control", "no-store", "Retry-After", "2"), nil
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}

// answer returns nil where there is nothing to tell yet.
func (w *tower) answer(req *web.Request) *web.Response {
	no := func(status int) *web.Response {
		return web.NewResponse(status, web.String("no\n"), "Cache-Control", "max-age=1")
	}
	name := req.Path[strings.LastIndexByte(req.Path, '/')+1:]
	switch {
	case req.Path == "/index.m3u8":
		return web.NewResponse(200, web.String("#EXTM3U\n#EXT-X-STREAM-INF:BANDWIDTH=1000000\nv/index.m3u8\n"), "Cache-Control", "max-age=2", "Priority", "u=1")
	case req.Path == "/v/index.m3u8":
		return w.playlist(req)
	case name == w.hint && !w.ended:
		return nil
	}
	number, part, isPart := strings.Cut(strings.TrimSuffix(strings.TrimPrefix(name, "s"), ".m4s"), ".p")
	n, err := strconv.Atoi(number)
	i, _ := strconv.Atoi(part)
	if err != nil || n > w.next || !isPart && n == w.next || n == w.next && i >= w.parts || i >= w.partsOf(n) {
		return no(404)
	}
	return web.NewResponse(200, web.String("bytes of "+name), "Content-Type", "video/mp4", "Cache-Control", "max-age=60, immutable", "Priority", "u=3", "ETag", `"`+name+`"`)
}

func (w *tower) playlist(req *web.Request) *web.Response {
	d, err := playlist.ParseDirectives(req.Query)
	life := "max-age=1"
	switch {
	case err != nil:
		return web.NewResponse(400, web.String("bad\n"))
	case d.MSN < 0, w.ended:
	case d.MSN > int64(w.next+1), d.MSN == int64(w.next) && d.Part > int64(w.parts+6):
		return web.NewResponse(400, web.String("too far ahead\n"), "Cache-Control", "max-age=60")
	case !(int64(w.next) > d.MSN && (d.MSN < int64(w.next)-1 || int(d.Part) < w.partsOf(w.next-1) || w.parts > 0) || int64(w.next) == d.MSN && d.Part >= 0 && d.Part < int64(w.parts)):
		return nil
	case d.MSN >= int64(w.next-8):
		life = "max-age=12"
	}
	text := w.text(d.Skip != "")
	return web.NewResponse(200, web.String(text), "Content-Type", playlist.MIMEType, "Cache-Control", life+", stale-if-error=60", "Vary", "Accept-Encoding",
		"ETag", fmt.Sprintf(`"%s.%d.%d.%s.%v"`, w.name, w.next, w.parts, d.Skip, w.ended), live.PublishingField, w.name, "Priority", "u=1")
}

func (w *tower) text(skip bool) string {
	var b strings.Builder
	first := w.next - 8
	fmt.Fprintf(&b, "#EXTM3U\n#EXT-X-VERSION:9\n#EXT-X-TARGETDURATION:2\n#EXT-X-MEDIA-SEQUENCE:%d\n", first)
	b.WriteString("#EXT-X-SERVER-CONTROL:CAN-BLOCK-RELOAD=YES,PART-HOLD-BACK=1.5,CAN-SKIP-UNTIL=12,HOLD-BACK=6\n#EXT-X-PART-INF:PART-TARGET=0.5\n")
	if skip {
		b.WriteString("#EXT-X-SKIP:SKIPPED-SEGMENTS=2\n")
		first += 2
	}
	for n := first; n <= w.next; n++ {
		parts := w.partsOf(n)
		if n == w.next {
			parts = w.parts
		}
		for i := range parts {
			if n >= w.next-3 {
				fmt.Fprintf(&b, "#EXT-X-PART:DURATION=0.5,URI=%q\n", w.partName(n, i))
			}
		}
		if n < w.next {
			fmt.Fprintf(&b, "#EXTINF:2,\ns%d.m4s\n", n)
		}
	}
	if w.ended {
		b.WriteString("#EXT-X-ENDLIST\n")
	} else {
		fmt.Fprintf(&b, "#EXT-X-PRELOAD-HINT:TYPE=PART,URI=%q\n", w.hint)
	}
	return b.String()
}

// up returns what a playlist asked for by these directives is.
func up(msn, part int) string {
	return fmt.Sprintf("/v/index.m3u8?_HLS_msn=%d&_HLS_part=%d", msn, part)
}

// pending is an answer that somebody waits for.
type pending struct {
	t    testing.TB
	c    chan got
	from time.Time
}

// parks asks, and waits until that waits.
func parks(t testing.TB, h web.Handler, target string, pairs ...string) pending {
	l := pending{t, make(chan got, 1), time.Now()}
	go func() { l.c <- get(t, h, target, pairs...) }()
	synctest.Wait()
	return l
}

// waits fails if the answer is there.
func (l pending) waits() {
	l.t.Helper()
	select {
	case g := <-l.c:
		l.t.Errorf("answered %d at once: %q", g.Status, g.text)
		l.c <- g
	default:
	}
}

// got waits for the answer.
func (l pending) got(status int) got {
	l.t.Helper()
	g := <-l.c
	if g.Status != status {
		l.t.Errorf("%d %q, want %d", g.Status, g.text, status)
	}
	return g
}

// ends fails unless an answer lists a part as the last one.
func (g got) ends(t testing.TB, name string) {
	t.Helper()
	text := g.text
	if i := strings.Index(text, "#EXT-X-PRELOAD-HINT"); i >= 0 {
		text = text[:i]
	}
	lines := strings.Split(strings.TrimSpace(text), "\n")
	if last := lines[len(lines)-1]; !strings.Contains(last, name) {
		t.Errorf("it ends with %q, want %s", last, name)
	}
}

// towerCluster is n edges before a tower that read playlists; e2 owns everything,
// where it is reached.
func towerCluster(t *testing.T, n int, w web.Handler, o Options) ([]*Edge, []*ring) {
	t.Helper()
	edges, rings := make([]*Edge, n), make([]*ring, n)
	for i := range n {
		self := fmt.Sprintf("e%d", i+1)
		rings[i] = &ring{self: self, peers: map[string]*ringPeer{}}
		rings[i].owner = func(string) string {
			if failed := rings[i].failed; len(failed) > 0 && failed[len(failed)-1] == "e2" && n > 2 {
				return "e3"
			}
			return "e2"
		}
		each := o
		each.Node, each.Peers = self, rings[i]
		edges[i] = awareEdge(t, live.PlaylistsOptions{}, each, w)
	}
	for _, r := range rings {
		for i, e := range edges {
			name := fmt.Sprintf("e%d", i+1)
			r.peers[name] = &ringPeer{name, e.PeerHandler()}
		}
	}
	return edges, rings
}
