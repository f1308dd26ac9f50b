package origin

import (
	"context"
	"fmt"
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench"
	"weir/bench/tier"
	"weir/internal/storage/disk/disktest"
	"weir/origin/internal/storage/recording"
)

// A disk that takes every sync and ends none holds up no channel, whatever others wait for, and
// takes the same goroutines for an hour as for a minute. When it goes on, all that was published
// is durable, by a few syncs a channel.
func TestHungSyncsDelayNoChannel(t *testing.T) {
	tier.Long(t)
	const channels = recording.SyncsAtOnce + 16
	onDisk(t, 39, Options{Defaults: Channel{Window: 12 * time.Second, DVR: 5 * time.Minute}}, func(m *machine) {
		var feeds []*bench.Feed
		for i := range channels {
			feed, err := bench.NewFeed(bench.FeedOptions{Ingest: m.o.Ingest(), Channel: fmt.Sprint("c", i), Units: 1})
			if err != nil {
				t.Fatal(err)
			}
			feeds = append(feeds, feed)
		}
		step := func(n int) {
			m.Helper()
			for range n {
				at := time.Now()
				for i, feed := range feeds {
					if err := feed.Step(m.Context()); err != nil {
						t.Fatalf("channel %d: %v", i, err)
					}
				}
				if d := time.Since(at); d > 0 {
					t.Fatalf("publishing waited %v for a disk that hangs", d)
				}
				time.Sleep(2 * time.Second)
				synctest.Wait()
			}
		}
		step(3)
		m.disk.Stall(disktest.Sync)
		step(5)
		before := runtime.NumGoroutine()
		if n := m.disk.Blocked(disktest.Sync); n == 0 || n > recording.SyncsAtOnce {
			t.Errorf("%d syncs at once", n)
		}
		step(10)
		if n := runtime.NumGoroutine(); n > before {
			t.Errorf("%d goroutines, and %d were enough", n, before)
		}
		syncs := m.disk.Calls(disktest.Sync)
		m.disk.Resume()
		time.Sleep(2 * time.Second)
		if s := m.o.StoreStatus(); s.State != recording.StateOK || s.Queue != 0 {
			t.Errorf("after it went on: %+v", s)
		}
		if n := m.disk.Calls(disktest.Sync) - syncs; n > 3*channels {
			t.Errorf("%d syncs for %d channels", n, channels)
		}
	})
}

// Of 3,000 channels each has a turn every 12 s. That is no slow disk, which operators are told of.
func TestManyChannelsDoNotCountAsASlowDisk(t *testing.T) {
	onDisk(t, 40, Options{Defaults: Channel{Window: 12 * time.Second, DVR: 5 * time.Minute}}, func(m *machine) {
		e := m.encoder(bench.EncoderOptions{Continuous: true, Rungs: 1})
		m.run(e, 3)
		ctx, stop := context.WithCancel(m.Context())
		var others sync.WaitGroup
		defer others.Wait()
		defer stop()
		for range 3000 {
			others.Go(func() {
				for ctx.Err() == nil {
					x := m.o.turns.Ask()
					<-x.Begins
					m.o.turns.End(x)
				}
			})
		}
		longest := time.Duration(0)
		for range 10 {
			m.run(e, 1)
			s := m.o.StoreStatus()
			longest = max(longest, s.Behind)
			if s.State != recording.StateOK {
				m.Fatalf("%v behind: %v", s.Behind, s.State)
			}
		}
		if longest < recording.SlowAfter {
			m.Errorf("it was behind by %v only", longest)
		}
		m.disk.Stall(disktest.Sync)
		m.run(e, 14)
		if s := m.o.StoreStatus(); s.State != recording.StateSlow {
			m.Errorf("a disk that hangs is %v, %v behind", s.State, s.Behind)
		}
		m.disk.Resume()
	})
}
