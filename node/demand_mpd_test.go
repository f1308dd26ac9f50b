package node

import (
	"net/http"
	"testing"
	"time"

	"weir/internal/format/dash"
)

// A DASH player requests no playlist, and a returning one must not get the MPD of an earlier viewing from the edge.
func TestAnMPDOpensAnOnDemandChannel(t *testing.T) {
	p := newProvider(t, 1, 0)
	o, _ := p.origin(t, "channels: {c: {input: URL/c, on_demand: true, linger: 1s}}")
	e := startEdge(t, edgeConfig("http://"+o.Addrs().Viewers))
	o.findsFFmpeg()
	url := "http://" + e.Addrs().Viewers + "/live/c/index.mpd"
	load := func() *dash.MPD {
		t.Helper()
		status, text := ask(t, "GET", url)
		m, err := dash.Read([]byte(text))
		if status != http.StatusOK || err != nil || !m.Dynamic() {
			t.Fatalf("%d %s, %v", status, text, err)
		}
		for _, r := range m.Periods[len(m.Periods)-1].Representations {
			first, _ := r.Segments(100)
			if status, body := ask(t, "GET", resolve(t, url, first[0].URL)); status != http.StatusOK {
				t.Fatalf("%d %s, for the first segment of\n%s", status, body, text)
			}
		}
		return m
	}
	var last *dash.MPD
	for range 2 {
		first := load()
		if last != nil && first.Periods[0].Start <= last.Periods[len(last.Periods)-1].Start {
			t.Error("a returning viewer gets a period of the earlier viewing")
		}
		eventually(t, "it plays for longer than it lingers", func() bool {
			time.Sleep(200 * time.Millisecond)
			last = load()
			return last.Published.Sub(first.Published) > 3*time.Second
		})
		eventually(t, "the input is closed", func() bool { return p.connections("/c") == 0 })
		o.sees("idle, idle")
	}
	if made, _ := p.had(); made != 2 {
		t.Errorf("%d connections for two viewings", made)
	}
}
