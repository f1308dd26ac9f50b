package hostaddr

import (
	"net/netip"
	"slices"
)

// These ranges of RFC 6890 are global to package netip.
var (
	shared   = netip.MustParsePrefix("100.64.0.0/10") // of carriers' NAT and of overlay networks
	reserved = ranges("0.0.0.0/8", "192.0.0.0/24", "198.18.0.0/15", "240.0.0.0/4")
	examples = ranges("192.0.2.0/24", "198.51.100.0/24", "203.0.113.0/24", "2001:db8::/32")
	tunnels  = ranges("2001::/32", "2002::/16") // each address stands for one of IPv4
	global6  = netip.MustParsePrefix("2000::/3")
	nat64    = netip.MustParsePrefix("64:ff9b::/96") // RFC 6052 section 2.1
)

// IsPrivate reports whether an address is meant for one machine or one organisation's network.
func IsPrivate(a netip.Addr) bool { return !a.IsGlobalUnicast() || a.IsPrivate() || shared.Contains(a) }

// IsOnInternet reports whether what is sent to an address may cross the networks of strangers.
func IsOnInternet(a netip.Addr) bool { return isRouted(a, examples) }

// LeadsOutside reports whether an address is sure to lead to none of this network's machines, so that a stranger may name it.
func LeadsOutside(a netip.Addr) bool { return isRouted(a, tunnels) }

// isRouted reports whether an address is neither private, nor reserved, nor in one of the exceptions.
func isRouted(a netip.Addr, except []netip.Prefix) bool {
	a = a.Unmap().WithZone("")
	if nat64.Contains(a) {
		a = netip.AddrFrom4([4]byte(a.AsSlice()[12:]))
	}
	has := func(p netip.Prefix) bool { return p.Contains(a) }
	return !IsPrivate(a) && (a.Is4() || global6.Contains(a)) && !slices.ContainsFunc(reserved, has) && !slices.ContainsFunc(except, has)
}

func ranges(texts ...string) (all []netip.Prefix) {
	for _, text := range texts {
		all = append(all, netip.MustParsePrefix(text))
	}
	return all
}
