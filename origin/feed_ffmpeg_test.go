package origin

import (
	"bytes"
	"context"
	"os/exec"
	"testing"

	"weir/bench/tier"
	"weir/origin/internal/input/grid"
)

// dash runs FFmpeg as it pushes low latency: two renditions of video and one of audio, a PUT for
// each segment that stays open while it is made.
func (s *station) dash(ctx context.Context, seconds string) {
	s.Helper()
	cmd := exec.CommandContext(ctx, "ffmpeg", "-nostdin", "-hide_banner", "-loglevel", "warning", "-re",
		"-f", "lavfi", "-i", "testsrc2=size=320x180:rate=30", "-f", "lavfi", "-i", "sine=frequency=440:sample_rate=48000", "-t", seconds,
		"-filter_complex", "[0:v]split=2[a][b];[b]scale=160:90[c]", "-map", "[a]", "-map", "[c]", "-map", "1:a",
		"-c:v", "libx264", "-preset", "ultrafast", "-tune", "zerolatency", "-pix_fmt", "yuv420p", "-g", "60", "-keyint_min", "60", "-sc_threshold", "0",
		"-c:a", "aac", "-b:a", "48k", "-ac", "2",
		"-f", "dash", "-streaming", "1", "-ldash", "1", "-seg_duration", "2", "-frag_type", "duration", "-frag_duration", "0.333",
		"-adaptation_sets", "id=0,streams=v id=1,streams=a", "-use_template", "1", "-use_timeline", "0", "-hls_playlist", "1",
		"-ignore_io_errors", "1", "-window_size", "10", "-method", "PUT", s.base+"/ingest/c/x.mpd")
	var out bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &out
	if err := cmd.Run(); err != nil && ctx.Err() == nil {
		s.Errorf("ffmpeg: %v\n%s", err, out.String())
	}
}

// Plain FFmpeg is published by parts, in all renditions, and what is published decodes.
func TestFFmpegIsPublishedByParts(t *testing.T) {
	tier.Long(t)
	s := newStation(t, Options{})
	s.dash(t.Context(), "11")
	s.settle()
	for _, name := range []string{"media_0", "media_1", "media_2"} {
		x := s.snap(name)
		t.Log(name, x.PartTarget, len(x.Window))
		parts := 0
		for _, seg := range x.Window {
			t.Log(seg.Number, seg.Duration, seg.Date.Format("05.000"), lasting(seg.Parts))
			for i, p := range seg.Parts {
				if p.Duration > x.PartTarget || p.Duration < x.PartTarget*grid.LeastPart/100 && i < len(seg.Parts)-1 {
					t.Errorf("%s: part %d of %d lasts %v of %v", name, i, seg.Number, p.Duration, x.PartTarget)
				}
				if p.Independent != (i == 0 || name == "media_2") { // LL-30: pictures at the front, sound anywhere
					t.Errorf("%s: part %d of %d is independent: %v", name, i, seg.Number, p.Independent)
				}
			}
			parts += len(seg.Parts)
		}
		if parts < 20 {
			t.Errorf("%s has %d parts", name, parts)
		}
		s.partsHold(name)
		s.decode(name)
	}
	if n := s.metric("weir_origin_discontinuities_total") + s.metric("weir_origin_gaps_total") + s.metric("weir_origin_parts_too_long_total"); n != 0 {
		t.Errorf("%v discontinuities, gaps and parts too long", n)
	}
}
