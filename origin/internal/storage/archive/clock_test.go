package archive_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"weir/bench"
	"weir/bench/tier"
	"weir/internal/storage/blob"
	"weir/internal/storage/disk/disktest"
	"weir/origin"
	"weir/playlist"
)

const month = 30 * 24 * time.Hour

// A saga is the lives of an origin, or of a pair, whose clock may be set in between. A fake clock never goes back, so
// each life has a world of its own, with the same disks and bucket.
type saga struct {
	t      *testing.T
	config origin.Channel
	disks  []*disktest.Fake
	kept   world
	now    time.Duration // the true time since it began
}

func newSaga(t *testing.T, config origin.Channel, origins int) *saga {
	s := &saga{t: t, config: config}
	s.kept.bucket, s.kept.began = blob.NewMemory(), time.Date(2027, 3, 1, 12, 0, 0, 0, time.UTC)
	s.kept.sums, s.kept.seen = map[string]uint32{}, map[string][]playlist.Segment{}
	for range origins {
		s.disks = append(s.disks, disktest.NewFake())
	}
	return s
}

// life starts the origins with a clock that is off by so much, and passes the first to f.
func (s *saga) life(off time.Duration, f func(w *world, n *node)) {
	s.t.Helper()
	inWorldAt(s.t, s.kept.began.Add(s.now+off), s.config, func(w *world) {
		w.bucket, w.began, w.sums, w.seen = s.kept.bucket, s.kept.began, s.kept.sums, s.kept.seen
		for _, d := range s.disks {
			w.machine().disk = d
		}
		if len(w.nodes) == 2 {
			w.link(w.nodes[0], w.nodes[1])
		} else {
			w.nodes[0].start()
		}
		f(w, w.nodes[0])
		s.now = time.Since(w.began) - off + 10*time.Second
	})
}

// records is a life in which an encoder pushes for so long.
func (s *saga) records(off, d time.Duration) {
	s.life(off, func(w *world, n *node) { w.run(d, n.encoder(bench.FeedOptions{})) })
}

// An origin starts once with a wrong clock. Viewers find all that it recorded before and after under the true dates.
func TestAWrongClockLosesAndHidesNothing(t *testing.T) {
	tier.Unraced(t)
	onDisk := origin.Channel{TargetDuration: 6 * time.Second, DVR: time.Hour}
	for _, off := range []time.Duration{month, 2 * time.Hour, -2 * time.Hour, -month, -25 * 12 * month} {
		for _, kind := range []string{"idle", "pushed", "archive", "pair"} {
			t.Run(fmt.Sprint(off, " ", kind), func(t *testing.T) {
				if off != month && off != -month {
					tier.Long(t)
				}
				s := newSaga(t, onDisk, 1)
				switch kind {
				case "archive":
					s = newSaga(t, byMinute, 1)
				case "pair":
					s = newSaga(t, onDisk, 2)
				}
				s.records(0, 3*minute)
				s.life(off, func(w *world, n *node) {
					if kind != "idle" {
						w.run(2*minute, n.encoder(bench.FeedOptions{}))
					}
					if kind == "archive" {
						time.Sleep(6 * minute) // for retention
					}
					time.Sleep(10 * time.Second)
					n.is("/live/c/index.m3u8", 200)
					n.logged("clock has jumped")
					if list := n.run.Load().ClockWarnings().Texts(); len(list) != 1 || !strings.Contains(list[0], "NTP") {
						t.Errorf("it warns: %q", list)
					}
				})
				s.life(0, func(w *world, n *node) {
					n.has(0, 2*minute+30*time.Second)
					time.Sleep(minute)
					from := time.Since(w.began)
					w.run(4*minute, n.encoder(bench.FeedOptions{}))
					for _, n := range w.nodes {
						n.has(0, 2*minute+30*time.Second)
						n.has(from+time.Second, from+3*minute)
						if m := n.play(w.span(12*time.Second, 0), "a"); len(m.Segments) < 68 {
							t.Errorf("a start-over has %d segments of 68", len(m.Segments))
						}
					}
					if kind == "archive" {
						w.origin().has(from+time.Second, from+2*minute)
					}
				})
			})
		}
	}
}

