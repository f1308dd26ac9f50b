package origin

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/origin/internal/input/pushed"
)

// sources are pictures and two languages of sound, which FFmpeg encodes as it is told.
var sources = []string{"-f", "lavfi", "-i", "testsrc2=size=64x36:rate=5", "-f", "lavfi", "-i", "sine=440:sample_rate=48000", "-f", "lavfi", "-i", "sine=660:sample_rate=48000",
	"-t", "8", "-c:v", "libx264", "-preset", "ultrafast", "-g", "10", "-b:a", "64k"}

// clips makes four segments of two seconds each.
func clips(t *testing.T, options ...string) string {
	t.Helper()
	args := append(append([]string{}, sources...), options...)
	return ffmpeg(t, append(args, "-f", "hls", "-hls_time", "2", "-hls_list_size", "0", "-hls_segment_filename", "x%d.ts", "index.m3u8")...)
}

// publish pushes clips, each as the rendition of that name, in the order of names.
func (r *rig) publish(dirs map[string]string) {
	r.Helper()
	for i := range 4 {
		file := fmt.Sprintf("x%d.ts", i)
		for _, name := range slices.Sorted(maps.Keys(dirs)) {
			r.put(name+"/"+file, read(r.T, dirs[name], file))
			r.put(name+"/index.m3u8", window("x", i+1))
		}
		time.Sleep(2 * time.Second)
	}
}

// offers is what the multivariant playlist offers: group:rendition for sound and captions, * where
// it is the default, and rendition[group codecs] for variants.
func (r *rig) offers() string {
	r.Helper()
	m := r.multi()
	var out []string
	for _, x := range m.Renditions {
		word := x.GroupID + ":" + strings.TrimSuffix(x.URI, "/index.m3u8")
		if x.Default {
			word += "*"
		}
		out = append(out, word)
	}
	for _, v := range m.Variants {
		var codecs []string
		for _, c := range strings.Split(v.Codecs, ",") {
			if strings.HasPrefix(c, "avc1.") {
				c = "avc1"
			}
			codecs = append(codecs, c)
		}
		out = append(out, fmt.Sprintf("%s[%s]", strings.TrimSuffix(v.URI, "/index.m3u8"), strings.TrimSpace(v.Audio+" "+strings.Join(codecs, ","))))
	}
	return strings.Join(out, " ")
}

// Sound in AAC and in AC-3: a browser without AC-3 drops each variant that names it, and has to
// find all qualities without. Both groups begin with the same language, and their names stay when
// the sound in AAC ends.
func TestEachAudioCodecHasAGroup(t *testing.T) {
	tier.Long(t)
	hi, lo := clips(t, "-map", "0:v", "-b:v", "60k"), clips(t, "-map", "0:v", "-b:v", "20k")
	aac, ac3 := clips(t, "-map", "1:a", "-c:a", "aac"), clips(t, "-map", "1:a", "-c:a", "ac3", "-b:a", "192k")
	underClock(t, Options{}, func(r *rig) {
		r.put("master.m3u8", "#EXTM3U\n#EXT-X-MEDIA:TYPE=AUDIO,GROUP-ID=\"g\",NAME=\"audio_0\",LANGUAGE=\"eng\",DEFAULT=YES,URI=\"en/index.m3u8\"\n"+
			"#EXT-X-MEDIA:TYPE=AUDIO,GROUP-ID=\"g\",NAME=\"audio_1\",LANGUAGE=\"ger\",URI=\"de3/index.m3u8\"\n"+
			"#EXT-X-MEDIA:TYPE=AUDIO,GROUP-ID=\"g\",NAME=\"audio_2\",LANGUAGE=\"eng\",URI=\"en3/index.m3u8\"\n"+
			"#EXT-X-STREAM-INF:BANDWIDTH=1,AUDIO=\"g\"\nhi/index.m3u8\n#EXT-X-STREAM-INF:BANDWIDTH=1,AUDIO=\"g\"\nlo/index.m3u8\n")
		r.publish(map[string]string{"hi": hi, "lo": lo, "en": aac, "de3": ac3, "en3": ac3})
		r.is("it offers", r.offers(), "audio:en* audio-ac-3:de3 audio-ac-3:en3* "+
			"hi[audio avc1,mp4a.40.2] lo[audio avc1,mp4a.40.2] hi[audio-ac-3 avc1,ac-3] lo[audio-ac-3 avc1,ac-3]")
		m := r.multi()
		if len(m.IFrames) != 2 {
			t.Errorf("%d I-frame playlists", len(m.IFrames))
		}
		if more := m.Variants[2].Bandwidth - m.Variants[0].Bandwidth; more < 90_000 || more > 170_000 {
			t.Errorf("AC-3 costs %d bit/s more than AAC", more)
		}
		for i := 4; i < 16; i++ {
			r.put(fmt.Sprintf("hi/x%d.ts", i), read(t, hi, "x3.ts"))
			r.put("hi/index.m3u8", window("x", i+1))
			r.put(fmt.Sprintf("en3/x%d.ts", i), read(t, ac3, "x3.ts"))
			r.put("en3/index.m3u8", window("x", i+1))
			time.Sleep(2 * time.Second)
		}
		r.is("without AAC it offers", r.offers(), "audio-ac-3:en3* hi[audio-ac-3 avc1,ac-3]")
	})
}

