package bench

import (
	"context"
	"log/slog"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench/tier"
	"weir/internal/transport/spool"
	"weir/internal/transport/web"
	"weir/origin"
)

// lowWorld runs a channel "c" by chunks in an origin, and plays it with viewers of both kinds
// while f goes on.
func lowWorld(t *testing.T, o ChunkOptions, viewers int, f func(ctx context.Context, feed *ChunkFeed, stats *Stats)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(time.Date(2026, 11, 26, 10, 0, 0, 0, time.UTC)))
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		var log *slog.Logger
		if testing.Verbose() {
			log = slog.New(slog.NewTextHandler(os.Stderr, nil))
		}
		or, err := origin.New(origin.Options{OpenIngest: true, Defaults: origin.Channel{EndWithEncoder: true}, Slab: spool.NewSlab(spool.SlabOptions{Poison: true}), Log: log})
		if err != nil {
			t.Fatal(err)
		}
		go func() { _ = or.Run(ctx) }()
		var clock Clock
		var stats Stats
		o.Ingest, o.Channel, o.Clock = or.Ingest(), "c", &clock
		feed, err := NewChunkFeed(o)
		if err != nil {
			t.Fatal(err)
		}
		defer feed.Kill()
		if err := feed.Step(ctx, 6*time.Second); err != nil {
			t.Fatal(err)
		}
		for i := range viewers {
			v, err := NewViewer(ViewerOptions{Edges: []web.Handler{or.Viewers()}, Path: "/live/c/index.m3u8", Stats: &stats, Rung: i / 2,
				Low: Low{On: true, Hints: i%2 == 1, Clock: &clock}})
			if err != nil {
				t.Fatal(err)
			}
			go func() {
				if err := v.Play(ctx); err != nil {
					t.Errorf("viewer %d: %v", i, err)
				}
			}()
		}
		f(ctx, feed, &stats)
	})
}

// A low-latency audience plays for a minute without a stall and without a rule broken, and has
// each part the moment it is there.
func TestALowLatencyAudiencePlays(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	f := func(o ChunkOptions, parts int64) {
		t.Helper()
		lowWorld(t, o, 4, func(ctx context.Context, feed *ChunkFeed, stats *Stats) {
			if err := feed.Step(ctx, time.Minute); err != nil {
				t.Error(err)
			}
			r := stats.Report()
			t.Log(r)
			if r.Playing != 4 || r.Stalls > 0 || len(r.Failures) > 0 || len(r.Broken) > 0 {
				t.Error(r)
			}
			// Of video and audio, for each viewer, less those that it begins with and those on their way.
			if r.Parts < 4*2*(parts-2) || r.Part[2] > 0 {
				t.Errorf("%d parts, on their way for up to %v", r.Parts, r.Part[2])
			}
		})
	}
	f(ChunkOptions{}, 180)
	f(ChunkOptions{Part: time.Second}, 60)
	f(ChunkOptions{Part: 100 * time.Millisecond, Segment: 4 * time.Second}, 100)
	f(ChunkOptions{Part: 40 * time.Millisecond}, 100) // nine chunks make a part
	f(ChunkOptions{Drip: true}, 180)
}

// What an encoder does that is in trouble breaks no rule for anybody: it stands still in the
// middle of a part, it dies there and begins anew under its old names.
func TestALowLatencyAudienceOutlivesItsEncoder(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	f := func(trouble func(ctx context.Context, feed *ChunkFeed) error) {
		t.Helper()
		lowWorld(t, ChunkOptions{}, 4, func(ctx context.Context, feed *ChunkFeed, stats *Stats) {
			step := func(d time.Duration) {
				if err := feed.Step(ctx, d); err != nil {
					t.Error(err)
				}
			}
			step(20*time.Second + 500*time.Millisecond)
			if err := trouble(ctx, feed); err != nil {
				t.Error(err)
			}
			step(time.Minute)
			r := stats.Report()
			t.Log(r)
			if r.Playing != 4 || len(r.Broken) > 0 {
				t.Error(r)
			}
		})
	}
	f(func(ctx context.Context, feed *ChunkFeed) error { return feed.Freeze(ctx, 3*time.Second) })
	f(func(ctx context.Context, feed *ChunkFeed) error { return feed.Freeze(ctx, time.Minute) })
	f(func(ctx context.Context, _ *ChunkFeed) error { return pause(ctx, 3*time.Second) })
	f(func(_ context.Context, feed *ChunkFeed) error { return feed.Restart() })
	f(func(ctx context.Context, feed *ChunkFeed) error {
		err := feed.Restart()
		_ = pause(ctx, 10*time.Second)
		return err
	})
}

// A programme that its encoder ends is played to its last part.
func TestALowLatencyAudiencePlaysToTheEnd(t *testing.T) {
	lowWorld(t, ChunkOptions{}, 2, func(ctx context.Context, feed *ChunkFeed, stats *Stats) {
		_ = feed.Step(ctx, 20*time.Second+500*time.Millisecond)
		if err := feed.Stop(ctx); err != nil {
			t.Error(err)
		}
		_ = pause(ctx, 30*time.Second)
		r := stats.Report()
		t.Log(r)
		if r.Playing != 0 || r.Stalls > 0 || len(r.Broken) > 0 || len(r.Failures) > 0 {
			t.Error(r)
		}
	})
}
