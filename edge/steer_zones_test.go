package edge

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"weir/edge/steering"
)

// twoZones returns the edges a0 to a9 and b0 to b9. The letter is the zone.
func twoZones() []steering.Edge {
	var edges []steering.Edge
	for _, zone := range []string{"a", "b"} {
		for i := range 10 {
			name := zone + strconv.Itoa(i)
			edges = append(edges, steering.Edge{Name: name, Run: "r", Host: name + ".example", Zone: zone, Weight: 10})
		}
	}
	return edges
}

// A player reloads its manifest from an edge of another zone, which tells it when its own zone is lost.
func TestPlayerOfALostZoneIsSteeredFromAnother(t *testing.T) {
	edges := twoZones()
	f := launch(t, edges, Options{}, newStudio())
	for i := range 20 {
		copy(edges, twoZones())
		req := requestTo("a0.example", "/live/a/weir-steering.json?_HLS_pathway=_entry", "X-Playback-Session-Id", strings.Repeat("x", i))
		m := asked(t, f, req)
		for range 3 {
			if m.Priority[0][0] == 'b' || m.Priority[1][0] != 'b' || !strings.HasPrefix(m.Reload, "http://b") {
				t.Fatalf("while all is well: %+v", m)
			}
			req = next(t, req, m, m.Priority[0])
			m = asked(t, f, req)
		}
		for i := range edges {
			edges[i].Closed = edges[i].Zone == "a"
		}
		m = asked(t, f, next(t, req, m, m.Priority[0]))
		if slices.ContainsFunc(m.Priority, func(id string) bool { return id[0] != 'b' }) || !strings.HasPrefix(m.Reload, "http://b") {
			t.Fatalf("without zone a: %+v", m)
		}
	}
}

// A player whose first edge has left the cluster is not called from zone to zone by the edges that steer it.
func TestPlayerStaysInItsZoneWhenItsFirstEdgeIsForgotten(t *testing.T) {
	f := launch(t, twoZones(), Options{}, newStudio())
	for range 200 {
		m := asked(t, f, requestTo("b0.example", "/live/a/weir-steering.json?via=forgotten.r&_HLS_pathway=a1.r"))
		if m.Priority[0] != "a1.r" {
			t.Fatalf("%+v", m)
		}
	}
}

// Shaka skips the edges of a manifest that its MPD lacks. Of the rest, the first is in its zone and the second is not.
func TestShakaFindsItsZoneAndAnotherInAManifest(t *testing.T) {
	edges := twoZones()
	f := launch(t, edges, Options{}, newStudio())
	check := func(host, query string) {
		t.Helper()
		for i := range 100 {
			m := asked(t, f, requestTo(host, "/live/a/weir-steering.json?dash=1"+query, "X-Playback-Session-Id", strconv.Itoa(i)))
			zones := ""
			for _, id := range m.Priority {
				if slices.ContainsFunc(steering.ListedInMPD(edges, "a0", ""), func(e *steering.Edge) bool { return e.PathwayID() == id }) {
					zones += id[:1]
				}
			}
			if !strings.HasPrefix(zones, "ab") || len(m.Priority) != maxPathways {
				t.Fatalf("%q has the zones %q of the MPD", m.Priority, zones)
			}
		}
	}
	check("a0.example", "")
	check("b4.example", "&via=a0.r&_DASH_pathway=a0.r")
}

// listedPathways returns the pathways of a manifest that an MPD lists.
func listedPathways(m manifest, listed []*steering.Edge) []string {
	return slices.DeleteFunc(slices.Clone(m.Priority), func(id string) bool {
		return !slices.ContainsFunc(listed, func(e *steering.Edge) bool { return e.PathwayID() == id })
	})
}

