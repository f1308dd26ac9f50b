package trial

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"weir/bench"
	"weir/bench/fixture/testport"
	"weir/bench/tier"
)

// newPair returns two nodes that are each other's peer.
func newPair(t *testing.T, configA, configB string) (a, b *node) {
	t.Helper()
	key := filepath.Join(t.TempDir(), "peer.key")
	if err := os.WriteFile(key, []byte(peerKey), 0o600); err != nil {
		t.Fatal(err)
	}
	port := testport.Loopback(t, 2)
	one, other := port(), port()
	const peer = "peer: {listen: %s, origins: [%s], key_file: %s}\n"
	return newOperable(t, configA+fmt.Sprintf(peer, one, other, key)), newOperable(t, configB+fmt.Sprintf(peer, other, one, key))
}

// text returns the body at a URL, whatever the status.
func (n *node) text(url string) string {
	n.Helper()
	_, _, body, err := n.get(url)
	if err != nil {
		n.Fatal(err)
	}
	return string(body)
}

const shortChannels = "channels: {defaults: {target_duration: 1s, window: %s, retention: 9s, dvr: 10m}}\n"

// An origin with an empty disk joins, and its peer dies as soon as it is ready. Viewers still get the DVR, the asset,
// the ended channel and the ad break.
func TestPairHasCopiedAllWhenItIsReady(t *testing.T) {
	tier.In(t, tier.Timing)
	story(t)
	config := fmt.Sprintf(shortChannels, "3s")
	a, b := newPair(t, config, config)
	a.start()
	a.ready()
	stored := a.fill()
	a.command("channel", "daterange", "mp4", "--id", "break-7", "--start", "+1s", "--planned-duration", "90s")
	shown := map[string]string{}
	for channel, tag := range map[string]string{"mp4": `ID="break-7"`, "ts": "#EXT-X-ENDLIST"} {
		path := "/live/" + channel + "/lo/index.m3u8"
		a.until(tag, func() bool { shown[path] = a.text(a.view + path); return strings.Contains(shown[path], tag) })
	}

	b.start()
	b.ready()
	a.end(syscall.SIGKILL)
	tier.AtMost(t, "start until ready, with the copy", b.slowestStart, readyBar)
	for path, want := range shown {
		if got := b.text(b.view + path); got != want {
			t.Errorf("%s is\n%s\nand was at the peer\n%s", path, got, want)
		}
	}
	for dir, want := range stored.Lists {
		if got, err := b.played(dir); !maps.Equal(got, want) {
			t.Errorf("%s has %d files for %d, or other bytes (%v)", dir, len(got), len(want), err)
		}
	}
}

// The origins have different windows, and their encoders different ladders. Each origin warns of both, and
// viewers of either get the same.
func TestPairNamesWhatDiffers(t *testing.T) {
	story(t)
	a, b := newPair(t, fmt.Sprintf(shortChannels, "3s"), fmt.Sprintf(shortChannels, "9s"))
	a.start()
	b.start()
	a.ready()
	b.ready()
	units := int(shortSegment / bench.Unit)
	feeds := []*bench.Feed{
		a.feed(bench.FeedOptions{Channel: "c@a", Units: units}),
		b.feed(bench.FeedOptions{Channel: "c@b", Units: units, Start: time.Hour, Rungs: []bench.Rung{{Path: "lo", Source: "lo"}}}),
	}
	pushUntil := func(what string, holds func() bool) {
		t.Helper()
		a.until(what, func() bool {
			for _, f := range feeds {
				if err := f.Step(t.Context()); err != nil {
					t.Fatal(err)
				}
			}
			time.Sleep(shortSegment)
			return holds()
		})
	}
	const path = "/live/c/lo/index.m3u8"
	pushUntil("one playlist at both", func() bool {
		text := a.text(a.view + path)
		return strings.Count(text, "#EXTINF") > 2 && text == b.text(b.view+path)
	})
	for _, n := range []*node{a, b} {
		pushUntil("the warning of the windows", func() bool { return strings.Contains(n.text(n.admin+"/-/ready"), "window is") })
		pushUntil("the warning of the ladders", func() bool {
			return strings.Contains(n.command("channel", "show", "c"), "Give all encoders the same renditions")
		})
	}
}

// The second origin's disk has less room than keep_free. The first one warns of it, and viewers of the second get the
// channel all the same.
func TestPairServesAllWithOneDiskFull(t *testing.T) {
	story(t)
	config := fmt.Sprintf(shortChannels, "3s")
	a, b := newPair(t, config, config+"store: {keep_free: 16TiB}\n")
	a.start()
	b.start()
	a.ready()
	b.ready()
	w := &witness{n: a, channel: "c", pushes: 20, sums: map[string]uint32{}}
	w.pushAndWatch(t.Context(), a.feed(bench.FeedOptions{Channel: "c", Units: int(shortSegment / bench.Unit), Rungs: []bench.Rung{{Path: "lo", Source: "lo"}}}))

	a.until("the warning", func() bool {
		return strings.Contains(a.text(a.admin+"/-/ready"), "other origin's disk is full")
	})
	want, _ := a.played("/live/c/lo/")
	var got map[string]uint32
	var err error
	if len(want) < 3 || !eventually(func() bool { got, err = b.played("/live/c/lo/"); return maps.Equal(got, want) }) {
		t.Errorf("the second origin has %d files for %d, or other bytes (%v)", len(got), len(want), err)
	}
}
