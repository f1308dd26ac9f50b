package added

import (
	"bytes"
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"
)

// A history has the last change of each value. A channel has two values, so that a new definition on one origin and a
// stop on the other both hold: its definition under its name, and whether it is on air under its name and onAirSuffix.
type history map[string]change

const onAirSuffix = "/on_air"

// maxRemovals is how many removed values are remembered. An origin that was away for more removals brings back the
// oldest of them.
const maxRemovals = 4096

// A change sets a value.
type change struct {
	Value json.RawMessage `json:"value,omitempty"` // nil: it was removed
	// Time is in Unix microseconds, by the clock of the origin that is ahead. In a draft it is by this origin's clock.
	Time int64 `json:"time"`

	// A change is a draft until the origins next compare their collections, and with them their clocks.
	Draft bool  `json:"draft,omitempty"`
	After int64 `json:"after,omitempty"` // of a draft: the Time of the change that it replaces
}

// compare orders two changes that are no drafts, alike on both origins.
func (c change) compare(o change) int {
	return cmp.Or(cmp.Compare(c.Time, o.Time), bytes.Compare(c.Value, o.Value))
}

// set notes a change by this origin.
func (h history) set(key string, value json.RawMessage, now time.Time) {
	was := h[key]
	if !was.Draft {
		was.After = was.Time
	}
	h[key] = change{Value: value, Time: now.UnixMicro(), Draft: true, After: was.After}
}

// adopt notes the values in which entries differ from the history, as after an operator has edited the file.
func (h history) adopt(entries map[string]json.RawMessage, edited time.Time) {
	values := map[string]json.RawMessage{}
	for key := range h {
		values[key] = nil
	}
	for name, text := range entries {
		values[name], values[name+onAirSuffix] = split(text)
	}
	for key, value := range values {
		if !bytes.Equal(value, h[key].Value) {
			h.set(key, value, edited)
		}
	}
}

// settle gives drafts their final time; the other origin's clock is ahead of this one's by so much. Whatever the clocks
// did, a change comes after the one that it replaces.
func (h history) settle(ahead time.Duration) {
	for key, c := range h {
		if c.Draft {
			h[key] = change{Value: c.Value, Time: max(c.Time+max(ahead, 0).Microseconds(), c.After+1)}
		}
	}
}

// merge takes the later change of each value. Neither history has drafts.
func (h history) merge(other history) {
	for key, theirs := range other {
		if ours, ok := h[key]; !ok || theirs.compare(ours) > 0 {
			h[key] = theirs
		}
	}
}

// trim forgets the oldest removals beyond maxRemovals.
func (h history) trim() {
	removed := slices.DeleteFunc(slices.Collect(maps.Keys(h)), func(key string) bool { return h[key].Value != nil })
	if len(removed) <= maxRemovals {
		return
	}
	order := func(key string) int64 { return max(h[key].Time, h[key].After) }
	slices.SortFunc(removed, func(a, b string) int { return cmp.Or(cmp.Compare(order(b), order(a)), strings.Compare(a, b)) })
	for _, key := range removed[maxRemovals:] {
		delete(h, key)
	}
}

// entries returns the channels as the file has them.
func (h history) entries() map[string]json.RawMessage {
	all := map[string]json.RawMessage{}
	for key := range h {
		name := strings.TrimSuffix(key, onAirSuffix)
		if text := join(h[name].Value, h[name+onAirSuffix].Value); text != nil {
			all[name] = text
		}
	}
	return all
}

// split returns the two values of an entry, each in one spelling however the entry is written.
func split(text json.RawMessage) (definition, onAir json.RawMessage) {
	var fields map[string]json.RawMessage
	if json.Unmarshal(text, &fields) != nil {
		return compact(text), nil // no object: the node warns of it
	}
	onAir = compact(fields["on_air"])
	if delete(fields, "on_air"); len(fields) == 0 {
		return nil, onAir
	}
	return marshal(fields), onAir
}

// join undoes split. A channel that is only on air has no entry.
func join(definition, onAir json.RawMessage) json.RawMessage {
	fields := map[string]json.RawMessage{}
	if onAir == nil || definition == nil && string(onAir) == "true" || definition != nil && json.Unmarshal(definition, &fields) != nil {
		return definition
	}
	fields["on_air"] = onAir
	return marshal(fields)
}

// compact returns valid JSON without white space; nil for null.
func compact(text json.RawMessage) json.RawMessage {
	if text = marshal(text); string(text) == "null" {
		return nil
	}
	return text
}

// marshal returns the JSON of values that were read from JSON.
func marshal(v any) []byte {
	text, err := json.Marshal(v)
	if err != nil {
		panic("BUG: added: " + err.Error())
	}
	return text
}
