package overload

import (
	"context"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/transport/web"
)

const speed = 1_000_000

// A rig is a shedder with a learned uplink. What is written to it goes over that.
type rig struct {
	*Shedder
	use     Usage
	written atomic.Int64
}

func withRig(t *testing.T, test func(*testing.T, *rig)) {
	synctest.Test(t, func(t *testing.T) {
		r := &rig{use: Usage{Uplink: Uplink{Speed: speed, Learned: true}}}
		r.Shedder = New(func() Usage { return r.use }, func() float64 { return 0 }, slog.New(slog.DiscardHandler), nil)
		test(t, r)
	})
}

func (r *rig) Write(p []byte) (int, error) {
	r.written.Add(int64(len(p)))
	return len(p), nil
}

// run has the edge write and the interface carry shares of the speed. It returns the share that bodies have added.
func (r *rig) run(d time.Duration, written, carried float64) (added float64) {
	for range d / measureInterval {
		time.Sleep(measureInterval)
		synctest.Wait()
		more := r.written.Swap(0)
		r.use.Sent += more + int64(written*speed/4)
		r.use.Uplink.Sent += more + int64(carried*speed/4)
		r.use.Uplink.At = time.Now()
		r.Measure(time.Now())
		added += float64(more)
	}
	return added / speed / d.Seconds()
}

func (r *rig) download(t *testing.T, body web.Body) {
	var running sync.WaitGroup
	running.Go(func() {
		defer body.Close()
		_, _ = web.Copy(t.Context(), r, body, 0)
	})
	t.Cleanup(running.Wait)
}

func near(t *testing.T, what string, got, want float64) {
	t.Helper()
	if got < want-0.03 || got > want+0.03 {
		t.Errorf("%s: %.3f, want %.2f", what, got, want)
	}
}

func TestADetectedLimitCountsOnlyLastingDemandOnTheUplink(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		f := func(what string, written, carried, load float64, level int) {
			t.Helper()
			r.run(30*time.Second, written, carried)
			o := r.Overload()
			near(t, what, o.Load, load)
			if o.Level != level || o.Usage.MaxRate != max(speed, r.use.MaxRate) {
				t.Errorf("%s: %+v", what, o)
			}
		}
		f("running sessions go on", 3, 3, 1, 3)
		f("loopback", 3, 0, 0, 0)
		f("a backup", 0.2, 1, 0.25, 0)
		r.use.Uplink.Starting = 0.25
		f("bursts", 1, 1, 0.75, 1)
		r.use.Uplink.Starting, r.use.MaxRate = 0, 10*speed
		f("the config decides", 3, 3, 0.3, 0)
	})
}

func TestAnUplinkThatWasFullAdmitsViewersWhenItHasRoom(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		f := func(share float64, refuses bool) {
			t.Helper()
			r.run(20*time.Second, share, share)
			if r.Refuses(Joining) != refuses {
				t.Errorf("at %v: %+v", share, r.Overload())
			}
		}
		f(0.92, true)
		f(0.88, true)
		f(0.85, false)
	})
}

// Endless streams get their segments in one burst, and one of those comes a moment early.
func TestAnEarlySegmentRefusesNoViewer(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		r.use.MaxRate = speed
		for _, idle := range []time.Duration{7, 7, 7, 6, 8, 7} {
			r.run(idle*measureInterval, 0, 0)
			r.run(measureInterval, 8*0.65, 0)
			if r.Strained() {
				t.Fatalf("%+v", r.Overload())
			}
		}
	})
}

func TestPlayersStillReportOnAFullUplink(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		r.run(10*time.Second, 1, 1)
		if r.RefusesReports() {
			t.Error("reports are refused for the uplink")
		}
		r.use.Processor, r.use.MaxProcessor = 1, 1
		r.run(10*time.Second, 1, 1)
		if !r.RefusesReports() {
			t.Error("reports are taken with a full processor")
		}
	})
}

// A household with a slow line must not close an idle edge to all others.
func TestALearnedLimitAdmitsAFewProbes(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		r.run(8*time.Second, 1, 1)
		admitted := 0
		for range 100 {
			r.run(time.Second, 1, 1)
			refuses := r.WouldRefuse(Joining)
			if r.Admit(Joining) == refuses {
				t.Fatal("WouldRefuse and Admit differ")
			}
			if !refuses {
				admitted++
			}
		}
		if admitted != 3 {
			t.Errorf("%d were admitted", admitted)
		}
	})
}

func TestWouldRefuseKnowsTheSlowStart(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		r.slowStart.step(1, true)
		if r.WouldRefuse(Joining) || !r.Admit(Joining) || !r.WouldRefuse(Rewinding) || r.WouldRefuse(Live) {
			t.Error("there is not exactly one place")
		}
	})
}

type drained struct{ web.Body }

func (d drained) Drain(ctx context.Context, w io.Writer) (int64, error) {
	return web.Copy(ctx, w, d.Body, 0)
}

func TestEPGsTakeOnlyWhatViewersLeave(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		r.run(10*time.Second, 0.5, 0.5)
		guide := web.Bytes(make([]byte, 2*speed))
		for range 10 {
			r.download(t, r.Slow(guide, Extra))
			r.download(t, r.Slow(drained{guide}, Extra))
		}
		near(t, "EPGs", r.run(10*time.Second, 0.5, 0.5), 0.35)
		near(t, "load", r.Overload().Load, 0.5)
		if r.Admit(Extras) || !r.Admit(Rewinding) {
			t.Errorf("%v are refused", r.refused())
		}
		for range 50 {
			r.download(t, r.Slow(guide, List))
		}
		r.run(10*time.Second, 0.9, 0.9)
		near(t, "at a full edge", r.run(10*time.Second, 0.9, 0.9), 0.07)
		if short, _ := r.Slow(web.String("the match"), List).View(0); len(short) == 0 {
			t.Error("a short list waits for long ones")
		}
	})
}

func TestVideosKeepTheirBitRateAndReadAheadOnlyWhatIsSpare(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		r.run(time.Second, 0, 0)
		film := web.Bytes(make([]byte, 30*speed))
		r.download(t, r.SlowVideo(film, speed/10, 1))
		r.download(t, r.SlowVideo(film, speed/10, 2))
		r.run(10*time.Second, 0, 0)
		if got := r.run(10*time.Second, 0, 0); got < 0.75 || got > 0.9 {
			t.Errorf("%v of a free link", got)
		}
		near(t, "load", r.Overload().Load, 0.21)
		r.download(t, r.SlowVideo(film, speed/10, 2)) // at the same address
		r.run(10*time.Second, 0.7, 0.7)
		near(t, "of a full link", r.run(10*time.Second, 0.7, 0.7), 0.33)
		for range 10 {
			if _, slowed := r.SlowVideo(web.Bytes(make([]byte, speed/5)), speed/10, 3).(*paced); slowed {
				t.Error("a player that loads in real time is slowed")
			}
			r.run(2*time.Second, 0.7, 0.7)
		}
	})
}

// Less quality rather than no picture: a viewer at the lowest rendition is not refused for those who keep the highest.
func TestWhileQualityIsLoweredNewViewersGetMoreOfTheUplink(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		f := func(lowered bool, load float64, refused bool) {
			t.Helper()
			r.use.Lowered = lowered
			r.run(30*time.Second, load, load)
			if r.Refuses(Joining) != refused {
				t.Errorf("lowered: %v, at %v: refused is %v", lowered, load, !refused)
			}
		}
		f(true, 0.95, false)
		f(true, 0.99, true)
		f(true, 0.95, true)
		f(true, 0.92, false)
		f(false, 0.92, true)
	})
}