// One codec is one group, by the name that it always had, whatever codec it is.
func TestOneAudioCodecIsOneGroup(t *testing.T) {
	tier.Long(t)
	pictures := clips(t, "-map", "0:v")
	f := func(codec, want string) {
		t.Helper()
		underClock(t, Options{}, func(r *rig) {
			r.publish(map[string]string{"hi": pictures, "en": clips(t, "-map", "1:a", "-c:a", codec)})
			r.is("it offers", r.offers(), "audio:en* hi[audio avc1,"+want+"]")
		})
	}
	f("aac", "mp4a.40.2")
	f("eac3", "ec-3")
}

// The encoder of the only sound dies: viewers go on with the pictures.
func TestPicturesGoOnWithoutTheirOnlySound(t *testing.T) {
	tier.Long(t)
	pictures, aac := clips(t, "-map", "0:v"), clips(t, "-map", "1:a", "-c:a", "aac")
	underClock(t, Options{}, func(r *rig) {
		r.publish(map[string]string{"hi": pictures, "en": aac})
		r.is("it offers", r.offers(), "audio:en* hi[audio avc1,mp4a.40.2]")
		for i := 4; i < 16; i++ {
			r.put(fmt.Sprintf("hi/x%d.ts", i), read(t, pictures, "x3.ts"))
			r.put("hi/index.m3u8", window("x", i+1))
			time.Sleep(2 * time.Second)
		}
		r.is("without sound it offers", r.offers(), "hi[avc1]")
	})
}

// Both codecs in one transport stream: players take the one that they play.
func TestAVariantIsListedForEachAudioCodecInIt(t *testing.T) {
	tier.Long(t)
	both := clips(t, "-map", "0:v", "-map", "1:a", "-map", "2:a", "-c:a:0", "ac3", "-c:a:1", "aac")
	underClock(t, Options{}, func(r *rig) {
		r.publish(map[string]string{"hi": both, "lo": both})
		r.is("it offers", r.offers(), "hi[avc1,mp4a.40.2] lo[avc1,mp4a.40.2] hi[avc1,ac-3] lo[avc1,ac-3]")
	})
	aac, ac3 := clips(t, "-map", "0:v", "-map", "1:a", "-c:a", "aac"), clips(t, "-map", "1:a", "-c:a", "ac3")
	underClock(t, Options{}, func(r *rig) {
		r.put("master.m3u8", "#EXTM3U\n#EXT-X-MEDIA:TYPE=AUDIO,GROUP-ID=\"g\",NAME=\"a\",URI=\"en/index.m3u8\"\n#EXT-X-STREAM-INF:BANDWIDTH=1,AUDIO=\"g\"\nhi/index.m3u8\n")
		r.publish(map[string]string{"hi": aac, "en": ac3})
		r.is("with AC-3 apart it offers", r.offers(), "audio:en* hi[avc1,mp4a.40.2] hi[audio avc1,ac-3]")
	})
}

