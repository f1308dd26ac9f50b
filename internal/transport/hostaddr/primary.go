package hostaddr

import (
	"net"
	"net/netip"
)

// InterfaceOf returns the name of the interface whose primary address this is; "": there is none. So an address that
// floats between machines has none.
func InterfaceOf(addr netip.Addr) string {
	all, _ := net.Interfaces() // without them there is none
	for _, i := range all {
		if addr.IsValid() && Primary(i.Name, addr.Is4()) == addr {
			return i.Name
		}
	}
	return ""
}

// Primary returns the first global address of an interface, of IPv4 or else of IPv6; the zero Addr if it has none.
func Primary(name string, is4 bool) netip.Addr {
	i, err := net.InterfaceByName(name)
	if err != nil {
		return netip.Addr{}
	}
	all, _ := i.Addrs() // likewise
	for _, a := range all {
		prefix, _ := netip.ParsePrefix(a.String()) // the zero Addr is not global
		if addr := prefix.Addr(); addr.IsGlobalUnicast() && addr.Is4() == is4 {
			return addr
		}
	}
	return netip.Addr{}
}
