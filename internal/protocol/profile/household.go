// Package profile is what origins and edges both know of viewers' profiles: their values, how two copies are merged,
// the codes that log televisions in, subscribers' playbacks and refusals, and the calls between nodes.
//
// It promises that changes can be merged late, twice and in any order, and that the result has a bounded size.
package profile

import (
	"bytes"
	"cmp"
	"encoding/json"
	"maps"
	"slices"

	"weir/internal/protocol/viewerapi"
)

const (
	// Main is the ID of the profile that each subscriber has. The others have eight hexadecimal digits.
	Main = "main"
	// Max is how many profiles a subscriber may have.
	Max = 6
	// maxRemoved is how many removed profiles are remembered, so that late changes do not bring them back.
	maxRemoved = 32
)

// A Household has the profiles of one subscriber, or a change to them. Its times are Unix milliseconds.
type Household struct {
	Profiles map[string]Profile `json:"profiles,omitempty"`
	Lock     Lock               `json:"lock,omitzero"`
}

// A Profile has no Details if it is a change to a memory, or is [Main] and was never changed.
type Profile struct {
	Details Details `json:"details,omitzero"`
	viewerapi.Memory
}

// Details are what a subscriber has chosen for a profile.
type Details struct {
	viewerapi.ProfileFields
	Created int64 `json:"created,omitempty"`
	Changed int64 `json:"changed"`
	Removed bool  `json:"removed,omitempty"` // for good: no ID is used twice
}

// A Lock is a subscriber's PIN, and the attempts at it.
type Lock struct {
	Hash  string `json:"hash"`
	Set   int64  `json:"set"`
	Tried int64  `json:"tried,omitempty"`
	Wrong int    `json:"wrong,omitempty"` // attempts in a row
}

// Has reports whether a profile exists.
func (h *Household) Has(id string) bool {
	d := h.Profiles[id].Details
	return id == Main || d.Changed > 0 && !d.Removed
}

// IDs returns those of the profiles that exist, the oldest first.
func (h *Household) IDs() []string {
	ids := slices.DeleteFunc(slices.Sorted(maps.Keys(h.Profiles)), func(id string) bool { return id == Main || !h.Has(id) })
	slices.SortStableFunc(ids, func(a, b string) int {
		return cmp.Compare(h.Profiles[a].Details.Created, h.Profiles[b].Details.Created)
	})
	return slices.Insert(ids, 0, Main)
}

// Encode returns the household as JSON, which is the same for equal ones.
func (h *Household) Encode() []byte { return encode(h) }

func encode(v any) []byte {
	text, _ := json.Marshal(v) // its numbers have come from JSON, so they are finite
	return text
}

// Merge takes in another copy, or a change.
func (h *Household) Merge(other Household) {
	a, b := h.Lock, other.Lock
	if cmp.Or(cmp.Compare(a.Set, b.Set), cmp.Compare(a.Hash, b.Hash), cmp.Compare(a.Tried, b.Tried), a.Wrong-b.Wrong) < 0 {
		h.Lock = b
	}
	if h.Profiles == nil {
		h.Profiles = map[string]Profile{}
	}
	for id, theirs := range other.Profiles {
		ours := h.Profiles[id]
		merged := Profile{Details: laterDetails(ours.Details, theirs.Details)}
		if !merged.Details.Removed {
			merged.Memory = mergeMemory(ours.Memory, theirs.Memory)
		}
		h.Profiles[id] = merged
	}
	if len(h.Profiles) > Max {
		h.keepLatest(maxRemoved, func(d Details) bool { return d.Removed })
		h.keepLatest(Max, func(d Details) bool { return d.Changed == 0 }) // their details may still be on the way
	}
}

func laterDetails(a, b Details) Details {
	order := cmp.Or(compareBools(a.Removed, b.Removed), cmp.Compare(a.Changed, b.Changed))
	if order < 0 || order == 0 && a != b && bytes.Compare(encode(a), encode(b)) < 0 {
		return b
	}
	return a
}

// keepLatest drops all but n of the profiles that match.
func (h *Household) keepLatest(n int, matches func(Details) bool) {
	ids := slices.DeleteFunc(slices.Sorted(maps.Keys(h.Profiles)), func(id string) bool { return id == Main || !matches(h.Profiles[id].Details) })
	slices.SortStableFunc(ids, func(a, b string) int {
		return cmp.Compare(h.Profiles[b].Details.Changed, h.Profiles[a].Details.Changed)
	})
	for _, id := range ids[min(n, len(ids)):] {
		delete(h.Profiles, id)
	}
}
