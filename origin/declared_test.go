package origin

import (
	"context"
	"encoding/binary"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// Players show no closed captions but those that the multivariant playlist declares, as FFmpeg
// does with -cc_stream_map: they come through as its encoder tells of them.
func TestClosedCaptionsAreDeclared(t *testing.T) {
	hi, lo := clips(t, "-map", "0:v", "-b:v", "60k"), clips(t, "-map", "0:v", "-b:v", "20k")
	f := func(master string, want ...string) {
		t.Helper()
		underClock(t, Options{}, func(r *rig) {
			r.put("master.m3u8", "#EXTM3U\n"+master)
			r.publish(map[string]string{"hi": hi, "lo": lo})
			text := r.get("/live/c/index.m3u8").body
			var got []string
			for line := range strings.Lines(text) {
				if _, attribute, ok := strings.Cut(line, ",CLOSED-CAPTIONS="); ok || strings.Contains(line, "TYPE=CLOSED-CAPTIONS") {
					if ok {
						line = attribute
					}
					got = append(got, strings.TrimSpace(line))
				}
			}
			if strings.Join(got, "\n") != strings.Join(want, "\n") {
				t.Errorf("of\n%s\nthere is\n%s", master, text)
			}
		})
	}
	const inf = "#EXT-X-STREAM-INF:BANDWIDTH=1"
	f(`#EXT-X-MEDIA:TYPE=CLOSED-CAPTIONS,GROUP-ID="cc",NAME="CC1",INSTREAM-ID="CC1",LANGUAGE="eng"
#EXT-X-MEDIA:TYPE=CLOSED-CAPTIONS,GROUP-ID="cc",NAME="Easy",INSTREAM-ID="SERVICE2",LANGUAGE="de",DEFAULT=YES,AUTOSELECT=YES,CHARACTERISTICS="public.easy-to-read"
#EXT-X-MEDIA:TYPE=CLOSED-CAPTIONS,GROUP-ID="unused",NAME="CC3",INSTREAM-ID="CC3"
`+inf+",CLOSED-CAPTIONS=\"cc\"\nhi/index.m3u8\n"+inf+",CLOSED-CAPTIONS=\"cc\"\nlo/index.m3u8\n",
		`#EXT-X-MEDIA:TYPE=CLOSED-CAPTIONS,GROUP-ID="cc",NAME="English",LANGUAGE="en",INSTREAM-ID="CC1"`,
		`#EXT-X-MEDIA:TYPE=CLOSED-CAPTIONS,GROUP-ID="cc",NAME="Easy",LANGUAGE="de",DEFAULT=YES,AUTOSELECT=YES,INSTREAM-ID="SERVICE2",CHARACTERISTICS="public.easy-to-read"`,
		`"cc"`, `"cc"`)
	// That there are none is said where the encoder says so of all that is published.
	f(inf+",CLOSED-CAPTIONS=NONE\nhi/index.m3u8\n"+inf+",CLOSED-CAPTIONS=NONE\nlo/index.m3u8\n", "NONE", "NONE")
	f(inf + ",CLOSED-CAPTIONS=NONE\nhi/index.m3u8\n" + inf + "\nlo/index.m3u8\n")
	f(inf + ",CLOSED-CAPTIONS=\"undeclared\"\nhi/index.m3u8\n" + inf + "\nlo/index.m3u8\n")
	f("")
}

// Sound that describes the picture is not played to who did not ask for it, and is found by who
// does; so it is after the origin restarted.
func TestWhatTheEncoderSaysOfSoundOutlivesARestart(t *testing.T) {
	pictures, aac := clips(t, "-map", "0:v"), clips(t, "-map", "1:a", "-c:a", "aac")
	const master = `#EXTM3U
#EXT-X-MEDIA:TYPE=AUDIO,GROUP-ID="g",NAME="Described",LANGUAGE="eng",AUTOSELECT=NO,CHARACTERISTICS="public.accessibility.describes-video",URI="ad/index.m3u8"
#EXT-X-MEDIA:TYPE=AUDIO,GROUP-ID="g",NAME="Main",LANGUAGE="eng",ASSOC-LANGUAGE="ger",URI="en/index.m3u8"
#EXT-X-MEDIA:TYPE=CLOSED-CAPTIONS,GROUP-ID="cc",NAME="CC1",INSTREAM-ID="CC1"
#EXT-X-STREAM-INF:BANDWIDTH=1,AUDIO="g",CLOSED-CAPTIONS="cc"
hi/index.m3u8
`
	const want = `#EXT-X-MEDIA:TYPE=AUDIO,GROUP-ID="audio",NAME="Described",LANGUAGE="en",CHARACTERISTICS="public.accessibility.describes-video",CHANNELS="1",URI="ad/index.m3u8"
#EXT-X-MEDIA:TYPE=AUDIO,GROUP-ID="audio",NAME="Main",LANGUAGE="en",ASSOC-LANGUAGE="de",DEFAULT=YES,AUTOSELECT=YES,CHANNELS="1",URI="en/index.m3u8"
#EXT-X-MEDIA:TYPE=CLOSED-CAPTIONS,GROUP-ID="cc",NAME="CC1",INSTREAM-ID="CC1"
`
	disk := t.TempDir()
	for run := range 2 { // on a real disk, in real time
		r := newRig(t, Options{Store: &Store{Dir: disk, KeepFree: 1}})
		ctx, stop := context.WithCancel(t.Context())
		var wg sync.WaitGroup
		wg.Go(func() { _ = r.o.Run(ctx) })
		if run == 0 {
			r.put("master.m3u8", master)
			for name, dir := range map[string]string{"hi": pictures, "ad": aac, "en": aac} {
				r.put(name+"/x0.ts", read(t, dir, "x0.ts"))
				r.put(name+"/index.m3u8", window("x", 1))
			}
		}
		text := ""
		for n := 0; n < 3000 && !strings.Contains(text, want); n++ {
			time.Sleep(20 * time.Millisecond)
			text = r.get("/live/c/index.m3u8").body
		}
		if !strings.Contains(text, want) || !strings.Contains(text, `,CLOSED-CAPTIONS="cc"`) {
			t.Errorf("in run %d there is\n%s", run, text)
		}
		stop()
		wg.Wait()
		r.close()
	}
}

// Who has a screen for HDR, and who has not, finds his variant: all say which they are as soon as
// one is HDR.
func TestVideoRangeIsSaidWhereItDiffers(t *testing.T) {
	as := func(transfer string) string {
		return clips(t, "-map", "0:v", "-x264-params", "colorprim=bt2020:colormatrix=bt2020nc:transfer="+transfer)
	}
	plain, pq, hlg := clips(t, "-map", "0:v"), as("smpte2084"), as("arib-std-b67")
	f := func(want string, dirs map[string]string) {
		t.Helper()
		underClock(t, Options{}, func(r *rig) {
			r.publish(dirs)
			var got []string
			m := r.multi()
			for _, v := range m.Variants {
				got = append(got, strings.TrimSuffix(v.URI, "/index.m3u8")+":"+v.VideoRange)
			}
			for _, v := range m.IFrames {
				got = append(got, strings.TrimSuffix(v.URI, "index.m3u8")+":"+v.VideoRange)
			}
			slices.Sort(got)
			r.is("it says", strings.Join(got, " "), want)
		})
	}
	f("a/iframes.m3u8: a: b/iframes.m3u8: b:", map[string]string{"a": plain, "b": plain})
	f("a/iframes.m3u8:SDR a:SDR b/iframes.m3u8:PQ b:PQ", map[string]string{"a": plain, "b": pq})
	f("a/iframes.m3u8:HLG a:HLG", map[string]string{"a": hlg})
}

// IMSC1 subtitles in fragmented MP4 are media of the variants that use them, and players have to
// know their codec.
func TestSubtitlesInMP4AreAmongTheCodecs(t *testing.T) {
	pictures := clips(t, "-map", "0:v", "-map", "1:a", "-c:a", "aac")
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "in.srt"), []byte(srt), 0o600); err != nil {
		t.Fatal(err)
	}
	whole := read(t, ffmpeg(t, "-i", filepath.Join(dir, "in.srt"), "-c:s", "ttml", "out.mp4"), "out.mp4")
	at := strings.Index(whole, "moov") - 4 // FFmpeg makes no fragments of it
	init := whole[at:][:binary.BigEndian.Uint32([]byte(whole[at:]))]
	underClock(t, Options{}, func(r *rig) {
		r.put("subs/init.mp4", init)
		r.put("subs/x0.m4s", "\x00\x00\x00\x08moof")
		r.put("subs/index.m3u8", list(0, "map=init.mp4", "x0.m4s"))
		r.publish(map[string]string{"hi": pictures})
		r.is("it offers", r.offers(), "subs:subs hi[avc1,mp4a.40.2,stpp.ttml.im1t]")
	})
}
