package catalog

import (
	"cmp"
	"maps"
	"slices"

	"weir/internal/base/cowmap"
)

// listTags returns the listed titles of each tag, by its slug. The first of them spells the name of that group.
func (v *view) listTags() map[string]*list {
	bySlug, byName := map[string]*list{}, map[string]*list{}
	listOf := func(tag string) *list {
		if byName[tag] == nil {
			slug := slugOf(tag)
			if bySlug[slug] == nil {
				bySlug[slug] = &list{name: oneLine(tag)}
			}
			byName[tag] = bySlug[slug]
		}
		return byName[tag]
	}
	for _, c := range v.all.channels {
		for _, tag := range c.Tags {
			if l := listOf(tag); len(l.channels) == 0 || l.channels[len(l.channels)-1] != c {
				l.channels = append(l.channels, c)
			}
		}
	}
	for _, f := range v.all.films {
		for _, tag := range f.Tags {
			if l := listOf(tag); len(l.films) == 0 || l.films[len(l.films)-1] != f {
				l.films = append(l.films, f)
			}
		}
	}
	return bySlug
}

// A group is a tag in all its spellings.
type group struct{ slug, name string }

// A groupKeeper has the groups of the listed titles. It looks at all titles only when a change may give it another.
type groupKeeper struct {
	inOrder []group           // by slug
	names   map[string]string // by slug
	byTag   map[string]string // the name of the group of each tag in uses
	mixed   map[string]bool   // the names of the groups with several spellings

	uses     map[string]int // of each tag, by these titles
	channels cowmap.Map[*channel]
	films    cowmap.Map[*film]
}

// follow takes in a view. It reports whether the groups are others, and whether one of them has another name.
func (k *groupKeeper) follow(v *view) (differ, renamed bool) {
	if !k.count(v) {
		return false, false
	}
	was := k.names
	k.names, k.byTag, k.mixed = map[string]string{}, map[string]string{}, map[string]bool{}
	for slug, l := range v.tags() {
		k.names[slug] = l.name
		name, isKnown := was[slug]
		renamed = renamed || isKnown && name != l.name
	}
	for tag := range k.uses {
		name := k.names[slugOf(tag)]
		k.byTag[tag] = name
		k.mixed[name] = k.mixed[name] || name != oneLine(tag)
	}
	k.inOrder = nil
	for _, slug := range slices.Sorted(maps.Keys(k.names)) {
		k.inOrder = append(k.inOrder, group{slug, k.names[slug]})
	}
	return !maps.Equal(was, k.names), renamed
}

// count brings the uses up to date, and reports whether a change may have altered the groups.
func (k *groupKeeper) count(v *view) (mayDiffer bool) {
	changes := map[string]int{}
	add := func(l *Listing, by int) {
		if !l.Hidden {
			for _, tag := range l.Tags {
				changes[tag] += by
			}
		}
	}
	for _, name := range v.channels.Differences(k.channels) {
		add(&cmp.Or(k.channels.Get(name), &channel{}).Listing, -1)
		add(&cmp.Or(v.channels.Get(name), &channel{}).Listing, 1)
	}
	for _, name := range v.films.Differences(k.films) {
		add(&cmp.Or(k.films.Get(name), &film{}).Listing, -1)
		add(&cmp.Or(v.films.Get(name), &film{}).Listing, 1)
	}
	k.channels, k.films = v.channels, v.films
	for tag, by := range changes {
		mayDiffer = mayDiffer || k.uses[tag] == 0 || k.uses[tag]+by == 0 || k.mixed[k.byTag[tag]]
		k.uses[tag] += by
		if k.uses[tag] == 0 {
			delete(k.uses, tag)
		}
	}
	return mayDiffer
}

// of returns the names of a title's groups. That of a hidden title may be in no list.
func (k *groupKeeper) of(tags []string) (all []string) {
	for _, tag := range tags {
		name := k.byTag[tag]
		if name == "" {
			name = cmp.Or(k.names[slugOf(tag)], oneLine(tag))
		}
		if !slices.Contains(all, name) {
			all = append(all, name)
		}
	}
	return all
}
