package policy

import (
	"encoding/json"
	"slices"
	"strings"

	"weir/internal/base/cowmap"
)

// A rendering writes a testimony as [json.Marshal] does. It keeps the text of each setting, so that a change encodes only
// its own. The zero rendering has none.
type rendering struct {
	from    cowmap.Map[revision]
	members []member // of the JSON object with those, in order
}

type member struct{ key, text string }

// of returns the testimony of some settings, with the titles that the origin has last listed.
func (r *rendering) of(s *settings, titles Rules) []byte {
	kept := make(map[string]*revision, len(s.kept.Settings))
	for key, x := range s.kept.Settings { // they are ahead of the store
		kept[key] = &x
	}
	r.update(s.recorded.With(kept))
	rest, _ := json.Marshal(testimony{Titles: strongest(s.kept.Titles, titles), Doubt: s.kept.Doubt}) // they are texts and numbers
	if len(r.members) == 0 {
		return rest
	}
	const start = `{"settings":{`
	size := len(start) + len(rest)
	for _, m := range r.members {
		size += len(m.text) + 1
	}
	text := append(make([]byte, 0, size), start...)
	for _, m := range r.members {
		text = append(append(text, m.text...), ',')
	}
	text[len(text)-1] = '}'
	if string(rest) != "{}" {
		text = append(text, ',')
	}
	return append(text, rest[1:]...)
}

// update encodes the settings that have changed.
func (r *rendering) update(next cowmap.Map[revision]) {
	keys := next.Differences(r.from)
	slices.Sort(keys) // at a start each is then added at the end
	for _, key := range keys {
		at, found := slices.BinarySearchFunc(r.members, key, func(m member, key string) int { return strings.Compare(m.key, key) })
		x, exists := next.Lookup(key)
		object, _ := json.Marshal(history{key: x}) // they are texts and numbers
		m := member{key, string(object[1 : len(object)-1])}
		switch {
		case !exists:
			r.members = slices.Delete(r.members, at, at+1)
		case found:
			r.members[at] = m
		default:
			r.members = slices.Insert(r.members, at, m)
		}
	}
	r.from = next
}
