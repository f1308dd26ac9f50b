package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"weir/bench/tier"
)

// push runs FFmpeg as a live encoder of a small video and a tone. args say what of it is pushed.
func (h *house) push(t *testing.T, to string, args ...string) *process {
	t.Helper()
	all := []string{"-nostdin", "-hide_banner", "-nostats", "-loglevel", "error", "-re", "-f", "lavfi", "-i", "testsrc2=size=320x180:rate=25",
		"-f", "lavfi", "-i", "sine=frequency=440:sample_rate=48000", "-c:v", "libx264", "-preset", "ultrafast", "-pix_fmt", "yuv420p", "-g", "50", "-b:v", "200k", "-c:a", "aac"}
	all = append(append(all, args...), "-f", "hls", "-hls_time", "2", "-method", "PUT", "-headers", "Authorization: Bearer "+publishKey+"\r\n", h.ingest+"/ingest/"+to+"/index.m3u8")
	return start(t, "ffmpeg pushing "+to, "ffmpeg", all...)
}

// Audio comes in AC-3 and in AAC, apart and in the video's own files. Chromium has no AC-3: it
// plays the other.
func TestChromiumPlaysTheAudioCodecThatItHas(t *testing.T) {
	story(t, tier.Players, tier.App)
	tier.Need(t, "ffmpeg")
	h := build(t, 1)
	h.push(t, "apart/%v", "-map", "0:v", "-map", "1:a", "-map", "1:a", "-c:a:0", "ac3", "-master_pl_name", "master.m3u8",
		"-var_stream_map", "v:0,agroup:a,name:hi a:0,agroup:a,name:surround,default:yes a:1,agroup:a,name:stereo")
	h.push(t, "inside", "-map", "0:v", "-map", "1:a", "-map", "1:a", "-c:a:0", "ac3")
	for _, channel := range []string{"apart", "inside"} {
		h.eventually(20*time.Second, channel, func() error {
			text, err := h.get(h.url(0, channel))
			if err == nil && (!strings.Contains(text, `,ac-3"`) || !strings.Contains(text, `,mp4a.40.2"`)) {
				err = fmt.Errorf("not both codecs:\n%s", text)
			}
			return err
		})
	}
	b := open(t, "about:blank")
	for _, channel := range []string{"apart", "inside"} {
		h.awaitListed(channel, 3) // Chromium's own player wants so many
		page := servePage(t, h.edges, "/t/"+h.token+"/live/"+channel+"/index.m3u8")
		for _, engine := range engines {
			b.navigate(page + "/?engine=" + engine)
			b.firstFrame(40 * time.Second)
			b.advance(time.Second, 40*time.Second) // it may begin anywhere
			p := b.advance(3*time.Second, 40*time.Second)
			heard, err := chromedp.Run(b.ctx, chromedp.Evaluate[int](`document.getElementById('video').webkitAudioDecodedByteCount`))
			if err != nil || heard == 0 || p.Frames == 0 {
				t.Errorf("%s, %s: %d bytes of sound, %d frames, errors %q, %v", channel, engine, heard, p.Frames, p.Errors, err)
			}
		}
	}
}

// The better of two renditions dies while somebody watches it with hls.js: they go on with the other.
func TestViewersLeaveARenditionThatDied(t *testing.T) {
	story(t, tier.Players, tier.App)
	tier.Need(t, "ffmpeg")
	h := build(t, 1)
	hi := h.push(t, "live/hi", "-b:v", "600k")
	h.push(t, "live/lo", "-s", "160x90", "-b:v", "100k")
	h.eventually(20*time.Second, "both renditions", func() error {
		text, err := h.get(h.url(0, "live"))
		if err == nil && strings.Count(text, "/index.m3u8") != 2 {
			err = fmt.Errorf("there is\n%s", text)
		}
		return err
	})
	b := open(t, servePage(t, h.edges, "/t/"+h.token+"/live/live/index.m3u8")+"/?engine=hls")
	height := func() int {
		n, err := chromedp.Run(b.ctx, chromedp.Evaluate[int](`document.getElementById('video').videoHeight`))
		if err != nil {
			t.Fatal(err)
		}
		return n
	}
	h.eventually(40*time.Second, "the better picture", func() error {
		if n := height(); n != 180 {
			return fmt.Errorf("%d lines", n)
		}
		return nil
	})
	hi.kill()
	h.eventually(40*time.Second, "new viewers are offered the other alone", func() error {
		text, err := h.get(h.url(0, "live"))
		if err == nil && strings.Contains(text, "hi/") {
			err = fmt.Errorf("there is\n%s", text)
		}
		return err
	})
	h.eventually(40*time.Second, "the other picture", func() error {
		if n := height(); n != 90 {
			return fmt.Errorf("%d lines, errors %q", n, b.playback().Errors)
		}
		return nil
	})
	if p := b.advance(4*time.Second, 40*time.Second); height() != 90 {
		t.Errorf("%d lines, errors %q", height(), p.Errors)
	}
}
