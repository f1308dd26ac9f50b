package trial

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/playlist"
)

// Each judge finds its own fault in a record that has no other, and lets pass what a split or a
// pause of the machine explains.
func TestPairJudgesCanFail(t *testing.T) {
	began := time.Now()
	at := func(seconds float64) time.Time { return began.Add(time.Duration(seconds * float64(time.Second))) }
	var r *record
	f := func(what string, happens func(), want ...rule) {
		t.Helper()
		r = newRecord(began)
		r.over = at(20)
		happens()
		r.judge()
		var got []rule
		for _, found := range r.findings {
			if !slices.Contains(got, found.rule) {
				got = append(got, found.rule)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: broken %q, want %q\n%v", what, got, want, r.findings)
		}
	}
	of := func(node string) reader { return reader{node: node, path: "/live/c/v/index.m3u8"} }
	shows := func(node string, seconds float64, names ...string) {
		text := "#EXTM3U\n#EXT-X-TARGETDURATION:2\n#EXTINF:2,\n" + strings.Join(names, "\n#EXTINF:2,\n") + "\n"
		m, err := playlist.ParseMedia([]byte(text))
		if err != nil {
			t.Fatal(err)
		}
		r.readings[of(node)] = append(r.readings[of(node)], reading{period: period{at(seconds), at(seconds)}, ready: true, media: m})
	}
	split := func() { r.split(at(1), at(5)) }

	f("the same bytes", func() { r.holds("origin1", "/a", []byte{1}); r.holds(edgeName, "/a", []byte{1}) })
	f("other bytes", func() { split(); r.holds("origin1", "/a", []byte{1}); r.holds(edgeName, "/a", []byte{2}) }, oneContentPerURL)

	f("two names", func() { shows("origin1", 2, "a"); shows("origin2", 2, "b") }, oneContentPerNumber)
	f("two names in a split", func() { split(); shows("origin1", 2, "a"); shows("origin2", 2, "b") })
	pause := func() { r.pauses = []period{{at(0.5), at(1.5)}} }
	heal := func() { r.heals = []period{{at(2), at(3)}} }
	twoNames := func() { shows("origin1", 2, "a"); shows("origin2", 2, "b") }
	f("two names after a pause", func() { pause(); twoNames() }, oneContentPerNumber)
	f("two names in a split without a cause", func() { heal(); twoNames() }, oneContentPerNumber)
	f("two names in a split after a pause", func() { pause(); heal(); twoNames() })
	f("a split changes the past", func() { split(); shows("origin1", 0, "a"); shows("origin2", 2, "b") }, oneContentPerNumber)
	f("an edge changes origins in a split", func() { split(); shows(edgeName, 2, "a"); shows(edgeName, 3, "b") }, rulebook)
	f("an origin takes back what it listed", func() { split(); shows("origin1", 2, "a"); shows("origin1", 3, "b") }, rulebook)
	f("an edge goes back in a split", func() { split(); shows(edgeName, 2, "a", "b"); shows(edgeName, 3, "a") }, rulebook)

	f("less", func() { shows("origin1", 2, "a", "b"); shows("origin2", 2.1, "a") }, neverLess)
	f("less within the wait", func() { shows("origin1", 2, "a", "b"); shows("origin2", 2.04, "a") })
	expired := func() { r.expiries = []period{{at(1.5), at(2.5)}} }
	f("less after a wait has expired", func() { expired(); shows("origin1", 2, "a", "b"); shows("origin2", 2.9, "a") })
	f("less long after it", func() { expired(); shows("origin1", 2, "a", "b"); shows("origin2", 3.1, "a") }, neverLess)
	f("less in a split", func() { split(); shows("origin1", 2, "a", "b"); shows("origin2", 3, "a") })

	lacks := func() { r.misses = []miss{{period{at(2), at(2)}, "origin1", "/a", errors.New("404")}} }
	f("a listed file is missing", lacks, answers)
	f("an origin is down", func() { lacks(); r.outage("origin1", at(1), at(3)) })

	sees := func(seconds, taken float64) {
		r.screens["p"] = append(r.screens["p"], sight{at(seconds), picture(taken*25) << 8})
	}
	f("a short stall", func() { sees(17, 10); sees(18.9, 11) })
	f("a long stall", func() { sees(17, 10); sees(19.15, 11) }, noStall)
	f("a stall to the end", func() { sees(17, 10) }, noStall)
	f("a pause of the machine", func() { sees(17, 10); sees(19.15, 11); r.pauses = []period{{at(16), at(16.5)}} })
	f("a player goes back", func() { sees(18, 10); sees(19, 7) }, noRepeat)

	// join follows a segment that ends with the timestamp and the frame of 10 s, from FFmpeg 1.
	chunk := uint32(0) // the number of its first fragment, after 25 to 30; 0: they count on
	frames := 50
	join := func(timestamp time.Duration, taken float64, encoder picture, marks uint64, split bool) func() {
		return func() {
			r.judgeJoin(of(edgeName), entry{Segment: &playlist.Segment{}}, entry{Segment: &playlist.Segment{}, timeline: marks, seen: at(10)},
				&reel{tracks: map[uint32]stretch{1: {to: 10 * time.Second}}, pictures: []picture{249<<8 | 1}, frames: frames, chunks: [2]uint32{25, 30}},
				&reel{tracks: map[uint32]stretch{1: {from: timestamp}}, pictures: []picture{picture(taken*25)<<8 | encoder}, chunks: [2]uint32{cmp.Or(chunk, 1+uint32(3*taken))}}, split)
		}
	}
	f("the next segment", join(10*time.Second, 10, 1, 0, false))
	f("a change of encoder", join(0, 8, 2, 1, false))
	f("timestamps go back", join(9*time.Second, 10, 1, 0, true), timeGoesOn)
	f("a change without a mark", join(10*time.Second, 10, 2, 0, true), oneDiscontinuity)
	f("a change with two marks", join(0, 10, 2, 2, false), oneDiscontinuity)
	f("a mark without a change", join(0, 10, 1, 1, false), oneDiscontinuity)
	f("a mark and a repetition without a change", join(0, 8, 1, 1, false), oneDiscontinuity)
	f("a split heals", join(0, 10, 1, 1, true))
	f("more than a segment again", join(0, 7.9, 2, 1, true), noRepeat)
	frames = 20
	f("a short segment before a change", join(0, 10, 2, 1, false), noShortEnd)
	f("the same while an origin is down", func() { r.outage("origin2", at(8), at(9)); join(0, 10, 2, 1, false)() })
	frames = 50
	chunk = 7
	f("another muxer", join(10*time.Second, 10, 1, 1, false))
	chunk = 29
	f("a muxer that has missed two fragments", join(10*time.Second, 10, 1, 1, false))
}

// Another part than was hinted at may come only from a new leader, who never lists the hinted one, or in a longer
// segment, after which the hint comes true. A report may lag by one segment, and must catch up.
func TestPairIsExcusedLittle(t *testing.T) {
	f := func(said string, want bool, later ...*playlist.Media) {
		t.Helper()
		playlists := []reading{{media: &playlist.Media{}}}
		for _, m := range later {
			playlists = append(playlists, reading{media: m})
		}
		if got := expected(said, playlists); got != want {
			t.Errorf("%s: expected is %v", said, got)
		}
	}
	lists := func(uri string) *playlist.Media {
		return &playlist.Media{Partial: &playlist.Segment{Parts: []playlist.Part{{URI: uri}}}}
	}
	const newLeader = "LL-07: part 2 of segment 7 is new-7.p2.m4s, and old-7.p2.m4s was hinted at"
	f(newLeader, true, lists("new-7.p3.m4s"))
	f(newLeader, false, lists("old-7.p2.m4s"))
	f("LL-07: part 2 of segment 7 is old-7.p3.m4s, and old-7.p2.m4s was hinted at", false)

	const longer = "LL-07: part 5 of segment 7 is old-7.p5.m4s, and old-8.p0.m4s was hinted at"
	f(longer, true, lists("old-8.p0.m4s"))
	f(longer, true, lists("new-8.p0.m4s"))
	f(longer, false, lists("old-8.p1.m4s"))
	f("LL-07: part 5 of segment 7 is old-7.p5.m4s, and old-9.p0.m4s was hinted at", false)

	const lags = "LL-27: ../v/index.m3u8 went back from 8.-1 to 7.-1"
	f(lags, true, &playlist.Media{MediaSequence: 2, Reports: []playlist.Report{{URI: "../v/index.m3u8", LastMSN: 8}}})
	f(lags, false, &playlist.Media{MediaSequence: 2, Reports: []playlist.Report{{URI: "../v/index.m3u8", LastMSN: 7}}})
	f("LL-27: ../v/index.m3u8 went back from 9.0 to 7.4", false)
	f("LL-27: the end went back from part 3 of segment 7 to part 2", false)
}
