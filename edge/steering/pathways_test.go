package steering

import (
	"strconv"
	"testing"
)

// The MPDs of a zone list edges of the other zone early, and between them all of those equally often.
func TestMPDsListAnotherZone(t *testing.T) {
	var edges []Edge
	for i := range 20 {
		zone := "ab"[i/10:][:1]
		edges = append(edges, Edge{Name: zone + strconv.Itoa(i%10), Zone: zone})
	}
	check := func(what string, got, want int) {
		t.Helper()
		if got != want {
			t.Errorf("%s: %d, want %d", what, got, want)
		}
	}
	times := map[string]int{}
	for _, e := range edges[:10] {
		listed := ListedInMPD(edges, e.Name, "")
		zones := ""
		for _, l := range listed {
			zones += l.Zone
			times[l.Name]++
		}
		if zones != "abababab" || listed[0].Name != e.Name {
			t.Errorf("%s lists the zones %s, first %s", e.Name, zones, listed[0].Name)
		}
	}
	for _, e := range edges {
		check("lists with "+e.Name, times[e.Name], 4)
	}
	check("edges listed in one zone", len(ListedInMPD(edges[:10], "a3", "")), 8)
	check("edges listed by a zone of one", len(ListedInMPD(edges[9:], "a9", "")), 8)
}