// What a fast clock has dated leaves the disk in its turn, and hides nothing when it is the oldest there.
func TestSegmentsOfTheFutureExpire(t *testing.T) {
	s := newSaga(t, origin.Channel{TargetDuration: 6 * time.Second, DVR: 4 * minute}, 1)
	s.records(month, minute)
	s.life(0, func(w *world, n *node) {
		future, e := "/live/c/a/"+w.seen["a"][0].URI, n.encoder(bench.FeedOptions{})
		from := time.Since(w.began)
		w.run(2*minute, e)
		n.is(future, 200)
		n.whole(w.span(from, 0), from, from+2*minute)
		w.run(6*minute, e)
		n.is(future, 404)
	})
}

// After a month without power, the DVR and the archive stay for as long as they are deep, and then go.
func TestAnOriginThatWasOffGetsItsRoomBack(t *testing.T) {
	s := newSaga(t, origin.Channel{TargetDuration: 6 * time.Second, DVR: 5 * minute, Archive: 10 * minute}, 1)
	s.records(0, 3*minute)
	s.life(month, func(w *world, n *node) { time.Sleep(minute) })
	s.life(month, func(w *world, n *node) {
		first := "/live/c/a/" + w.seen["a"][0].URI
		n.is(first, 200)
		time.Sleep(11 * minute)
		n.is(first, 200)
		time.Sleep(time.Hour)
		n.logged("channel deleted")
		if left, warnings := w.keys(""), n.run.Load().ClockWarnings(); len(left)+len(warnings) > 0 {
			t.Errorf("%q are left, and it warns: %q", left, warnings)
		}
	})
}

// An ended channel has no DVR, and a fast clock does not withdraw it.
func TestAFastClockKeepsAnEndedChannel(t *testing.T) {
	s := newSaga(t, origin.Channel{}, 1)
	s.life(0, func(w *world, n *node) {
		w.run(minute, n.encoder(bench.FeedOptions{}))
		if err := n.run.Load().End("c"); err != nil {
			t.Fatal(err)
		}
	})
	s.life(month, func(*world, *node) { time.Sleep(5 * minute) })
	s.life(0, func(_ *world, n *node) { n.is("/live/c/a/index.m3u8", 200, "#EXT-X-ENDLIST") })
}

// A channel is removed while the clock is fast. All its packs go, and the next channel of that name keeps its own.
func TestARemovalByAFastClockHidesNothingLater(t *testing.T) {
	s := newSaga(t, byMinute, 1)
	s.records(0, 2*minute)
	s.life(month, func(w *world, n *node) {
		w.run(3*minute, n.encoder(bench.FeedOptions{}))
		n.bucket.Outage(true) // S3 refuses such a clock
		n.remove()
	})
	s.life(0, func(w *world, n *node) {
		time.Sleep(3 * minute)
		if left := w.keys("archive/packs/"); len(left) > 0 {
			t.Errorf("%q are left", left)
		}
		from := time.Since(w.began)
		w.run(8*minute, n.encoder(bench.FeedOptions{}))
		w.origin().has(from+time.Second, from+6*minute)
	})
}

// A clock that is behind records under dates that the archive has already. That hides only those minutes.
func TestAClockThatIsBehindHidesOnlyItsOwnTime(t *testing.T) {
	s := newSaga(t, byMinute, 1)
	s.records(0, 9*minute)
	s.records(-8*minute, minute)
	s.life(0, func(w *world, _ *node) {
		time.Sleep(15 * minute)
		if m := w.origin().play(w.span(0, 9*minute), "a"); len(m.Segments) < 89 {
			t.Errorf("%d segments of 90 are listed", len(m.Segments))
		}
	})
}
