package pair_test

import (
	"context"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"weir/bench"
	"weir/bench/tier"
	"weir/internal/transport/web"
	"weir/origin"
)

// subtitled pushes pictures and sound by parts to both origins, and subtitles by segments. Each cue is the channel as
// the encoder names it.
func (w *world) subtitled(channel, pictures string) {
	both := tee(w.a, w.b)
	announce := strings.NewReplacer("#EXT-X-STREAM-INF:", `#EXT-X-MEDIA:TYPE=SUBTITLES,GROUP-ID="s",NAME="en",URI="subs.m3u8"`+"\n"+`#EXT-X-STREAM-INF:SUBTITLES="s",`)
	put := func(ctx context.Context, file, text string) (*web.Response, error) {
		return both.Serve(ctx, &web.Request{Method: "PUT", Path: "/ingest/" + channel + "/" + file, Host: "ingest", Body: strings.NewReader(text)})
	}
	feed, err := bench.NewChunkFeed(bench.ChunkOptions{Channel: channel, Sources: []string{pictures, "sound"},
		Ingest: web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
			if !strings.HasSuffix(req.Path, "master.m3u8") {
				return both.Serve(ctx, req)
			}
			text, _ := io.ReadAll(req.Body)
			return put(ctx, "master.m3u8", announce.Replace(string(text)))
		})})
	is(w, "feed", err, nil)
	w.launch(&encoder{}, func(ctx context.Context) { _ = feed.Run(ctx) })
	w.launch(&encoder{}, func(ctx context.Context) {
		var entries []string
		for n := 0; ctx.Err() == nil; n++ {
			entries = append(entries, fmt.Sprintf("#EXT-X-PROGRAM-DATE-TIME:%s\n#EXTINF:2.0,\ns%d.vtt\n", time.Now().UTC().Format(time.RFC3339Nano), n))
			time.Sleep(2 * time.Second)
			first := max(0, n-4)
			_, _ = put(ctx, fmt.Sprintf("s%d.vtt", n), fmt.Sprintf("WEBVTT\nX-TIMESTAMP-MAP=MPEGTS:0,LOCAL:00:00:00.000\n\n00:%02d.000 --> 00:%02d.000\n%s\n", 2*n, 2*n+1, channel))
			_, _ = put(ctx, "subs.m3u8", fmt.Sprintf("#EXTM3U\n#EXT-X-VERSION:3\n#EXT-X-TARGETDURATION:2\n#EXT-X-MEDIA-SEQUENCE:%d\n%s", first, strings.Join(entries[first:], "")))
		}
	})
}

// The leader dies after a failover, before the subtitles have begun the new timeline. They keep their window, and the
// backup's older cues stay off the air.
func TestSubtitlesGoOnWhenTheLeaderDiesAfterAFailover(t *testing.T) {
	tier.Long(t)
	inPair(t, origin.Channel{}, func(w *world) {
		w.subtitled("c@a", "hi")
		time.Sleep(3500 * time.Millisecond)
		w.subtitled("c@b", "lo")
		time.Sleep(15 * time.Second)
		dies := w.leader()
		is(t, "switch", dies.process().Switch("c", "b"), nil)
		for dies.metric("weir_origin_failovers_total") == 0 {
			time.Sleep(10 * time.Millisecond)
		}
		time.Sleep(600 * time.Millisecond)
		dies.kill()
		time.Sleep(5 * time.Second)
		cues := ""
		_, list := dies.other().get("/live/c/subs/index.m3u8")
		for _, line := range strings.Fields(list) {
			if strings.HasSuffix(line, ".vtt") {
				_, text := dies.other().get("/live/c/subs/" + line)
				cues += text
			}
		}
		is(t, "the backup's cues", strings.Count(cues, "c@b"), 3)
		has(t, "the cues", cues, "c@a")
	})
}
