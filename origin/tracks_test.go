package origin

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/internal/format/cmaf"
	"weir/origin/internal/input/pushed"
	"weir/playlist"
)

// encoded has FFmpeg make segments with these options and pushes them as one run of an encoder. It
// returns what is published.
func (r *rig) encoded(ext string, args ...string) (*playlist.Media, *playlist.Multivariant) {
	r.Helper()
	dir := ffmpeg(r, append(args, "-f", "hls", "-hls_time", "2", "-hls_list_size", "0", "-hls_segment_filename", "x%d"+ext, "index.m3u8")...)
	text := read(r, dir, "index.m3u8")
	for line := range strings.Lines(text) {
		if name := strings.TrimSpace(line); strings.HasSuffix(name, ext) {
			r.put(name, read(r, dir, name))
		}
	}
	r.put("index.m3u8", strings.Replace(text, "#EXT-X-ENDLIST\n", "", 1))
	time.Sleep(3 * time.Second)
	m, err := playlist.ParseMultivariant([]byte(r.get("/live/c/index.m3u8").body))
	if err != nil {
		r.Fatal(err)
	}
	return r.media("main"), m
}

func pictures(encode ...string) []string {
	return append([]string{"-f", "lavfi", "-i", "testsrc2=s=320x180:r=25", "-t", "10", "-pix_fmt", "yuv420p"}, encode...)
}

// shows is how many pictures FFmpeg decodes of a segment alone. It complains of those that refer
// to pictures before it, which are none of the segment's faults.
func shows(t testing.TB, segment string) (frames int) {
	t.Helper()
	cmd := exec.Command("ffmpeg", "-v", "quiet", "-i", "pipe:0", "-map", "0:v", "-f", "null", "-", "-progress", "pipe:1")
	cmd.Stdin = strings.NewReader(segment)
	out, _ := cmd.Output()
	for line := range strings.Lines(string(out)) {
		_, _ = fmt.Sscanf(line, "frame=%d", &frames)
	}
	return frames
}

// With open groups of pictures, or intra refresh, FFmpeg writes parameter sets into the first
// segment alone. Nothing changes in the stream, and what is known of it stays.
func TestParameterSetsInTheFirstSegmentAlone(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	f := func(codec string, least int, args ...string) {
		t.Helper()
		underClock(t, Options{}, func(r *rig) {
			media, multi := r.encoded(".ts", pictures(args...)...)
			if len(media.Segments) < 4 || discontinuities(media) != 0 {
				t.Errorf("%v: %s", args, r.get("/live/c/main/index.m3u8").body)
			}
			v := multi.Variants[0]
			if !strings.HasPrefix(v.Codecs, codec) || v.Width != 320 {
				t.Errorf("%v: codecs %q, width %d", args, v.Codecs, v.Width)
			}
			if media.IndependentSegments {
				t.Errorf("%v: the playlist says that each segment decodes without the one before", args)
			}
			for _, seg := range media.Segments[1:] { // whoever begins here sees pictures
				if n := shows(t, r.get("/live/c/main/"+seg.URI).body); n < least {
					t.Errorf("%v: %s alone has %d pictures, want %d", args, seg.URI, n, least)
				}
			}
		})
	}
	f("avc1.64", 40, "-c:v", "libx264", "-preset", "veryfast", "-x264-params", "open-gop=1:bframes=3:keyint=50:min-keyint=50:scenecut=0")
	f("avc1.64", 1, "-c:v", "libx264", "-preset", "veryfast", "-x264-params", "intra-refresh=1:keyint=50")
	f("hvc1.1", 40, "-c:v", "libx265", "-preset", "ultrafast", "-x265-params", "log-level=error:open-gop=1:bframes=3:keyint=50:min-keyint=50:scenecut=0")
}

