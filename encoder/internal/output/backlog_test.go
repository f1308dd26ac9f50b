package output

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/transport/web"
)

// While an origin is away, many channels together take no more memory than they were given.
func TestChannelsShareTheBacklog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := start(t, &ingest{response: func(context.Context, string) error { return errors.New("connection refused") }})
		shared := c.opts.Backlog
		shared.Bytes = 400 << 20
		shared.outputs.Add(99)
		c.play(c.Begin(header, three, time.Now(), true), 0, 20*time.Second, 100_000) // 1.2 MB a segment
		if size, _, _ := c.waiting(0); size > 6<<20 || size < 3<<20 {
			t.Errorf("%d bytes wait, want about a hundredth of %d", size, shared.Bytes)
		}
		if lost := shared.Lost(); lost < 15 {
			t.Errorf("%d of 30 segments count as lost, want at least half", lost)
		}
	})
}

// A channel with a high bit rate loses nothing while its origin restarts, as long as its share has room.
func TestAChannelMayUseItsWholeShare(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		back := time.Now().Add(11 * time.Second)
		g := &ingest{response: func(context.Context, string) error {
			if time.Now().Before(back) {
				return errors.New("connection refused")
			}
			return nil
		}}
		c := start(t, g)
		c.opts.Backlog.Bytes = 64 << 20
		c.play(c.Begin(header, three, time.Now(), true), 0, 14*time.Second, 400_000) // 19 Mbit/s
		synctest.Wait()
		if got := len(g.files(".m4s")); got != 3*7 || c.opts.Backlog.Lost() != 0 {
			t.Errorf("the origin took %d of 21 segments; %d count as lost", got, c.opts.Backlog.Lost())
		}
	})
}

// A channel that an origin had no room for returns at its live edge.
func TestSegmentsOfARefusedChannelDoNotWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var room atomic.Bool
		g := &ingest{response: func(_ context.Context, file string) error {
			if room.Load() || !strings.HasSuffix(file, ".m4s") {
				return nil
			}
			return &web.Error{Status: 503, Reason: channelRefused, Err: errors.New("raise store.memory")}
		}}
		c := start(t, g)
		s := c.Begin(header, three, time.Now(), true)
		c.play(s, 0, 20*time.Second, 100)
		synctest.Wait()
		room.Store(true)
		c.play(s, 20*time.Second, 24*time.Second, 100)
		synctest.Wait()
		if got := g.files(".m4s"); len(got) != 6 || c.opts.Backlog.Lost() != 0 {
			t.Errorf("the origin took %v, want two segments of each rendition; %d count as lost", got, c.opts.Backlog.Lost())
		}
	})
}
