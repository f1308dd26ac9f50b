package profile

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"weir/internal/protocol/viewerapi"
)

func change(id string, m viewerapi.Memory) Household {
	return Household{Profiles: map[string]Profile{id: {Memory: m}}}
}

func watched(i item) Household { return change(Main, viewerapi.Memory{History: []item{i}}) }

// A television that was offline brings back neither an old position nor what was deleted.
func TestChangesMayComeLateTwiceAndInAnyOrder(t *testing.T) {
	changes := []Household{
		watched(item{Name: "old", At: 2}), change(Main, viewerapi.Memory{Cleared: 2}),
		watched(item{Name: "a", At: 3, Position: 90}), watched(item{Name: "a", At: 5, Position: 10}), watched(item{Name: "a", At: 5, Position: 20}),
		watched(item{Name: "b", At: 4}), watched(item{Name: "b", At: 4, Removed: true}),
		change(Main, viewerapi.Memory{Favourites: []item{{Name: "c", At: 1}}, Languages: viewerapi.Languages{Audio: "fr", At: 1}}),
		change(Main, viewerapi.Memory{Languages: viewerapi.Languages{Audio: "de", At: 2}}),
		{Profiles: map[string]Profile{"x": {Details: Details{Changed: 3, Removed: true}}}},
		{Profiles: map[string]Profile{"x": {Details: Details{Changed: 9}}}}, change("x", viewerapi.Memory{History: []item{{Name: "d", At: 9}}}),
		{Lock: Lock{"old", 1, 9, 7}}, {Lock: Lock{"new", 2, 3, 1}}, {Lock: Lock{"new", 2, 4, 2}},
	}
	want := Household{Lock: Lock{"new", 2, 4, 2}, Profiles: map[string]Profile{"x": {Details: Details{Changed: 3, Removed: true}},
		Main: {Memory: viewerapi.Memory{History: []item{{Name: "a", At: 5, Position: 20}, {Name: "b", At: 4, Removed: true}},
			Favourites: []item{{Name: "c", At: 1}}, Languages: viewerapi.Languages{Audio: "de", At: 2}, Cleared: 2}}}}
	random := rand.New(rand.NewPCG(1, 1))
	for range 100 {
		var copies [2]Household
		for _, i := range random.Perm(2 * len(changes)) {
			copies[random.IntN(2)].Merge(changes[i/2])
		}
		copies[0].Merge(copies[1])
		if got := copies[0].Encode(); !slices.Equal(got, want.Encode()) {
			t.Fatalf("%s", got)
		}
	}
}

func TestAHouseholdIsBoundedAndZappingDisplacesNoVideo(t *testing.T) {
	var h Household
	for round, sort := range []item{{Kind: "vod"}, {Kind: "live"}, {Kind: "series", Removed: true}} {
		var all []item
		for i := range 400 {
			sort.Name, sort.At = fmt.Sprint(i), int64(1000*round+i+1)
			all = append(all, sort)
			h.Merge(change(sort.Name, viewerapi.Memory{Cleared: 1}))
		}
		h.Merge(change(Main, viewerapi.Memory{History: all, Favourites: all}))
	}
	m := h.Profiles[Main]
	if len(m.History) != 450 || m.History[449] != (item{Kind: "vod", Name: "100", At: 101}) || len(m.Favourites) != 300 || len(h.Profiles) != Max+1 {
		t.Error(len(m.History), len(m.Favourites), len(h.Profiles))
	}
}
