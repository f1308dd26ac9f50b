package access

import (
	"context"
	"errors"
	"net/http"
	"regexp"
	"strings"

	"weir/internal/web"
)

// EndBrowsing checks a viewer who was admitted for the catalogue like any other, since the response is none of it: by
// the token's paths and times, the session and the streams. It may block.
func (a *Control) EndBrowsing(ctx context.Context, req *web.Request, q *Request) error {
	if !q.Browses {
		return nil
	}
	q.Browses, req.Counted = false, true
	t, err := a.authorizeToken(req, q)
	if a.MayAdmitLater(err) {
		_, err = a.AdmitAfterWait(ctx, req, q, t, err)
	}
	return err
}

// hostPattern matches a name or an address, and perhaps a port. Nothing in it can end a URL or an attribute of a list.
var hostPattern = regexp.MustCompile(`^([A-Za-z0-9._-]+|\[[0-9A-Fa-f:.]+\])(:[0-9]+)?$`)

// maxHost is the length of the longest name with a port.
const maxHost = 253 + len(":65535")

var errHost = &web.Error{Status: http.StatusBadRequest, Reason: "bad_host",
	Err: errors.New("the URLs of the list need a Host field with a name or an address")}

// Site returns the scheme and host by which the viewer reached the edge, or a trusted proxy in front of it. The viewer
// chooses the host, so no other viewer may get what is made of it.
func (a *Control) Site(req *web.Request, q *Request) (string, error) {
	host := q.host
	if outer := req.Header.Get("X-Forwarded-Host"); outer != "" && a.opts.Clients != nil && a.opts.Clients.Proxied(req.Remote.Addr()) {
		host, _, _ = strings.Cut(outer, ",") // each proxy appends the one that it was asked by
		host = strings.TrimSpace(host)
	}
	switch {
	case len(host) > maxHost || !hostPattern.MatchString(host):
		return "", errHost
	case q.tls:
		return "https://" + host, nil
	}
	return "http://" + host, nil
}
