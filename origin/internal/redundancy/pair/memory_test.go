package pair_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/internal/transport/web"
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

const crowdSegment = 64 << 10

// A crowd pushes segments of 2 s to the channels of a pair.
type crowd struct {
	*world
	pushed map[string]int
}

// newCrowd starts the origins with memory for so many segments.
func newCrowd(w *world, a, b int64) *crowd {
	w.a.opts.Memory, w.b.opts.Memory = a*crowdSegment, b*crowdSegment
	w.a.start()
	w.b.start()
	time.Sleep(time.Second)
	return &crowd{w, map[string]int{}}
}

// play pushes n segments of each channel to origin A.
func (c *crowd) play(n int, channels ...string) {
	const list = "#EXTM3U\n#EXT-X-TARGETDURATION:2\n#EXT-X-MEDIA-SEQUENCE:%d\n#EXTINF:2,\nx%[1]d.ts\n"
	put := func(path string, body []byte) {
		req := &web.Request{Method: "PUT", Path: "/ingest/" + path, Body: bytes.NewReader(body)}
		_, _ = tee(c.a).Serve(c.ctx, req) // it never fails
	}
	for range n {
		for _, name := range channels {
			i := c.pushed[name]
			c.pushed[name]++
			put(fmt.Sprintf("%s/x%d.ts", name, i), bytes.Repeat([]byte{0, byte(i)}, crowdSegment/2))
			put(name+"/index.m3u8", fmt.Appendf(nil, list, i))
		}
		time.Sleep(2 * time.Second)
	}
}

// responds checks the playlists of a channel at the origins that run.
func (c *crowd) responds(channel string, status int, word string) {
	c.Helper()
	for _, n := range []*node{c.a, c.b} {
		if n.process() == nil {
			continue
		}
		for _, file := range []string{"/index.m3u8", "/main/index.m3u8"} {
			resp, err := n.serve(c.ctx, &web.Request{Method: "GET", Path: "/live/" + channel + file}, (*process).Viewers)
			if err != nil {
				c.Fatal(err)
			}
			text, _ := web.ReadAll(c.ctx, resp.Body, 1<<20) // it is a copy in memory
			if resp.Status != status || !bytes.Contains(text, []byte(word)) || bytes.Contains(text, []byte("GAP")) {
				c.Fatalf("%s%s at %s: %d %s", channel, file, n.name, resp.Status, text)
			}
		}
	}
}

// Players give up at 404 and 410, so the origin that has room gives the other one's reason too.
func TestBothOriginsSayWhyAChannelIsRefused(t *testing.T) {
	tier.Long(t)
	inWorld(t, origin.Channel{}, func(w *world) {
		disk := w.a.withDisk()
		c := newCrowd(w, 30, 1000)
		c.play(2, "old")
		c.play(10, "old", "young")
		c.responds("young", 200, "")
		disk.Full(0)
		c.play(20, "old", "young")
		for range 50 {
			c.play(1, "old", "young", "new")
			c.responds("old", 200, "")
			c.responds("young", 503, "store.memory")
			c.responds("new", 503, "store.memory")
		}
		c.responds("unknown", 404, "")
		disk.Full(-1)
		c.play(20, "old", "young", "new")
		w.a.kill()
		c.responds("young", 200, "")
		c.responds("new", 200, "")
	})
}

// A channel that has stopped does not keep another one from having its second copy.
func TestFollowerGetsRidOfAStoppedChannel(t *testing.T) {
	tier.Long(t)
	inWorld(t, origin.Channel{}, func(w *world) {
		c := newCrowd(w, 1000, 28)
		c.play(20, "stopped")
		c.play(5, "next")
		is(w, "refused at first", w.b.metric("weir_origin_channels_refused"), 1)
		for range 25 {
			c.play(1, "next")
			c.responds("next", 200, "")
		}
		is(w, "refused later", w.b.metric("weir_origin_channels_refused"), 0)
		c.responds("stopped", 410, "")
		w.a.kill()
		c.responds("next", 200, "")
	})
}

// A follower whose disk fails frees the windows of the channels that it refuses, and their viewers notice nothing.
func TestFollowerFreesTheWindowOfARefusedChannel(t *testing.T) {
	tier.Long(t)
	inWorld(t, origin.Channel{}, func(w *world) {
		disk := w.b.withDisk()
		c := newCrowd(w, 1000, 30)
		play := func(n int) {
			for range n {
				c.play(1, "old", "young")
				c.responds("old", 200, "")
				c.responds("young", 200, "")
			}
		}
		c.play(2, "old")
		c.play(10, "old", "young")
		disk.Full(0)
		play(30)
		is(w, "refused", w.b.metric("weir_origin_channels_refused"), 1)
		is(w, "what is left fits", w.b.metric("weir_origin_memory_needed_ratio") < 1, true)
		disk.Full(-1)
		play(20)
		w.a.kill()
		c.responds("young", 200, "")
	})
}
