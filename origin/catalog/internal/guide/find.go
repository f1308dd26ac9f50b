package guide

import (
	"cmp"
	"slices"
	"strings"
	"time"
)

// listSeparator is in an ID such as partner/101, which means 101 in the EPG of the list partner.
const listSeparator = "/"

// A Query says what is known of a channel that looks for its programmes.
type Query struct {
	ID     string
	Chosen bool          // the operator has set the ID, so no name counts
	List   string        // the partner's list that has the channel; "": none
	Names  []string      // the best first
	Shift  time.Duration // how much later it airs the programmes
}

// Found is what the sources have for a [Query].
type Found struct {
	Key     string        // that has to be wanted
	Channel *Channel      // nil: no source has it, or it was not wanted
	ByName  *Station      // nil unless a name has led to it
	Shift   time.Duration // the most by which its programmes are later than in their sources
	Later   time.Duration // by which those of its first source are; it may be negative
}

// A search is that for one channel.
type search struct {
	Query
	layers layers // in the order in which they count
}

// Find returns what the sources have for a channel. A partner's IDs count only for that partner's channels, unless they
// are worldwide or the operator has chosen them.
func (g *Guide) Find(q Query) Found {
	s, key := g.newSearch(q)
	if found, ok := s.byID(key, q.Shift); ok {
		return found
	}
	f := feedOf(key)
	if found, ok := s.byFeed(f, q.Shift); ok {
		return found
	}
	if found, ok := s.byName(f); ok {
		return found
	}
	if parent, later := f.parent(); later != 0 {
		if found, ok := s.byFeed(parent, cmp.Or(q.Shift, later)); ok { // a shift that is set is that of the feed
			return found
		}
	}
	described := s.layers.where(func(l *layer) bool { return l.channels[key] != nil && !l.has(key) && s.trusts(l, key) })
	return join(described, key, q.Shift) // a source may have a logo without programmes
}

// newSearch also returns the key of the query's ID.
func (g *Guide) newSearch(q Query) (_ search, key string) {
	key = Key(q.ID)
	list, rest, hasList := strings.Cut(key, listSeparator)
	if q.Chosen && hasList && !slices.ContainsFunc(g.layers, func(l *layer) bool { return l.has(key) }) {
		if named := g.layers.where(func(l *layer) bool { return l.isOfList(list) }); len(named) > 0 {
			return search{q, named}, rest
		}
	}
	rank := func(l *layer) int {
		switch {
		case l.belongsTo(operator) && q.Chosen:
			return 0
		case l.isOfList(q.List):
			return 1
		case l.belongsTo(operator):
			return 2
		}
		return 3
	}
	all := slices.Clone(g.layers)
	slices.SortStableFunc(all, func(a, b *layer) int { return rank(a) - rank(b) })
	return search{q, all}, key
}

// trusts reports whether a source's key alone may lead the channel to a station.
func (s search) trusts(l *layer, key string) bool {
	return s.Chosen || l.isOfList(s.List) || l.belongsTo(operator) || isWorldwide(key)
}

func (s search) byID(key string, shift time.Duration) (_ Found, ok bool) {
	having := s.layers.where(func(l *layer) bool { return l.has(key) && s.trusts(l, key) })
	having = s.withoutStrangers(having, key)
	if len(having) == 0 {
		return Found{}, false
	}
	return join(s.sharing(having[0], key), key, shift), true
}

// withoutStrangers leaves out the operator's sources in which a list's number is another station. The operator may have
// added the EPGs of several partners, which all count from 1.
func (s search) withoutStrangers(all layers, key string) layers {
	if s.Chosen || s.List == "" || !isNumber(key) {
		return all
	}
	names := s.Names
	if len(all) > 1 && all[0].isOfList(s.List) {
		names = slices.Concat(names, all[0].namesOf(key))
	}
	fits := func(l *layer) bool { return l.isOfList(s.List) || shareAName(l.namesOf(key), names) }
	isSettled := len(all) > 1 && slices.ContainsFunc(all, fits)
	return all.where(func(l *layer) bool {
		isListed := len(l.owners) > 1 // a list names it too
		return !isSettled && !isListed || len(l.namesOf(key)) == 0 || fits(l)
	})
}

// byFeed looks for the other IDs of a feed.
func (s search) byFeed(f feed, shift time.Duration) (_ Found, ok bool) {
	for _, key := range f.keys() {
		if found, ok := s.byID(key, shift); ok {
			return found, true
		}
	}
	return Found{}, false
}

func (s search) byName(f feed) (_ Found, ok bool) {
	if s.Chosen {
		return Found{}, false
	}
	names := slices.Compact(slices.Clone(s.Names))
	if s.Shift == 0 {
		f.qualify(names)
	}
	a := s.layers.where(func(l *layer) bool { return l.isOfList(s.List) }).byName(s.ID, names)
	if a == nil {
		a = s.layers.byName(s.ID, names)
	}
	if a == nil {
		return Found{}, false
	}
	found := join(s.sharing(a.source, a.key), a.key, s.Shift)
	found.ByName = a.station
	return found, true
}

// sharing returns the sources that have the station of one's key, with that one.
func (s search) sharing(lead *layer, key string) layers {
	all := s.layers.where(func(l *layer) bool { return l == lead || l.channels[key] != nil && lead.meansTheSame(l, key, s.List) })
	if fewer := s.withoutStrangers(all, key); slices.Contains(fewer, lead) {
		return fewer
	}
	return all
}

// join lays what some sources have for a key over each other.
func join(all layers, key string, shift time.Duration) Found {
	found := Found{Key: key, Shift: max(shift, 0)}
	for _, l := range slices.Backward(all) {
		found.Shift = max(found.Shift, shift+l.shift)
		if c := l.channels[key]; c != nil {
			found.Channel = c.shifted(shift + l.shift).over(found.Channel)
			found.Later = shift + l.shift
		}
	}
	return found
}
