package steering

import (
	"net/netip"
	"slices"
	"strings"
)

// An Area is the viewers that a zone serves.
type Area struct {
	Zone      string
	Countries []string // codes of ISO 3166-1
	Networks  []netip.Prefix
}

// Zones finds the zone that serves a viewer. A nil one knows none.
type Zones struct {
	byNetwork map[netip.Prefix]string
	lengths   []int // of those networks, the longest first
	byCountry map[string]string
	country   func(netip.Addr) string
}

// NewZones returns nil if there are no areas. Country returns that of an address in upper case, or "".
func NewZones(areas []Area, country func(netip.Addr) string) *Zones {
	if len(areas) == 0 {
		return nil
	}
	z := &Zones{byNetwork: map[netip.Prefix]string{}, byCountry: map[string]string{}, country: country}
	for _, a := range areas {
		for _, network := range a.Networks {
			z.byNetwork[network.Masked()] = a.Zone
			z.lengths = append(z.lengths, network.Bits())
		}
		for _, code := range a.Countries {
			z.byCountry[strings.ToUpper(code)] = a.Zone
		}
	}
	slices.Sort(z.lengths)
	slices.Reverse(z.lengths)
	z.lengths = slices.Compact(z.lengths)
	return z
}

// Of returns the zone that names the narrowest network of an address, or else its country; "": none does.
func (z *Zones) Of(client netip.Addr) string {
	if z == nil {
		return ""
	}
	client = client.Unmap()
	for _, bits := range z.lengths {
		network, _ := client.Prefix(min(bits, client.BitLen())) // it fails only for more bits
		if zone, ok := z.byNetwork[network]; ok {
			return zone
		}
	}
	if len(z.byCountry) == 0 {
		return ""
	}
	return z.byCountry[z.country(client)]
}
