package cluster

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"

	"weir/edge/internal/fanout"
)

// maxNote is the size of the largest note, in bytes: it fits in one packet.
const maxNote = 1024

// NoteLife is for how long [Cluster.Notes] returns a note after it has arrived.
const NoteLife = 12 * time.Second

// A note travels in a gossip packet of its own:
//
//	1 byte   messageNote
//	8 bytes  the sender's time, in milliseconds since 1970
//	1 byte length, then the sender's name
//	then the text
//
// A packet for a relay has messageRelay, the first and the last name of a group, each after a byte with its
// length, and then the packet of the note.
const (
	messageNote  = 2 // the ledger's records are 1
	messageRelay = 3
	noteHead     = 10

	noteSkew = 30 * time.Second // a note whose time differs more from this node's is a replay
)

// notes are the latest notes of the other members.
type notes struct {
	mu     sync.Mutex
	latest map[string]note // guarded by mu; by the name of the sender
}

type note struct {
	text          []byte
	sent, arrived time.Time
}

// Post sends a note to the other members that viewers can be sent to, one packet to each. In a large
// cluster it goes to 64 of them, which are the same each time, of all zones, and post to this one in turn.
// A packet may be lost, so the caller posts again within [NoteLife].
// Post does nothing with a text that is empty or longer than maxNote.
func (c *Cluster) Post(text []byte) {
	ml, p := c.notePacket(text)
	if ml == nil {
		return
	}
	readers := c.readers()
	if len(readers) > fanout.Direct { // its neighbours on the ring of the names' hashes
		own := pointOf(c.opts.Name)
		slices.SortFunc(readers, func(a, b *member) int { return cmp.Compare(a.point-own, b.point-own) })
		readers = slices.Delete(readers, fanout.Direct/2, len(readers)-fanout.Direct/2)
	}
	sendPacket(ml, p, readers...)
}

// PostToAll is Post for a note that has to reach all such members of a large cluster too. Another member
// of each group relays it each time, so one that has failed costs its group a note now and then.
func (c *Cluster) PostToAll(text []byte) {
	ml, p := c.notePacket(text)
	if ml == nil {
		return
	}
	for _, group := range fanout.Groups(c.readers()) {
		relay := group[rand.IntN(len(group))]
		if len(group) == 1 {
			sendPacket(ml, p, group...)
			continue
		}
		sendPacket(ml, append(appendName(appendName([]byte{messageRelay}, group[0].name), group[len(group)-1].name), p...), relay)
	}
}

// notePacket returns the packet of a note and what sends it, or nil if the note is not to be sent.
func (c *Cluster) notePacket(text []byte) (*memberlist.Memberlist, []byte) {
	if len(text) == 0 || len(text) > maxNote || c.Twin() != "" {
		return nil, nil
	}
	p := binary.BigEndian.AppendUint64([]byte{messageNote}, uint64(c.opts.now().UnixMilli()))
	return c.running(), append(appendName(p, c.opts.Name), text...)
}

func appendName(p []byte, name string) []byte { return append(append(p, byte(len(name))), name...) }

// readers returns the other members that have a public address, by name.
func (c *Cluster) readers() []*member {
	return slices.DeleteFunc(slices.Clone(c.view.Load().members), func(m *member) bool { return m.public == "" || m.self })
}

func sendPacket(ml *memberlist.Memberlist, p []byte, to ...*member) {
	for _, m := range to {
		_ = ml.SendToAddress(memberlist.Address{Addr: m.gossip, Name: m.name}, p) // gossip reports a member that cannot be reached
	}
}

// relayNote keeps the note in a packet for a relay, and forwards it to the group if it is new.
func (c *Cluster) relayNote(p []byte) {
	var ends [2]string
	p = p[1:]
	for i := range ends {
		if len(p) == 0 || len(p) <= int(p[0]) {
			return
		}
		ends[i], p = string(p[1:1+int(p[0])]), p[1+int(p[0]):]
	}
	if len(p) == 0 || p[0] != messageNote || !c.receiveNote(p) {
		return
	}
	group := slices.DeleteFunc(c.readers(), func(m *member) bool { return m.name < ends[0] || m.name > ends[1] })
	if ml := c.running(); ml != nil {
		sendPacket(ml, p, group[:min(len(group), fanout.Direct)]...)
	}
}

// Notes returns the latest note of each member that has posted one within [NoteLife], by its name. The
// texts must not be changed.
func (c *Cluster) Notes() map[string][]byte {
	n := &c.notes
	n.mu.Lock()
	defer n.mu.Unlock()
	n.expire()
	texts := make(map[string][]byte, len(n.latest))
	for name, note := range n.latest {
		texts[name] = note.text
	}
	return texts
}

// receiveNote keeps the note in a packet, if it is a member's and newer than its last one.
func (c *Cluster) receiveNote(p []byte) (kept bool) {
	if len(p) < noteHead {
		return false
	}
	sent, end := time.UnixMilli(int64(binary.BigEndian.Uint64(p[1:]))), noteHead+int(p[noteHead-1])
	if len(p) <= end || len(p)-end > maxNote || c.opts.now().Sub(sent).Abs() > noteSkew {
		return false
	}
	from := c.view.Load().member(string(p[noteHead:end]))
	if from == nil || from.self {
		return false
	}
	n := &c.notes
	n.mu.Lock()
	defer n.mu.Unlock()
	last, known := n.latest[from.name]
	if known && !sent.After(last.sent) {
		return false
	}
	if n.latest == nil {
		n.latest = map[string]note{}
	} else if !known {
		n.expire() // of former members, also if Notes is never called
	}
	n.latest[from.name] = note{bytes.Clone(p[end:]), sent, time.Now()}
	return true
}

// expire forgets old notes. The caller holds n.mu.
func (n *notes) expire() {
	maps.DeleteFunc(n.latest, func(_ string, note note) bool { return time.Since(note.arrived) > NoteLife })
}
