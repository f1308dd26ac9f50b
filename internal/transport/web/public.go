package web

import (
	"net/netip"
	"strings"
)

// A PublicURL is the URL at which viewers reach a service through a proxy: a scheme, a host, and perhaps a path that the
// proxy removes from each request. It does not end with a slash. "": there is none.
type PublicURL string

func (u PublicURL) split() (scheme, host, path string) {
	scheme, host, _ = strings.Cut(string(u), "://")
	if i := strings.IndexByte(host, '/'); i >= 0 {
		return scheme, host[:i], host[i:]
	}
	return scheme, host, ""
}

// Path returns what stands before each of the service's own paths, such as "/tv"; or "".
func (u PublicURL) Path() string {
	_, _, path := u.split()
	return path
}

// An Arrival is what a listener knows about the way of a request, beyond the request itself.
type Arrival struct {
	Trusted  bool // it came from the address of a proxy that the operator has listed
	OnPort80 bool // the listener for plain HTTP has that port, so a host without a port may be its own
}

// Covers reports whether a request was made at u, so that URLs in its response should begin with u. That is so if it
// names u's host, or if a proxy has put the address of its upstream in that place. A viewer who has reached the
// service in another way, such as by a second domain or in the local network, may be unable to reach u.
//
// A client that forges header fields gains nothing but the operator's own URL.
func (u PublicURL) Covers(req *Request, by Arrival) bool {
	if u == "" {
		return false
	}
	scheme, host, _ := u.split()
	public, publicPort := splitHost(host)
	name, port := splitHost(OuterHost(req))
	switch {
	case isForwarded(req, by):
		return strings.EqualFold(name, public) || isLocalName(name)
	case !strings.EqualFold(name, public), req.TLS && scheme != "https":
		return false
	case port == "" && !req.TLS: // nginx's $host has no port
		return by.Trusted || !by.OnPort80
	}
	return portOr(port, "https") == portOr(publicPort, scheme)
}

// OuterHost returns the host that the client has named to the first proxy, if the proxies say so, or else req.Host.
// Anybody can choose it.
func OuterHost(req *Request) string {
	outer := req.Header.Get("X-Forwarded-Host")
	if outer == "" {
		return req.Host
	}
	first, _, _ := strings.Cut(outer, ",") // each proxy appends the one that it was asked by
	return strings.TrimSpace(first)
}

// isForwarded reports whether a request shows the traces of a proxy. An nginx with nothing but proxy_pass adds no header
// field, and gives itself away by HTTP/1.0. Old players speak that too, but do not run on the server or the proxy.
// The address alone is no trace, since a browser on the proxy's machine has it too.
func isForwarded(req *Request, by Arrival) bool {
	for _, name := range [...]string{"X-Forwarded-For", "X-Forwarded-Host", "X-Forwarded-Proto", "X-Real-Ip", "Forwarded", "Via"} {
		if req.Header.Has(name) {
			return true
		}
	}
	return req.HTTP10 && (by.Trusted || req.Remote.Addr().Unmap().IsLoopback())
}

// isLocalName reports whether a host is an address, or a name without a domain, such as that of a container.
func isLocalName(name string) bool {
	if !strings.Contains(name, ".") {
		return true
	}
	if c := name[len(name)-1]; c != ']' && (c < '0' || c > '9') {
		return false // the error of ParseAddr would allocate
	}
	_, err := netip.ParseAddr(strings.Trim(name, "[]"))
	return err == nil
}

// splitHost returns the name or address of a host without a final dot, and its port or "".
func splitHost(host string) (name, port string) {
	name = host
	if i := strings.LastIndexByte(host, ':'); i > strings.LastIndexByte(host, ']') {
		name, port = host[:i], host[i+1:]
	}
	return strings.TrimSuffix(name, "."), port
}

// portOr returns port, or else the usual one of a scheme.
func portOr(port, scheme string) string {
	switch {
	case port != "":
		return port
	case scheme == "https":
		return "443"
	}
	return "80"
}
