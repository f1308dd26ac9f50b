package catalog

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"weir/internal/format/agerating"
)

// KeepLimits returns a former record of a channel with those limits of its present one that it would lift, and their
// names. Either record may be nil. base is what the config says of the channel, and sold reports whether a package has a group.
func KeepLimits(base Listing, present, former json.RawMessage, sold func(group string) bool) (_ json.RawMessage, kept []string, _ error) {
	var is, was value
	for record, into := range map[*json.RawMessage]*value{&present: &is, &former: &was} {
		if *record == nil {
			continue
		}
		if err := json.Unmarshal(*record, into); err != nil {
			return nil, nil, err
		}
	}
	if is.Imported == nil && was.Imported != nil { // a removal erases what the list has said, and that is no limit
		is = *is.layered(is.own(), was.Imported)
	}
	now, then := cmp.Or(is.Edit, &Edit{}).apply(base), cmp.Or(was.Edit, &Edit{}).apply(base)
	own := was.own()
	if agerating.Stricter(then.AgeRating, now.AgeRating) != then.AgeRating {
		own.AgeRating = &now.AgeRating
		kept = append(kept, "age rating")
	}
	if now.Adult && !then.Adult {
		own.Adult = &now.Adult
		kept = append(kept, "adult mark")
	}
	opens := func(group string) bool {
		return sold(group) && !slices.ContainsFunc(now.Tags, func(tag string) bool { return strings.EqualFold(tag, group) })
	}
	if slices.ContainsFunc(then.Tags, opens) {
		own.Tags = new(append([]string{}, now.Tags...))
		kept = append(kept, "groups")
	}
	if kept == nil {
		return former, nil, nil
	}
	record, err := json.Marshal(was.layered(own, was.Imported))
	return record, kept, err
}
