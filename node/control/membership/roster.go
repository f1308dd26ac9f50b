package membership

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"weir/internal/protocol/api"
)

// A roster is the list of all machines, by which each one admits and finds the others. A machine in it has the state
// [api.MachineLeft] once its access has ended.
type roster struct {
	Version  int64     `json:"version"` // the highest of its records, so that a stale origin changes nothing
	Digest   string    `json:"digest"`
	Machines []machine `json:"machines"`
}

// stopWithin is how long an edge takes to learn of its removal and to stop, beside its drain.delay.
const stopWithin = 3 * interval

// accessEnds returns until when a removed machine may at least call the others, to hand its viewers and channels over.
func (m machine) accessEnds() time.Time {
	drained := stopWithin + min(max(m.Drain, interval), maxHandover)
	if m.Role == api.PartEdge {
		return m.Left.Add(drained)
	}
	return m.Left.Add(max(pairLingers, notice+drained))
}

// hasAccess reports whether a machine may call the others. fleet may be nil.
func (m machine) hasAccess(now time.Time, fleet Fleet) bool {
	if m.State != api.MachineLeft || now.Before(m.accessEnds()) {
		return true
	}
	return m.Role != api.PartEdge && now.Sub(m.Left) < maxHandover && fleet != nil && fleet.Alive(m.node())
}

// isAdmitted reports whether a machine of a roster may call the others. The zero machine may not.
func (m machine) isAdmitted() bool {
	return m.State == api.MachineJoined || m.State == api.MachineJoining
}

// rosterOf returns the roster of the records at a time.
func rosterOf(all []machine, now time.Time, fleet Fleet) (r roster) {
	slices.SortFunc(all, byName)
	for _, m := range all {
		r.Version = max(r.Version, m.version)
		listed := machine{Key: m.Key, Name: m.Name, Role: m.Role, State: api.MachineJoined, location: m.location, Autoscaled: m.isAutoscaled()}
		if m.State == api.MachineJoining {
			listed.State = m.State
		} else if !m.hasAccess(now, fleet) {
			listed.State, listed.Left = api.MachineLeft, m.Left
		}
		r.Machines = append(r.Machines, listed)
	}
	text, _ := json.Marshal(r.Machines) // only texts, numbers and times of our own
	r.Digest = fmt.Sprintf("%.12x", sha256.Sum256(text))
	return r
}

// takeRoster takes an origin's roster, unless that is stale. A machine whose access has ended never gets it back, although
// an origin that was cut off may still list it.
func (s *state) takeRoster(next roster) {
	if next.Version < s.Roster.Version {
		return
	}
	s.Roster.Version = next.Version
	if next.Digest == s.Roster.Digest {
		return
	}
	revoked := map[string]machine{}
	for _, m := range s.Roster.Machines {
		if m.State == api.MachineLeft {
			revoked[m.Key] = m
		}
	}
	next.Machines = slices.Clone(next.Machines)
	for i, m := range next.Machines {
		if former, found := revoked[m.Key]; found {
			next.Machines[i] = former
		}
	}
	s.Roster = next
}

// takeRosterOf takes what another origin has said of the machines. At the same version an origin goes by its own records.
func (s *state) takeRosterOf(n news) {
	if n.Roster != nil && (n.Roster.Version > s.Roster.Version || s.Role != api.PartOrigin) {
		s.takeRoster(*n.Roster)
	}
}
