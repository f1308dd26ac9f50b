package overload

import (
	"slices"
	"testing"
	"time"
)

// Under a rising load those go who have the least to lose, and those who watch
// are the last; when it falls they come back in the opposite order, one kind at
// a time, each after a while of calm.
func TestPrioritiesGoInOrderAndComeBackInTurns(t *testing.T) {
	var o levelControl
	now, u := time.Unix(1000, 0), Usage{MaxRate: 1000}
	var gone []string
	at := map[string]int{}
	step := func(perSecond int64) load {
		now = now.Add(measureInterval)
		u.Sent += perSecond / int64(time.Second/measureInterval)
		l, _ := o.step(now, u)
		return l
	}
	for rate := int64(0); rate <= 1500; rate += 4 {
		for range 40 { // until the average is there
			l := step(rate)
			for _, name := range o.refused() {
				if !slices.Contains(gone, name) {
					gone = append(gone, name)
					at[name] = percent(l.rate)
				}
			}
		}
	}
	if want := []string{"rewinding", "extras", "joining", "live", "playing"}; !slices.Equal(gone, want) {
		t.Fatalf("refused in the order %v, want %v", gone, want)
	}
	if at["rewinding"] != 80 || at["joining"] != 90 || at["live"] != 110 || at["playing"] != 130 {
		t.Errorf("refused at %v", at)
	}

	var back []string
	last := now
	for len(back) < len(gone) { // all traffic ends at once
		step(0)
		refused := o.refused()
		for _, name := range slices.Backward(gone) {
			if !slices.Contains(refused, name) && !slices.Contains(back, name) {
				if d := now.Sub(last); d < calmTime && name != "rewinding" { // that has the level of extras
					t.Errorf("%s came back after %v", name, d)
				}
				back, last = append(back, name), now
			}
		}
		if now.Sub(last) > time.Minute {
			t.Fatalf("only %v came back", back)
		}
	}
	if want := []string{"playing", "live", "joining", "extras", "rewinding"}; !slices.Equal(back, want) {
		t.Errorf("came back in the order %v, want %v", back, want)
	}
}

// Edges are planned for 70 % of their bandwidth. If they stopped prefetching there, new segments would reach their
// viewers late, and in bursts.
func TestBandwidthAloneDoesNotStopPrefetching(t *testing.T) {
	for requests, want := range map[int64]bool{50: false, 75: true} {
		var o levelControl
		for second := range int64(20) {
			o.step(time.Unix(1000+second, 0), Usage{Sent: 750 * second, MaxRate: 1000, Requests: requests, MaxRequests: 100})
		}
		if got := o.Refuses(Prefetch); got != want || o.Level.Load() != 1 {
			t.Errorf("with %d %% of the requests: prefetching refused %v at level %d", requests, got, o.Level.Load())
		}
	}
}

// A load that trembles round a threshold does not switch anybody on and off.
func TestAPriorityComesBackOnlyWellBelowWhereItWent(t *testing.T) {
	var o levelControl
	now := time.Unix(1000, 0)
	f := func(requests int64, lasts time.Duration, level int32) {
		t.Helper()
		for end := now.Add(lasts); now.Before(end); {
			now = now.Add(measureInterval)
			o.step(now, Usage{Requests: requests, MaxRequests: 100})
		}
		if n := o.Level.Load(); n != level {
			t.Errorf("level %d at %d of 100, want %d", n, requests, level)
		}
	}
	f(89, time.Minute, 2)
	f(90, measureInterval, 3)
	f(81, time.Minute, 3)
	f(79, time.Second, 3)     // not yet
	f(81, measureInterval, 3) // the calm begins anew
	f(79, calmTime, 3)
	f(79, 2*measureInterval, 2)
	f(79, time.Minute, 2)
	f(10, 3*calmTime, 0)
	f(95, measureInterval, 3) // all at once
	f(200, time.Minute, 3)    // whoever watches is not the one to refuse for it
}

