package territories

import (
	"maps"
	"slices"
	"time"

	"weir/internal/protocol/rights"
)

// An inheritance has the countries that titles have from their parts. It never changes.
type inheritance struct {
	countries map[string]rights.Countries // of the titles that are limited in this way
	limitedBy map[string][]string         // the parts from which they have those
	remnants  map[string]remnant

	// It holds while these stay.
	revision  uint64          // as [Options.Revision]
	consulted map[string]bool // the titles whose settings count; nil: no setting has countries
	until     time.Time       // when a former input or a remnant ends; zero: none does
}

// holds reports whether an inheritance that held under what was told then still does.
func (h *inheritance) holds(then, now told, revision uint64, at time.Time) bool {
	if h.consulted == nil {
		return then == now || !now.limitsAny()
	}
	isConsulted := func(title string) bool { return h.consulted[title] }
	return h.revision == revision && (h.until.IsZero() || at.Before(h.until)) &&
		then.configured == now.configured && then.inputs == now.inputs &&
		!slices.ContainsFunc(now.stored.byTitle.Differences(then.stored.byTitle), isConsulted)
}

// An heir works out an inheritance.
type heir struct {
	*inheritance
	o       *Options
	told    told
	at      time.Time
	former  map[string]remnant
	visited map[string]bool
}

// inherit returns the inheritance at a time. former are the remnants that are left of earlier ones.
func inherit(o *Options, t told, revision uint64, former map[string]remnant, at time.Time) *inheritance {
	if !t.limitsAny() {
		return &inheritance{}
	}
	h := &heir{o: o, told: t, at: at, former: former, visited: map[string]bool{}}
	h.inheritance = &inheritance{countries: map[string]rights.Countries{}, limitedBy: map[string][]string{},
		remnants: map[string]remnant{}, revision: revision, consulted: map[string]bool{}}
	for _, title := range slices.Concat(o.Composed(), slices.Collect(maps.Keys(*t.inputs)), slices.Collect(maps.Keys(former))) {
		h.countriesOf(title)
	}
	return h.inheritance
}

// setting returns that of a title, and notes that it counts.
func (h *heir) setting(title string) Setting {
	h.consulted[title] = true
	set, _ := h.told.setting(title)
	return set
}

// countriesOf returns where a title may be watched.
func (h *heir) countriesOf(title string) (all rights.Countries) {
	if set := h.setting(title); set.hasCountries() {
		return set.Countries
	}
	if h.visited[title] { // this also ends a circle of channels that are each other's inputs
		return h.countries[title]
	}
	h.visited[title] = true
	for _, part := range h.partsOrRemnant(title) {
		if ofPart := h.countriesOf(part); ofPart != nil {
			all = all.Within(ofPart)
			h.limitedBy[title] = append(h.limitedBy[title], part)
		}
	}
	if all != nil {
		h.countries[title] = all
	}
	return all
}

// partsOrRemnant returns the parts of a title in order, or the last ones while caches may have their media.
func (h *heir) partsOrRemnant(title string) []string {
	all := h.partsOf(title)
	if x, ok := h.former[title]; ok && len(all) == 0 {
		h.remnants[title] = x
		h.endsBy(x.seen.Add(cacheLife))
		return x.parts
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// endsBy notes that the inheritance has to be worked out again at a time.
func (h *heir) endsBy(t time.Time) {
	if h.until.IsZero() || t.Before(h.until) {
		h.until = t
	}
}
