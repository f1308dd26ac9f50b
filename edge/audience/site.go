package audience

import (
	"encoding/binary"
	"net/netip"
)

// A site is the address of a household: the first 48 bits of an IPv6 address, or an IPv4 address. The address is
// in the upper bits, and the lowest bit is set for IPv6.
type site uint64

func siteOf(a netip.Addr) site {
	b := a.As16()
	if a.Unmap().Is6() {
		return site(binary.BigEndian.Uint64(b[:]))>>16<<16 | 1
	}
	return site(binary.BigEndian.Uint32(b[12:])) << 32
}

func (s site) addr() netip.Addr {
	var b [16]byte
	binary.BigEndian.PutUint64(b[:], uint64(s&^1))
	if s&1 == 0 {
		return netip.AddrFrom4([4]byte(b[:4]))
	}
	return netip.AddrFrom16(b)
}

// network returns the first site of the network that [NetworkOf] names.
func (s site) network() site {
	if s&1 == 0 {
		return s >> 48 << 48
	}
	return s>>32<<32 | 1
}

// NetworkOf returns the network by which quality is compared: the first 16 bits of an IPv4 address, the first 32
// of an IPv6 address. Registries allocate about so much to a provider.
func NetworkOf(a netip.Addr) netip.Prefix {
	length := 32
	a = a.Unmap()
	if a.Is4() {
		length = 16
	}
	p, _ := a.Prefix(length) // fails only for a length that the family lacks
	return p
}
