package e2e

import (
	"fmt"
	"testing"

	"weir/bench/tier"
)

// While the address is dead, a visitor of the operator's own pages gets the browser's error, and not the app.
func TestTheWorkerLeavesTheOperatorsPagesAlone(t *testing.T) {
	story(t, tier.App)
	h := pairOfEdges(t)
	f := func(name string, addedLater bool) {
		t.Run(name, func(t *testing.T) {
			g := newGate(t, h.edges[0])
			g.on("weir-edges.json", sendText(fmt.Sprintf(`{"edges": [{"url": %q, "check": "/weir-edge", "proof": "ab"}]}`, h.edges[1])))
			if !addedLater {
				g.on("^/$", sendText("our shop"))
			}
			s := spectate(t, g.url+"/play/live/news?token="+h.token)
			s.Holds(isPrepared + ` && navigator.serviceWorker.ready.then(Boolean)`)
			if addedLater {
				s.Holds(`caches.match('/').then(Boolean)`)
				g.on("^/$", sendText("our shop"))
				s.Go(g.url)
				s.Shows("our shop")
			}
			g.on("", dropConnection)
			for _, path := range []string{"/", "/s/shop"} {
				s.Go("about:blank")
				s.Holds(fmt.Sprintf(`setTimeout(() => location.assign(%q))`, g.url+path))
				s.Holds(`location.protocol === 'chrome-error:'`)
			}
		})
	}
	f("from the start", false)
	f("added later", true)
}
