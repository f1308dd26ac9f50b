package cdn

import (
	"fmt"
	"hash/crc64"
	"math/rand/v2"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/edge/cdn/signature"
)

const newsDir = "/live/news/hd/"

// A channel lists its newest segments.
type channel struct {
	lasts   time.Duration // of a segment
	window  int           // in segments
	undated bool
	dates   []time.Time
}

// play lets the time pass in which the encoder makes so many segments.
func (c *channel) play(segments int) {
	for i := range segments {
		c.dates = append(c.dates, time.Now().Add(time.Duration(i)*c.lasts))
	}
	time.Sleep(time.Duration(segments) * c.lasts)
}

func (c *channel) playlist(isDelta bool) []byte {
	first := max(len(c.dates)-c.window, 0)
	text := fmt.Appendf(nil, "#EXTM3U\n#EXT-X-MEDIA-SEQUENCE:%d\n", first)
	if skipped := len(c.dates) - first - 6; isDelta && skipped > 0 {
		text = fmt.Appendf(text, "#EXT-X-SKIP:SKIPPED-SEGMENTS=%d\n", skipped)
		first += skipped
	}
	for n := first; n < len(c.dates); n++ {
		if !c.undated {
			text = fmt.Appendf(text, "#EXT-X-PROGRAM-DATE-TIME:%s\n", c.dates[n].Format(time.RFC3339))
		}
		text = fmt.Appendf(text, "#EXTINF:%g,\n%d.m4s\n", c.lasts.Seconds(), n)
	}
	return text
}

// A signingEdge has CDNs that pass without a check. Their queries show the key, the prefix and the expiry.
type signingEdge struct {
	*Set
	signatures int
}

func newSigningEdge(file string, cdns ...Provider) *signingEdge {
	e := &signingEdge{Set: New(Options{File: file})}
	e.use(cdns...)
	return e
}

func cdnNamed(name, use string) Provider {
	return Provider{Name: name, Site: "http://" + name, Key: "first", PullKeys: []string{name}, Use: use}
}

func (e *signingEdge) use(cdns ...Provider) {
	var signers []signature.Signer
	for _, p := range cdns {
		signers = append(signers, func(prefix string, expires time.Time) string {
			e.signatures++
			return fmt.Sprintf("%s&%s&%d", p.Key, prefix, expires.Unix())
		})
	}
	e.configure(cdns, signers)
	for _, entry := range e.entries {
		e.approve(entry, &entry.Provider, 0, "")
	}
}

func (e *signingEdge) sign(text []byte, v *Viewer, tolerance Tolerance) *Text {
	p := Playlist{Path: newsDir + "steady.m3u8", Digest: crc64.Checksum(text, crc64.MakeTable(crc64.ISO))}
	return e.Sign(p, func() ([]byte, error) { return text, nil }, v, func() Tolerance { return tolerance }, time.Now())
}

// list returns the URIs that a viewer gets, by their segments' names. That of a gap begins with "gap ".
func (e *signingEdge) list(text []byte, v *Viewer, tolerance Tolerance) map[string]string {
	if signed := e.sign(text, v, tolerance); signed != nil {
		text, _ = signed.Plain.View(0)
	}
	all := map[string]string{}
	for line := range strings.Lines(strings.ReplaceAll(string(text), "#EXT-X-GAP\n", "gap ")) {
		if path, _, _ := strings.Cut(strings.TrimSpace(line), "?"); line[0] != '#' {
			all[filepath.Base(path)] = strings.TrimSpace(line)
		}
	}
	return all
}

func placedNow(group uint64) *Viewer {
	return &Viewer{ViewerMark: GroupMark(group).PlacedAt(time.Now())}
}

