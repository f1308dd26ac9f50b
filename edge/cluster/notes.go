package cluster

import (
	"bytes"
	"encoding/binary"
	"maps"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"
)

// MaxNote is the size of the largest note, in bytes: it fits in one packet.
const MaxNote = 1024

// NoteLife is for how long [Cluster.Notes] returns a note after it has arrived.
const NoteLife = 12 * time.Second

// A note travels in a gossip packet of its own, which no member forwards:
//
//	1 byte   messageNote
//	8 bytes  the sender's time, in milliseconds since 1970
//	1 byte length, then the sender's name
//	then the text
const (
	messageNote = 2 // the ledger's records are 1
	noteHead    = 10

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

// Post sends a note to the other members that viewers can be sent to, one packet to each. A packet may
// be lost, so the caller posts again within [NoteLife]. Members of a version without notes get none.
// Post does nothing with a text that is empty or longer than [MaxNote].
func (c *Cluster) Post(text []byte) {
	if len(text) == 0 || len(text) > MaxNote || c.Twin() != "" || !c.life.TryLock() {
		return
	}
	ml, left := c.ml, c.left
	c.life.Unlock()
	if ml == nil || left {
		return
	}
	p := binary.BigEndian.AppendUint64([]byte{messageNote}, uint64(c.opts.now().UnixMilli()))
	p = append(append(append(p, byte(len(c.opts.Name))), c.opts.Name...), text...)
	for _, m := range c.view.Load().members {
		if m.readsNotes && !m.self {
			_ = ml.SendToAddress(memberlist.Address{Addr: m.gossip, Name: m.name}, p) // gossip reports a member that cannot be reached
		}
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
func (c *Cluster) receiveNote(p []byte) {
	if len(p) < noteHead {
		return
	}
	sent, end := time.UnixMilli(int64(binary.BigEndian.Uint64(p[1:]))), noteHead+int(p[noteHead-1])
	if len(p) <= end || len(p)-end > MaxNote || c.opts.now().Sub(sent).Abs() > noteSkew {
		return
	}
	from := c.view.Load().member(string(p[noteHead:end]))
	if from == nil || from.self {
		return
	}
	n := &c.notes
	n.mu.Lock()
	defer n.mu.Unlock()
	last, known := n.latest[from.name]
	if known && !sent.After(last.sent) {
		return
	}
	if n.latest == nil {
		n.latest = map[string]note{}
	} else if !known {
		n.expire() // of former members, also if Notes is never called
	}
	n.latest[from.name] = note{bytes.Clone(p[end:]), sent, time.Now()}
}

// expire forgets old notes. The caller holds n.mu.
func (n *notes) expire() {
	maps.DeleteFunc(n.latest, func(_ string, note note) bool { return time.Since(note.arrived) > NoteLife })
}
