package territories

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"weir/internal/base/abridge"
	"weir/internal/protocol/api"
	"weir/internal/protocol/lineup"
	"weir/internal/protocol/rights"
)

// A State is what holds at one moment. It never changes.
type State struct {
	told
	inherited *inheritance
	all       func() (*rights.Rules, rights.Versions) // is worked out at the first call
}

// told is what the config file and the records say. Two are equal if no change lies between them.
type told struct {
	configured *map[string]Setting
	stored     settings
	inputs     *inputs
}

// setting returns what holds for a title: its entry in the config file, or else what the API has set.
func (t told) setting(title string) (_ Setting, source string) {
	if set, ok := (*t.configured)[title]; ok {
		return set, api.ByFile
	}
	if set, ok := t.stored.lookup(title); ok {
		return set.Setting, api.ByAPI
	}
	return Setting{}, api.ByDefault
}

// limitsAny reports whether any setting names countries.
func (t told) limitsAny() bool {
	for _, set := range *t.configured {
		if set.Countries != nil {
			return true
		}
	}
	return t.stored.limited > 0
}

// rule returns that of a title.
func (s *State) rule(title string) rights.Rule {
	set, _ := s.setting(title)
	if set.hasCountries() {
		return rights.Rule{Countries: set.Countries, Free: set.Free}
	}
	return rights.Rule{Countries: s.inherited.countries[title], Free: set.Free}
}

// Limits reports whether the title that a normalised path belongs to is limited to countries. A nil State limits none.
func (s *State) Limits(path string) bool {
	dir := lineup.DirOf(path)
	return s != nil && dir != "" && s.rule(dir[:len(dir)-1]).Countries != nil
}

// All returns the rules and the versions of all titles. The first is the same pointer in two States in a row if no rule and
// no setting has changed.
func (s *State) All() (*rights.Rules, rights.Versions) { return s.all() }

// list works out the result of All.
func (s *State) list() (*rights.Rules, rights.Versions) {
	rules, versions := rights.Rules{}, rights.Versions{}
	for _, title := range s.named() {
		if rule := s.rule(title); !rule.Equal(rights.Rule{}) {
			rules[title] = rule
		}
	}
	for title, x := range s.stored.byTitle.All() {
		if !x.Silent {
			versions[title] = x.version
		}
	}
	for title := range *s.configured {
		versions[title] = rights.Configured
	}
	return &rules, versions
}

// named returns the titles with a rule or a setting. One may come twice.
func (s *State) named() []string {
	all := slices.AppendSeq(slices.Collect(maps.Keys(s.inherited.countries)), maps.Keys(*s.configured))
	for title, x := range s.stored.byTitle.All() {
		if !x.removed {
			all = append(all, title)
		}
	}
	return all
}

// Titles returns those with a rule or a setting, in order.
func (s *State) Titles() []string {
	all := s.named()
	slices.Sort(all)
	return slices.Compact(all)
}

// maxNamed is how many titles the API names in one place.
const maxNamed = 10

// Describe returns a title as the API has it.
func (s *State) Describe(title string) api.Rights {
	set, source := s.setting(title)
	rule, parts := s.rule(title), s.inherited.limitedBy[title]
	own, _ := s.stored.lookup(title)
	out := api.Rights{Kind: "videos", Limited: rule.Countries != nil, Countries: append([]string{}, rule.Countries...), Free: rule.Free,
		Own: set.codes(), Unreadable: set.isUnreadable(), Source: source, From: parts[:min(len(parts), maxNamed)], Version: fmt.Sprint(own.version)}
	if strings.HasPrefix(title, "/live/") {
		out.Kind = "channels"
	}
	out.Name = title[strings.LastIndexByte(title, '/')+1:]
	return out
}

// Warnings returns what an operator may not expect of a title's rights, and of the others' since an earlier State.
func (s *State) Warnings(title string, earlier *State) (all []string) {
	switch set, _ := s.setting(title); {
	case set.isUnreadable():
		all = append(all, "the setting of "+title+" cannot be read, so it plays nowhere: give it countries, or all")
	case playsNowhere(s.rule(title)):
		all = append(all, title+" plays nowhere, since the titles whose media it has share no country: give it countries of its own")
	}
	if s.inherited == earlier.inherited {
		return all
	}
	var limited, closed []string
	for other := range s.inherited.limitedBy {
		switch rule, was := s.rule(other), earlier.rule(other); {
		case other == title, !rule.Narrows(was):
		case playsNowhere(rule):
			closed = append(closed, other)
		default:
			limited = append(limited, other)
		}
	}
	if limited != nil {
		all = append(all, "this also limits what has its media: "+someOf(limited))
	}
	if closed != nil {
		all = append(all, "these now play nowhere, since the titles whose media they have share no country: "+someOf(closed))
	}
	return all
}

func playsNowhere(r rights.Rule) bool { return r.Countries != nil && len(r.Countries) == 0 }

// someOf names the first of some titles, which it sorts.
func someOf(titles []string) string {
	slices.Sort(titles)
	return abridge.List(titles, maxNamed)
}
