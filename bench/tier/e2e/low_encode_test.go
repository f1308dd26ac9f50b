package e2e

import (
	"testing"

	"weir/bench/tier"
)

// encodeLow runs FFmpeg as the live encoder of low latency: three renditions at 30 frames/s and
// the audio apart, two seconds a segment, each segment one PUT that lasts as long as it does, a
// chunk every fragment seconds. The video is small unless the test is timed.
func (h *house) encodeLow(t *testing.T, channel, fragment string) *process {
	t.Helper()
	sizes := []string{"256x144", "192:108", "128:72"}
	if tier.Timed() {
		sizes = []string{"640x360", "426:240", "256:144"}
	}
	return start(t, "ffmpeg pushing "+channel, "ffmpeg", "-nostdin", "-hide_banner", "-nostats", "-loglevel", "level+warning",
		"-re", "-f", "lavfi", "-i", "testsrc2=size="+sizes[0]+":rate=30", "-f", "lavfi", "-i", "sine=frequency=440:beep_factor=4:sample_rate=48000",
		"-filter_complex", "[0:v]split=3[v0][b][c];[b]scale="+sizes[1]+"[v1];[c]scale="+sizes[2]+"[v2]",
		"-map", "[v0]", "-map", "[v1]", "-map", "[v2]", "-map", "1:a",
		"-c:v", "libx264", "-preset", "ultrafast", "-tune", "zerolatency", "-pix_fmt", "yuv420p", "-g", "60", "-keyint_min", "60", "-sc_threshold", "0",
		"-b:v:0", "600k", "-maxrate:v:0", "600k", "-bufsize:v:0", "600k",
		"-b:v:1", "300k", "-maxrate:v:1", "300k", "-bufsize:v:1", "300k",
		"-b:v:2", "150k", "-maxrate:v:2", "150k", "-bufsize:v:2", "150k",
		"-c:a", "aac", "-aac_coder", "fast", "-b:a", "64k", "-ac", "2",
		"-f", "dash", "-streaming", "1", "-ldash", "1", "-seg_duration", "2", "-frag_type", "duration", "-frag_duration", fragment,
		"-adaptation_sets", "id=0,streams=v id=1,streams=a", "-use_template", "1", "-use_timeline", "0", "-hls_playlist", "1",
		"-ignore_io_errors", "1", "-window_size", "10", "-method", "PUT", h.ingest+"/ingest/k/"+publishKey+"/"+channel+"/x.mpd")
}
