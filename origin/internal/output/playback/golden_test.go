package playback_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench"
	"weir/internal/storage/blob"
	"weir/internal/storage/blob/blobtest"
	"weir/internal/storage/disk/disktest"
	"weir/origin"
	"weir/playlist"
)

// These tests compare every status, header field and playlist line that viewers receive with the transcripts in
// testdata. Rewrite those with -update only for a change that viewers are meant to see.

// strays are files of a rendition that no playlist lists.
var strays = []string{"", "x", "x.ts", "x-1.ts", "x-99999999999.ts", "x-1.p0.m4s", "x.p0.m4s", "init-0.mp4", "a/b.ts", "a/index.m3u8", "iframes.m3u8"}

func TestGoldenLiveTS(t *testing.T) { goldenLive(t, true) }

func TestGoldenLiveMP4(t *testing.T) { goldenLive(t, false) }

func goldenLive(t *testing.T, ts bool) {
	golden(t, origin.Options{Defaults: origin.Channel{Window: 20 * time.Second, Retention: 22 * time.Second}}, func(r *rig) {
		const hi = "/live/c/hi/index.m3u8"
		r.get("", "/", "/live", "/live/", "/live/c", "/live/c/index.m3u8", "/vod/", "/vod/a/index.m3u8")
		r.note("OPTIONS", hi)
		r.note("POST", hi)
		f := r.feed(bench.FeedOptions{TS: ts, Rungs: []bench.Rung{{Path: "audio", Source: "sound"}, {Path: "lo", Source: "lo"}, {Path: "hi", Source: "mute"}}})
		r.must(f.Put(r.Context(), "hi/index.m3u8", []byte("#EXTM3U\n#EXT-X-TARGETDURATION:2\n")))
		r.get("/live/c/", "index.m3u8", "hi/index.m3u8", "hi/iframes.m3u8")
		r.troubled(f)
		minute := time.Minute
		_, _, err := r.AddDateRange("c", playlist.DateRange{ID: "ad", Class: "x", Start: r.at(15), Planned: &minute, SCTE35Out: "0xFC30", X: []playlist.Attribute{{Name: "X-A", Value: `"b"`}}})
		r.must(err)
		r.forms("/live/c/index.m3u8")
		r.forms(hi)
		m := r.play(hi)
		first := beside(hi, m.Segments[0].URI)
		r.forms(first)
		r.play("/live/c/audio/index.m3u8")
		r.get("/live/c/", "", "x", "hi", "lo/iframes.m3u8", "audio/iframes.m3u8", "x/index.m3u8", "x/x-1.ts", "index.m3u8?_HLS_msn=x", "@1/index.m3u8", "@20270301T120000Z/hi/index.m3u8")
		r.get("/live/c/hi/", strays...)
		r.get(hi, "?_HLS_skip=YES", "?_HLS_msn=x", "?_HLS_part=1", "?_HLS_msn=1")
		r.push(f, 25)
		m = r.play(hi)
		next := m.MediaSequence + uint64(len(m.Segments))
		r.get(hi, "?_HLS_skip=YES", "?_HLS_skip=v2", fmt.Sprint("?_HLS_msn=", next-1), fmt.Sprint("?_HLS_msn=", next+2))
		r.note("GET", first)
		go r.push(f, 1)
		r.get(hi, fmt.Sprint("?_HLS_skip=YES&_HLS_msn=", next), fmt.Sprint("?_HLS_msn=", next+1))
		r.must(r.End("c"))
		r.get("/live/c/", "index.m3u8", "hi/index.m3u8?_HLS_msn=x", "hi/iframes.m3u8")
		r.must(r.Remove("c"))
		r.get("/live/c/", "index.m3u8", "hi/index.m3u8", "hi/iframes.m3u8")
	})
}

func TestGoldenLowLatency(t *testing.T) {
	golden(t, origin.Options{Defaults: origin.Channel{Window: 20 * time.Second}}, func(r *rig) {
		const hi = "/live/c/hi/index.m3u8"
		c := r.chunker()
		c.push(52)
		r.note("GET", "/live/c/index.m3u8")
		m := r.play(hi)
		next := m.MediaSequence + uint64(len(m.Segments))
		r.get(hi, "?_HLS_skip=YES", fmt.Sprint("?_HLS_part=50&_HLS_msn=", next))
		r.forms(beside(hi, m.Partial.Parts[1].URI))
		r.get("/live/c/hi/", m.Segments[len(m.Segments)-1].Parts[0].URI, strings.Replace(m.Hints[0].URI, ".p2", ".p4", 1))
		r.get("/live/c/hi/", strays...)
		pushed := make(chan struct{})
		go func() { defer close(pushed); c.push(2) }()
		r.note("GET", beside(hi, m.Hints[0].URI))
		<-pushed
		r.note("GET", fmt.Sprint(hi, "?_HLS_skip=v2&_HLS_part=3&_HLS_msn=", next))
		r.note("GET", beside(hi, strings.Replace(m.Hints[0].URI, ".p2", ".p4", 1)))
		r.Dismiss()
		r.note("GET", fmt.Sprint(hi, "?_HLS_msn=", next+1))
	})
}

