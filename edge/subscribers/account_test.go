package subscribers

import (
	"testing"

	"weir/internal/protocol/lineup"
	"weir/internal/protocol/subscriber"
)

func TestAPackageKeepsRenamedSeriesAndHiddenTitles(t *testing.T) {
	c := contentsOf(subscriber.Package{Series: []string{"the show"}, Groups: []string{"board"}})
	for e, want := range map[*lineup.Entry]bool{
		{Series: "New", Former: []string{"Old", "The Show"}}: true,
		{Series: "The-Show"}:                                       true,
		{Series: "New", Former: []string{"Old"}}:                   false,
		{SeriesDigests: []string{lineup.SeriesDigest("The-Show")}}: true, // it is hidden
		{SeriesDigests: []string{lineup.SeriesDigest("Old")}}:      false,
		{Groups: []string{lineup.GroupDigest("Board")}}:            true,
		{Groups: []string{lineup.GroupDigest("Staff")}}:            false,
	} {
		if c.has(e) != want {
			t.Errorf("%+v: want %t", e, want)
		}
	}
}
