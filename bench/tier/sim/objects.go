package sim

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"weir/internal/transport/web"
)

// shelves is where an origin has objects for sweeps, as many as anybody wants:
// /objects/SET/N.m4s. It counts how often it is asked for each.
const shelves = "/objects/"

// fetchTime is how long an origin takes to answer for one of them.
const fetchTime = 20 * time.Millisecond

// An inventory is how often each object was asked for.
type inventory struct {
	mu    sync.Mutex
	asked map[string]int
}

// serve answers for an object, whatever its name.
func (v *inventory) serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	v.mu.Lock()
	if v.asked == nil {
		v.asked = map[string]int{}
	}
	v.asked[req.Path]++
	v.mu.Unlock()
	select {
	case <-time.After(fetchTime):
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	return web.NewResponse(http.StatusOK, web.String("what "+req.Path+" holds"), "Content-Type", "video/mp4",
		"Cache-Control", "max-age=86400, immutable", "ETag", strconv.Quote(req.Path), "Date", web.FormatHTTPDate(time.Now())), nil
}

// since returns what was asked for of a set beyond what was before, and how often
// the one object was that was asked for most, ever.
func (v *inventory) since(set string, before map[string]int) (more, most int) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for path, n := range v.asked {
		if strings.HasPrefix(path, shelves+set+"/") {
			more += n - before[path]
			most = max(most, n)
		}
	}
	return more, most
}

func (v *inventory) snapshot() map[string]int {
	v.mu.Lock()
	defer v.mu.Unlock()
	return maps.Clone(v.asked)
}

// sweep N SET [at=e1,e2] [most=N]: a viewer at each edge asks for each of N objects of the
// set, all at the same moment. It says what they got, how often the first origin
// was asked for objects of the set by that, and how often at most for one, ever; or, where that is not the same in
// each run, because edges find out one by one what has changed, whether it was no more
// than most.
func (w *world) sweep(l line) (string, error) {
	n, err := strconv.Atoi(l.word(1))
	if err != nil || l.word(2) == "" {
		return "", errors.New("want: sweep N SET")
	}
	edges, err := w.edgesOf(l)
	if err != nil {
		return "", err
	}
	stock := &w.origins[0].stock
	before := stock.snapshot()
	var all sync.WaitGroup
	var mu sync.Mutex // guards got
	got := map[string]int{}
	for i := range n {
		path := fmt.Sprintf("%s%s/%d.m4s", shelves, l.word(2), i)
		for _, e := range edges {
			s := seat{w.seat(), e.viewers}
			all.Go(func() {
				what := fetch(w.ctx, s, path)
				mu.Lock()
				defer mu.Unlock()
				got[what]++
			})
		}
	}
	all.Wait()
	w.settle()
	var out []string
	for _, what := range slices.Sorted(maps.Keys(got)) {
		out = append(out, fmt.Sprintf("%s ×%d", what, got[what]))
	}
	more, most := stock.since(l.word(2), before)
	bound, err := l.number("most", 0)
	if err != nil {
		return "", err
	}
	if bound > 0 {
		return fmt.Sprintf("%s at %d edges: %s; of one object at most %d: %v", l.word(2), len(edges), strings.Join(out, " "), bound, most <= bound), nil
	}
	return fmt.Sprintf("%s at %d edges: %s; origin requests %d, of one object at most %d", l.word(2), len(edges), strings.Join(out, " "), more, most), nil
}

// fetch gets one object and says what it was: a status, or that it was wrong.
func fetch(ctx context.Context, h web.Handler, path string) string {
	resp, err := h.Serve(ctx, &web.Request{Method: http.MethodGet, Path: path, Host: "sim"})
	if err != nil {
		return strconv.Itoa(web.StatusOf(err))
	}
	defer resp.Close()
	if resp.Status != http.StatusOK {
		return strconv.Itoa(resp.Status)
	}
	p, err := web.ReadAll(ctx, resp.Body, 1<<20)
	switch {
	case err != nil:
		return "cut"
	case string(p) != "what "+path+" holds":
		return "wrong"
	}
	return "200"
}

// partition parts edges from each other, their gossip and what they ask of each
// other alike; origins and viewers reach all of them.
type partition struct {
	mu   sync.Mutex
	side map[string]int // by edge; nil: all reach each other
}

func (p *partition) between(a, b string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.side != nil && p.side[a] != p.side[b]
}

func (p *partition) set(side map[string]int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.side = side
}

// reach is how one edge asks another.
func (w *world) reach(from, to string) web.Handler {
	return web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		if !w.rift.between(from, to) {
			w.fetched.note(from+" of "+to+" ", req)
			return w.edge(to).peers.Serve(ctx, req)
		}
		select {
		case <-time.After(roundTrip):
			return nil, errUnreachable
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	})
}

// split e1,e2 e3,e4: the network between the edges of one group and those of another
// is cut, until heal.
func (w *world) split(l line) (string, error) {
	side := map[string]int{}
	var groups [][]string
	for i, group := range l.words[1:] {
		names := strings.Split(group, ",")
		for _, name := range names {
			if w.edge(name) == nil {
				return "", fmt.Errorf("no edge %q", name)
			}
			side[name] = i + 1
		}
		groups = append(groups, names)
	}
	w.rift.set(side)
	w.network.Cut(groups...)
	return "", nil
}

// heal: all edges reach each other again.
func (w *world) heal(line) (string, error) {
	w.rift.set(nil)
	w.network.Heal()
	return "", nil
}

// rise EDGE: an edge that left or died starts again under its name, with nothing kept.
func (w *world) rise(l line) (string, error) {
	i := slices.IndexFunc(w.edges, func(e *edgeNode) bool { return e.name == l.word(1) })
	if i < 0 || !w.edges[i].dead {
		return "", fmt.Errorf("no edge %q that is gone", l.word(1))
	}
	was := w.edges[i]
	was.cache.Close()
	var join []string
	for _, e := range w.edges {
		if !e.dead {
			join = append(join, e.cluster.Addr())
		}
	}
	if err := w.addEdge(was.name, join[:min(len(join), 3)]); err != nil {
		return "", err
	}
	last := len(w.edges) - 1
	w.edges[i], w.edges = w.edges[last], w.edges[:last]
	w.settle()
	return "", nil
}

// wane EDGE D: the edge hands its share of the keys on, over that time.
func (w *world) wane(l line) (string, error) {
	e := w.edge(l.word(1))
	if e == nil {
		return "", fmt.Errorf("no edge %q", l.word(1))
	}
	d, err := time.ParseDuration(l.word(2))
	if err != nil {
		return "", err
	}
	e.cluster.Wane(d)
	return "", nil
}

// shares: how much of the keys is each edge's, in percent, if all agree.
func (w *world) shares(line) (string, error) {
	var said string
	for _, e := range w.edges {
		if e.dead {
			continue
		}
		var out []string
		for _, m := range e.cluster.Members() {
			if m.Share > 0 {
				out = append(out, fmt.Sprintf("%s %.0f", m.Name, 100*m.Share))
			}
		}
		s := strings.Join(out, ", ")
		if said != "" && s != said {
			return fmt.Sprintf("they disagree: %s; %s", said, s), nil
		}
		said = s
	}
	return said, nil
}
