package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
)

// A token in the query reaches segments in both ways: written into each URI, as any player
// takes it, and by a variable, as hls.js does.
func TestHLSJSPlaysWithATokenInTheQuery(t *testing.T) {
	story(t, tier.Players, tier.App, tier.Timing)
	tier.Need(t, "ffmpeg")
	h := build(t, 1)
	h.encode(t, "live", fmp4, persistent)
	h.awaitListed("live", 3)
	path := "/live/live/index.m3u8?token=" + h.token
	page := servePage(t, h.edges, path)
	for _, variables := range []bool{false, true} {
		if variables {
			h.reload(t, "e1", "tokens: {", "tokens: {query_variables: true, ")
		}
		text, err := h.get(h.edges[0] + path)
		if err != nil || strings.Contains(text, "{$token}") != variables || strings.Contains(text, h.token) == variables {
			t.Fatalf("variables %v: %v\n%s", variables, err, text)
		}
		b := open(t, page+"/?engine=hls")
		b.firstFrame(40 * time.Second)
		p := b.advance(3*time.Second, 40*time.Second)
		tier.AtMost(t, fmt.Sprintf("variables %v: errors of the player", variables), len(p.Errors), 0)
		if p.Engine != "hls.js" || len(playerFaults(p.Errors)) > 0 {
			t.Errorf("variables %v: %+v", variables, p)
		}
		b.close()
	}
}
