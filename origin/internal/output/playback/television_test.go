package playback_test

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/bench"
	"weir/internal/media"
	"weir/origin"
)

// DVB forbids the depth to change, as it would while the window fills, or loses a segment.
func TestTheTimeShiftBufferKeepsItsDepth(t *testing.T) {
	inRig(t, origin.Options{Defaults: origin.Channel{Window: 20 * time.Second}}, &strings.Builder{}, func(r *rig) {
		f, live := r.ladder(bench.FeedOptions{}), r.dash("/live/c/")
		r.push(f, 2)
		for i := range 30 {
			if i == 15 {
				time.Sleep(5 * time.Second)
				f.Restart(0)
			}
			r.says(r.watch(live, f, 1).Text, `timeShiftBufferDepth="PT20S"`)
		}
	})
}

// A player chooses its quality by these rates, in the channel, its past and an asset.
func TestAudioHasItsMeasuredBandwidth(t *testing.T) {
	inRig(t, recorded, &strings.Builder{}, func(r *rig) {
		r.push(r.ladder(bench.FeedOptions{}), 10)
		_, err := r.MakeAsset(r.Context(), origin.AssetRequest{Asset: "a", Channel: "c"})
		r.must(err)
		for _, dir := range []string{"/live/c/", r.span(2, 16), "/vod/a/"} {
			m := r.dash(dir).Load()
			for _, x := range m.Periods[0].Representations {
				stated, _ := strconv.Atoi(regexp.MustCompile(`id="` + x.ID + `" bandwidth="(\d+)"`).FindStringSubmatch(m.Text)[1])
				if is := len(r.body(x.Segments[2].Path)) * 8 / 2; stated < is*97/100 || stated > is*110/100 {
					r.Errorf("%s%s has %d bit/s, and is listed with %d", dir, x.ID, is, stated)
				}
			}
		}
		r.says(string(r.body("/live/c/index.m3u8")), `LANGUAGE="und"`)
	})
}

// Both origins of a pair state the rate that was measured at ingest, also under encryption.
func TestEncryptionKeepsTheBandwidthOfAudio(t *testing.T) {
	scheme := media.Clear
	inRig(t, encrypting(recorded, &scheme, keys{}, prometheus.NewRegistry()), &strings.Builder{}, func(r *rig) {
		r.push(r.ladder(bench.FeedOptions{}), 10)
		rates := func() string {
			return fmt.Sprint(regexp.MustCompile(`bandwidth="\d+"`).FindAllString(string(r.body("/live/c/index.mpd")), 3)) // of the first period
		}
		clear := rates()
		scheme = media.CENC
		if encrypted := rates(); encrypted != clear {
			t.Errorf("%s in the clear, and %s under cenc", clear, encrypted)
		}
	})
}

// Televisions show only TTML, so only the steady MPD of a title with subtitles is within the profile of DVB.
func TestTheSteadyMPDHasSubtitlesForTelevisions(t *testing.T) {
	inRig(t, recorded, &strings.Builder{}, func(r *rig) {
		f := r.ladder(bench.FeedOptions{Undated: true})
		r.must(r.put("master.m3u8", strings.NewReader(`#EXTM3U
#EXT-X-MEDIA:TYPE=AUDIO,GROUP-ID="a",NAME="a",URI="audio/index.m3u8"
#EXT-X-MEDIA:TYPE=SUBTITLES,GROUP-ID="s",NAME="en",LANGUAGE="en",URI="text/index.m3u8"
#EXT-X-STREAM-INF:BANDWIDTH=100000,AUDIO="a",SUBTITLES="s"
hi/index.m3u8
`)))
		list := "#EXTM3U\n#EXT-X-TARGETDURATION:2\n"
		for n := range 10 {
			r.push(f, 1)
			list += fmt.Sprintf("#EXTINF:2,\n%d.vtt\n", n)
			r.must(r.put(fmt.Sprintf("text/%d.vtt", n), strings.NewReader(fmt.Sprintf("WEBVTT\n\n00:%02d.500 --> 00:%02[1]d.900\ncue %d.\n", 2*n, n))))
			r.must(r.put("text/index.m3u8", strings.NewReader(list)))
			synctest.Wait()
		}
		_, err := r.MakeAsset(r.Context(), origin.AssetRequest{Asset: "a", Channel: "c"})
		r.must(err)
		for _, dir := range []string{"/live/c/", r.span(2, 16), "/vod/a/"} {
			r.lacks(r.dash(dir).Load().Text, "urn:dvb", "stpp")
			tv := r.dash(dir)
			tv.Path = dir + "steady.mpd"
			m, cues := tv.Load(), ""
			r.says(m.Text, "urn:dvb:dash:profile:dvb-dash:2014", `codecs="stpp"`)
			all := m.Periods[0].Representations
			for _, s := range all[len(all)-1].Segments {
				cues += string(r.body(s.Path))
			}
			r.says(cues, `begin="00:00:10.500" end="00:00:10.900"><span style="text">cue 5.<`)
		}
	})
}
