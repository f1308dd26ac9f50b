package sources

import (
	"slices"
	"strings"

	"weir/internal/base/cowmap"
	"weir/internal/storage/records"
	"weir/origin/catalog"
)

// Lists says which list each channel is from. It never changes.
type Lists struct {
	byChannel cowmap.Map[catalog.PartnerList]
}

// Lists returns those of the channels now.
func (s *Store) Lists() Lists { return s.current.Load().lists }

// Of returns the list of a channel, or zero.
func (l Lists) Of(channel string) catalog.PartnerList { return l.byChannel.Get(channel) }

// Differences returns the channels that had another list earlier.
func (l Lists) Differences(earlier Lists) []string { return l.byChannel.Differences(earlier.byChannel) }

// listsAfter returns the lists of a state that some changes have made of another.
func (s *state) listsAfter(was *state, changes []records.Record) Lists {
	names, changed := s.names(), map[string]*catalog.PartnerList{}
	look := func(channel string) {
		list := s.listOf(channel, names)
		switch list {
		case was.lists.Of(channel):
		case catalog.PartnerList{}:
			changed[channel] = nil
		default:
			changed[channel] = &list
		}
	}
	for _, r := range changes {
		name, channel, isMember := strings.Cut(r.Key, "/")
		if isMember {
			look(channel)
		} else if s.asList(name) != was.asList(name) {
			for channel := range s.members[name] {
				look(channel)
			}
		}
	}
	return Lists{was.lists.byChannel.With(changed)}
}

// listOf returns the first of some sources that has a channel.
func (s *state) listOf(channel string, names []string) catalog.PartnerList {
	for _, name := range names {
		if m, isMember := s.members[name][channel]; isMember && !m.Deleted && s.sources[name].BackupOf == "" {
			return s.asList(name)
		}
	}
	return catalog.PartnerList{}
}

// asList returns zero for a source that has no channels of its own.
func (s *state) asList(name string) catalog.PartnerList {
	x := s.sources[name]
	if x == nil || x.BackupOf != "" {
		return catalog.PartnerList{}
	}
	if !x.YieldsIDs { // apps keep the IDs that they have
		return catalog.PartnerList{Name: name}
	}
	return catalog.PartnerList{Name: name, Rank: x.Rank + 1}
}

// Owners returns whose each of these EPGs is, given the operator's own.
func (g *Guides) Owners(own []string) map[string]catalog.GuideOwners {
	all := map[string]catalog.GuideOwners{}
	for url, lists := range g.lists {
		all[url] = catalog.GuideOwners{Lists: lists, Operator: slices.Contains(own, url)}
	}
	return all
}
