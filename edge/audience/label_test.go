package audience

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"weir/internal/transport/web"
)

// Metrics need no token, and another server may have a stream key or a password where weir has a channel's name.
func TestMetricsNameNoSecretOfAnotherServer(t *testing.T) {
	reg := prometheus.NewRegistry()
	c := New(Options{Registerer: reg, HarmlessPaths: func() []string { return []string{"/site/"} }})
	watch := func(path string, isWeir bool) {
		header := web.NewHeader("User-Agent", path) // a device for each
		c.Record(&Request{Now: time.Now(), Path: path, Kind: Segment, Client: netip.MustParseAddr("192.0.2.1"),
			Header: &header, Catalog: picturesByName{}, Foreign: !isWeir})
	}
	watch("/live/4f1c9a0b7d2e6f38/1.ts", false)
	watch("/ann/tulips/1.ts", false)
	watch("/live/news/hd/1.ts", false)
	watch("/site/trailers/1.ts", false)
	watch("/live/championsleague/hd/1.ts", true)
	c.Count()
	c.Count()
	const want = `# HELP weir_viewers Viewers who have fetched a segment from this edge in the last 30 s.
# TYPE weir_viewers gauge
weir_viewers{channel="(other)"} 2
weir_viewers{channel="/site/trailers"} 1
weir_viewers{channel="championsleague"} 1
weir_viewers{channel="news"} 1
`
	if err := testutil.GatherAndCompare(reg, strings.NewReader(want), "weir_viewers"); err != nil {
		t.Error(err)
	}
	if got := counted(c, "/ann/tulips").Viewers; got != 1 {
		t.Errorf("the operator sees %d viewers of the directory", got)
	}
}
