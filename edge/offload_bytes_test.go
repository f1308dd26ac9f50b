package edge

import (
	"fmt"
	"hash/crc32"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/edge/cdn"
)

// A billedRig has players who note what they load from a CDN. That pulls from another edge, so this one sees nothing of it.
type billedRig struct {
	*offloadRig
	t      *testing.T
	film   string // its directory, with a token
	loaded int64
}

// unevenSize is far below the declared bit rates, as for a still picture, and varies tenfold.
func unevenSize(path string) int {
	size := 100 + int(crc32.ChecksumIEEE([]byte(path))%900)
	if strings.Contains(path, "/hd/") {
		return 5 * size
	}
	return size
}

func testBilled(t *testing.T, f func(*billedRig)) {
	synctest.Test(t, func(t *testing.T) {
		tokens, sign := signer(t)
		r := &billedRig{t: t, film: "/t/" + sign(time.Hour, "/") + filmDir, offloadRig: newOffloadRig(t, Options{Tokens: tokens}, cdn.Options{})}
		r.sizeOf.Store(new(unevenSize))
		r.use(provider("a", cdn.Always))
		f(r)
	})
}

func (r *billedRig) take(uris ...string) {
	r.t.Helper()
	for _, uri := range uris {
		u, err := url.Parse(uri)
		if err != nil || u.Host != "a.cdn" {
			r.t.Fatalf("%q is not at the CDN: %v", uri, err)
		}
		r.loaded += int64(unevenSize(u.Path))
	}
}

// newest reloads a rendition, and returns its last n segments.
func (v *hlsViewer) newest(rendition string, n int) []string {
	all := urisIn(v.get(strings.Replace(v.dir, "/hd/", "/"+rendition+"/", 1) + v.uri).text)
	return all[len(all)-n:]
}

func (r *billedRig) wantExact() {
	r.t.Helper()
	wait(6 * time.Second)
	if got := r.audience.Count().CDNs[0].Bytes; got != r.loaded {
		r.t.Errorf("the CDN has sent %d bytes, and the edge says %d", r.loaded, got)
	}
}

// The declared bit rate of these channels is 500 times the real one.
func TestACDNsBytesAreThoseOfTheSegmentsThatSteadyViewersTake(t *testing.T) {
	testBilled(t, func(r *billedRig) {
		all := []*hlsViewer{r.tune(r.ann+newsIndex, 1), r.tune(r.ann+newsIndex, 2)}
		play := func(rendition string, segments int) {
			for _, v := range all {
				r.take(v.newest(rendition, segments)...)
				r.take(v.newest("audio", segments)...)
				v.newest(rendition, 0) // an early reload has nothing new
			}
		}
		play("sd", 3)
		for i := range 40 {
			reloadsLate := 1 + i%2
			wait(time.Duration(reloadsLate) * 2 * time.Second)
			play([]string{"sd", "hd"}[i/10%2], reloadsLate) // a switch is no start
		}
		r.wantExact()
		want(r.t, "fetches and HEAD requests", []int64{r.gets.Load(), r.heads.Load()}, "[126 0]")
	})
}

func TestEachZapCostsTheSegmentsOfAStart(t *testing.T) {
	testBilled(t, func(r *billedRig) {
		for i := range 40 { // they come back to a channel while they still count as its viewer
			v := r.tune(r.ann+[]string{newsIndex, "/live/sport/index.m3u8"}[i%2], 1)
			r.take(v.newest("hd", 3)...)
			r.take(v.newest("audio", 3)...)
			wait(time.Second)
		}
		r.wantExact()
	})
}

func TestFFmpegAlsoTakesTheStartOfTheRenditionsThatItDoesNotPlay(t *testing.T) {
	testBilled(t, func(r *billedRig) {
		best, all := r.tune(r.ann+newsIndex, 1, "User-Agent", "libmpv"), r.tune(r.ann+newsIndex, 2, "User-Agent", "Lavf/61")
		r.take(best.newest("hd", 3)...)
		r.take(best.newest("sd", 3)...)
		r.take(all.newest("hd", 3)...)
		r.take(all.newest("sd", 3)...)
		wait(2 * time.Second)
		r.take(best.newest("hd", 1)...)
		r.take(all.newest("hd", 1)...)
		r.take(all.newest("sd", 1)...)
		r.wantExact()
	})
}

func (r *billedRig) redirected(segment int) string {
	return get(r.t, r, fmt.Sprintf("%shd/e-%d.m4s", r.film, segment)).Get("Location")
}

// mpv takes minutes of a video in a moment. The edge fetches none of that, and asks once for each size that it lacks.
func TestAVideoThatIsLoadedAheadCountsAtOnce(t *testing.T) {
	testBilled(t, func(r *billedRig) {
		const segments, pulledHere = 100, 20
		for range 2 {
			for i := range segments {
				uri := r.redirected(i)
				r.take(uri)
				if i < pulledHere {
					r.load("", uri)
				}
			}
		}
		r.wantExact()
		want(r.t, "fetches and HEAD requests", []int64{r.gets.Load(), r.heads.Load()}, fmt.Sprint([]int{pulledHere, segments - pulledHere}))
	})
}

func TestASegmentWhoseSizeCannotBeLearnedCountsAsTheOneBefore(t *testing.T) {
	for failure, gets := range map[int]int64{-1: 0, -http.StatusServiceUnavailable: 0, -http.StatusMethodNotAllowed: 1} {
		testBilled(t, func(r *billedRig) {
			first := r.redirected(1)
			r.take(first)
			r.wantExact()
			r.sizeOf.Store(new(func(string) int { return failure }))
			r.redirected(2)
			r.take(first)
			r.wantExact()
			want(r.t, fmt.Sprint("fetches after ", failure), r.gets.Load(), gets) // they would add to an origin's trouble
		})
	}
}

func TestMadeUpSegmentsSeldomReachTheOrigin(t *testing.T) {
	testBilled(t, func(r *billedRig) {
		r.sizeOf.Store(new(func(string) int { return -http.StatusNotFound }))
		r.tune(r.ann+newsIndex, 1)
		for i := range 100 {
			says(r.t, r.Edge, fmt.Sprintf("%s/live/news/hd/e-x%d.m4s", r.ann, i), http.StatusFound, "")
			wait(30 * time.Millisecond)
		}
		want(r.t, "requests in 3 s", r.gets.Load()+r.heads.Load(), int64(2))
	})
}

func TestTheAudioOfApplesPlayerTellsHowMuchVideoItHasLoaded(t *testing.T) {
	testBilled(t, func(r *billedRig) {
		apple := []string{"User-Agent", "AppleCoreMedia/1.0.0"}
		get(r.t, r, r.film+"index.m3u8", apple...)
		for i, uri := range urisIn(gunzippedOrPlain(r.t, r.offloadRig, r.film+"hd/index.m3u8", apple...)) {
			r.take(uri)
			get(r.t, r, fmt.Sprintf("%saudio/e-%d.m4s", r.film, i), apple...)
			get(r.t, r, fmt.Sprintf("%ssubtitles/%d.vtt", r.film, i), apple...)
		}
		r.wantExact()
	})
}
