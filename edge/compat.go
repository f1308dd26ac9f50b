package edge

// What package edge exported before, for programs that still use it.

import (
	"weir/cache"
	"weir/internal/transport/web"
)

// TryServe answers a request if that does not block.
//
// Deprecated: use [Edge.Start], which also returns the pending request.
func (e *Edge) TryServe(req *web.Request) (*web.Response, bool) {
	r, err := e.router.match(req.Host, req.Path)
	if err != nil {
		return r.reply.refuse(req, cache.Other, err), true
	}
	var q parsedRequest
	s := r.viewers.begin(req, &q)
	if s.o != nil {
		s.o.Release()
	}
	req.Counted = s.next != done && s.next != passThrough // else Serve counts it
	return r.viewers.sharing.restrictCaching(&q, s.resp), s.next == done
}

// Hold starts a request, and calls wake when its response is ready.
//
// Deprecated: use [Edge.Start].
func (e *Edge) Hold(req *web.Request, wake func()) (web.Held, bool) {
	resp, pending := e.Start(req, wake)
	if pending == nil {
		wake()
		return &heldRequest{resp: resp}, true
	}
	return &heldRequest{PendingRequest: pending}, true
}

// heldRequest adapts a pending request, or a response, to [web.Held].
type heldRequest struct {
	web.PendingRequest // nil: there is resp
	resp               *web.Response
}

// TryAnswer implements [web.Held].
func (h *heldRequest) TryAnswer() (*web.Response, bool) {
	if h.PendingRequest != nil {
		return h.PendingRequest.TryAnswer()
	}
	return h.resp, true
}

// Leave implements [web.Held].
func (h *heldRequest) Leave() {
	if h.PendingRequest != nil {
		h.Cancel()
	} else {
		h.resp.Close()
	}
}
