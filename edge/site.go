package edge

import "weir/internal/transport/web"

// SubPath returns the path of [Options.PublicURL] if a request was made there; or "". It is for cmd/weir.
func (e *Edge) SubPath(req *web.Request) string { return e.access.SubPath(req) }
