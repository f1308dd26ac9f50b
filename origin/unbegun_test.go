package origin

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/origin/internal/input/paths"
)

// FFmpeg does not report that its push makes no channel: the origin logs once what came, what
// is missing and what to do.
func TestChannelThatNeverBeginsSaysWhy(t *testing.T) {
	tier.Long(t)
	f := func(name string, push func(r *rig, i int), words ...string) {
		t.Run(name, func(t *testing.T) {
			underClock(t, Options{MaxUpload: 1 << 20}, func(r *rig) {
				for i := range 60 {
					push(r, i)
					time.Sleep(2 * time.Second)
				}
				r.logged(append(words, "level=WARN", "channel does not start", "channel=c", "do=")...)
				if n := strings.Count(r.log.String(), "channel does not start"); n != 1 {
					t.Errorf("%d warnings:\n%s", n, r.log.String())
				}
				if name != "empty playlists" { // which make no channel
					if at := r.metric("weir_origin_last_publish_timestamp_seconds", "c"); time.Since(time.Unix(int64(at), 0)) > 3*time.Minute {
						t.Errorf("the alert on channels that stand still sees nothing since %v", at)
					}
				}
			})
		})
	}
	seg := func(r *rig, i int) { r.put(fmt.Sprintf("x%d.ts", i), fmt.Sprint(i)) }
	f("media alone", seg, "x0.ts", "a playlist that lists the media")
	f("a playlist alone", func(r *rig, i int) { r.put("index.m3u8", window("x", i+1)) }, "came=index.m3u8", "-hls_segment_filename")
	f("other names", func(r *rig, i int) { seg(r, i); r.put("a/index.m3u8", window("y", i+1)) }, "x0.ts", "as a/y", "-hls_base_url")
	f("no init segment", func(r *rig, i int) {
		_, _ = r.send("PUT", fmt.Sprintf("/ingest/c/x%d.ts", i), strings.NewReader("x")) // refused in the end
		r.put("index.m3u8", strings.Replace(window("x", i+1), "#EXTINF", "#EXT-X-MAP:URI=\"init.mp4\"\n#EXTINF", 1))
	}, "init.mp4")
	f("too large", func(r *rig, i int) {
		_, _ = r.send("PUT", fmt.Sprintf("/ingest/c/x%d.ts", i), io.MultiReader(strings.NewReader(strings.Repeat("x", 2<<20))))
		r.put("index.m3u8", window("x", i+1))
	}, "refused as too large", "ingest.max_upload")
	f("a multivariant playlist alone", func(r *rig, i int) { r.put("m.m3u8", "#EXTM3U\n#EXT-X-STREAM-INF:BANDWIDTH=1\nhd/x.m3u8\n") }, "hd/x.m3u8")
	f("empty playlists", func(r *rig, i int) { r.put("index.m3u8", "#EXTM3U\n#EXT-X-TARGETDURATION:2\n") }, "list nothing")
}

// So does one whose encoder sends one file for ever.
func TestUploadWithoutEndSaysWhy(t *testing.T) {
	underClock(t, Options{}, func(r *rig) {
		g := &gate{"G@", make(chan error, 1)}
		var wg sync.WaitGroup
		wg.Go(func() { _, _ = r.send("PUT", "/ingest/c/live.ts", g) })
		time.Sleep(80 * time.Second)
		if s := r.log.String(); strings.Contains(s, "WARN") {
			t.Error(s)
		}
		time.Sleep(5 * time.Minute)
		r.logged("level=WARN", "does not end", "live.ts", "-f hls")
		g.end <- io.EOF
		wg.Wait()
	})
}

// One that takes its time is no fault.
func TestSlowBeginningIsNoFault(t *testing.T) {
	underClock(t, Options{}, func(r *rig) {
		for i := range 6 {
			time.Sleep(9 * time.Second)
			r.put(fmt.Sprintf("x%d.ts", i), fmt.Sprint(i))
			r.put("index.m3u8", strings.ReplaceAll(window("x", i+1), ":2", ":9"))
		}
		if strings.Contains(r.log.String(), "level=WARN") {
			t.Error(r.log.String())
		}
	})
}

// FFmpeg's playlist does not name the folder that -hls_segment_filename puts segments in: they
// play all the same, each once.
func TestSegmentsInAFolderThatThePlaylistDoesNotName(t *testing.T) {
	for _, folder := range []string{"seg/", "a/b/", "media/"} {
		underClock(t, Options{}, func(r *rig) {
			dir := map[string]string{"media/": "list/"}[folder]
			want := ""
			for i := range 8 {
				r.put(fmt.Sprintf("%sx%d.ts", folder, i), fmt.Sprint(i))
				r.put(dir+"index.m3u8", window("x", i+1))
				want += fmt.Sprint(" ", i)
				time.Sleep(2 * time.Second)
			}
			r.is("shown", r.shown(map[bool]string{true: "main", false: "list"}[dir == ""]), want[1:])
			r.is("read back", r.readBack(folder+"x7.ts"), "7")
			if _, err := r.send("DELETE", "/ingest/c/"+folder+"x7.ts", nil); err != nil {
				t.Error(err)
			}
			r.is("deleted", r.readBack(folder+"x7.ts"), "404")
			r.counts("weir_origin_gaps_total", 0)
		})
	}
}