// Shaka has a video's MPD from its first edge, and a channel's from the edge that it plays from. After a move it still
// finds its zone and another in the manifest, also when its edge is drained.
func TestShakaFindsItsZoneAndAnotherAfterAMove(t *testing.T) {
	f := func(form, lister string, drained bool) {
		t.Helper()
		edges := twoZones()
		listed := steering.ListedInMPD(twoZones(), lister, "")
		edges[3].Closed = drained
		if form == "1" {
			listed = steering.ListedInMPD(edges, lister, "")
		}
		e := launch(t, edges, Options{}, newStudio())
		for i := range 100 {
			m := asked(t, e, requestTo("b4.example", "/a/weir-steering.json?via=a0.r&_DASH_pathway=a3.r&dash="+form, "X-Playback-Session-Id", strconv.Itoa(i)))
			ids := listedPathways(m, listed)
			hasOtherZone := slices.ContainsFunc(ids, func(id string) bool { return id[0] == 'b' })
			if !hasOtherZone || ids[0][0] != 'a' || slices.Contains(ids, "a3.r") == drained || !strings.HasSuffix(m.Reload, "&dash="+form) {
				t.Fatalf("dash=%s, drained %v: the MPD lists %q of %+v", form, drained, ids, m)
			}
		}
	}
	f("static", "a0", false)
	f("static", "a0", true)
	f("1", "a3", false)
	f("1", "a3", true)
}

// The MPD of a video tells the steering edge that its player will not reload it.
func TestStaticMPDSaysSoInItsSteeringURL(t *testing.T) {
	s := newStudio()
	s.put("/a/index.mpd", `<MPD xmlns="urn:mpeg:dash:schema:mpd:2011" type="static"><Period/></MPD>`, "Cache-Control", "max-age=60")
	g := ask(t, launch(t, twoZones(), Options{}, s), requestTo("a0.example", "/a/index.mpd"))
	if !strings.Contains(g.text, "/a/weir-steering.json?dash=static<") {
		t.Error(g.text)
	}
}

// While the other zone is full, Shaka falls back to an edge of its own zone that has room.
func TestShakaPrefersItsZoneToAFullOne(t *testing.T) {
	edges := twoZones()
	for i := range edges[10:] {
		edges[10+i].Used = 90
	}
	f := launch(t, edges, Options{}, newStudio())
	for i := range 100 {
		m := asked(t, f, requestTo("a0.example", "/a/weir-steering.json?dash=1&via=a0.r&_DASH_pathway=a0.r", "X-Playback-Session-Id", strconv.Itoa(i)))
		if ids := listedPathways(m, steering.ListedInMPD(edges, "a0", "")); len(ids) < 2 || ids[1][0] != 'a' {
			t.Fatalf("the MPD lists %q of %q", ids, m.Priority)
		}
	}
}

// weir's player stays in its zone when it loses one edge, unless the others there are full.
func TestManifestTellsWhichFallbacksAreNear(t *testing.T) {
	edges := twoZones()
	f := launch(t, edges, Options{}, newStudio())
	const target = "/a/weir-steering.json?via=a0.r&_HLS_pathway=_entry"
	if m := asked(t, f, requestTo("b4.example", target)); !slices.Equal(m.Near, m.Priority[2:3]) || m.Near[0][0] != 'a' {
		t.Errorf("with room in its zone: %+v", m)
	}
	for i := 1; i < 10; i++ {
		edges[i].Used = 90
	}
	if m := asked(t, launch(t, edges[:11], Options{}, newStudio()), requestTo("b0.example", target)); m.Near != nil {
		t.Errorf("without: %+v", m)
	}
}

// Each request for an MPD lists edges, and each manifest ranks all of them.
func BenchmarkSteeringAmong300Edges(b *testing.B) {
	edges := make([]steering.Edge, 300)
	for i := range edges {
		edges[i] = steering.Edge{Name: "edge" + strconv.Itoa(i), Zone: "zone" + strconv.Itoa(i%3), Weight: 10}
	}
	b.Run("list", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			steering.ListedInMPD(edges, "edge150", "")
		}
	})
	b.Run("choose", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			steering.Verdicts(nil).Choose(edges, steering.Viewer{Key: 1, At: "edge150", Zone: "zone0"}, maxPathways)
		}
	})
}