func TestGoldenSteady(t *testing.T) {
	golden(t, origin.Options{Defaults: origin.Channel{Window: 20 * time.Second, DVR: time.Minute}, Store: &origin.Store{}}, func(r *rig) {
		r.get("/live/c/", "steady.m3u8", "steady.mpd")
		r.chunker().push(52)
		r.get("/live/c/", "steady.m3u8", "hi/steady.m3u8", "hi/steady.m3u8?_HLS_skip=YES", "hi/steady.mpd", "x/steady.m3u8")
		r.get(r.span(13, 0), "steady.m3u8", "hi/steady.m3u8")
		r.get(r.span(13, 300), "steady.m3u8")
	})
}

// Keys, the encoder's own ad markers and subtitles pass through live, catch-up and an asset.
func TestGoldenTags(t *testing.T) {
	golden(t, origin.Options{Defaults: origin.Channel{Window: 12 * time.Second, DVR: time.Hour, AdMarkers: origin.AdBoth}, Store: &origin.Store{}}, func(r *rig) {
		r.must(r.put("master.m3u8", strings.NewReader("#EXTM3U\n"+
			"#EXT-X-MEDIA:TYPE=SUBTITLES,GROUP-ID=\"s\",NAME=\"Deutsch\",LANGUAGE=\"de\",FORCED=YES,URI=\"text/index.m3u8\"\n"+
			"#EXT-X-MEDIA:TYPE=CLOSED-CAPTIONS,GROUP-ID=\"cc\",NAME=\"CC1\",LANGUAGE=\"en\",AUTOSELECT=NO,INSTREAM-ID=\"CC1\"\n"+
			"#EXT-X-STREAM-INF:BANDWIDTH=300000,RESOLUTION=320x180,CODECS=\"avc1.64000c\",SUBTITLES=\"s\",CLOSED-CAPTIONS=\"cc\"\nv/index.m3u8\n")))
		video, text := "#EXTM3U\n#EXT-X-TARGETDURATION:2\n", "#EXTM3U\n#EXT-X-TARGETDURATION:2\n"
		for i := range 8 {
			time.Sleep(2 * time.Second)
			synctest.Wait() // the origin ticks at this moment too, and must not find the upload already there
			video += map[int]string{0: "#EXT-X-KEY:METHOD=AES-128,URI=\"https://keys.example/1\"\n", 3: "#EXT-X-CUE-OUT:4\n", 5: "#EXT-X-CUE-IN\n",
				6: "#EXT-X-KEY:METHOD=AES-128,URI=\"https://keys.example/2\",IV=0x00000000000000000000000000000001\n"}[i]
			video, text = video+fmt.Sprintf("#EXTINF:2,\n%d.ts\n", i), text+fmt.Sprintf("#EXTINF:2,\n%d.vtt\n", i)
			r.must(r.put(fmt.Sprintf("v/%d.ts", i), bytes.NewReader(bytes.Repeat([]byte{byte(i)}, 1600))))
			r.must(r.put(fmt.Sprintf("text/%d.vtt", i), strings.NewReader("WEBVTT\n\n")))
			r.must(r.put("v/index.m3u8", strings.NewReader(video)))
			r.must(r.put("text/index.m3u8", strings.NewReader(text)))
			synctest.Wait()
		}
		_, err := r.MakeAsset(r.Context(), origin.AssetRequest{Asset: "a", Channel: "c"})
		r.must(err)
		for _, dir := range []string{"/live/c/", r.span(3, 0), "/vod/a/"} {
			r.note("GET", dir+"index.m3u8")
			r.play(dir + "v/index.m3u8")
			r.play(dir + "text/index.m3u8")
		}
	})
}

var recorded = origin.Options{Defaults: origin.Channel{Window: 12 * time.Second, Retention: 14 * time.Second, DVR: time.Minute}, Store: &origin.Store{}}

// spans notes a span's multivariant playlist and the playlist of one rendition, for each pair of seconds.
func (r *rig) spans(seconds ...[2]int) {
	for _, s := range seconds {
		r.get(r.span(s[0], s[1]), "index.m3u8", "hi/index.m3u8")
	}
}