// Viewers come, pause and reload, whole and by delta updates, while the encoder stalls and the edge restarts and changes its
// plans. Without such changes, any edge may respond.
func TestAListedURLNeverChangesAndOutlastsItsUse(t *testing.T) {
	for seed := range uint64(24) {
		synctest.Test(t, func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			c := &channel{lasts: 10 * time.Second, window: []int{5, 60, 720}[seed%3], undated: seed%8 == 7}
			window := time.Duration(c.window) * c.lasts
			file, changesPlans := filepath.Join(t.TempDir(), "cdns.json"), seed%4 > 0
			cdns := []Provider{cdnNamed("a", Always), cdnNamed("b", Overflow)}
			edge, other := newSigningEdge(file, cdns...), newSigningEdge("", cdns...)
			known, signed := map[*Viewer]map[string]string{}, 0
			var viewers []*Viewer
			reload := func(v *Viewer) {
				at := edge
				if !changesPlans && random.IntN(2) == 0 {
					at = other
				}
				for name, uri := range at.list(c.playlist(random.IntN(3) > 0), v, NoChange) {
					if before := known[v][name]; before != "" && before != uri {
						t.Fatalf("seed %d: %s has become %s", seed, before, uri)
					}
					known[v][name] = uri
					if _, query, isSigned := strings.Cut(uri, "?"); isSigned {
						signed++
						fields := strings.Split(query, "&")
						expires, _ := strconv.ParseInt(fields[2], 10, 64)
						if left := time.Until(time.Unix(expires, 0)); fields[1] != newsDir+name || left < window+c.lasts || left > 26*time.Hour {
							t.Fatalf("seed %d: %s is listed with %v left", seed, uri, left)
						}
					}
				}
			}
			c.play(1 + random.IntN(2*c.window))
			for step := range 80 {
				if step%20 == 0 {
					viewers = append(viewers, placedNow(random.Uint64()))
					known[viewers[len(viewers)-1]] = map[string]string{}
					time.Sleep(time.Millisecond)
				}
				switch event := random.IntN(10); {
				case event == 0: // the encoder has stopped
					for range random.IntN(8) {
						reload(viewers[0])
						time.Sleep(5 * time.Minute)
						edge.keepBooks(time.Now())
					}
				case event == 1:
					edge.saveState()
					edge, other = newSigningEdge(file, cdns...), newSigningEdge("", cdns...)
				case event < 5 && changesPlans:
					cdns[0].Use = []string{Always, Overflow}[random.IntN(2)]
					cdns[0], cdns[1] = cdns[1], cdns[0]
					edge.control.returned[viewers[random.IntN(len(viewers))].group()] = time.Now().UnixMilli()
					edge.use(cdns...)
				default:
					c.play(1 + random.IntN(c.window/4+1))
				}
				edge.keepBooks(time.Now())
				reload(viewers[random.IntN(len(viewers))])
			}
			if signed == 0 {
				t.Errorf("seed %d: nothing was signed", seed)
			}
		})
	}
}

func TestEachSegmentOfALongWindowIsSignedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, edge := &channel{lasts: 2 * time.Second, window: 3600}, newSigningEdge("", cdnNamed("a", Always))
		c.play(3600)
		for i := range 10 {
			c.play(1)
			edge.list(c.playlist(i%2 == 1), placedNow(uint64(i)), NoChange)
		}
		if edge.signatures != 3609 {
			t.Errorf("the edge has signed %d times", edge.signatures)
		}
	})
}

// Every group returns from the CDN at another segment, so each has a text of its own.
func TestTextsAreKeptForAllGroupsAndOnlyForTheNewestVersions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, edge := &channel{lasts: 2 * time.Second, window: 300}, newSigningEdge("", cdnNamed("a", Overflow))
		var viewers []*Viewer
		for group := range uint64(groups) {
			viewers = append(viewers, placedNow(group))
		}
		for _, v := range viewers {
			c.play(1)
			edge.list(c.playlist(false), v, NoChange)
			edge.control.returned[v.group()] = time.Now().UnixMilli()
			edge.publish(time.Now())
		}
		text := c.playlist(false)
		for _, v := range viewers {
			if edge.sign(text, v, NoChange) == nil {
				t.Fatal("nothing was signed")
			}
		}
		versions := *edge.windowOf(newsDir+"steady.m3u8", time.Now()).versions.Load()
		if texts := *versions[0].texts.Load(); len(versions) != 2 || len(texts) != groups {
			t.Errorf("the edge keeps %d versions, and %d texts of the newest", len(versions), len(texts))
		}
	})
}

func TestTheHistoryIgnoresNumbersThatHaveBegunAnew(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		file, a, b := filepath.Join(t.TempDir(), "cdns.json"), cdnNamed("a", Always), cdnNamed("b", Always)
		c, edge := &channel{lasts: 2 * time.Second, window: 15}, newSigningEdge(file, a, b)
		v := placedNow(0)
		c.play(100)
		edge.list(c.playlist(false), v, NoChange)
		edge.use(b, a)
		c.play(1)
		edge.list(c.playlist(false), v, NoChange)
		edge.saveState()
		c.dates, edge = nil, newSigningEdge(file, b, a)
		c.play(1)
		if got := edge.list(c.playlist(false), v, NoChange)["0.m4s"]; !strings.HasPrefix(got, "http://b/") {
			t.Errorf("a new segment is listed as %s", got)
		}
	})
}

func TestTheHistoryDoesNotGrowWithTheSharesOfAutoscaledEdges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, edge := &channel{lasts: 2 * time.Second, window: 15}, newSigningEdge("", cdnNamed("a", Always))
		c.play(1)
		edge.list(c.playlist(false), placedNow(0), NoChange)
		for share := range 100 {
			edge.edges.options = []edgeOption{{share: share}}
			edge.publish(time.Now())
		}
		if n := len(edge.history().Plans); n != 1 {
			t.Errorf("the history has %d plans", n)
		}
	})
}

