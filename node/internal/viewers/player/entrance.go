package player

import (
	"context"
	"net/http"
	"strings"

	"weir/internal/protocol/subscriber"
	"weir/internal/transport/web"
)

// Routes says what the edge has at a host and path.
type Routes interface {
	// RouteAt reports whether a route other than the default one serves them, and whether subscribers may watch there.
	RouteAt(host, path string) (routed, subscribers bool)
}

// entrance returns the page for a browser that opens what a subscriber is given: the server's address, or their
// link. For all other requests it returns "", and for media after a look at their path.
func (h *Handler) entrance(req *web.Request) string {
	const longest = len(subscriber.LinkPrefix) + subscriber.ChildCodeLength + len("/")
	if len(req.Path) > longest || h.routes == nil {
		return ""
	}
	code, isLink := strings.CutPrefix(strings.TrimSuffix(req.Path, "/"), subscriber.LinkPrefix)
	if !isLink && req.Path != "/" || !wantsPage(req) || !h.hasPages(req.Host) {
		return ""
	}
	routed, subscribers := h.routes.RouteAt(req.Host, req.Path)
	switch {
	case !isLink && !routed:
		return strings.TrimSuffix("/play/?"+req.Query, "?")
	case subscriber.IsCode(code) && subscribers && onlyTracks(req.Query) && isNavigation(req):
		return "/play/#link=" + code // browsers send no fragment, so it is in no log
	}
	return ""
}

func wantsPage(req *web.Request) bool {
	read := req.Method == http.MethodGet || req.Method == http.MethodHead
	return read && strings.Contains(req.Header.Get("Accept"), "text/html")
}

// isNavigation tells a browser from an app that wants the list: the HTTP libraries of Java and Delphi accept text/html
// too. Over plain HTTP, browsers send only the second field.
func isNavigation(req *web.Request) bool {
	return req.Header.Get("Sec-Fetch-Dest") == "document" || req.Header.Get("Upgrade-Insecure-Requests") == "1"
}

// onlyTracks reports whether a query has nothing but what messengers and newsletters add to the links that they show.
// Any other parameter may be meant for the list.
func onlyTracks(query string) bool {
	for pair := range strings.SplitSeq(query, "&") {
		name, _, _ := strings.Cut(pair, "=")
		tracks := strings.HasPrefix(name, "utm_") || strings.HasPrefix(name, "mc_") || strings.HasSuffix(name, "clid")
		if pair != "" && !tracks {
			return false
		}
	}
	return true
}

// enter redirects a browser to a page, unless the origin has a page of its own at the server's address.
func (h *Handler) enter(ctx context.Context, req *web.Request, page string) (*web.Response, error) {
	if req.Path == "/" {
		resp, err := h.next.Serve(ctx, req)
		if err != nil || resp.Status != http.StatusForbidden && resp.Status != http.StatusNotFound {
			return resp, err
		}
		resp.Close()
	}
	return web.NewResponse(http.StatusFound, web.Bytes(nil), "Location", h.subPath(req)+page, "Cache-Control", "no-store"), nil
}
