package sources

import (
	"fmt"
	"slices"

	"weir/internal/protocol/api"
	"weir/origin/catalog"
)

// A move is a change of a channel's groups that its list has made, and that would change which packages have the channel.
type move struct {
	To       []string `json:"to,omitempty"`
	Declined bool     `json:"declined,omitempty"` // by an operator, until the list makes another
}

// waits reports whether an operator has to decide on the member's move.
func (m member) waits() bool {
	return m.Move != nil && !m.Move.Declined && !m.Deleted && m.Left.IsZero()
}

// holdMove returns what a list says of a member, with the groups that the member has if the list's need consent.
func (p *plan) holdMove(name string, next member, complete bool) member {
	before, isMember := p.members[name]
	switch {
	case !isMember, before.Deleted, p.source.FollowGroups, p.source.BackupOf != "":
	case slices.Equal(next.Tags, before.Tags):
		if !complete { // an excerpt may have left them out
			next.Move = before.Move
		}
	case p.changesPackages(name, before.Tags, next.Tags):
		declined := before.Move != nil && before.Move.Declined && slices.Equal(before.Move.To, next.Tags)
		next.Move, next.Tags = &move{To: next.Tags, Declined: declined}, before.Tags
	}
	return next
}

// changesPackages reports whether other packages have a channel when its list moves it. An operator's own groups stay.
func (p *plan) changesPackages(name string, from, to []string) bool {
	from, to = keptTags(from), keptTags(to)
	inFile := p.lineup.Config().Channels.Named[name].Listing
	if len(inFile.Entry().Tags) > 0 || !slices.Equal(p.lineup.Catalog.Edited(name).Tags, from) {
		return false
	}
	return !slices.Equal(p.service.opts.PackagesBy(name, from), p.service.opts.PackagesBy(name, to))
}

// keptTags returns the groups that the catalogue takes of a list's.
func keptTags(tags []string) []string {
	if (&catalog.Listing{Tags: tags}).Check() != nil {
		return nil
	}
	return tags
}

// decideMoves carries out the moves that an operator accepts, and notes those that they decline.
func (p *plan) decideMoves(to api.SourceSettings) error {
	for field, names := range map[string][]string{"accept_moves": to.AcceptMoves, "decline_moves": to.DeclineMoves} {
		for _, name := range names {
			if p.members[name].Move == nil {
				return api.Invalid(field, "source %s has not moved a channel %.64q: weir source show lists its moves", p.name, name)
			}
		}
	}
	for name, m := range p.members {
		switch {
		case m.Move == nil:
		case slices.Contains(to.DeclineMoves, name):
			m.Move = &move{To: m.Move.To, Declined: true}
			p.members[name] = m
		case p.source.FollowGroups, slices.Contains(to.AcceptMoves, name):
			m.Tags, m.Move = m.Move.To, nil
			p.members[name] = m
			p.setDetails(name, m, false)
		}
	}
	return nil
}

// movesWaiting counts the members whose moves wait for an operator.
func movesWaiting(members map[string]member) (n int) {
	for _, m := range members {
		if m.waits() {
			n++
		}
	}
	return n
}

// movesWarning says that a source has moves which wait for an operator.
func movesWarning(source string) string {
	return fmt.Sprintf("source %s has moved channels to groups of other packages, and they keep their groups until you decide: "+
		"weir source show %[1]s lists them, for weir source accept or decline, and --follow-groups accepts all from now on", source)
}
