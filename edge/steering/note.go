package steering

import (
	"encoding/binary"
	"net/netip"
)

// A Tally is the viewers of one network on one edge, counted by addresses: a client can make up
// sessions, but hardly addresses.
type Tally struct {
	Network   netip.Prefix
	Addresses int // from which players report
	Stalling  int // of these, those with a stall in the last minute
}

// An entry is a tally in a note.
type entry struct {
	Tally
	asks bool // the sender wants the other edges' tallies of this network
}

// A note is a version, 1, and entries:
//
//	1 byte   flags: bit 0 IPv6, bit 1 asks
//	1 byte   the length of the prefix in bits, then as many bytes of the address as hold them
//	uvarint  addresses
//	uvarint  stalling addresses
const (
	noteVersion = 1
	flagIPv6    = 1 << 0
	flagAsks    = 1 << 1

	maxNote      = 1024 // bytes
	maxAddresses = 1 << 24
)

// encodeNote returns a note with as many of the entries as fit, and nil for none.
func encodeNote(entries []entry) []byte {
	if len(entries) == 0 {
		return nil
	}
	b := []byte{noteVersion}
	for _, e := range entries {
		var flags byte
		if e.Network.Addr().Is6() {
			flags |= flagIPv6
		}
		if e.asks {
			flags |= flagAsks
		}
		bits := e.Network.Bits()
		longer := append(append(b, flags, byte(bits)), e.Network.Addr().AsSlice()[:(bits+7)/8]...)
		longer = binary.AppendUvarint(binary.AppendUvarint(longer, uint64(e.Addresses)), uint64(e.Stalling))
		if len(longer) > maxNote {
			break
		}
		b = longer
	}
	return b
}

// parseNote returns the entries of a note, and none if it is malformed or of another version.
func parseNote(b []byte) (entries []entry) {
	if len(b) == 0 || len(b) > maxNote || b[0] != noteVersion {
		return nil
	}
	for b = b[1:]; len(b) > 0; {
		e, rest, ok := parseEntry(b)
		if !ok {
			return nil
		}
		entries, b = append(entries, e), rest
	}
	return entries
}

func parseEntry(b []byte) (e entry, rest []byte, ok bool) {
	if len(b) < 2 {
		return entry{}, nil, false
	}
	flags, bits, rest := b[0], int(b[1]), b[2:]
	size := (bits + 7) / 8
	if len(rest) < size {
		return entry{}, nil, false
	}
	var raw [16]byte
	copy(raw[:], rest[:size])
	address := netip.AddrFrom4([4]byte(raw[:4]))
	if flags&flagIPv6 != 0 {
		address = netip.AddrFrom16(raw)
	}
	e.Network, e.asks, rest = netip.PrefixFrom(address, bits).Masked(), flags&flagAsks != 0, rest[size:]
	for _, field := range []*int{&e.Addresses, &e.Stalling} {
		value, n := binary.Uvarint(rest)
		if n <= 0 || value > maxAddresses {
			return entry{}, nil, false
		}
		*field, rest = int(value), rest[n:]
	}
	return e, rest, e.valid()
}

func (t Tally) valid() bool {
	return t.Network.IsValid() && t.Stalling >= 0 && t.Stalling <= t.Addresses && t.Addresses <= maxAddresses
}
