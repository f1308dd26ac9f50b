package cluster

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"strings"

	"weir/edge/cluster/auth"
)

// meta is what a node announces about itself by gossip. The encoding begins with a version; other
// versions are not understood. After the fields that each node has there are optional ones. Unknown
// fields are skipped, so that new ones can be added.
//
//	1 byte   version, 1
//	1 byte   flags: bit 0 draining, bit 5 it is autoscaled and sends signed segments, bit 6 it enforces blocks.
//	         Bits 1 to 4 mean nothing. COMPAT(1.2): such an edge sets them
//	1 byte   protocol between peers
//	uvarint  weight, 1 to 1000
//	1 byte length, then the zone
//	1 byte length, then the address of the peer listener
//	then optional fields: 1 byte which, 1 byte length, then the value
type meta struct {
	draining bool
	protocol byte
	weight   int
	zone     string
	peer     string                         // host:port, or :port on the node's gossip address
	lacks    uint8                          // percent of its weight that do not count at the moment, 0 to 100
	keys     [auth.MaxKeys]auth.Fingerprint // marks of its keys, the one in use first; 0: no more
	started  int64                          // start of the node, milliseconds since 1970; 0: not known
	public   string                         // address for viewers, "https://host[:port]"; "": none
	used     uint8                          // percent of its capacity in use, only with public or address
	address  Address                        // only without public

	autoscaled bool
}

// Optional fields.
const (
	fieldLacks   = 1 // 1 byte
	fieldKeys    = 2 // 4 bytes each
	fieldStarted = 3 // 8 bytes
	fieldPublic  = 4 // 1 byte used, then public
	fieldAddress = 5 // 1 byte used, then address
)

const (
	metaVersion  = 1
	peerProtocol = 1 // version of the protocol between edges
	maxWeight    = 1000
	maxZone      = 64
	maxPeer      = 255
	maxPublic    = 128

	flagDraining   = 1 << 0
	flagAutoscaled = 1 << 5
	flagBlocks     = 1 << 6 // COMPAT(1.2): always set, since such an edge confirms no block while a member lacks it
)

// append encodes m in at most 24+4*auth.MaxKeys+maxZone+maxPeer+maxPublic bytes: memberlist panics
// beyond 512.
func (m meta) append(b []byte) []byte {
	flags := byte(flagBlocks)
	if m.draining {
		flags |= flagDraining
	}
	if m.autoscaled {
		flags |= flagAutoscaled
	}
	b = append(b, metaVersion, flags, m.protocol)
	b = binary.AppendUvarint(b, uint64(m.weight))
	b = append(append(b, byte(len(m.zone))), m.zone...)
	b = append(append(b, byte(len(m.peer))), m.peer...)
	if m.lacks > 0 {
		b = append(b, fieldLacks, 1, m.lacks)
	}
	var keys []byte
	for _, k := range m.keys {
		if k != 0 {
			keys = binary.BigEndian.AppendUint32(keys, uint32(k))
		}
	}
	if len(keys) > 0 {
		b = append(append(b, fieldKeys, byte(len(keys))), keys...)
	}
	if m.started != 0 {
		b = binary.BigEndian.AppendUint64(append(b, fieldStarted, 8), uint64(m.started))
	}
	if m.public != "" {
		b = append(append(b, fieldPublic, byte(1+len(m.public)), m.used), m.public...)
	} else if m.address.Host != "" {
		b = m.address.append(append(b, fieldAddress, byte(1+addressHead+len(m.address.Host)), m.used))
	}
	return b
}

var errMeta = errors.New("node meta cut short")

