package pair_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"weir/internal/web"
	"weir/origin"
)

// The follower needs more memory than the leader, so it refuses a channel that the leader has room for. Its viewers
// still receive that channel whole. Both origins give the reason for a channel that neither has room for.
func TestPairBeyondItsMemory(t *testing.T) {
	const segment, rounds = 64 << 10, 8
	inWorld(t, origin.Channel{}, func(w *world) {
		both := []*node{w.a, w.b}
		for _, n := range both {
			n.opts.Memory = 45 * segment
			n.start()
		}
		time.Sleep(time.Second)
		put := func(channel int, file string, body []byte) {
			req := &web.Request{Method: "PUT", Path: fmt.Sprintf("/ingest/c%d/%s", channel, file)}
			req.Body = bytes.NewReader(body)
			_, _ = tee(both...).Serve(w.ctx, req) // it never fails
		}
		const list = "#EXTM3U\n#EXT-X-TARGETDURATION:2\n#EXT-X-MEDIA-SEQUENCE:%d\n#EXTINF:2,\nx%[1]d.ts\n"
		for i := range rounds {
			for c := range min(3, 1+i/2) {
				put(c, fmt.Sprintf("x%d.ts", i), bytes.Repeat([]byte{0, byte(i)}, segment/2))
				put(c, "index.m3u8", fmt.Appendf(nil, list, i))
			}
			time.Sleep(2 * time.Second)
		}
		for _, n := range both {
			listed := func(channel string) string {
				req := &web.Request{Method: "GET", Path: "/live/" + channel + "/main/index.m3u8"}
				resp, err := n.serve(w.ctx, req, (*process).Viewers)
				if err != nil {
					w.Fatal(err)
				}
				text, _ := web.ReadAll(w.ctx, resp.Body, 1<<20) // it is a copy in memory
				return string(text)
			}
			is(w, "segments of c0 at "+n.name, strings.Count(listed("c0"), "#EXTINF"), rounds)
			is(w, "segments of c1 at "+n.name, strings.Count(listed("c1"), "#EXTINF"), rounds-2)
			has(w, "c2 at "+n.name, listed("c2"), "store.memory")
		}
		const refused = "weir_origin_channels_refused"
		is(w, "refusals at both origins", w.a.metric(refused)+w.b.metric(refused), 3)
	})
}