// Two languages in one segment, in stereo and mono: one run of one encoder.
func TestTwoTracksOfOneKind(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	sound := []string{"-f", "lavfi", "-i", "testsrc2=s=320x180:r=25", "-f", "lavfi", "-i", "sine=r=48000", "-f", "lavfi", "-i", "sine=f=880:r=48000",
		"-t", "10", "-map", "0:v", "-map", "1:a", "-map", "2:a", "-c:v", "libx264", "-preset", "ultrafast", "-pix_fmt", "yuv420p", "-g", "50", "-c:a", "aac"}
	for _, more := range [][]string{
		{"-ac:a:0", "2", "-ac:a:1", "1"},
		{"-ac:a:0", "1", "-ac:a:1", "2", "-c:a:1", "mp2"},
	} {
		underClock(t, Options{}, func(r *rig) {
			media, multi := r.encoded(".ts", append(append([]string{}, sound...), more...)...)
			if first := multi.Variants[0].Codecs; !strings.HasSuffix(first, ",mp4a.40.2") {
				t.Errorf("%v: what every player plays comes first, and alone: %q", more, first)
			}
			if len(media.Segments) < 4 || discontinuities(media) != 0 {
				t.Errorf("%v: %s", more, r.get("/live/c/main/index.m3u8").body)
			}
		})
	}
}

// A decoder goes on where nothing that is known of its tracks changed.
func TestWhichTracksAreTheSame(t *testing.T) {
	video := func(codec string, guessed bool) cmaf.Track {
		return cmaf.Track{ID: 256, Kind: cmaf.Video, Codec: codec, Guessed: guessed}
	}
	audio := func(id uint32, codec string, channels int) cmaf.Track {
		return cmaf.Track{ID: id, Kind: cmaf.Audio, Codec: codec, Channels: channels, Guessed: channels == 0}
	}
	f := func(want bool, a, b []cmaf.Track) {
		t.Helper()
		for _, strict := range []bool{false, true} {
			if got := pushed.SameTracks(a, b, strict); got != want {
				t.Errorf("%v and %v, strict %v: %v", a, b, strict, got)
			}
		}
	}
	list := func(tracks ...cmaf.Track) []cmaf.Track { return tracks }
	full, half := video("avc1.64001f", false), video("avc1.42c01e", false)
	f(true, list(full), list(full))
	f(false, list(full), list(half))
	f(true, list(full), list(video("avc1", true)))
	f(false, list(full), list(video("hvc1", true)))
	f(true, list(full, audio(257, "mp4a.40.2", 2), audio(258, "mp4a.40.2", 1)), list(full, audio(257, "mp4a.40.2", 2), audio(258, "mp4a.40.2", 1)))
	f(false, list(full, audio(257, "mp4a.40.2", 2), audio(258, "mp4a.40.2", 1)), list(full, audio(257, "mp4a.40.2", 1), audio(258, "mp4a.40.2", 1)))
	f(true, list(audio(257, "mp4a.40.33", 2)), list(audio(257, "mp4a.40.34", 0)))
	f(false, list(audio(257, "mp4a.40.2", 2)), list(audio(257, "mp4a.40.34", 0)))
}

// Sound without a container says what it is as well: a variant without CODECS is one that players
// try and fail at.
func TestPackedAudioHasCodecs(t *testing.T) {
	tier.Long(t)
	f := func(ext, muxer, codec, want string) {
		t.Helper()
		dir := ffmpeg(t, "-f", "lavfi", "-i", "sine=r=48000", "-t", "8", "-map", "0:a", "-c:a", codec, "-f", "segment", "-segment_time", "2", "-segment_format", muxer, "x%d"+ext)
		underClock(t, Options{}, func(r *rig) {
			for i := range 4 {
				r.put(fmt.Sprint("x", i, ext), read(t, dir, fmt.Sprint("x", i, ext)))
			}
			r.put("index.m3u8", list(0, "x0"+ext, "x1"+ext, "x2"+ext, "x3"+ext))
			time.Sleep(3 * time.Second)
			m, err := playlist.ParseMultivariant([]byte(r.get("/live/c/index.m3u8").body))
			if err != nil || m.Variants[0].Codecs != want {
				t.Errorf("%s: %+v, %v", ext, m, err)
			}
			if media := r.media("main"); len(media.Segments) != 4 || discontinuities(media) != 0 || !strings.HasSuffix(media.Segments[0].URI, ext) {
				t.Error(r.get("/live/c/main/index.m3u8").body)
			}
		})
	}
	f(".aac", "adts", "aac", "mp4a.40.2")
	f(".mp3", "mp3", "libmp3lame", "mp4a.40.34")
	f(".ac3", "ac3", "ac3", "ac-3")
	f(".ec3", "eac3", "eac3", "ec-3")
}
