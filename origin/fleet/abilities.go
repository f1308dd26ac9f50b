package fleet

import (
	"maps"
	"slices"
)

// inability returns why a node group that lacks some abilities cannot take a channel; "": the channel requires none of them.
func (p *plan) inability(lacked map[string]string, channel string) string {
	if len(lacked) == 0 || p.requires == nil {
		return ""
	}
	for _, ability := range slices.Sorted(maps.Keys(lacked)) {
		if p.requires(channel, ability) {
			return lacked[ability]
		}
	}
	return ""
}

// addAbilities gives a pair those of its second origin.
func (at *nodeGroup) addAbilities(n *Node) {
	at.Slowness = max(at.Slowness, n.Slowness)
	at.Unable = lackedByBoth(at.Unable, n.Unable)
	at.UnableToEncode = lackedByBoth(at.UnableToEncode, n.UnableToEncode)
}

func lackedByBoth(a, b map[string]string) map[string]string {
	both := maps.Clone(a)
	maps.DeleteFunc(both, func(ability, _ string) bool { return b[ability] == "" })
	return both
}

// anyUnable reports whether a node lacks an ability.
func (k *facts) anyUnable() bool {
	for _, n := range k.nodes {
		if len(n.value.Unable)+len(n.value.UnableToEncode) > 0 {
			return true
		}
	}
	return false
}

// CanEncode returns an error with status 409 if a channel would go off the air once it required an ability: its encoder
// lacks that, and it fits on no other.
func (f *Fleet) CanEncode(channel, ability string) error {
	v := f.view.Load()
	if at := v.plan.groups[v.placed.Get(channel).value.Encoder]; at == nil || at.UnableToEncode[ability] == "" {
		return nil
	}
	k := v.facts
	k.requires = func(c, a string) bool { return c == channel && a == ability || v.requires != nil && v.requires(c, a) }
	p := newPlan(&k)
	if _, moves := p.moves[channel]; moves || !p.unsettled[channel] {
		return nil
	}
	return cannotMove("channel %s would go off the air: %s", channel, p.problems[channel])
}
