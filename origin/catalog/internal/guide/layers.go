package guide

import (
	"slices"
	"strings"
	"time"
	"unicode"
)

// A Guide is the wanted part of all sources. It never changes.
type Guide struct{ layers layers }

// A Role says whose a source is, and how its times and its text are corrected.
type Role struct {
	Lists    []string // the partners' lists that name it
	Foreign  bool     // only those do, and not the operator
	Shift    time.Duration
	Encoding string // as for [textfile.Decode]
}

// operator is the owner of the sources in catalog.guide. No list has that name.
const operator = ""

// owners returns the lists and the operator, as far as the source is theirs.
func (r Role) owners() []string {
	if r.Foreign {
		return r.Lists
	}
	return slices.Concat(r.Lists, []string{operator})
}

// isAmong takes a source whose owners are not known yet for the operator's.
func isAmong(owners []string, owner string) bool {
	return slices.Contains(owners, owner) || len(owners) == 0 && owner == operator
}

func shareAnOwner(a, b []string) bool {
	return len(a) == 0 && isAmong(b, operator) || slices.ContainsFunc(a, func(owner string) bool { return isAmong(b, owner) })
}

// A layer is the last good EPG of one source.
type layer struct {
	source   string // as [head.Source]
	owners   []string
	shift    time.Duration
	channels map[string]*Channel // by [Key]
	stations map[string]*Station // likewise
	byCore   map[string][]alias
}

type layers []*layer

func newLayer(from *source) *layer {
	r := from.good
	l := &layer{source: from.head.Source, owners: from.head.Owners, channels: make(map[string]*Channel, len(r.Channels)),
		stations: r.stations, byCore: r.aliases()}
	for key, c := range r.Channels {
		c = new(*c)
		c.LogoSource, c.source = from.name, from.name
		l.channels[key] = c
	}
	return l
}

// With returns the guide in which sources have some roles. They hold at once, also for what was saved before a restart.
func (g *Guide) With(roles map[string]Role) *Guide {
	next := &Guide{layers: slices.Clone(g.layers)}
	for name, role := range roles {
		source := digest([]byte(name))
		if i := slices.IndexFunc(g.layers, func(l *layer) bool { return l.source == source }); i >= 0 {
			l := *g.layers[i]
			l.owners, l.shift = role.owners(), role.Shift
			next.layers[i] = &l
		}
	}
	return next
}

// IsEmpty reports whether no source has a wanted channel.
func (g *Guide) IsEmpty() bool {
	return !slices.ContainsFunc(g.layers, func(l *layer) bool { return len(l.channels) > 0 })
}

func (ls layers) where(keep func(*layer) bool) layers {
	return slices.DeleteFunc(slices.Clone(ls), func(l *layer) bool { return !keep(l) })
}

func (l *layer) belongsTo(owner string) bool { return isAmong(l.owners, owner) }

// isOfList reports whether a list names the source. A channel without a list has "".
func (l *layer) isOfList(list string) bool { return list != "" && l.belongsTo(list) }

// has reports whether the source has programmes for a key.
func (l *layer) has(key string) bool {
	return l.stations[key] != nil || !l.channels[key].Ends().IsZero()
}

// namesOf returns those of the source's station with a key.
func (l *layer) namesOf(key string) []string {
	if s := l.stations[key]; s != nil {
		return s.Names
	}
	return nil
}

// meansTheSame reports whether a key is one station in two sources, for a channel of a list.
func (l *layer) meansTheSame(other *layer, key, list string) bool {
	if shareAnOwner(l.owners, other.owners) || isWorldwide(key) {
		return true
	}
	if !l.belongsTo(operator) && !other.belongsTo(operator) {
		return false
	}
	a, b := l.namesOf(key), other.namesOf(key)
	if len(a) == 0 || len(b) == 0 {
		return l.isOfList(list) || other.isOfList(list)
	}
	return shareAName(a, b)
}

func shareAName(a, b []string) bool {
	cores := map[string]bool{}
	for _, name := range a {
		cores[spell(name).core] = true
	}
	return slices.ContainsFunc(b, func(name string) bool { return cores[spell(name).core] })
}

// isWorldwide reports whether a key is of the kind that means the same in all EPGs: a name and a country, as in one.ie.
func isWorldwide(key string) bool {
	stem, country := cutCountry(key)
	return country != "" && !isNumber(stem)
}

func isNumber(key string) bool { return !strings.ContainsFunc(key, unicode.IsLetter) }
