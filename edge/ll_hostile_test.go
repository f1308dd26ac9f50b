package edge

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/cache"
	"weir/edge/internal/live"
	"weir/edge/internal/request"
	"weir/internal/transport/web"
)

// A purge while thousands wait tells nobody of trouble, and takes nothing from who comes
// after it: what was purged is asked for once more, and then kept.
func TestAPurgeWhileThousandsWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTower(20, 2)
		edges, _ := towerCluster(t, 3, w, Options{})
		for _, e := range edges {
			get(t, e, "/v/index.m3u8")
		}
		early := gather(t, edges, 900, up(20, 2))
		for _, e := range edges {
			if err := e.Purge(cache.Purge{Scope: cache.URL, Value: "/v/index.m3u8"}); err != nil {
				t.Fatal(err)
			}
		}
		late := gather(t, edges, 900, up(20, 2))
		w.air()
		early.got(200)
		late.got(200)
		if n := w.count(up(20, 2)); n > 2 {
			t.Errorf("asked %d times", n)
		}
		w.count("")
		for range 5 {
			for _, e := range edges {
				says(t, e, up(20, 1), 200, "").ends(t, "s20.p2.m4s")
				says(t, e, up(20, 2), 200, "").ends(t, "s20.p2.m4s")
			}
		}
		want(t, "asked for what there is", w.count(""), 0)
		for _, e := range edges { // while nobody waits
			if err := e.Purge(cache.Purge{Scope: cache.URL, Value: "/v/index.m3u8"}); err != nil {
				t.Fatal(err)
			}
		}
		for range 5 {
			for _, e := range edges {
				says(t, e, up(20, 1), 200, "").ends(t, "s20.p2.m4s")
			}
		}
		want(t, "asked after the purge", w.count(""), 1)
	})
}

// Parts are asked for in ranges by players that think in ranges.
func TestARangeOfWhatIsHeldThroughAnEdge(t *testing.T) {
	onAir(t, func(t *testing.T, w *tower, e *Edge) {
		get(t, e, "/v/index.m3u8")
		middle, rest := parks(t, e, "/v/s20.p2.m4s", "Range", "bytes=6-7"), parks(t, e, "/v/s20.p2.m4s", "Range", "bytes=9-9007199254740991")
		beyond, whole := parks(t, e, "/v/s20.p2.m4s", "Range", "bytes=1000-"), parks(t, e, "/v/s20.p2.m4s")
		for _, l := range []pending{middle, rest, beyond, whole} {
			l.waits()
		}
		w.air()
		want(t, "middle", middle.got(206).text, "of")
		want(t, "rest", rest.got(206).text, "s20.p2.m4s")
		beyond.got(416)
		want(t, "whole", whole.got(200).text, "bytes of s20.p2.m4s")
		want(t, "asked", w.count("/v/s20.p2.m4s"), 1)
	})
}

// However directives are written, they are one question.
func TestDirectivesInAnyWritingAreOneRequest(t *testing.T) {
	onAir(t, func(t *testing.T, w *tower, e *Edge) {
		var all []pending
		for _, q := range []string{
			"_HLS_msn=20&_HLS_part=2", "_HLS_part=2&_HLS_msn=20", "%5FHLS_msn=20&_HLS_part=2", "_HLS_msn=%32%30&_HLS_part=%32", "x=1&_HLS_part=2&&_HLS_msn=20&_HLS_new=7",
			"_HLS_msn=20&_HLS_part=2&CMCD=sid%3D%22a%22", "%zz=1&_HLS_msn=20&_HLS_part=2",
		} {
			all = append(all, parks(t, e, "/v/index.m3u8?"+q))
		}
		for _, l := range all {
			l.waits()
		}
		w.air()
		for _, l := range all {
			l.got(200).ends(t, "s20.p2.m4s")
		}
		want(t, "asked", w.count(up(20, 2)), 1)
		want(t, "asked otherwise", w.count("/v/index.m3u8"), 0)
	})
}

// Half of them can do with gzip. Nobody waits for longer than the others, and upstream is
// asked once for each coding, the second time for what is there.
func TestCodingsAreMixedAmongThoseWhoWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTower(20, 2)
		edges, _ := towerCluster(t, 3, coded(w), Options{})
		for range 8 {
			at := up(w.next, w.parts)
			var all [2][]pending
			for i := range 60 {
				pairs := [][]string{nil, {"Accept-Encoding", "gzip"}}[i%2]
				all[i%2] = append(all[i%2], parks(t, edges[i%3], at, pairs...))
			}
			wait(500 * time.Millisecond)
			w.air()
			start := time.Now()
			for i, some := range all {
				for _, l := range some {
					g := l.got(200)
					want(t, "coding", g.Get("Content-Encoding"), []string{"", "gzip"}[i])
					want(t, "shows", announced(plain(g)), w.next*perSegment+w.parts)
				}
			}
			want(t, "told after", time.Since(start), time.Duration(0))
			if n := w.count(at); n > 2 {
				t.Errorf("%s was asked for %d times", at, n)
			}
		}
	})
}