// Each limit counts by itself, and one that is not set does not.
func TestWhateverRunsOutCounts(t *testing.T) {
	f := func(name string, u Usage, level int32) {
		t.Helper()
		var o levelControl
		o.step(time.Unix(1000, 0), u)
		if n := o.Level.Load(); n != level {
			t.Errorf("%s: level %d, want %d", name, n, level)
		}
	}
	f("nothing", Usage{}, 0)
	f("no limits", Usage{Requests: 1 << 40, Sent: 1 << 40, Fills: 1 << 40, Held: 1 << 40}, 0)
	f("requests", Usage{Requests: 95, MaxRequests: 100, MaxFills: 100, MaxHeld: 100, MaxRate: 100}, 3)
	f("fills", Usage{Fills: 95, MaxFills: 100, MaxRequests: 100}, 3)
	f("waiters", Usage{Waiters: 95, MaxWaiters: 100, MaxRequests: 100}, 3)
	f("memory", Usage{Held: 95, MaxHeld: 100, MaxRequests: 100}, 3)
}

// The rate of sending is one over seconds: segments go out in bursts.
func TestBandwidthIsAveraged(t *testing.T) {
	var o levelControl
	now, u := time.Unix(1000, 0), Usage{MaxRate: 1000}
	f := func(perSecond int64, lasts time.Duration) float64 {
		var l load
		for end := now.Add(lasts); now.Before(end); {
			now = now.Add(measureInterval)
			u.Sent += perSecond / int64(time.Second/measureInterval)
			l, _ = o.step(now, u)
		}
		return l.rate
	}
	if r := f(800, 30*time.Second); r < 0.79 || r > 0.81 {
		t.Errorf("800 bytes/s of 1000 are %v", r)
	}
	if r := f(1600, measureInterval); r > 0.95 {
		t.Errorf("a burst of a quarter second counts %v", r)
	}
	if r := f(2000, 10*time.Second); r < 1.9 {
		t.Errorf("twice the bandwidth counts %v", r)
	}
	f(0, 20*time.Second)
	if o.rate > 1 {
		t.Errorf("%v bytes/s of silence", o.rate)
	}
}

// A burst is no overload: many who begin at once take what a channel has of the
// last seconds, and those who watched before are served meanwhile. What goes on
// is one.
func TestWhoWatchesIsNotRefusedForABurst(t *testing.T) {
	var o levelControl
	now, u := time.Unix(1000, 0), Usage{MaxRate: 1000}
	f := func(perSecond int64, lasts time.Duration, most int32) {
		t.Helper()
		highest := int32(0)
		for end := now.Add(lasts); now.Before(end); {
			now = now.Add(measureInterval)
			u.Sent += perSecond / int64(time.Second/measureInterval)
			o.step(now, u)
			highest = max(highest, o.Level.Load())
		}
		if highest != most {
			t.Errorf("level %d under %d for %v, want %d", highest, perSecond, lasts, most)
		}
	}
	f(696, 10*time.Second, 0)
	f(700, 10*time.Second, 1) // the load that edges are planned for
	if refused := o.refused(); len(refused) > 0 {
		t.Errorf("%v are refused at 70 %% of the bandwidth", refused)
	}
	f(8000, 2*measureInterval, 3)
	f(700, 20*time.Second, 3)
	f(1500, 20*time.Second, 5)
}

// After a stall all players load each segment at the same time. An edge that took those bursts for its load would refuse
// new viewers with a sixth of its bandwidth free, and never become calm enough to admit them again.
func TestPlayersInStepAreNoOverload(t *testing.T) {
	var o levelControl
	now, u := time.Unix(1000, 0), Usage{MaxRate: 1000}
	for i := range 240 {
		now = now.Add(measureInterval)
		if i%8 < 6 { // the link is full for 1.5 s of 2 s
			u.Sent += 280
		}
		if l, _ := o.step(now, u); o.Refuses(Joining) || i > 40 && percent(l.rate) != 84 {
			t.Fatalf("after %d steps the load is %v, and %v are refused", i, l.rate, o.refused())
		}
	}
}

// A surge that fills the link of an edge at its planned load stops new viewers after about two seconds.
func TestAFullLinkRefusesNewViewersSoon(t *testing.T) {
	var o levelControl
	now, u := time.Unix(1000, 0), Usage{MaxRate: 1000}
	for i := -40; i < 9; i++ {
		now, u.Sent = now.Add(measureInterval), u.Sent+700/4
		if i >= 0 {
			u.Sent += 380 / 4 // overload.bandwidth is 92 % of the link
		}
		o.step(now, u)
	}
	if !o.Refuses(Joining) || o.Refuses(Live) {
		t.Errorf("%v are refused after %v", o.refused(), 9*measureInterval)
	}
}
