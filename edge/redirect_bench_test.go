package edge

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"weir/edge/reach"
	"weir/edge/steering"
)

// BenchmarkRedirect hands a viewer with a token to one of 155 other edges. For 500,000 arrivals in two minutes, one core
// has 240 µs for each.
func BenchmarkRedirect(b *testing.B) {
	tokens, sign := signer(b)
	r := newTierOfEdges(b, 1, Options{Tokens: tokens})
	table := r.tables["e1"]
	for i := range 155 {
		name := fmt.Sprint("e", i+2)
		table.Others = append(table.Others, reach.Target{Edge: steering.Edge{Name: name, Weight: 10, Used: i % 60},
			Sites: []string{"https://" + name, "http://" + name}})
	}
	r.load(95, "e1")
	req := requestTo("e1", "/t/"+sign(time.Hour, "/live/")+matchPath)
	b.ReportAllocs()
	for b.Loop() {
		resp, err := r.fleet["e1"].Serve(b.Context(), req)
		if err != nil || resp.Status != http.StatusFound {
			b.Fatal(resp, err)
		}
		resp.Close()
	}
}
