package catalog

import (
	"cmp"
	"maps"
	"net/url"
	"reflect"
	"slices"

	"weir/internal/base/problem"
	"weir/internal/format/textfile"
	"weir/origin/catalog/internal/guide"
)

// GuideOwners says whose a source of the EPG is.
type GuideOwners struct {
	Lists    []string // the partners' lists that name it
	Operator bool     // catalog.guide names it too
}

// guides returns all sources of the EPG.
func (c *Contents) guides() []string {
	if c.Guide == "" {
		return c.Guides
	}
	return append([]string{c.Guide}, c.Guides...)
}

// guideRoles has what some [Contents] say of each source of the EPG. It never changes.
type guideRoles struct {
	bySource map[string]guide.Role

	unusedShifts, unusedEncodings []string // the keys of [Contents.GuideShifts] and GuideEncodings that name no source
}

// rolesFor returns the roles of the next view: the same pointer while they stay. v may be nil.
func (v *view) rolesFor(next *Contents) *guideRoles {
	if v != nil && v.contents == next {
		return v.roles
	}
	roles := newGuideRoles(next)
	if v != nil && reflect.DeepEqual(roles, v.roles) {
		return v.roles
	}
	return roles
}

func newGuideRoles(c *Contents) *guideRoles {
	all, shifts, encodings := map[string]guide.Role{}, maps.Clone(c.GuideShifts), maps.Clone(c.GuideEncodings)
	for _, source := range c.guides() {
		owners := c.GuideOwners[source]
		role := guide.Role{Lists: owners.Lists, Foreign: len(owners.Lists) > 0 && !owners.Operator}
		address := url.URL{Host: guide.HostOf(source)}
		for _, name := range slices.Concat([]string{address.Hostname(), address.Host}, owners.Lists, []string{guide.Shown(source)}) {
			if shift, ok := c.GuideShifts[name]; ok { // a later name is more exact
				role.Shift = shift
			}
			role.Encoding = cmp.Or(c.GuideEncodings[name], role.Encoding)
			delete(shifts, name)
			delete(encodings, name)
		}
		all[source] = role
	}
	return &guideRoles{all, slices.Sorted(maps.Keys(shifts)), slices.Sorted(maps.Keys(encodings))}
}

func (r *guideRoles) warnings() (all problem.List) {
	const unused = "%s: %s is no source of the EPG, no host of one, and no partner's list that has one"
	for _, name := range r.unusedShifts {
		all = append(all, problem.Newf(problem.EPGShiftUnused, name, unused, "catalog.guide_shifts", name))
	}
	for _, name := range r.unusedEncodings {
		all = append(all, problem.Newf(problem.EPGEncodingUnused, name, unused, "catalog.guide_encodings", name))
	}
	return all
}

// guessWarnings returns a warning for each source whose encoding is a guess.
func guessWarnings(sources []GuideStatus) (all problem.List) {
	for _, s := range sources {
		if s.Guess.Line > 0 {
			all = append(all, problem.Newf(problem.EPGEncodingGuessed, s.Source,
				"catalog.guide %s: %s: check the titles, and confirm or correct that in catalog.guide_encodings", s.Source, textfile.Guess(s.Guess)))
		}
	}
	return all
}

// A guideWithRoles remembers the last guide with its roles, since another pointer has all channels merged anew.
type guideWithRoles struct {
	read, result *guide.Guide
	roles        *guideRoles
}

func (c *guideWithRoles) of(read *guide.Guide, roles *guideRoles) *guide.Guide {
	if c.read != read || c.roles != roles {
		*c = guideWithRoles{read, read.With(roles.bySource), roles}
	}
	return c.result
}
