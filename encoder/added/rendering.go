package added

import (
	"bytes"
	"encoding/json"
	"fmt"
	"hash/crc32"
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

// checksumPrefix begins the name of the file's first member, which no channel can have. Its value is null, so that release
// 1.2 skips it too.
const checksumPrefix = "# checksum "

// checksum returns the name of the member by which weir tells a file that it wrote, at any time, from an edited one.
func (r rendering) checksum() string {
	var sum uint32
	for _, m := range r {
		sum = crc32.Update(sum, crc32.IEEETable, m.text)
	}
	return fmt.Sprintf("%s%08x", checksumPrefix, sum)
}

// text returns the object with its checksum, indented as by [json.MarshalIndent].
func (r rendering) text() []byte {
	members := make([][]byte, 1, 1+len(r))
	members[0] = fmt.Appendf(nil, "{\n  %q: null", r.checksum())
	for _, m := range r {
		members = append(members, m.text)
	}
	return append(bytes.Join(members, []byte(",")), "\n}\n"...)
}
