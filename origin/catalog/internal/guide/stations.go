package guide

import (
	"cmp"
	"maps"
	"slices"
	"strings"
)

// Bounds of what is kept of channels that are not wanted.
const (
	maxNames     = 8       // of a channel
	maxNameBytes = 8 << 20 // of a source
	maxNamesakes = 256     // a name that more have is ambiguous
)

// A Station is a channel that has programmes in a source, whether or not it is wanted.
type Station struct {
	ID    string   `json:"id"`
	Names []string `json:"names,omitempty"`
}

// Title returns its first name, or else its ID.
func (s *Station) Title() string {
	if len(s.Names) == 0 {
		return s.ID
	}
	return s.Names[0]
}

// noteNames keeps the names in a <channel>.
func (p *parser) noteNames(e *element) {
	for _, child := range e.children {
		known := p.names[p.key]
		isNumber := len(known) > 0 && strings.Trim(child.text, "0123456789.- ") == "" // its place in some lineup
		if child.name == "display-name" && !isNumber && len(child.text) <= 2*maxID && len(known) < maxNames && p.nameBytes < maxNameBytes && p.ids[p.key] {
			p.names[p.key] = append(known, child.text)
			p.nameBytes += len(child.text)
		}
	}
}

// An alias is one name of a station.
type alias struct {
	spelling
	key     string
	station *Station
	source  *layer // only namesakes sets it
}

// aliases returns the names of a reading's stations by their cores. It makes them at the first call.
func (r *reading) aliases() map[string][]alias {
	if r.byCore != nil {
		return r.byCore
	}
	r.byCore = map[string][]alias{}
	for key, s := range r.stations {
		names := s.Names
		stem, country := cutCountry(key)
		if len(names) == 0 {
			names = []string{stem}
		}
		for _, name := range names {
			a := alias{spelling: spell(name), key: key, station: s}
			a.country = cmp.Or(a.country, country)
			r.byCore[a.core] = append(r.byCore[a.core], a)
		}
	}
	return r.byCore
}

// byName returns the first name that only one station can be meant by, or nil. id may tell the country.
func (ls layers) byName(id string, names []string) *alias {
	if len(ls) == 0 { // spelling thousands of names takes long
		return nil
	}
	_, country := cutCountry(Key(id))
	for _, name := range names {
		spelled := spell(name)
		spelled.country = cmp.Or(spelled.country, country)
		all := ls.namesakes(spelled)
		isOther := func(a alias) bool { return a.key != all[0].key || !all[0].source.meansTheSame(a.source, a.key, "") }
		if len(all) > 0 && !slices.ContainsFunc(all, isOther) {
			return &all[0]
		}
	}
	return nil
}

// namesakes returns the names that fit one best.
func (ls layers) namesakes(name spelling) (all []alias) {
	for _, l := range ls {
		if name.core == "" || len(l.byCore[name.core]) > maxNamesakes {
			return nil
		}
		for _, a := range l.byCore[name.core] {
			a.source = l
			all = append(all, a)
		}
	}
	prefer := func(fits func(alias) bool) {
		if slices.ContainsFunc(all, fits) {
			all = slices.DeleteFunc(all, func(a alias) bool { return !fits(a) })
		}
	}
	if name.country != "" {
		all = slices.DeleteFunc(all, func(a alias) bool { return a.country != "" && a.country != name.country })
		prefer(func(a alias) bool { return a.country == name.country })
	}
	prefer(func(a alias) bool { return a.whole == name.whole })
	countries := map[string]bool{}
	for _, a := range all {
		countries[a.country] = true
	}
	delete(countries, "")
	if len(all) > 0 && len(countries) <= 1 { // they are forms of one channel, for which each source has its own IDs
		first := all[0].source
		prefer(func(a alias) bool { return a.source == first })
		prefer(func(a alias) bool { return a.bare == name.bare })
		prefer(func(a alias) bool { return a.bare == a.core })
	}
	return all
}

// Like returns all stations: first those whose names are most like a title, and else by their titles. Each has an ID
// that leads to it from any channel.
func (g *Guide) Like(title string) []*Station {
	type scored struct {
		*Station
		score float64
	}
	wanted, byKey := spell(cut(title, maxID)).core, map[string]scored{}
	for _, l := range g.layers {
		for core, aliases := range l.byCore {
			score := likeness(wanted, core)
			for _, a := range aliases {
				key, station := g.distinct(l, a.key)
				known := byKey[key]
				byKey[key] = scored{cmp.Or(known.Station, station), max(known.score, score)}
			}
		}
	}
	var all []*Station
	for _, s := range slices.SortedFunc(maps.Values(byKey), func(a, b scored) int {
		return cmp.Or(cmp.Compare(b.score, a.score), strings.Compare(a.Title(), b.Title()), strings.Compare(a.ID, b.ID))
	}) {
		all = append(all, s.Station)
	}
	return all
}

// distinct returns a layer's station and its key. If other owners use that too, a partner's has its list in front.
func (g *Guide) distinct(l *layer, key string) (string, *Station) {
	s := l.stations[key]
	isRival := func(other *layer) bool { return other.stations[key] != nil && !shareAnOwner(l.owners, other.owners) }
	if l.belongsTo(operator) || !slices.ContainsFunc(g.layers, isRival) || isWorldwide(key) {
		return key, s
	}
	id := l.owners[0] + listSeparator + s.ID
	return Key(id), &Station{ID: id, Names: s.Names}
}

// likeness rises with the share of neighbouring bytes that two texts have in common.
func likeness(a, b string) float64 {
	shared := 0
	for i := range len(a) - 1 {
		if strings.Contains(b, a[i:i+2]) {
			shared++
		}
	}
	return float64(shared) / float64(1+len(a)+len(b))
}
