package channels

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"

	"weir/internal/base/cowmap"
	"weir/internal/protocol/directory"
	"weir/origin/fleet"
)

// Apps get one title and one catch-up depth for a channel, whichever origin they request.
func TestTheListingOfAChannelsOriginCounts(t *testing.T) {
	on := func(node string) directory.Placement { return directory.Placement{Origins: []string{node}} }
	m := MergeListings(fleet.Lineup{
		Listings: map[string]json.RawMessage{
			"a":       []byte(`{"defaults": {"depth": 1}, "channels": {"both": {"depth": 2}, "idle": {"depth": 3}}}`),
			"b":       []byte(`{"defaults": {"depth": 4}, "channels": {"both": {"depth": 5}, "idle": {"depth": 6}}, "gone": ["removed"]}`),
			"damaged": []byte(`[]`),
			"encoder": []byte(`{"channels": {"camera": {"depth": 7}}}`),
			"silent":  nil,
		},
		Placed: cowmap.Of(map[string]directory.Placement{"both": on("b"), "camera": on("a"), "pushed": on("b"), "removed": on("b")}),
	}, nil)
	var got []string
	for _, name := range distinct(append(m.Names(), "added")) {
		got = append(got, fmt.Sprintf("%s=%d", name, m.Of(name).Depth))
	}
	if want := []string{"added=1", "both=5", "camera=7", "idle=3", "pushed=4"}; !slices.Equal(got, want) {
		t.Errorf("the depths are %v, want %v", got, want)
	}
}

// The catalogue learns of a removed channel, or of other defaults, and merges no more channels anew than it must.
func TestListingsDifferOnlyInWhatHasChanged(t *testing.T) {
	on := directory.Placement{Origins: []string{"a"}}
	placed := cowmap.Of(map[string]directory.Placement{"one": on, "two": on})
	merged := func(text string) *FleetListings {
		return MergeListings(fleet.Lineup{Listings: map[string]json.RawMessage{"a": []byte(text)}, Placed: placed}, nil)
	}
	f := func(before, after string, want ...string) {
		t.Helper()
		got, all := merged(after).Differences(merged(before))
		if all {
			got = append(got, "all")
		}
		if !slices.Equal(distinct(got), want) {
			t.Errorf("they differ in %v, want %v", got, want)
		}
	}
	f(`{}`, `{}`)
	f(`{}`, `{"gone": ["one"]}`, "one")
	f(`{"gone": ["two"]}`, `{}`, "two")
	f(`{}`, `{"channels": {"two": {"depth": 1}}, "gone": ["one"]}`, "one", "two")
	f(`{}`, `{"defaults": {"depth": 1}}`, "all")
	f(`{"defaults": {}}`, `{"defaults": {}, "zone": "Europe/Rome"}`, "all")
	f(`{"defaults": {}}`, `{"defaults": {}, "channels": {"two": {}}}`, "two")
}
