package cluster

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/memberlist"

	"weir/edge/cluster/auth"
)

// SetSecrets replaces the cluster's secrets while it runs: the first is used, the others, up to
// three, are accepted as well. To replace a secret without refusing any request, first add the new
// one behind the old one on all nodes, then put it first on all nodes, then remove the old one;
// Keys says when a step is complete. SetSecrets fails, and changes nothing, for secrets that New
// would refuse, and for a cluster that was started without one.
func (c *Cluster) SetSecrets(raw [][]byte) error {
	next, err := auth.NewKeys(raw, c.opts.Label)
	if err != nil {
		return fmt.Errorf("cluster: %w", err)
	}
	c.life.Lock()
	defer c.life.Unlock()
	old := c.signer.Keys()
	if old == nil && next == nil {
		return nil
	}
	if old == nil || next == nil {
		return errors.New("cluster: to begin with a secret, or to do without one, takes a restart")
	}
	if old.Equal(next) {
		return nil
	}
	if err := replaceKeys(c.ring, next.Gossip); err != nil {
		return fmt.Errorf("cluster: keys of gossip: %w", err)
	}
	c.signer.SetKeys(next)
	c.log.Info("cluster secrets changed", "key_mark", next.Marks[0], "secrets", next.Len())
	if c.ml != nil && !c.left {
		_ = broadcast(broadcastTime, c.ml.UpdateNode) // members that miss it learn it from the next exchange of states
	}
	return nil
}

// replaceKeys makes keys those of the ring, the first of them the one in use. Keys that are in both
// lists are accepted at every moment in between.
func replaceKeys(ring *memberlist.Keyring, keys [][]byte) error {
	for _, k := range keys {
		if err := ring.AddKey(k); err != nil {
			return err
		}
	}
	old := ring.GetKeys()
	if err := ring.UseKey(keys[0]); err != nil {
		return err
	}
	isWanted := func(k []byte) bool {
		return slices.ContainsFunc(keys, func(w []byte) bool { return bytes.Equal(w, k) })
	}
	last := slices.IndexFunc(old, func(k []byte) bool { return !isWanted(k) })
	if last < 0 {
		return nil
	}
	// RemoveKey moves the keys behind the removed one within an array that is read without a lock
	// while packets are decrypted, so only the last key may be removed. UseKey moves a key to the
	// front of a new array. So first all keys that stay are moved to the front, one after the
	// other; for some microseconds packets are encrypted with a key that others may not have yet.
	if slices.ContainsFunc(old[last:], isWanted) {
		for _, k := range slices.Backward(keys) {
			if err := ring.UseKey(k); err != nil {
				return err
			}
		}
	}
	for {
		all := ring.GetKeys()
		k := all[len(all)-1]
		if isWanted(k) {
			return nil
		}
		if err := ring.RemoveKey(k); err != nil {
			return err
		}
	}
}

// A KeyReport says which members have which of the cluster's keys. Keys are identified by marks,
// eight hexadecimal digits that do not reveal them.
type KeyReport struct {
	Keys    []string     `json:"keys"`           // of this node, the one in use first; empty: no secret
	Members []MemberKeys `json:"members"`        // all that are alive, by name, with this node
	Lost    []string     `json:"lost,omitempty"` // lost members, whose keys are not known

	// Every member has the second of Keys: it may be put first.
	MaySwitch bool `json:"may_switch"`
	// Every member uses the first of Keys: the others may be removed.
	MayDrop bool `json:"may_drop"`
}

// MemberKeys are the keys of one member, the one in use first.
type MemberKeys struct {
	Name string   `json:"name"`
	Keys []string `json:"keys"` // empty: it has none, or its version does not say
}

// Keys returns which members have which keys, as far as gossip has reported.
func (c *Cluster) Keys() KeyReport {
	report := KeyReport{Keys: []string{}}
	s := c.signer.Keys()
	if s != nil {
		report.Keys = texts(s.Marks)
	}
	n := len(report.Keys)
	report.MaySwitch, report.MayDrop = n > 1, n > 1
	for _, m := range c.view.Load().members {
		known := texts(m.keys)
		if m.self {
			known = report.Keys
		}
		report.Members = append(report.Members, MemberKeys{m.name, known})
		report.MaySwitch = report.MaySwitch && slices.Contains(known, report.Keys[1])
		report.MayDrop = report.MayDrop && len(known) > 0 && known[0] == report.Keys[0]
	}
	for name := range c.lostPeers() {
		report.Lost = append(report.Lost, name)
	}
	slices.SortFunc(report.Lost, strings.Compare)
	return report
}

func texts(marks [auth.MaxKeys]auth.Fingerprint) []string {
	out := []string{}
	for _, k := range marks {
		if k != 0 {
			out = append(out, k.String())
		}
	}
	return out
}

// KeyMarks returns the marks of the keys of each member that is alive, the one in use first: 8
// hexadecimal digits that identify a key without revealing it. A member that does not say has none.
func (c *Cluster) KeyMarks() map[string][]string {
	v := c.view.Load()
	all := make(map[string][]string, len(v.members))
	for _, m := range v.members {
		marks := []string{}
		for _, k := range m.keys {
			if k != 0 {
				marks = append(marks, fmt.Sprintf("%08x", uint32(k)))
			}
		}
		all[m.name] = marks
	}
	return all
}
