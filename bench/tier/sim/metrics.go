package sim

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"

	"weir/internal/transport/web"
)

// fates [KIND] [at=e1,e2]: how viewers' requests for playlists, segments (parts are some) or
// init segments ended since the last fates, as the edges count them: hit, joined... Without
// a kind it says nothing, and counting begins anew.
func (w *world) fates(l line) (string, error) {
	edges, err := w.edgesOf(l)
	if err != nil {
		return "", err
	}
	sum := map[string]int{}
	for _, e := range edges {
		for how, n := range e.requests(l.word(1)) {
			if more := int(n - e.fates[how]); more > 0 {
				sum[strings.TrimPrefix(how, l.word(1)+" ")] += more
			}
		}
		for _, kind := range []string{"playlist", "segment", "init"} {
			maps.Copy(e.fates, e.requests(kind))
		}
	}
	if l.word(1) == "" {
		return "", nil
	}
	var out []string
	for _, how := range slices.Sorted(maps.Keys(sum)) {
		out = append(out, fmt.Sprintf("%s ×%d", how, sum[how]))
	}
	return l.word(1) + ": " + strings.Join(out, " "), nil
}

// media: how often the first origin was asked for one segment, part or init segment at most
// since the last media, and an edge another for one.
func (w *world) media(line) (string, error) {
	return fmt.Sprintf("for one and the same object o1 was asked %d times at most, an edge by another %d times at most",
		w.origins[0].fetched.most(), w.fetched.most()), nil
}

// fetched counts requests for media.
type fetched struct {
	mu    sync.Mutex
	times map[string]int
}

// note counts a request; by says who asked whom.
func (f *fetched) note(by string, req *web.Request) {
	if req.Method != http.MethodGet || !strings.HasPrefix(req.Path, "/live/") || strings.HasSuffix(req.Path, ".m3u8") {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.times == nil {
		f.times = map[string]int{}
	}
	f.times[by+req.Path]++
}

// most returns how often one object was asked for at most since the last most.
func (f *fetched) most() (most int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, n := range f.times {
		most = max(most, n)
	}
	f.times = nil
	return most
}

// requests are viewers' requests for a kind of object ever, by kind and outcome.
func (e *edgeNode) requests(kind string) map[string]float64 {
	out := map[string]float64{}
	families, err := e.counts.Gather()
	if err != nil {
		return nil
	}
	for _, f := range families {
		if f.GetName() != "weir_edge_requests_total" {
			continue
		}
		for _, m := range f.GetMetric() {
			labels := map[string]string{}
			for _, p := range m.GetLabel() {
				labels[p.GetName()] = p.GetValue()
			}
			if labels["kind"] == kind {
				out[kind+" "+labels["outcome"]] += m.GetCounter().GetValue()
			}
		}
	}
	return out
}

// countedBy sums the named counters of all edges by the value of their first label.
func (w *world) countedBy(names ...string) (map[string]float64, error) {
	sum := map[string]float64{}
	for _, e := range w.edges {
		families, err := e.counts.Gather()
		if err != nil {
			return nil, err
		}
		for _, f := range families {
			if !slices.Contains(names, f.GetName()) {
				continue
			}
			for _, m := range f.GetMetric() {
				sum[m.GetLabel()[0].GetValue()] += m.GetCounter().GetValue()
			}
		}
	}
	return sum, nil
}

// counter is what an origin's metric of that name says, over all labels.
func (o *originNode) counter(name string) (sum float64) {
	families, err := o.registry.Gather()
	if err != nil {
		return -1
	}
	for _, f := range families {
		if f.GetName() != name {
			continue
		}
		for _, m := range f.GetMetric() {
			sum += m.GetCounter().GetValue() + m.GetGauge().GetValue()
		}
	}
	return sum
}