// parseMeta decodes and checks the state of another node.
func parseMeta(b []byte) (m meta, err error) {
	if len(b) < 3 {
		return meta{}, errMeta
	}
	if b[0] != metaVersion {
		return meta{}, fmt.Errorf("node meta of version %d: this weir reads version %d", b[0], metaVersion)
	}
	m.draining, m.autoscaled, m.protocol = b[1]&flagDraining != 0, b[1]&flagAutoscaled != 0, b[2]
	w, n := binary.Uvarint(b[3:])
	if n <= 0 {
		return meta{}, errMeta
	}
	if w < 1 || w > maxWeight {
		return meta{}, fmt.Errorf("weight %d: want 1 to %d", w, maxWeight)
	}
	m.weight, b = int(w), b[3+n:]
	for _, field := range []*string{&m.zone, &m.peer} {
		if len(b) == 0 || len(b) <= int(b[0]) {
			return meta{}, errMeta
		}
		end := 1 + int(b[0])
		*field, b = string(b[1:end]), b[end:]
	}
	if err := checkZone(m.zone); err != nil {
		return meta{}, err
	}
	m.parseRest(b)
	return m, checkPeerAddr(m.peer)
}

// parseRest reads the optional fields that are valid.
func (m *meta) parseRest(b []byte) {
	for len(b) >= 2 && len(b) >= 2+int(b[1]) {
		which, what := b[0], b[2:2+int(b[1])]
		b = b[2+len(what):]
		switch {
		case which == fieldLacks && len(what) == 1 && what[0] <= 100:
			m.lacks = what[0]
		case which == fieldKeys && len(what)%4 == 0 && len(what) <= 4*auth.MaxKeys:
			for i := range len(what) / 4 {
				m.keys[i] = auth.Fingerprint(binary.BigEndian.Uint32(what[4*i:]))
			}
		case which == fieldStarted && len(what) == 8:
			m.started = int64(binary.BigEndian.Uint64(what))
		case which == fieldPublic && len(what) > 1 && checkPublic(string(what[1:])) == nil:
			m.used, m.public, m.address = what[0], string(what[1:]), Address{}
		case which == fieldAddress && len(what) > 1 && m.public == "":
			if a, ok := parseAddress(what[1:]); ok {
				m.used, m.address = what[0], a
			}
		}
	}
}

func checkZone(s string) error {
	if len(s) > maxZone || !only(s, "._-") {
		return fmt.Errorf("zone %.80q: at most %d of a-z, A-Z, 0-9, '.', '_', '-'", s, maxZone)
	}
	return nil
}

// checkPeerAddr accepts host:port with an IP address or a host name, and :port.
func checkPeerAddr(s string) error {
	host, port, err := net.SplitHostPort(s)
	if err != nil || len(s) > maxPeer {
		return fmt.Errorf("peer address %.80q: want host:port", s)
	}
	if p, err := strconv.ParseUint(port, 10, 16); err != nil || p == 0 {
		return fmt.Errorf("peer address %.80q: port from 1 to 65535", s)
	}
	if ip, err := netip.ParseAddr(host); err == nil {
		if ip.IsUnspecified() || ip.IsMulticast() || ip.Zone() != "" {
			return fmt.Errorf("peer address %.80q: not one that others can reach", s)
		}
		return nil
	}
	if host != "" && (!only(host, ".-") || strings.HasPrefix(host, "-") || strings.HasPrefix(host, ".")) {
		return fmt.Errorf("peer address %.80q: host is neither an IP address nor a name", s)
	}
	return nil
}

// peerAddr returns the address to dial for a node that gossips from ip.
func (m meta) peerAddr(ip net.IP) string {
	if strings.HasPrefix(m.peer, ":") {
		return net.JoinHostPort(ip.String(), m.peer[1:])
	}
	return m.peer
}

// only reports whether s is made of ASCII letters, digits and the bytes of extra.
func only(s, extra string) bool {
	for i := range len(s) {
		c := s[i]
		if (c < 'a' || c > 'z') && (c < 'A' || c > 'Z') && (c < '0' || c > '9') && strings.IndexByte(extra, c) < 0 {
			return false
		}
	}
	return true
}
