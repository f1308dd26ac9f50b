package access

import (
	"errors"
	"net/http"
	"regexp"
	"strings"

	"weir/internal/transport/web"
)

// hostPattern matches a name or an address, and perhaps a port. Nothing in it can end a URL or an attribute of a list.
var hostPattern = regexp.MustCompile(`^([A-Za-z0-9._-]+|\[[0-9A-Fa-f:.]+\])(:[0-9]+)?$`)

// maxHost is the length of the longest name with a port.
const maxHost = 253 + len(":65535")

var errHost = &web.Error{Status: http.StatusBadRequest, Reason: "bad_host",
	Err: errors.New("the URLs of the list need a Host field with a name or an address")}

// Site returns what the URLs for a viewer begin with: the public URL if they came by that, or else the scheme and host by
// which they reached the edge, or a trusted proxy in front of it. The viewer chooses that host, so no other viewer may
// get what is made of it.
func (a *Control) Site(req *web.Request, q *Request) (string, error) {
	if public := a.publicURL(req); public != "" {
		return string(public), nil
	}
	host := q.host
	if a.isFromProxy(req) {
		host = web.OuterHost(req)
	}
	switch {
	case len(host) > maxHost || !hostPattern.MatchString(host):
		return "", errHost
	case q.tls:
		return "https://" + host, nil
	}
	return "http://" + host, nil
}

// IsPublicSite reports whether [Control.Site] is the public URL, which the viewer cannot choose.
func (a *Control) IsPublicSite(req *web.Request) bool { return a.publicURL(req) != "" }

// SubPath returns what a proxy has removed from the start of a request's path, such as "/tv"; or "".
func (a *Control) SubPath(req *web.Request) string { return a.publicURL(req).Path() }

// publicURL returns the public URL if a request was made there; or "".
func (a *Control) publicURL(req *web.Request) web.PublicURL {
	if a.opts.PublicURL == nil {
		return ""
	}
	u := web.PublicURL(strings.TrimSuffix(a.opts.PublicURL(), "/"))
	if u == "" || !u.Covers(req, web.Arrival{Trusted: a.isFromProxy(req), OnPort80: a.opts.OnPort80}) {
		return ""
	}
	return u
}

// isFromProxy reports whether a request came from a trusted proxy.
func (a *Control) isFromProxy(req *web.Request) bool {
	return a.opts.Clients != nil && a.opts.Clients.Proxied(req.Remote.Addr())
}
