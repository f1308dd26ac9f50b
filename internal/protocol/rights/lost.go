package rights

import (
	"encoding/json"
	"maps"
)

// Versions has, by title, the version of the record in which an operator has last set or reset its countries. By them an
// edge tells a limit that was lifted from one that was lost.
type Versions map[string]int64

// Configured is the version of a title whose rights are in a config file. It is above all others, and is never lost.
const Configured = 1<<53 - 1

// A Copy is rules with the versions of their titles.
type Copy struct {
	Rules    Rules
	Versions Versions
}

// Keep returns the limits in force that stated rules have lost, and the versions of all limits that then hold. The rules of
// c are those in force. A limit is lost if its record is missing or older than before. While any is, the limits that
// titles have inherited stay too, unless an operator decides about those titles.
func (c Copy) Keep(stated Copy) Copy {
	kept, anyLost := Copy{Rules{}, Versions{}}, false
	for title, rule := range c.Rules {
		if rule.Narrows(stated.Rules[title]) && stated.Versions[title] <= c.Versions[title] {
			kept.Rules[title] = Rule{Countries: rule.Countries}
			anyLost = anyLost || stated.Versions[title] < c.Versions[title]
		}
	}
	if !anyLost {
		clear(kept.Rules)
	}
	for title, rule := range stated.Rules.Within(kept.Rules) {
		if version := max(c.Versions[title], stated.Versions[title]); rule.Countries != nil && version != 0 && version != Configured {
			kept.Versions[title] = version
		}
	}
	return kept
}

// Within returns the rules with the countries of further limits.
func (r Rules) Within(limits Rules) Rules {
	all := Rules{}
	maps.Copy(all, r)
	for title, limit := range limits {
		all[title] = Rule{r[title].Countries.Within(limit.Countries), r[title].Free}
	}
	return all
}

// MarshalJSON implements [json.Marshaler]. The text can also be read as [Rules].
func (c Copy) MarshalJSON() ([]byte, error) {
	groups := c.Rules.groups()
	if len(c.Versions) > 0 {
		groups = append(groups, group{Versions: c.Versions})
	}
	return json.Marshal(groups)
}

// UnmarshalJSON implements [json.Unmarshaler].
func (c *Copy) UnmarshalJSON(text []byte) error {
	var groups []group
	if err := json.Unmarshal(text, &groups); err != nil {
		return err
	}
	*c = Copy{Rules{}, Versions{}}
	for _, g := range groups {
		for _, title := range g.Titles {
			c.Rules[title] = g.Rule
		}
		maps.Copy(c.Versions, g.Versions)
	}
	return nil
}