// Renditions in folders of their own have the same names. While the media of one are lost it does
// not show the other's.
func TestFolderOfAnotherRenditionIsNotTaken(t *testing.T) {
	underClock(t, Options{}, func(r *rig) {
		for i := range 8 {
			r.put(fmt.Sprintf("hi/x%d.ts", i), fmt.Sprint("hi", i))
			r.put("lo/index.m3u8", window("x", i+1))
			r.put("hi/index.m3u8", window("x", i+1))
			if i > 3 {
				r.put(fmt.Sprintf("lo/x%d.ts", i), fmt.Sprint("lo", i))
			}
			time.Sleep(2 * time.Second)
		}
		if text := r.shown("lo"); strings.Contains(text, "hi") || !strings.HasSuffix(text, "lo6 lo7") {
			t.Errorf("it shows %s", text)
		}
		r.is("hi", r.shown("hi"), "hi0 hi1 hi2 hi3 hi4 hi5 hi6 hi7")
	})
}

// What encoders other than FFmpeg do with names, texts and codings.
func TestFormsOfUpload(t *testing.T) {
	tier.Long(t)
	zip := func(s string) string {
		var b bytes.Buffer
		z := gzip.NewWriter(&b)
		_, _ = z.Write([]byte(s))
		_ = z.Close()
		return b.String()
	}
	f := func(name, list, segment, rendition string, change func(string) string, header ...string) {
		t.Run(name, func(t *testing.T) {
			underClock(t, Options{}, func(r *rig) {
				put := func(path, body string) {
					if _, err := r.send("PUT", "/ingest/c/"+path, strings.NewReader(body), header...); err != nil {
						t.Error(err)
					}
				}
				body := func(i int) string { return fmt.Sprint(i) }
				if len(header) > 0 {
					body = func(i int) string { return zip(fmt.Sprint(i)) }
				}
				for i := range 4 {
					put(fmt.Sprintf(segment, i), body(i))
					var words []string
					for k := range i + 1 {
						words = append(words, fmt.Sprintf(segment, k))
					}
					text := "#EXTM3U\n#EXT-X-TARGETDURATION:2\n"
					for _, w := range words {
						text += "#EXTINF:2,\n" + w + "\n"
					}
					put(list, change(text))
					time.Sleep(2 * time.Second)
				}
				r.is("shown", r.shown(rendition), "0 1 2 3")
			})
		})
	}
	same := func(s string) string { return s }
	f("capitals", "LIVE.M3U8", "SEG%d.TS", "LIVE", same)
	f("Wowza's", "Live.M3U8", "media_w12_%d.ts", "Live", same)
	f("an index in capitals", "INDEX.M3U8", "x%d.ts", "main", same)
	f("spaces and umlauts", "Grüße an alle.m3u8", "Straße %d.ts", paths.Rendition("Grüße an alle.m3u8"), same)
	f("a byte order mark and CRLF", "index.m3u8", "x%d.ts", "main", func(s string) string { return "\xef\xbb\xbf" + strings.ReplaceAll(s, "\n", "\r\n") })
	f("gzip", "index.m3u8", "x%d.ts", "main", zip, "Content-Encoding", "gzip")
	f("x-gzip and a length", "index.m3u8", "x%d.ts", "main", zip, "Content-Encoding", "X-GZIP", "Content-Length", "4")
	r := newRig(t, Options{})
	defer r.close()
	r.refused("/ingest/c/index.m3u8", "x", 415, "Content-Encoding", "br")
	r.refused("/ingest/c/index.m3u8", "\x47\x40\x11\x10\x00\x42\xf0\x25"+strings.Repeat("x", 1<<20), 400)
	r.logged("-hls_segment_filename", "media came under the name of a playlist")
	r.refused("/ingest/c/x.ts", "this is no gzip", 400, "Content-Encoding", "gzip")
	r.refused("/ingest/c/index.m3u8", zip(window("x", 2))[:40], 400, "Content-Encoding", "gzip")
	r.refused("/ingest/c/index.m3u8", zip(strings.Repeat("#EXTM3U\n", 64<<20/8)), 413, "Content-Encoding", "gzip")
}

// A channel that was on air and whose encoder went for good began all right.
func TestAChannelThatIsOverIsNotSaidNotToBegin(t *testing.T) {
	tier.Long(t)
	underClock(t, Options{Defaults: Channel{Retention: 10 * time.Minute}}, func(r *rig) {
		for i := range 10 {
			r.put(fmt.Sprintf("x%d.ts", i), fmt.Sprint(i))
			r.put("index.m3u8", window("x", i+1))
			time.Sleep(2 * time.Second)
		}
		time.Sleep(2 * time.Hour)
		if s := r.log.String(); !strings.Contains(s, "channel is withdrawn") || strings.Contains(s, "does not start") {
			t.Error(s)
		}
	})
}
