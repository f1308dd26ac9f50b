package added

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// A rendering has the members of the file's JSON object in order, so that a change encodes only its own channels.
type rendering []*member

type member struct {
	name string
	text []byte // of the name and the entry
}

// with returns a copy that has other entries for some channels. An entry that is nil is removed.
func (r rendering) with(entries texts) (rendering, error) {
	next := make(rendering, 0, len(r)+len(entries))
	byName := func(m *member, name string) int { return strings.Compare(m.name, name) }
	for _, name := range slices.Sorted(maps.Keys(entries)) {
		at, found := slices.BinarySearchFunc(r, name, byName)
		next = append(next, r[:at]...)
		if found {
			at++
		}
		r = r[at:]
		if entries[name] == nil {
			continue
		}
		text, err := json.MarshalIndent(entries[name], "  ", "  ")
		if err != nil {
			return nil, fmt.Errorf("channel %s: %w", name, err)
		}
		next = append(next, &member{name, fmt.Appendf(nil, "\n  %s: %s", compact(name), text)})
	}
	return append(next, r...), nil
}

// text returns the object, as [json.MarshalIndent] would write it.
func (r rendering) text() []byte {
	if len(r) == 0 {
		return []byte("{}")
	}
	members := make([][]byte, len(r))
	for i, m := range r {
		members[i] = m.text
	}
	return slices.Concat([]byte("{"), bytes.Join(members, []byte(",")), []byte("\n}"))
}
