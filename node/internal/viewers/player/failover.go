package player

import (
	"crypto/sha256"
	"fmt"

	"weir/internal/transport/web"
)

// workerName is the service worker, which opens a cluster's app while the page's address is dead.
const workerName = "worker.js"

// failover returns the attributes that tell a page's script of other edges and of a CDN, and the page's Cache-Control.
func (h *Handler) failover(req *web.Request, s *Settings, b *bundle) (marks, caching string) {
	cdn := ""
	if s.HasCDN {
		cdn = " data-cdn"
	}
	cluster := " data-cluster" + cdn
	switch {
	case !s.Steered:
		return "", revalidated(req)
	case h.alone != nil && h.alone():
		return ` data-cluster="alone"` + cdn, revalidated(req)
	case req.TLS, req.Header.Has("Sec-Fetch-Dest"), // browsers send that only to secure origins, where they allow the worker
		req.Header.Has("X-Forwarded-For"),                        // behind a proxy the app learns of no other edge
		len(s.FrameOrigins) > 0 && kindOf(req.Path) == kindEmbed: // a frame that is blocked could never revalidate itself
		return cluster, revalidated(req)
	}
	// The browser's cache has to do the worker's job, so the page stays fresh for 30 days. Its script revalidates it at
	// each visit, and loads it again if the stamp has changed.
	stamp := sha256.Sum256(fmt.Appendln(nil, b.version, s.Latency, s.HasCDN, b.policy(s)))
	return fmt.Sprintf(`%s data-stamp="%.8x"`, cluster, stamp), "private, max-age=2592000"
}
