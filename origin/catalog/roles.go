package catalog

import (
	"fmt"
	"maps"
	"net/url"
	"reflect"
	"slices"

	"weir/internal/base/problem"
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
	unused   []string // the keys of [Contents.GuideShifts] that name no source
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
	all, unused := map[string]guide.Role{}, maps.Clone(c.GuideShifts)
	for _, source := range c.guides() {
		owners := c.GuideOwners[source]
		role := guide.Role{Lists: owners.Lists, Foreign: len(owners.Lists) > 0 && !owners.Operator}
		address := url.URL{Host: guide.HostOf(source)}
		for _, name := range slices.Concat([]string{address.Hostname(), address.Host}, owners.Lists, []string{guide.Shown(source)}) {
			if shift, ok := c.GuideShifts[name]; ok { // a later name is more exact
				role.Shift = shift
				delete(unused, name)
			}
		}
		all[source] = role
	}
	return &guideRoles{all, slices.Sorted(maps.Keys(unused))}
}

func (r *guideRoles) warnings() (all problem.List) {
	for _, name := range r.unused {
		text := fmt.Sprintf("catalog.guide_shifts: %s is no source of the EPG, no host of one, and no partner's list that has one", name)
		all = append(all, problem.New(problem.EPGShiftUnused, name, text))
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
