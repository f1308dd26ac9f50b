package sources

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"weir/internal/protocol/api"
)

// put plans what an entry changes in its channel.
func (p *plan) put(name string, next member) {
	dropped := next.Dropped
	next.Dropped, next.Omit = nil, false
	before := p.members[name]
	if next.Deleted {
		p.members[name] = next
		p.report(api.Imported{Title: next.Title, Channel: name, Result: api.Skipped,
			Why: fmt.Sprintf("an operator has deleted it (weir source restore %s)", p.name)})
		return
	}
	for _, what := range dropped {
		p.drop(what, next.Title)
	}
	p.define(name, next, func(inputs []string) ([]string, error) {
		inputs = before.Parked.putBack(inputs)
		if next.Input == before.Input {
			return inputs, nil
		}
		if err := p.checkInput(next.Input); err != nil {
			return nil, err
		}
		switch {
		case before.Input != "":
			return replaced(inputs, before.Input, next.Input), nil
		case len(inputs) == 0, p.source.BackupOf != "":
			return withBackup(inputs, next.Input), nil
		}
		return adopted(inputs, next.Input, p.steadyURLs), nil
	})
}

// restore adds a deleted channel again, or gives another one the list's input back.
func (p *plan) restore(name string) {
	m := p.members[name]
	isTaken := m.Deleted && p.channels.IsTaken(name)
	isUsurped := m.Parked != nil
	m.Deleted = false
	p.define(name, m, func(inputs []string) ([]string, error) {
		if err := p.checkInput(m.Input); err != nil {
			return nil, err
		}
		switch {
		case isUsurped:
			return nil, errors.New("it has left the list, and its URL is another station's now")
		case isTaken:
			return nil, errors.New("another channel has its name now")
		case p.source.BackupOf != "", indexOf(inputs, m.Input) >= 0:
			return withBackup(inputs, m.Input), nil
		}
		return slices.Insert(inputs, 0, m.Input), nil
	})
}

// define makes a channel a member, with the inputs that change makes of its present ones, and reports the result.
func (p *plan) define(name string, m member, change func(inputs []string) ([]string, error)) {
	before, isMember := p.members[name]
	isNew := p.lineup.Added.Definition(name) == nil
	onDemand := p.onDemand
	if isNew {
		onDemand = cmp.Or(onDemand, new(!p.source.AlwaysOpen))
	}
	inputs, err := p.channels.Inputs(name)
	if err == nil {
		inputs, err = change(inputs)
	}
	if err == nil && len(inputs) == 0 && p.lineup.Added.Definition(name) == nil {
		err = errors.New("it has no input, or was deleted a moment ago")
	}
	changed := false
	if err == nil {
		changed, err = p.channels.Define(name, inputs, onDemand)
	}
	if err != nil {
		p.report(api.Imported{Title: m.Title, Channel: name, Result: api.Skipped, Why: err.Error()})
		return
	}
	p.members[name] = m
	described := p.setDetails(name, m, !isMember)
	x := api.Imported{Title: m.Title, Channel: name, Result: api.Unchanged}
	if isNew {
		x.Result = api.Added
	} else if changed || described {
		x.Result = api.Updated
	}
	if indexOf(inputs, m.Input) < 0 {
		x.Why = "it keeps the inputs that an operator gave it"
	} else if !isMember && p.source.BackupOf == "" && indexOf(inputs, m.Input) > 0 {
		x.Why = "it keeps its first input, and the list's URL is a backup"
	}
	if m.waits() && x.Why == "" {
		x.Why = "it keeps its groups, since the list's would change its packages"
	}
	if m.Radio && !before.Radio && p.source.BackupOf == "" {
		p.radios = append(p.radios, name)
	}
	p.report(x)
}

// leaveAllBut marks and hides the members that a list no longer has. A backup takes its input from them instead.
func (p *plan) leaveAllBut(listed map[string]bool) {
	for _, name := range inOrder(p.members) {
		m := p.members[name]
		if listed[name] || !m.Left.IsZero() {
			continue
		}
		m.Left = p.now
		p.members[name] = m
		x := api.Imported{Title: m.Title, Channel: name, Result: api.Gone}
		if p.source.BackupOf == "" {
			p.setDetails(name, m, false)
		} else if err := p.withdraw(name); err != nil {
			x.Why = "it keeps the backup's input: " + err.Error()
		}
		if !m.Deleted {
			p.report(x)
		}
	}
}

// withdraw takes a backup's input from a channel, unless it is the only one. If an operator has done that before, the
// member stays, so that the input does not return with its entry.
func (p *plan) withdraw(name string) error {
	inputs, err := p.channels.Inputs(name)
	at := indexOf(inputs, p.members[name].Input)
	if err != nil || at < 0 || len(inputs) == 1 {
		return err
	}
	if _, err := p.channels.Define(name, slices.Delete(inputs, at, at+1), nil); err != nil {
		return err
	}
	delete(p.members, name)
	return nil
}