func TestGoldenDVR(t *testing.T) {
	golden(t, recorded, func(r *rig) {
		f := r.feed(bench.FeedOptions{})
		r.must(f.Put(r.Context(), "hi/index.m3u8", []byte("#EXTM3U\n#EXT-X-TARGETDURATION:2\n")))
		r.spans([2]int{0, 0})
		r.troubled(f)
		r.push(f, 15)
		r.forms(r.span(3, 0) + "index.m3u8")
		r.play(r.span(3, 0) + "hi/index.m3u8")
		r.forms(r.span(5, 19) + "hi/index.m3u8")
		r.get(r.span(23, 0), "hi/index.m3u8?_HLS_skip=YES", "hi/index.m3u8?_HLS_msn=x")
		r.spans([2]int{40, 90}, [2]int{80, 90}, [2]int{80, 0}, [2]int{-100, 0}, [2]int{-100, -50}, [2]int{-100, 4})
		r.get("/live/c/", "@x/index.m3u8", "@20270301T120010Z-20270301T120000Z/hi/index.m3u8", "@20270301T120000Z-/x", fmt.Sprintf("@%d-%d/hi/index.m3u8", r.at(2).Unix(), r.at(6).Unix()))
		r.get(r.span(3, 0), "", "x/index.m3u8", "hi", "hi/x-1.m4s", "hi/iframes.m3u8")
		r.get("/live/c/hi/", strays...)
		m := r.play(r.span(0, 8) + "lo/index.m3u8")
		r.disk.Fail(disktest.Read, fmt.Errorf("broken"))
		r.note("GET", beside(r.span(0, 8)+"lo/", m.Segments[1].URI))
		r.disk.Fail(disktest.Read, nil)
		r.push(f, 20)
		r.note("GET", r.span(23, 0)+"hi/index.m3u8?_HLS_skip=YES") // as long as the DVR is deep
		r.must(r.End("c"))
		r.spans([2]int{80, 0}, [2]int{80, 200})
		r.must(r.Remove("c"))
		r.spans([2]int{80, 0})
		r.note("GET", "/live/c/@x/index.m3u8")
	})
}

func TestGoldenStartOverUpdate(t *testing.T) {
	o := recorded
	o.Defaults.DVR = time.Hour
	golden(t, o, func(r *rig) {
		r.push(r.ladder(bench.FeedOptions{}), 40)
		r.get(r.span(3, 0), "hi/index.m3u8?_HLS_skip=YES")
		r.note("GET", r.span(3, 0)+"hi/index.m3u8?_HLS_skip=v2", "Accept-Encoding", "gzip")
	})
}

func TestGoldenAsset(t *testing.T) {
	golden(t, recorded, func(r *rig) {
		const hi = "/vod/a/hi/index.m3u8"
		f := r.feed(bench.FeedOptions{})
		r.troubled(f)
		r.push(f, 3)
		_, err := r.MakeAsset(r.Context(), origin.AssetRequest{Asset: "a", Channel: "c", Start: r.at(3), End: r.at(21)})
		r.must(err)
		r.forms("/vod/a/index.m3u8")
		r.forms(hi)
		m := r.play(hi)
		r.forms(beside(hi, m.Segments[0].URI))
		r.get("/vod/", "a", "a/", "a/hi", "a/x/index.m3u8", "a/x/x-1.ts", "a/@20270301T120000Z/index.m3u8", "a/hi/index.m3u8?_HLS_msn=x", "b/index.m3u8", "b/hi/x-1.ts")
		r.get("/vod/a/hi/", strays...)
		r.disk.Fail(disktest.Read, fmt.Errorf("broken"))
		r.note("GET", beside(hi, m.Segments[1].URI))
		r.disk.Fail(disktest.Read, nil)
		r.must(r.RemoveAssetByID("a", ""))
		r.get("/vod/a/", "index.m3u8", "hi/index.m3u8", "x/index.m3u8", "hi/a/index.m3u8", "hi/"+m.Segments[1].URI)
	})
}

func TestGoldenArchive(t *testing.T) {
	bucket := blobtest.NewFaulty(blob.NewMemory())
	o := recorded
	o.Bucket, o.Defaults.DVR, o.Defaults.Archive = bucket, 30*time.Second, 10*time.Minute
	golden(t, o, func(r *rig) {
		f := r.feed(bench.FeedOptions{})
		r.troubled(f)
		r.push(f, 50)
		look := func(r *rig) {
			r.forms(r.span(3, 19) + "index.m3u8")
			r.forms(r.span(3, 19) + "hi/index.m3u8")
			m := r.play(r.span(3, 19) + "lo/index.m3u8")
			r.forms(beside(r.span(3, 19)+"lo/", m.Segments[1].URI))
			r.get(r.span(61, 0), "index.m3u8", "hi/index.m3u8")
			r.get(r.span(51, 0), "hi/index.m3u8?_HLS_skip=YES")
			r.spans([2]int{110, 0}, [2]int{61, 300}, [2]int{200, 300}, [2]int{200, 0}, [2]int{-100, -50}, [2]int{-5000, 0}, [2]int{-5000, 4})
			r.get(r.span(3, 0), "", "x/index.m3u8", "hi/x-1.m4s", "hi/iframes.m3u8")
			r.get("/live/", "c/index.m3u8", "c/hi/index.m3u8", "c/@x/index.m3u8", "c/x/x-1.ts", "c/x/init-0.mp4", "d/index.m3u8", "d/@20270301T120000Z/index.m3u8")
			r.get("/live/c/hi/", strays...)
		}
		look(r)
		stranger := r.another(o)
		look(stranger)
		stranger.counters()
		bucket.Outage(true)
		cut := r.another(o)
		cut.spans([2]int{3, 19})
		cut.get("/live/c/hi/", "x-1.ts", "init-0.mp4")
		bucket.Outage(false)
		time.Sleep(10 * time.Second)
		r.must(r.Remove("c"))
		r.spans([2]int{3, 19})
	})
}
