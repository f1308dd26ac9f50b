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
	moves                 int             // that wait for an operator
	removed               map[string]bool // the members that count as deleted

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

// tallied returns the tallies of a state. It makes them again only after a source has changed, or a member was deleted or
// has come back.
func (s *Service) tallied(all *state) map[string]*tally {
	added := s.opts.Lineup.Added
	revision := added.Revision()
	if last := s.tallies.Load(); last != nil && last.state == all {
		changed, now := added.ChangedSince(last.revision)
		if !slices.ContainsFunc(changed, func(channel string) bool { return s.isMiscounted(last, channel) }) {
			s.tallies.CompareAndSwap(last, &tallies{all, now, last.bySource})
			return last.bySource
		}
	}
	next := &tallies{all, revision, map[string]*tally{}}
	for name, x := range all.sources {
		next.bySource[name] = s.tally(x, all.members[name])
	}
	s.tallies.Store(next)
	return next.bySource
}

// isMiscounted reports whether a channel was deleted or has come back since some tallies were made.
func (s *Service) isMiscounted(last *tallies, channel string) bool {
	for name, t := range last.bySource {
		if m, ok := last.members[name][channel]; ok && t.removed[channel] != (s.stateOf(channel, m) == api.Deleted) {
			return true
		}
	}
	return false
}

func (s *Service) tally(x *source, members map[string]member) *tally {
	t := &tally{moves: movesWaiting(members), removed: map[string]bool{}}
	t.channels = sync.OnceValue(func() []api.SourceChannel { return t.channelsOf(x, members) })
	for channel, m := range members {
		state := s.stateOf(channel, m)
		if state == api.Deleted {
			t.removed[channel] = true
		}
		switch {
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

func (t *tally) channelsOf(x *source, members map[string]member) []api.SourceChannel {
	var first []api.SourceChannel
	others := make([]api.SourceChannel, 0, len(members))
	for _, name := range inOrder(members) {
		m := members[name]
		c := api.SourceChannel{Channel: name, Title: m.Title, State: m.state(t.removed[name]), Left: m.Left}
		if c.State != api.Gone && !m.waits() {
			others = append(others, c)
		} else if x.BackupOf == "" { // the channel itself is not gone
			first = append(first, c)
		}
	}
	return slices.Insert(others, 0, first...)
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
