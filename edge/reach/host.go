package reach

import (
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Guess returns the address at which viewers most likely reach a machine. Bound is that of its listener, gossip the one
// at which the other edges reach it, and all are those of its interfaces.
func Guess(bound, gossip netip.Addr, all []netip.Addr) netip.Addr {
	if bound.IsValid() && !bound.IsUnspecified() {
		return bound
	}
	i := slices.IndexFunc(all, func(a netip.Addr) bool { return a.Is4() && IsPublic(a) })
	if i < 0 || gossip.IsLoopback() || gossip.Is4() && IsPublic(gossip) {
		return gossip
	}
	return all[i]
}

var notOfLabel = regexp.MustCompile(`[^a-z0-9]+`)

// Expand returns the host name that a pattern gives a machine. Its name and its address each stay within one label, since
// a wildcard certificate covers no more.
func Expand(pattern, name string, address netip.Addr) string {
	if pattern == "" {
		return ""
	}
	label := func(s string) string { return strings.Trim(notOfLabel.ReplaceAllString(strings.ToLower(s), "-"), "-") }
	return strings.NewReplacer("{name}", label(name), "{address}", label(address.StringExpanded())).Replace(pattern)
}

// Site returns what the URLs of a listener begin with.
func Site(scheme, host string, port uint16) string {
	return scheme + "://" + strings.TrimSuffix(net.JoinHostPort(host, strconv.Itoa(int(port))), ":"+usualPort(scheme))
}
