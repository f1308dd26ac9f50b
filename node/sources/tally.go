package sources

import (
	"cmp"
	"slices"
	"strings"
	"sync"

	"weir/internal/protocol/api"
)

// A tally is what takes a walk over all members of a source to find out. Pages and metrics ask for it every few seconds.
type tally struct {
	listed, gone, deleted int
	moves                 int // that wait for an operator

	// channels returns the ones that are gone or whose moves wait, and then the others in the list's order. They lack
	// their details, and the caller must not change them.
	channels func() []api.SourceChannel
}

// tallies are those of all sources at one time.
type tallies struct {
	*state
	revision uint64 // of the added channels, which an operator may delete
	bySource map[string]*tally
}

// tallied returns the tallies of a state. It makes them again only after a source or a channel has changed.
func (s *Service) tallied(all *state) map[string]*tally {
	revision := s.opts.Lineup.Added.Revision()
	if last := s.tallies.Load(); last != nil && last.state == all && last.revision == revision {
		return last.bySource
	}
	next := &tallies{all, revision, map[string]*tally{}}
	for name, x := range all.sources {
		next.bySource[name] = s.tally(x, all.members[name])
	}
	s.tallies.Store(next)
	return next.bySource
}

func (s *Service) tally(x *source, members map[string]member) *tally {
	t := &tally{moves: movesWaiting(members), channels: sync.OnceValue(func() []api.SourceChannel { return s.channelsOf(x, members) })}
	for channel, m := range members {
		switch state := s.stateOf(channel, m); {
		case state == api.InList:
			t.listed++
		case x.BackupOf != "": // the channel itself is still there
		case state == api.Gone:
			t.gone++
		default:
			t.deleted++
		}
	}
	return t
}

func (s *Service) channelsOf(x *source, members map[string]member) []api.SourceChannel {
	var first, others []api.SourceChannel
	for _, name := range inOrder(members) {
		m := members[name]
		c := api.SourceChannel{Channel: name, Title: m.Title, State: s.stateOf(name, m), Left: m.Left}
		if c.State != api.Gone && !m.waits() {
			others = append(others, c)
		} else if x.BackupOf == "" { // the channel itself is not gone
			first = append(first, c)
		}
	}
	return slices.Concat(first, others)
}

// inOrder returns the names of members in the list's order.
func inOrder(members map[string]member) []string {
	type place struct {
		position int
		name     string
	}
	places := make([]place, 0, len(members))
	for name, m := range members {
		places = append(places, place{m.Position, name})
	}
	slices.SortFunc(places, func(a, b place) int { return cmp.Or(a.position-b.position, strings.Compare(a.name, b.name)) })
	names := make([]string, len(places))
	for i, p := range places {
		names[i] = p.name
	}
	return names
}
