package adapter

import (
	"net/http"
	"strings"

	"weir/internal/transport/web"
)

// A Target is what the request line asks for.
type Target struct {
	Path, Sent, Query string // as in web.Request
	Host              string // the authority that it names; "": none, and the Host field counts
}

// A TargetReader says how paths are read: web.CleanPath does it, and for whoever hands them on
// web.ParsePath.
type TargetReader struct{ AnyPath bool }

// Read takes a request target apart: "/path?query"; the whole URL, as clients send it to what
// they take for a proxy ("A server MUST accept the absolute-form", RFC 9112 section 3.2.2); or
// the "*" of OPTIONS, which is the server itself (3.2.4).
func (r TargetReader) Read(method, raw string) (t Target, err error) {
	switch {
	case raw == "*" && method == http.MethodOptions:
		return Target{Path: "/", Sent: raw}, nil
	case raw != "" && raw[0] != '/':
		t.Host, raw = cutAuthority(raw)
	}
	path, query, _ := strings.Cut(raw, "?")
	if strings.IndexByte(raw, '#') >= 0 {
		path = ""
	}
	t.Query = strings.ReplaceAll(query, " ", "%20") // which HTTP/2 can carry, and would end the target in HTTP/1.1
	if t.Path, t.Sent, err = web.ParsePath(path); err == nil && !r.AnyPath {
		t.Sent = ""
		t.Path, err = web.PlainPath(t.Path)
	}
	if err != nil {
		e := web.Errorf(http.StatusBadRequest, "the request's target is not a path this server serves: %w", err)
		e.Reason = "bad_path"
		return Target{}, e
	}
	return t, nil
}

// cutAuthority splits a whole URL. Of one that is not to be served nothing is left: another
// scheme, or an authority with a user in it, which is there to mislead (RFC 9110 section 4.2.4).
func cutAuthority(url string) (host, rest string) {
	scheme, rest, _ := strings.Cut(url, "://")
	if !strings.EqualFold(scheme, "http") && !strings.EqualFold(scheme, "https") {
		return "", ""
	}
	end := strings.IndexAny(rest, "/?#")
	if end < 0 {
		end = len(rest)
	}
	host, rest = rest[:end], rest[end:]
	if !IsAuthority(host) {
		return "", ""
	}
	if rest == "" || rest[0] != '/' { // "an empty path component is equivalent to [...] "/"" (4.2.3)
		rest = "/" + rest
	}
	return host, rest
}

// IsAuthority reports whether s is a host, and perhaps a port.
func IsAuthority(s string) bool {
	address, port, bracketed := strings.Cut(s, "]")
	if !bracketed {
		return IsPlainHost(strings.TrimSuffix(s, ":")) // the port may be empty
	}
	for i := 1; i < len(address); i++ {
		if c := address[i]; c != ':' && c != '.' && (c < '0' || c > '9') && (c|0x20 < 'a' || c|0x20 > 'f') {
			return false
		}
	}
	return len(address) > 2 && address[0] == '[' && (port == "" || port == ":" || port[0] == ':' && IsPlainHost("v6"+port))
}

// IsPlainHost reports whether s is a name or an IPv4 address, and perhaps a port.
func IsPlainHost(s string) bool {
	name, port, ported := strings.Cut(s, ":")
	for i := 0; i < len(name); i++ {
		c := name[i]
		switch {
		case 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z', '0' <= c && c <= '9':
		case c != '.' && c != '-' && c != '_':
			return false
		}
	}
	for i := 0; i < len(port); i++ {
		if c := port[i]; c < '0' || c > '9' {
			return false
		}
	}
	return name != "" && ported == (port != "")
}
