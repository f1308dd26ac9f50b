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
		got := distinct(merged(after).Differences(merged(before), func() []string { return []string{"added"} }))
		if !slices.Equal(got, want) {
			t.Errorf("they differ in %v, want %v", got, want)
		}
	}
	f(`{}`, `{}`)
	f(`{}`, `{"gone": ["one"]}`, "one")
	f(`{"gone": ["two"]}`, `{}`, "two")
	f(`{}`, `{"channels": {"two": {"depth": 1}}, "gone": ["one"]}`, "one", "two")
	f(`{}`, `{"defaults": {"depth": 1}}`, "added", "one", "two")
}

// Apps are not sent to the steady form while an origin of the fleet would respond with 404. Encoders serve no viewers.
func TestAnOlderOriginKeepsTheSteadyFormOutOfTheLists(t *testing.T) {
	f := func(other string, want bool) {
		t.Helper()
		m := readListings(map[string]json.RawMessage{"a": []byte(`{"defaults": {}, "steady": true}`), "b": []byte(other)})
		if m.NoSteady != want {
			t.Errorf("beside %s, noSteady is %v", other, m.NoSteady)
		}
	}
	f(`{"defaults": {}, "steady": true}`, false)
	f(`{"defaults": {}}`, true)
	f(`{}`, false)
}

// Such an origin hands out packages without their countries. Encoders hand out none.
func TestAnOriginWithoutTerritoriesIsNamed(t *testing.T) {
	for other, want := range map[string]string{`{"defaults": {}, "rights": true}`: "", `{"defaults": {}, "ts": true}`: "b", `{}`: ""} {
		if m := readListings(map[string]json.RawMessage{"b": []byte(other)}); m.NoRights != want {
			t.Errorf("beside %s, %q lacks territories", other, m.NoRights)
		}
	}
}

// The release before HLS in MPEG-TS has the steady form, and only that may be listed.
func TestAnOlderOriginKeepsMPEGTSOutOfTheLists(t *testing.T) {
	for other, want := range map[string]bool{`{"defaults": {}, "steady": true, "ts": true}`: false, `{"defaults": {}, "steady": true}`: true, `{}`: false} {
		if m := readListings(map[string]json.RawMessage{"b": []byte(other)}); m.NoTS != want || m.NoSteady {
			t.Errorf("beside %s, noTS is %v and noSteady %v", other, m.NoTS, m.NoSteady)
		}
	}
}
