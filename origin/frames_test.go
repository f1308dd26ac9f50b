package origin

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"weir/internal/format/mpegts"
	"weir/origin/internal/output/frames"
)

// tracksApart returns a directory with so many seconds of the tracks v and a, for pushTrack.
func tracksApart(t *testing.T, seconds int) string {
	t.Helper()
	return ffmpeg(t, append(lavfi(seconds), "-s", "64x36", "-map", "0:v", "-map", "1:a",
		"-f", "hls", "-hls_time", "2", "-hls_list_size", "0", "-hls_segment_type", "fmp4", "-var_stream_map", "v:0,name:v a:0,name:a",
		"-hls_fmp4_init_filename", "%v.mp4", "-hls_segment_filename", "%v%d.m4s", "%v.m3u8")...)
}

// pushTrack pushes segment i of a track, and a playlist of all segments up to it.
func (r *rig) pushTrack(dir, track string, i int) {
	r.Helper()
	if i == 0 {
		r.put(track+".mp4", read(r, dir, track+".mp4"))
	}
	words := []string{"map=" + track + ".mp4"}
	for n := range i + 1 {
		words = append(words, fmt.Sprintf("%s%d.m4s", track, n))
	}
	r.put(words[i+1], read(r, dir, words[i+1]))
	r.put(track+".m3u8", list(0, words...))
}

// The audio of a young channel enters the DVR a moment before its video. Edges would cache a chunk of MPEG-TS that is
// made in between, so all of its viewers would have seconds of silence.
func TestCatchUpHasAudioWhileTheDVRBegins(t *testing.T) {
	dir := tracksApart(t, 24)
	const multivariant = "#EXTM3U\n" +
		"#EXT-X-MEDIA:TYPE=AUDIO,GROUP-ID=\"g\",NAME=\"a\",DEFAULT=YES,URI=\"a.m3u8\"\n" +
		"#EXT-X-STREAM-INF:BANDWIDTH=100000,AUDIO=\"g\"\nv.m3u8\n"
	o := Options{Defaults: Channel{Window: 6 * time.Second, Retention: 2 * time.Second, DVR: time.Hour}}
	onDisk(t, 1, o, func(m *machine) {
		time.Sleep(5 * time.Minute) // the channel begins within a block of the past
		m.put("master.m3u8", multivariant)
		var first frames.Position
		expectAudio := func(i int) {
			c, err := frames.Read(m.Context(), m.o.channel("c").pub.View, "v", first)
			if err != nil {
				m.Fatal(err)
			}
			isAudio := func(f mpegts.Frame) bool { return c.Streams[f.Stream].Coding.IsAudio() }
			if !slices.ContainsFunc(c.Frames, isAudio) {
				m.Errorf("after %d s the first chunk has no audio", i)
			}
		}
		for i := range 24 {
			m.pushTrack(dir, []string{"a", "v"}[i%2], i/2)
			time.Sleep(time.Second)
			if i == 5 {
				first.Time = frames.Ticks(m.media("v").Segments[0].ProgramDateTime)
			}
			if i >= 5 {
				expectAudio(i)
			}
		}
	})
}