// One language lies in the pictures' own files, another comes apart: viewers can choose between
// them, and hear the first unless the encoder says otherwise.
func TestSoundInThePicturesIsInItsGroup(t *testing.T) {
	tier.Long(t)
	both, apart, mute := clips(t, "-map", "0:v", "-map", "1:a", "-c:a", "aac", "-metadata:s:a", "language=fra"), clips(t, "-map", "2:a", "-c:a", "aac"), clips(t, "-map", "0:v")
	f := func(more string, dirs map[string]string, want string) {
		t.Helper()
		underClock(t, Options{}, func(r *rig) {
			r.put("master.m3u8", "#EXTM3U\n#EXT-X-MEDIA:TYPE=AUDIO,GROUP-ID=\"g\",NAME=\"audio_0\",LANGUAGE=\"ger\""+more+",URI=\"de/index.m3u8\"\n#EXT-X-STREAM-INF:BANDWIDTH=1,AUDIO=\"g\"\nhi/index.m3u8\n")
			r.publish(dirs)
			r.is("it offers", r.offers(), want)
			if x := r.multi().Renditions[0]; x.URI == "" && (x.Name != "Français" || x.Language != "fr" || x.Channels != "1" || !x.Autoselect) {
				t.Errorf("%+v", x)
			}
		})
	}
	f("", map[string]string{"hi": both, "de": apart}, "audio:* audio:de hi[audio avc1,mp4a.40.2]")
	f(",DEFAULT=YES", map[string]string{"hi": both, "de": apart}, "audio: audio:de* hi[audio avc1,mp4a.40.2]")
	f("", map[string]string{"hi": both, "lo": mute, "de": apart}, "audio:de* hi[audio avc1,mp4a.40.2] lo[audio avc1,mp4a.40.2]")
}

// Chromium refuses fragmented MP4 of which it lacks any codec: it is told at once.
func TestAVariantOfFragmentedMP4IsListedOnce(t *testing.T) {
	dir := ffmpeg(t, append(append([]string{}, sources...), "-map", "0:v", "-map", "1:a", "-map", "2:a", "-c:a:0", "ac3", "-c:a:1", "aac",
		"-f", "hls", "-hls_time", "2", "-hls_list_size", "0", "-hls_segment_type", "fmp4", "-hls_segment_filename", "x%d.m4s", "index.m3u8")...)
	underClock(t, Options{}, func(r *rig) {
		r.put("hi/init.mp4", read(t, dir, "init.mp4"))
		r.put("hi/x0.m4s", read(t, dir, "x0.m4s"))
		r.put("hi/index.m3u8", list(0, "map=init.mp4", "x0.m4s"))
		time.Sleep(time.Second)
		r.is("it offers", r.offers(), "hi[avc1,ac-3,mp4a.40.2]")
	})
}

// Where nothing tells what the pictures are, players cannot choose by CODECS: they are offered the
// sound that all of them play.
func TestAVariantWithoutCodecsIsListedOnce(t *testing.T) {
	aac, ac3 := clips(t, "-map", "1:a", "-c:a", "aac"), clips(t, "-map", "1:a", "-c:a", "ac3")
	underClock(t, Options{}, func(r *rig) {
		r.put("master.m3u8", "#EXTM3U\n#EXT-X-MEDIA:TYPE=AUDIO,GROUP-ID=\"g\",NAME=\"a\",URI=\"en/index.m3u8\"\n#EXT-X-STREAM-INF:BANDWIDTH=1,AUDIO=\"g\"\nhi/index.m3u8\n")
		r.put("hi/x0.ts", "what is this")
		r.put("hi/index.m3u8", window("x", 1))
		r.publish(map[string]string{"en": aac, "en3": ac3})
		r.is("it offers", r.offers(), "audio:en* audio-ac-3:en3* hi[audio]")
	})
}

// Browsers play nothing that is called "avc1", and look into the media where CODECS is missing.
func TestCodecsAreWholeOrNotSaid(t *testing.T) {
	f := func(codecs []string, want string) {
		t.Helper()
		if got := pushed.CodecsAttribute(codecs); got != want {
			t.Errorf("%q: %q, want %q", codecs, got, want)
		}
	}
	f([]string{"avc1.64001f", "mp4a.40.2"}, "avc1.64001f,mp4a.40.2")
	f([]string{"avc1.64001f", "ec-3", "stpp.ttml.im1t"}, "avc1.64001f,ec-3,stpp.ttml.im1t")
	f([]string{"avc1", "mp4a.40.2"}, "")
	f([]string{"avc1.64001f", "mp4a"}, "")
	f([]string{"hvc1"}, "")
	f(nil, "")
}
