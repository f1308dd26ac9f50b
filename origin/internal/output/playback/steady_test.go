package playback_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/bench"
	"weir/internal/media"
	"weir/origin"
	"weir/playlist"
)

func (r *rig) lacks(text string, parts ...string) {
	r.Helper()
	for _, part := range parts {
		if strings.Contains(text, part) {
			r.Errorf("there is %s in\n%s", part, text)
		}
	}
}

// A player of the steady form finds nothing that would take it to the live edge, and plays the segments that all others do.
func TestTheSteadyFormHasTheSameSegmentsAndNoParts(t *testing.T) {
	for _, scheme := range []media.Scheme{media.Clear, media.CBCS, media.AES128} {
		inRig(t, encrypting(origin.Options{}, &scheme, keys{}, prometheus.NewRegistry()), &strings.Builder{}, func(r *rig) {
			c := r.chunker()
			c.push(20)
			for range 12 {
				c.push(1)
				top := string(r.body("/live/c/index.m3u8"))
				if got := string(r.body("/live/c/steady.m3u8")); got != strings.ReplaceAll(top, "/index.m3u8", "/steady.m3u8") {
					r.Errorf("the steady form is\n%s\nand the other\n%s", got, top)
				}
				text := string(r.body("/live/c/hi/steady.m3u8"))
				r.says(text, "CAN-BLOCK-RELOAD=YES", ",HOLD-BACK=6")
				r.lacks(text, "PART", "PRELOAD-HINT", "RENDITION-REPORT")
				steady, low := r.list("/live/c/hi/steady.m3u8"), r.list("/live/c/hi/index.m3u8")
				if low.PartTarget == 0 || !slices.EqualFunc(steady.Segments, low.Segments, func(a, b playlist.Segment) bool {
					return a.URI == b.URI && a.Map.URI == b.Map.URI && a.Duration == b.Duration && (a.Key == nil) == (scheme == media.Clear)
				}) {
					r.Errorf("the steady form is\n%s\nand the other\n%s", text, low.Append(nil))
				}
			}
		})
	}
}

// Viewers who wait for the next version are not woken by parts, also if they name one, and share one rendering.
func TestASteadyPlaylistWaitsForAWholeSegment(t *testing.T) {
	inRig(t, origin.Options{}, &strings.Builder{}, func(r *rig) {
		const hi = "/live/c/hi/steady.m3u8"
		c := r.chunker()
		c.push(20)
		next, was, answers := r.list(hi).Next(), r.renderings(), make(chan answer, 3)
		for _, part := range []string{"", "", "&_HLS_part=0"} {
			go func() { answers <- r.request("GET", fmt.Sprint(hi, "?_HLS_msn=", next, part)) }()
		}
		c.push(4)
		if len(answers) > 0 {
			r.Fatalf("a part has ended the wait:\n%s", (<-answers).body)
		}
		c.push(1)
		for range 3 {
			m, err := playlist.ParseMedia((<-answers).body)
			if err != nil || m.Next() != next+1 {
				r.Errorf("after segment %d: %+v, %v", next, m, err)
			}
		}
		if got := r.renderings() - was; got != 1 {
			r.Errorf("%v renderings, want 1", got)
		}
	})
}

// Players give a request up before a long segment is whole, so only the form with parts offers to hold it.
func TestASteadyPlaylistOfLongSegmentsDoesNotBlock(t *testing.T) {
	inRig(t, origin.Options{Defaults: origin.Channel{BlockFor: 2 * time.Second}}, &strings.Builder{}, func(r *rig) {
		r.chunker().push(21)
		r.says(string(r.body("/live/c/hi/index.m3u8")), "CAN-BLOCK-RELOAD=YES")
		r.lacks(string(r.body("/live/c/hi/steady.m3u8")), "CAN-BLOCK-RELOAD=YES")
	})
}

// A television finds only segments that are whole, and the MPD changes only with them.
func TestTheSteadyMPDHasNoLowLatency(t *testing.T) {
	inRig(t, origin.Options{}, &strings.Builder{}, func(r *rig) {
		c, steady := r.chunker(), r.dash("/live/c/")
		steady.Path = "/live/c/steady.mpd"
		c.push(21)
		steady.Load()
		for i, want := range []float64{0, 0, 0, 1, 0, 0} { // a segment ends, and the next begins
			c.push(1)
			r.says(string(r.body("/live/c/index.mpd")), "availabilityTimeOffset", "<Latency")
			listed, was := len(r.list("/live/c/hi/index.m3u8").Segments), r.renderings()
			steady.Load()
			m := steady.Load()
			if got := r.renderings() - was; got != want {
				r.Errorf("part %d caused %v renderings, want %v", i, got, want)
			}
			r.says(m.Text, `minimumUpdatePeriod="PT2S"`, `suggestedPresentationDelay="PT8S"`)
			r.lacks(m.Text, "availabilityTimeOffset", "availabilityTimeComplete", "ServiceDescription")
			if got := len(m.Periods[0].Representations[0].Segments); got != listed {
				r.Errorf("the MPD has %d segments, and %d are whole", got, listed)
			}
		}
	})
}

// A channel without parts has the form too, and a rendition of that name keeps its URL. A video has only one form.
func TestEveryChannelHasTheSteadyForm(t *testing.T) {
	inRig(t, recorded, &strings.Builder{}, func(r *rig) {
		r.push(r.feed(bench.FeedOptions{Rungs: []bench.Rung{{Path: "steady", Source: "lo"}}}), 6)
		synctest.Wait()
		for _, dir := range []string{"/live/c/", r.span(3, 0), r.span(3, 7)} {
			r.says(string(r.body(dir+"index.m3u8")), "\nsteady/index.m3u8\n")
			r.says(string(r.body(dir+"steady.m3u8")), "\nsteady/steady.m3u8\n")
			for _, files := range [][2]string{{"steady/index.m3u8", "steady/steady.m3u8"}, {"index.mpd", "steady.mpd"}} {
				if a, b := string(r.body(dir+files[0])), string(r.body(dir+files[1])); a != b {
					r.Errorf("%s%s is\n%s\nand %s\n%s", dir, files[0], a, files[1], b)
				}
			}
		}
		_, err := r.MakeAsset(r.Context(), origin.AssetRequest{Asset: "a", Channel: "c"})
		r.must(err)
		if a := r.request("GET", "/vod/a/steady.m3u8"); a.status != http.StatusNotFound {
			r.Errorf("an asset responds with %d", a.status)
		}
	})
}
