package scale

import (
	"encoding/binary"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"
)

// The types of memberlist's messages, and how many bytes its encryption adds to a packet.
const (
	suspectMessage, deadMessage = 3, 5 // between them is "alive"
	compoundMessage             = 7
	checksumMessage             = 12
	encryptionOverhead          = 29
)

// A gossipLink is an edge's access to the network for gossip. Memberlist sends the same packets as in production, but
// it does not compress or encrypt them, and the link drops each message about a member that the receiver already has.
// Memberlist would decode and then ignore it, up to ninety times, which would take most of the run's time.
type gossipLink struct {
	memberlist.NodeAwareTransport
	delivered *deliveries
}

// Tune changes memberlist's configuration.
func (gossipLink) Tune(c *memberlist.Config) {
	c.EnableCompression, c.Keyring = false, nil
	c.UDPBufferSize -= encryptionOverhead
}

// WriteToAddress implements [memberlist.NodeAwareTransport].
func (l gossipLink) WriteToAddress(packet []byte, to memberlist.Address) (time.Time, error) {
	packet = l.delivered.news(packet, to.Addr)
	if packet == nil {
		return time.Now(), nil
	}
	return l.NodeAwareTransport.WriteToAddress(packet, to)
}

// deliveries remembers which edges have received which messages about members.
type deliveries struct {
	mu        sync.Mutex // guards the maps
	receivers map[string]int
	messages  map[string][]bool // by the receiver's number
	edges     int
}

func newDeliveries(edges int) *deliveries {
	return &deliveries{receivers: map[string]int{}, messages: map[string][]bool{}, edges: edges}
}

// news returns a packet without the messages that the edge at addr has received before, and nil if none is left.
func (d *deliveries) news(packet []byte, addr string) []byte {
	d.mu.Lock()
	defer d.mu.Unlock()
	to, ok := d.receivers[addr]
	if !ok {
		to = len(d.receivers)
		d.receivers[addr] = to
	}
	if packet[0] == checksumMessage {
		packet = packet[5:]
	}
	if packet[0] != compoundMessage {
		if d.repeats(packet, to) {
			return nil
		}
		return packet
	}
	// A compound message has the number of its parts, the length of each, and then the parts.
	n := int(packet[1])
	lengths, rest := packet[2:2+2*n], packet[2+2*n:]
	var keptLengths, kept []byte
	for ; len(lengths) > 0; lengths = lengths[2:] {
		part := rest[:binary.BigEndian.Uint16(lengths)]
		rest = rest[len(part):]
		if !d.repeats(part, to) {
			keptLengths, kept = append(keptLengths, lengths[:2]...), append(kept, part...)
		}
	}
	if kept == nil {
		return nil
	}
	return append(append([]byte{compoundMessage, byte(len(keptLengths) / 2)}, keptLengths...), kept...)
}

func (d *deliveries) repeats(message []byte, to int) (before bool) {
	if message[0] < suspectMessage || message[0] > deadMessage {
		return false
	}
	has := d.messages[string(message)]
	if has == nil {
		has = make([]bool, d.edges)
		d.messages[string(message)] = has
	}
	before, has[to] = has[to], true
	return before
}
