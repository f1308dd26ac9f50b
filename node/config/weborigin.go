package config

import (
	"net/netip"
	"net/url"
	"regexp"
	"strconv"
	"strings"

	"golang.org/x/net/idna"
)

const originExample = "scheme://host[:port] without a path, as in https://player.example"

// webOrigin returns the origin of a page as browsers send it, since that is what it is compared
// with: scheme and host in lower case, the host in ASCII, and a port only if it is not the usual one
// ("serialization of an origin", HTML 7.1.1; "host parsing", URL 3.5).
func webOrigin(s string) (string, error) {
	u, err := url.Parse(s)
	if err == nil && u.User == nil && u.Path+u.RawQuery+u.Fragment == "" && !u.ForceQuery {
		if o, ok := originOf(u); ok {
			return o, nil
		}
	}
	switch {
	case err == nil && u.User != nil: // not echoed: it may hold a password
		return "", errorf("an origin of a page has no user or password: allowed is %s", originExample)
	case s == "*":
		return "", errorf(`"*" is not a web origin: without cors.origins every page may play, so delete the key`)
	case strings.Contains(s, "*"):
		return "", errorf("%q matches no page: a wildcard stands for whole names before a host, as in https://*.example.com", s)
	}
	err = errorf("%q is not a web origin: allowed is %s", s, originExample)
	if near := nearOrigin(s); near != "" {
		err = errorf("%w; did you mean %s?", err, near)
	}
	return "", err
}

// webOrigins is webOrigin where "*." before the host may stand for all names below it.
func webOrigins(s string) (string, error) {
	scheme, host, wild := strings.Cut(s, "://*.")
	if !wild || strings.Contains(host, "*") {
		return webOrigin(s)
	}
	o, err := webOrigin(scheme + "://" + host)
	return strings.Replace(o, "://", "://*.", 1), err
}

// nearOrigin returns the origin that was meant by a link or a bare host; "": it is not known.
func nearOrigin(s string) string {
	s = strings.TrimSpace(s)
	if !strings.Contains(s, "://") {
		s = "https://" + s
	}
	u, err := url.Parse(s)
	if err != nil || !strings.Contains(u.Host, ".") {
		return ""
	}
	o, _ := originOf(u)
	return o
}

// OriginOf returns the origin of what u names, if a page can have it.
func originOf(u *url.URL) (string, bool) {
	host, ok := browserHost(u.Hostname())
	if !ok {
		return "", false
	}
	if port := u.Port(); port != "" {
		n, err := strconv.Atoi(port)
		if err != nil || n > 65535 {
			return "", false
		}
		if n != map[string]int{"http": 80, "https": 443}[u.Scheme] || n == 0 {
			host += ":" + strconv.Itoa(n)
		}
	}
	return u.Scheme + "://" + host, true
}

// hostNames reads names as browsers do (URL 3.3, "domain to ASCII").
var hostNames = idna.New(idna.MapForLookup(), idna.Transitional(false), idna.BidiRule(), idna.CheckHyphens(false), idna.CheckJoiners(true),
	idna.StrictDomainName(false), idna.VerifyDNSLength(false))

// numeric is the end of names that browsers take for IPv4 addresses (URL 3.5, "ends in a number").
var numeric = regexp.MustCompile(`(^|\.)([0-9]+|0x[0-9a-f]*)\.?$`)

// browserHost returns a host as it stands in the URLs that browsers make.
func browserHost(host string) (string, bool) {
	if a, err := netip.ParseAddr(host); err == nil {
		if a.Is4() {
			return a.String(), true
		}
		return "[" + a.String() + "]", a.Zone() == "" && !a.Is4In6()
	}
	name, err := hostNames.ToASCII(host)
	return name, err == nil && hostName.MatchString(name) && !numeric.MatchString(name)
}

// inASCII ends an error about a host that is written in another script, where only DNS's own form
// is allowed.
func inASCII(host string) string {
	if name, ok := browserHost(host); ok && strings.Contains(name, "xn--") && !strings.EqualFold(name, host) {
		return "; did you mean " + name + "?"
	}
	return ""
}
