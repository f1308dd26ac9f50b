package origin

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench"
	"weir/internal/storage/disk/disktest"
	"weir/origin/internal/channel/packager"
)

// A reservation that is on its way to the disk may be what a successor finds, long after: what
// is used meanwhile by the one before it must be within both. An encoder that pushes faster
// than it plays, while Sync hangs and Write does not, uses all that it may.
func TestReservationBeingWrittenLimitsNumbers(t *testing.T) {
	for seed := range uint64(6) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			onDisk(t, seed, Options{Defaults: Channel{Window: 2 * time.Minute, DVR: time.Hour}}, func(m *machine) {
				e := m.encoder(bench.EncoderOptions{Continuous: true, Rungs: 1})
				m.run(e, 10)
				m.disk.Stall(disktest.Sync)
				m.run(e, 1)
				for range 100 {
					_ = e.Step(m.Context())
				}
				time.Sleep(20*time.Second + time.Duration(seed)*171*time.Millisecond)
				synctest.Wait()
				m.watch("180p")
				top := m.top["180p"]
				m.disk.Kill(m.rng)
				m.disk.Resume()
				m.halt()
				m.again()
				r := locked(m.o.channel("c"), func(pub *packager.Publication) packager.RenditionStatus {
					return pub.Renditions().Named("180p").Status()
				})
				if next := r.Next + r.SkippedNumbers; next <= top {
					t.Errorf("%d was used, and the next is %d", top, next)
				}
			})
		})
	}
}

// An origin is killed twelve times in a row, each time after it has reserved numbers for a segment and before that is on
// disk. Viewers keep their window: the numbers that gaps have to take add up, and do not double.
func TestSkippedNumbersAreReservedOnce(t *testing.T) {
	onDisk(t, 1, Options{Defaults: Channel{Window: time.Minute}}, func(m *machine) {
		m.run(m.encoder(bench.EncoderOptions{Continuous: true, Rungs: 1}), 5)
		for life := range 12 {
			m.kill()
			c := (*m.o.channels.Load())["c"]
			c.mu.Lock()
			r := c.pub.Renditions().Named("180p")
			lost := r.Status().NewWindow
			if c.pub.Writer(r).Copy(&packager.Copy{From: r, Segment: r.Status().Log[0], Timeline: r.Status().Timeline, Date: r.Status().Date}, time.Now()) {
				t.Error("a segment is published before its number is reserved")
			}
			c.mu.Unlock()
			time.Sleep(100 * time.Millisecond)
			if lost {
				t.Fatalf("a new window after %d kills", life+1)
			}
		}
	})
}
