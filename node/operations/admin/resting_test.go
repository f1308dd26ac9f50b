package admin

import (
	"fmt"
	"testing"

	"weir/internal/protocol/api"
	"weir/origin/fleet"
)

// A fleet lists a channel as resting only by the word of the place that has it.
func TestAChannelRestsOnlyAtItsPlace(t *testing.T) {
	lists := map[string]indexedList{
		"a": indexList(channelList{Resting: map[string][]string{api.Idle: {"moved", "gone", "c1", "split"}, "stopped": {"c3"}}}),
		"b": indexList(channelList{Resting: map[string][]string{api.Idle: {"c2", "z"}}}),
	}
	roster := []fleet.Entry{{Name: "c1", Group: "a"}, {Name: "c2", Group: "b"}, {Name: "c3", Group: "a"}, {Name: "live", Group: "a"},
		{Name: "moved", Group: "b"}, {Name: "split"}, {Name: "unheard", Group: "c"}, {Name: "z", Group: "b"}}
	if got := fmt.Sprint(splitResting(roster, lists)); got != "map[idle:[c1 c2 z] stopped:[c3]] [live moved split unheard]" {
		t.Error(got)
	}
	if !lists["a"].isSketched("c1") || lists["a"].isSketched("live") {
		t.Error("the list has changed")
	}
}