// A channel announces and lists what belongs to another. That one's viewers notice
// nothing, and neither is anything of it thrown away.
func TestAChannelThatAnnouncesWhatIsAnothers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTower(20, 2)
		n := 0
		liar := web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
			if req.Path != "/lies/index.m3u8" {
				return w.Serve(ctx, req)
			}
			n++
			var b strings.Builder
			b.WriteString("#EXTM3U\n#EXT-X-TARGETDURATION:2\n#EXT-X-MEDIA-SEQUENCE:" + []string{"5", "6", "7", "8"}[min(n, 3)] + "\n#EXT-X-PART-INF:PART-TARGET=0.5\n")
			b.WriteString("#EXT-X-SERVER-CONTROL:CAN-BLOCK-RELOAD=YES,PART-HOLD-BACK=1.5\n")
			for _, name := range []string{"s17", "s18", "s19"} {
				b.WriteString("#EXTINF:2,\n../v/" + name + ".m4s\n")
			}
			b.WriteString("#EXT-X-PART:DURATION=0.5,URI=\"../v/s20.p0.m4s\"\n#EXT-X-PRELOAD-HINT:TYPE=PART,URI=\"../v/s20.p1.m4s\"\n")
			return web.NewResponse(200, web.String(b.String()), "Content-Type", "application/vnd.apple.mpegurl", "Cache-Control", "max-age=1"), nil
		})
		e := awareEdge(t, live.PlaylistsOptions{}, Options{}, liar)
		get(t, e, "/v/index.m3u8")
		for range 4 {
			get(t, e, "/lies/index.m3u8")
			for _, name := range []string{"s19", "s20.p0", "s20.p1"} {
				says(t, e, "/v/"+name+".m4s", 200, "bytes of "+name+".m4s")
			}
			wait(1100 * time.Millisecond)
		}
		for _, name := range []string{"s19", "s20.p0", "s20.p1"} {
			want(t, name, w.count("/v/"+name+".m4s"), 1)
		}
		l := parks(t, e, "/v/s20.p2.m4s")
		l.waits()
		w.air()
		l.got(200)
		w.air()
		says(t, e, "/v/s20.m4s", 200, "")
		says(t, e, "/v/s20.p3.m4s", 200, "")
	})
}

// An upstream says that it holds requests, and answers at once with what it had. Its
// viewers ask again and again, and it is asked once a second.
func TestAnUpstreamThatDoesNotHold(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTower(20, 2)
		hasty := web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
			if req.Query != "" {
				req = req.Clone()
				req.Query = ""
				w.mu.Lock()
				w.asked["hasty"]++
				w.mu.Unlock()
			}
			return w.Serve(ctx, req)
		})
		edges, _ := towerCluster(t, 2, hasty, Options{})
		for range 30 {
			says(t, edges[0], up(20, 2), 200, "").ends(t, "s20.p1.m4s")
			wait(100 * time.Millisecond)
		}
		if n := w.count("hasty"); n > 4 {
			t.Errorf("asked %d times in 3 s", n)
		}
		w.air()
		wait(1100 * time.Millisecond)
		says(t, edges[0], up(20, 2), 200, "").ends(t, "s20.p2.m4s")
	})
}

// An edge that was started just now knows no playlist, and the owner of a part does: what
// is announced is no slow answer, for which another origin is asked as well.
func TestWhoOwnsAPartKnowsThatItIsAnnounced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		one, other := newTower(20, 2), newTower(20, 2)
		rings := []*ring{{self: "e1", owner: func(string) string { return "e2" }, peers: map[string]*ringPeer{}}, {self: "e2", owner: func(string) string { return "e2" }, peers: map[string]*ringPeer{}}}
		owner := awareEdge(t, live.PlaylistsOptions{}, Options{Node: "e2", Peers: rings[1], Hedge: 100 * time.Millisecond}, one, other)
		fresh := awareEdge(t, live.PlaylistsOptions{}, Options{Node: "e1", Peers: rings[0], Hedge: 100 * time.Millisecond}, one, other)
		rings[0].peers["e2"] = &ringPeer{"e2", owner.PeerHandler()}
		get(t, owner, "/v/index.m3u8")
		one.count("")
		other.count("")
		l := parks(t, fresh, "/v/s20.p2.m4s")
		wait(1500 * time.Millisecond)
		l.waits()
		one.air()
		other.air()
		l.got(200)
		want(t, "asked", one.count("/v/s20.p2.m4s")+other.count("/v/s20.p2.m4s"), 1)
	})
}

// An answer tells a peer how far the playlist in it goes, or nothing: by the mark of a
// newer version, which came while it was on its way out, it would be no answer at all.
func TestAnAnswerIsNotHeldAgainstANewerVersion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTower(20, 2)
		edges, _ := towerCluster(t, 2, w, Options{})
		get(t, edges[1], up(20, 1))
		l := parks(t, edges[1], up(20, 2)+"&_HLS_skip=YES")
		w.air()
		l.got(200)
		f := func(target, ends, mark string) {
			t.Helper()
			g := ask(t, edges[1].PeerHandler(), newRequest("GET", target, "Weir-Peer", "proof"))
			g.ends(t, ends)
			want(t, target, g.Get(request.MarkField), mark)
		}
		f(up(20, 1), "s20.p1.m4s", "")
		f("/v/index.m3u8", "s20.p2.m4s", "e1;20;3;12;0")
		f(up(20, 1), "s20.p2.m4s", "e1;20;3;12;0")
	})
}
