package profile

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"net/netip"

	"weir/internal/protocol/subscriber"
)

// A Place is where a playback began, without its address. The zero value is none, as in the playbacks that 1.1 has stored.
//
// The hashes are keyed by the subscribers' secret, so they are the same on all edges, and the store alone does not let
// anybody try all networks. They include the subscriber, so they do not tell which subscribers live together.
type Place struct {
	Country string // by ISO 3166-1; "": not known
	Family  uint8  // 4 or 6
	Range   uint16 // a hash of the /16 or /32, which is about what a provider is allocated
	Network uint16 // a hash of the /24 or /48, within which a household's address tends to stay
}

// PlaceOf returns the place of a subscriber who is at an address.
func PlaceOf(keys *subscriber.Keys, owner subscriber.ID, client netip.Addr, country string) Place {
	if !client.IsValid() {
		return Place{}
	}
	client = client.Unmap()
	hash := func(bits int) uint16 {
		prefix, _ := client.Prefix(bits) // fails only for a length that the family lacks
		return binary.BigEndian.Uint16(keys.Sum("network", prefix.String()+" "+string(owner)))
	}
	if !isCountry(country) {
		country = ""
	}
	if client.Is4() {
		return Place{Country: country, Family: 4, Range: hash(16), Network: hash(24)}
	}
	return Place{Country: country, Family: 6, Range: hash(32), Network: hash(48)}
}

func isCountry(code string) bool {
	return len(code) == 2 && min(code[0], code[1]) >= 'A' && max(code[0], code[1]) <= 'Z'
}

// IsKnown is false for the zero value.
func (p Place) IsKnown() bool { return p.Family != 0 }

// Label names the network for operators, as in v4-3fa2-91c0. It is "" for no place.
func (p Place) Label() string {
	if !p.IsKnown() {
		return ""
	}
	return fmt.Sprintf("v%d-%04x-%04x", p.Family, p.Range, p.Network)
}

// comparePlaces puts no place first.
func comparePlaces(a, b Place) int {
	return cmp.Or(cmp.Compare(a.Family, b.Family), cmp.Compare(a.Range, b.Range), cmp.Compare(a.Network, b.Network), cmp.Compare(a.Country, b.Country))
}

// A place is packed as a text, since a subscriber's few places repeat: the family, the hashes, and the country if it is known.
const (
	countryAt   = 5
	packedPlace = countryAt + 2 // at most
)

func (p Place) pack() string {
	text := binary.BigEndian.AppendUint16([]byte{p.Family}, p.Range)
	return string(binary.BigEndian.AppendUint16(text, p.Network)) + p.Country
}

// unpackPlace returns no place for a form that it does not know.
func unpackPlace(text string) Place {
	if len(text) < countryAt || text[0] != 4 && text[0] != 6 || len(text) > countryAt && !isCountry(text[countryAt:]) {
		return Place{}
	}
	hashes := []byte(text[1:countryAt])
	return Place{Country: text[countryAt:], Family: text[0], Range: binary.BigEndian.Uint16(hashes), Network: binary.BigEndian.Uint16(hashes[2:])}
}
