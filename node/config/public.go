package config

import (
	"net/url"
	"regexp"
	"strings"

	"weir/internal/transport/web"
)

const siteExample = "how viewers reach the service, as in https://tv.example.com or https://www.example.com/tv"

// subPath matches a path that needs no escaping in a URL, a list, a page or a cookie.
var subPath = regexp.MustCompile(`^(/[\w~-][\w.~-]*)*$`)

// publicSite allows what the URLs for viewers begin with. It returns that without a final slash.
func publicSite(s string) (string, error) {
	u, err := url.Parse(s)
	if strings.Contains(s, "@") { // not echoed: it may hold a password
		return "", errorf("has a user or a password: it is %s", siteExample)
	}
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" || strings.ContainsAny(s, "?#") {
		return "", notASite(s)
	}
	origin, ok := originOf(u)
	path := strings.TrimSuffix(u.EscapedPath(), "/")
	switch {
	case !ok || len(origin) > maxPublic || len(path) > maxPublic:
		return "", notASite(s)
	case !subPath.MatchString(path):
		return "", errorf("%q is not allowed: the names in its path have letters, digits, dots, _, ~ and -, and none starts with a dot", s)
	}
	return origin + path, nil
}

func notASite(s string) error {
	err := errorf("%q is not allowed: it is %s, with at most %d bytes before the path and in it", s, siteExample, maxPublic)
	if near := nearOrigin(s); near != "" && !strings.Contains(s, "/") {
		err = errorf("%w; did you mean %s?", err, near)
	}
	return err
}

// hasSubPath reports whether viewers reach the edge below a path.
func (c *Edge) hasSubPath() bool { return web.PublicURL(c.PublicURL).Path() != "" }

// OnPort80 reports whether an address to listen on has the usual port of HTTP.
func OnPort80(listen string) bool { return portIn(listen) == "80" }
