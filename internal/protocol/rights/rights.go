// Package rights is what origins tell edges of where each channel and video may be watched, and of which are free to all.
//
// It promises that where origins differ, the stricter one holds, and that looking up a path allocates nothing.
package rights

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"weir/internal/protocol/lineup"
)

// LimitedField is in an origin's responses for a title that is limited to countries. It protects the title at an edge that
// cannot read the directory.
const LimitedField = "Weir-Limited"

// A Rule says who may watch a title. The zero Rule is that of most: those with a token or a subscription, anywhere.
type Rule struct {
	Countries Countries `json:"countries,omitzero"`
	Free      bool      `json:"free,omitempty"` // viewers need neither a token nor a subscription
}

// Equal reports whether both are the same.
func (r Rule) Equal(other Rule) bool {
	return r.Free == other.Free && r.Countries.Equal(other.Countries)
}

// Narrows reports whether the rule bars a country that an earlier one admitted.
func (r Rule) Narrows(earlier Rule) bool {
	return !earlier.Countries.Within(r.Countries).Equal(earlier.Countries)
}

// Rules has the titles whose Rule is not zero, as /live/news or /vod/sintel. It is never changed, only replaced.
type Rules map[string]Rule

// Equal reports whether both are the same.
func (r Rules) Equal(other Rules) bool { return maps.EqualFunc(r, other, Rule.Equal) }

// Following returns the rules with the changes from was to next, for the titles in which they agree with was.
func (r Rules) Following(was, next Rules) Rules {
	changed := Rules{}
	maps.Copy(changed, r)
	for _, titles := range []Rules{was, next} {
		for title := range titles {
			if r[title].Equal(was[title]) {
				changed[title] = next[title]
			}
		}
	}
	maps.DeleteFunc(changed, func(_ string, rule Rule) bool { return rule.Equal(Rule{}) })
	return changed
}

// A group is how JSON has the titles that share a rule, since a library has many titles and few lists of countries.
type group struct {
	Rule
	Titles   []string `json:"titles"`
	Versions Versions `json:"versions,omitempty"` // only in a [Copy]
}

// MarshalJSON implements [json.Marshaler]. Equal rules have the same text.
func (r Rules) MarshalJSON() ([]byte, error) { return json.Marshal(r.groups()) }

func (r Rules) groups() []group {
	type likeness struct {
		countries     string
		limited, free bool
	}
	groups, places := []group{}, map[likeness]int{}
	for _, title := range slices.Sorted(maps.Keys(r)) {
		rule := r[title]
		key := likeness{strings.Join(rule.Countries, " "), rule.Countries != nil, rule.Free}
		if _, ok := places[key]; !ok {
			places[key] = len(groups)
			groups = append(groups, group{Rule: rule})
		}
		g := &groups[places[key]]
		g.Titles = append(g.Titles, title)
	}
	return groups
}

// UnmarshalJSON implements [json.Unmarshaler].
func (r *Rules) UnmarshalJSON(text []byte) error {
	var c Copy
	err := c.UnmarshalJSON(text)
	*r = c.Rules
	return err
}

// Strictest returns the rules that admit a viewer only where all of several do.
func Strictest(all ...Rules) Rules {
	merged := Rules{}
	for _, one := range all {
		for title, rule := range one {
			for _, other := range all {
				rule = Rule{rule.Countries.Within(other[title].Countries), rule.Free && other[title].Free}
			}
			if !rule.Equal(Rule{}) {
				merged[title] = rule
			}
		}
	}
	return merged
}

// A Table has rules ready for an edge's lookups. It never changes. A nil Table has none.
type Table struct {
	Rules         Rules
	Version       string // differs if the rules do
	Limited, Free int    // how many titles are

	unbarred Countries // where every title may be watched
}

// NewTable returns the Table of some rules, or nil for none.
func NewTable(rules Rules) *Table {
	if len(rules) == 0 {
		return nil
	}
	text, _ := rules.MarshalJSON() // they are texts
	t := &Table{Rules: rules, Version: fmt.Sprintf("%.12x", sha256.Sum256(text))}
	for _, rule := range rules {
		if rule.Countries != nil {
			t.Limited++
			t.unbarred = t.unbarred.Within(rule.Countries)
		}
		if rule.Free {
			t.Free++
		}
	}
	return t
}

// Of returns the rule of the title that a normalised path belongs to.
func (t *Table) Of(path string) Rule {
	if t == nil {
		return Rule{}
	}
	dir := lineup.DirOf(path)
	if dir == "" {
		return Rule{}
	}
	return t.Rules[dir[:len(dir)-1]]
}

// Bars reports whether some title may not be watched in a country.
func (t *Table) Bars(country string) bool { return t != nil && !t.unbarred.Has(country) }
