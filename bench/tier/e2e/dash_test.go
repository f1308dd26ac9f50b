package e2e

import (
	"fmt"
	"net/url"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weir/bench"
	"weir/bench/tier"
	"weir/internal/transport/upstream"
)

// FFmpeg decodes every frame of a video by its MPD, and the segments that the MPD of a channel lists.
func TestFFmpegReadsDASH(t *testing.T) {
	story(t, tier.Players)
	h := keyedHouse(t, "none", pattern("news", "low_latency: false"))
	h.addTone("tone", 5)
	h.awaitListed("news", 3)
	for path, seconds := range map[string]int{"/vod/tone/": 5, "/live/news/": 4} {
		options := fmt.Sprintf("-xerror -threads 1 -i %s -map 0:v:0 -map 0:a:0 -frames:v %d -fps_mode passthrough -f framecrc -", h.link(path+"index.mpd"), seconds*smokeRate)
		decodedAll(t, launch(t, "ffmpeg playing "+path, smokeFFmpeg(options)), seconds*smokeRate)
	}
}

// dash.js and Shaka play an encoder's muxed segments across one that is lost, and stop where the channel ends. They then play
// its start-over and its catch-up.
func TestDASHPlayersCrossAGapAndReachTheEnd(t *testing.T) {
	story(t, tier.Players)
	h := keyedHouse(t, "none")
	base, _ := url.Parse(h.ingest)
	client, err := upstream.New(upstream.Options{Base: base, HeadTimeout: patience(time.Second)})
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	began, j := time.Now(), openJury(t)
	feed, err := bench.NewFeed(bench.FeedOptions{Ingest: client, Channel: "news", Key: publishKey, Date: began.Add(-10 * time.Second)})
	if err != nil {
		t.Fatal(err)
	}
	var live []juror
	seatings := []seating{dashjsOnDASH, shakaOnDASH}
	for n := range 12 { // five segments at once, and the others at their pace
		time.Sleep(time.Until(began.Add(time.Duration(n-4) * 2 * time.Second)))
		if n == 7 {
			feed.Cut(5)
		} else if err := feed.Step(t.Context()); err != nil {
			t.Fatal(err)
		}
		if n == 5 {
			h.awaitListed("news", 5)
			live = j.playAll(h.link("/live/news/"), seatings)
		}
	}
	for _, p := range live {
		p.reaches(began.Add(7 * time.Second))
	}
	h.operate("channel", "end", "news")
	finish := func(all []juror, last int64, frames int) {
		for _, p := range all {
			p.until("the end", func(f finding) bool { return f.Ended && f.Time > float64(last) && f.Frames >= frames })
			p.leave()
		}
	}
	fast := func(path string) []juror {
		all := j.playAll(h.link(path), seatings)
		for _, p := range all {
			ask[int](p, "video.defaultPlaybackRate = video.playbackRate = 4")
		}
		return all
	}
	finish(live[:1], began.Unix()+13, 250)
	// When an MPD becomes static, Shaka adds the start of its seek range to the duration, and so waits at the last frame.
	live[1].until("the last frames", func(f finding) bool { return f.Time > float64(began.Unix()+13) && f.Frames >= 250 })
	live[1].leave()
	finish(fast("/live/news/"), began.Unix()+13, 250)
	finish(fast(fmt.Sprintf("/live/news/@%d/", began.Unix()+2)), 11, 200)
	finish(fast(fmt.Sprintf("/live/news/@%d-%d/", began.Unix()+2, began.Unix()+13)), 9, 250)
}

// dash.js and Shaka play a folder whose segments are byte ranges of one file, and have B-frames.
func TestDASHPlayersPlayByteRanges(t *testing.T) {
	story(t, tier.Players)
	h, dir := keyedHouse(t, "none"), t.TempDir()
	options := strings.Replace(smokeSource("-t 3", "160x90"), "ultrafast -tune zerolatency", "superfast", 1) + "-f hls -hls_time 1 -hls_playlist_type vod -hls_segment_type fmp4 -hls_flags single_file"
	plays(t, launch(t, "ffmpeg making a folder", smokeFFmpeg(options, filepath.Join(dir, "index.m3u8"))), smokeBound, true)
	h.operate("vod", "add", dir, "ranges")
	for _, p := range openJury(t).playAll(h.link("/vod/ranges/"), []seating{dashjsOnDASH, shakaOnDASH}) {
		p.seesAll(3 * smokeRate)
	}
}