// Whole playlists and delta updates agree about where the signatures end.
func TestAPlaylistThatGrowsTooLongKeepsItsURLs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, edge := &channel{lasts: time.Second, window: 9000}, newSigningEdge("", cdnNamed("a", Always))
		v := placedNow(0)
		c.play(7200)
		before := edge.list(c.playlist(true), v, NoChange)["7199.m4s"]
		c.play(1)
		for _, isDelta := range []bool{true, false} {
			if all := edge.list(c.playlist(isDelta), v, NoChange); all["7199.m4s"] != before || all["7200.m4s"] != "7200.m4s" || before == "7199.m4s" {
				t.Errorf("%s has become %s, before %s", before, all["7199.m4s"], all["7200.m4s"])
			}
		}
	})
}

// No signature outlasts every stall. A new viewer plays from the edge, and a waiting one skips what has expired.
func TestAPlaylistThatHasStalledForADayListsNoExpiredURL(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, edge := &channel{lasts: 2 * time.Second, window: 15}, newSigningEdge("", cdnNamed("a", Always))
		c.play(1)
		waiting := placedNow(0)
		url := edge.list(c.playlist(false), waiting, NoChange)["0.m4s"]
		f := func(after time.Duration, wantWaiting, wantNew string) {
			t.Helper()
			time.Sleep(after)
			for v, want := range map[*Viewer]string{waiting: wantWaiting, placedNow(0): wantNew} {
				if got := edge.list(c.playlist(false), v, NoChange)["0.m4s"]; got != want {
					t.Errorf("got %s, want %s", got, want)
				}
			}
		}
		f(12*time.Hour, url, url)
		f(12*time.Hour, url, "0.m4s")
		f(time.Hour, "gap "+url, "0.m4s")
	})
}

// Each player gets the largest change that it survives, and otherwise a gap.
func TestAURLThatNoLongerWorksChangesOnlyAsItsPlayerTolerates(t *testing.T) {
	f := func(event func(*signingEdge), least Tolerance, want string) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			c, edge := &channel{lasts: 2 * time.Second, window: 15}, newSigningEdge("", cdnNamed("a", Always))
			c.play(1)
			v := placedNow(0)
			url := edge.list(c.playlist(false), v, NoChange)["0.m4s"]
			time.Sleep(time.Second)
			event(edge)
			time.Sleep(formerKeyLife)
			edge.keepBooks(time.Now())
			for tolerance := range AnyChange + 1 {
				got := edge.list(c.playlist(false), v, tolerance)["0.m4s"]
				if tolerance < least && got != "gap "+url || tolerance >= least && !strings.HasPrefix(got, want) {
					t.Errorf("a player of tolerance %d gets %s", tolerance, got)
				}
			}
		})
	}
	a, rekeyed := cdnNamed("a", Always), cdnNamed("a", Always)
	rekeyed.Key = "second"
	fail := func(e *signingEdge) { e.fail(e.entries[0], e.entries[0].serving, byProbe, "it is down") }
	const path = "http://a" + newsDir + "0.m4s"
	f(func(e *signingEdge) { e.use(rekeyed) }, NoChange, path+"?first")
	f(func(e *signingEdge) { fail(e); e.use(a) }, NoChange, path+"?first")
	f(func(e *signingEdge) { fail(e); e.use(rekeyed) }, QueryChange, path+"?second")
	f(func(e *signingEdge) { e.use(rekeyed); fail(e) }, AnyChange, "0.m4s")
	f(func(e *signingEdge) { e.use(cdnNamed("a", Off)) }, AnyChange, "0.m4s")
	f(func(e *signingEdge) { e.use() }, AnyChange, "0.m4s")
}

// The edge restarts as a channel is marked, or sees a marked version late. It cannot tell which segments are marked.
func TestAWatermarkedPlaylistSignsOnlyWhatAnUnmarkedOneHasListed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, e := &channel{lasts: 2 * time.Second, window: 5}, newSigningEdge("", cdnNamed("a", Always))
		c.play(5)
		stale, v := c.playlist(false), placedNow(0)
		signedOf := func(text []byte, marked bool) int {
			p := Playlist{Path: newsDir + "steady.m3u8", Digest: crc64.Checksum(text, crc64.MakeTable(crc64.ISO)), Watermarked: marked}
			signed := e.Sign(p, func() ([]byte, error) { return text, nil }, v, func() Tolerance { return NoChange }, time.Now())
			if signed == nil {
				return 0
			}
			return len(signed.Listing.Segments)
		}
		c.play(1)
		got := []int{signedOf(c.playlist(false), false), signedOf(stale, true)}
		c.play(2)
		got = append(got, signedOf(c.playlist(false), true))
		c.play(1)
		got = append(got, signedOf(c.playlist(false), false))
		if fmt.Sprint(got) != "[5 4 3 3]" {
			t.Errorf("the versions have %v signed segments", got)
		}
	})
}
