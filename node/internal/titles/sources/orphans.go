package sources

import (
	"maps"
	"slices"

	"weir/encoder/input"
	"weir/internal/storage/records"
	"weir/node/titles/iptv"
)

// removed stands for the source in the keys of orphans. No source can have that name.
const removed = "-removed"

// An orphan has the rules for those inputs of a channel whose sources are removed, by address. The partner still decides
// where they lead.
type orphan struct {
	Inputs map[string]formerRules `json:"inputs,omitempty"`
}

// formerRules are [input.Rules] as they are stored.
type formerRules struct {
	Fenced     bool   `json:"fenced,omitempty"`
	Own        string `json:"own,omitempty"`
	Unverified bool   `json:"unverified,omitempty"`
	Options    string `json:"options,omitempty"`
	Home       string `json:"home,omitempty"`
}

func (o orphan) rulesOf(text string) input.Rules { return input.Rules(o.Inputs[iptv.Address(text)]) }

// leaveRules returns the changes of orphans when the plan's source is removed. They also drop the inputs that channels
// no longer have.
func (p *plan) leaveRules() (changes []records.Change) {
	channels := slices.AppendSeq(inOrder(p.members), maps.Keys(p.all.orphans))
	for _, name := range distinct(channels) {
		next := orphan{Inputs: map[string]formerRules{}}
		maps.Copy(next.Inputs, p.all.orphans[name].Inputs)
		if m, isMember := p.members[name]; isMember {
			next.Inputs[iptv.Address(m.Input)] = formerRules(p.source.rules())
		}
		if inputs, err := p.channels.Inputs(name); err == nil { // or else all stay
			maps.DeleteFunc(next.Inputs, func(address string, _ formerRules) bool { return indexOf(inputs, address) < 0 })
		}
		if same(next, p.all.orphans[name]) {
			continue
		}
		change := records.Change{Kind: kind, Key: removed + "/" + name}
		change.Replaces = p.all.versions[change.Key]
		if len(next.Inputs) > 0 {
			change.Value = jsonOf(next)
		}
		changes = append(changes, change)
	}
	return changes
}
