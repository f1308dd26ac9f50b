package subscribers

import (
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/protocol/api"
)

// A match is an event of the channel news, whose times count in minutes from the test's start.
type match struct {
	running
	zero  time.Time
	event *atomic.Pointer[Event]
}

func newMatch(t *testing.T, start, end int) match {
	m := match{zero: time.Now(), event: new(atomic.Pointer[Event])}
	m.plan(start, end)
	m.running = m.origin(t, func(*Options) {})
	m.addPackages("final")
	for name, p := range map[string]api.PackageRequest{"sport": {Groups: []string{"sport"}}, "other": {Channels: []string{"other"}}} {
		_, _, err := m.Packages.Set(t.Context(), name, p)
		check(t, err)
	}
	return m
}

func (m match) origin(t *testing.T, change func(*Options)) running {
	return start(t, change, func(o *Options) { o.Events = func() []Event { return []Event{*m.event.Load()} } })
}

func (m match) at(minute int) time.Time { return m.zero.Add(time.Duration(minute) * time.Minute) }

func (m match) plan(start, end int) {
	m.event.Store(&Event{Channel: "news", Groups: []string{"Sport"}, Start: m.at(start), End: m.at(end)})
}

func (m match) sell(name, pack string, end int) {
	m.put(name, fmt.Sprintf(`{"passes": {%q: %q}}`, pack, m.at(end).Format(time.RFC3339)))
}

// endsAre compares the ends of all passes, in the order of their subscribers.
func (m match) endsAre(want string) {
	m.t.Helper()
	time.Sleep(2 * eventsEvery)
	all, err := m.Accounts.List(m.t.Context(), Query{Limit: 100})
	check(m.t, err)
	var ends []float64
	for _, s := range all.Subscribers {
		for _, end := range s.Passes {
			ends = append(ends, end.Sub(m.zero).Minutes())
		}
	}
	if got := fmt.Sprint(ends); got != want {
		m.t.Errorf("the passes end at %s, want %s", got, want)
	}
}

func TestAPassThatEndsWithItsMatchFollowsExtraTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMatch(t, 0, 120)
		m.sell("ann", "final", 120)
		m.sell("bob", "sport", 130)
		m.sell("cy", "final", 60)
		m.sell("dan", "other", 120)
		m.sell("eve", "final", 600)
		m.plan(0, 150)
		m.endsAre("[150 160 60 120 600]")
		m.sell("fay", "final", 120) // the shop knows of no extra time
		m.endsAre("[150 160 60 120 600 150]")
		time.Sleep(155 * time.Minute)
		m.plan(0, 170) // after the end
		m.endsAre("[170 180 60 120 600 170]")
		m.plan(0, 165)
		m.endsAre("[170 180 60 120 600 170]")
		m.plan(1000, 1120) // the next match
		m.endsAre("[170 180 60 120 600 170]")
	})
}

func TestAPassDoesNotReturnForTheNextMatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMatch(t, -500, -400)
		m.sell("ann", "final", -400)
		m.plan(-500, 1120)
		m.endsAre("[-400]")
	})
}

// A day's ticket for all sport does not become a week's.
func TestOnlyAPassForTheMatchAloneFollowsAPostponement(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMatch(t, 60, 180)
		m.sell("ann", "final", 200)
		m.sell("bob", "sport", 200)
		m.plan(10060, 10180)
		m.endsAre("[10200 200]")
	})
}

func TestAPassFollowsAnEndThatHasChangedDuringARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMatch(t, 0, 120)
		m.sell("ann", "final", 120)
		m.event = new(atomic.Pointer[Event]) // the former origin does not see the change
		m.plan(0, 150)
		m.running = m.origin(t, on(m.o.Records))
		m.endsAre("[150]")
	})
}

func TestAPassFollowsAMatchThatHasLostItsEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMatch(t, 0, 90)
		m.sell("ann", "final", 90)
		m.event.Store(&Event{Channel: "news", Start: m.zero})
		time.Sleep(5*time.Hour + time.Minute)
		m.endsAre("[420]")
	})
}

// Whoever has bought the day of a match sees that match. A pass that was given afterwards was not for it.
func TestADaysPassFollowsAMatchThatMovesPastIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMatch(t, 60, 180)
		m.sell("ann", "final", 600)
		m.sell("bob", "sport", 600)
		m.sell("cy", "final", 20000)
		m.plan(540, 660)
		m.endsAre("[900 660 20000]")
		m.plan(10060, 10180)
		m.endsAre("[10420 660 20000]")
		m.sell("dan", "final", 3000)
		m.running = m.origin(t, on(m.o.Records))
		m.endsAre("[10420 660 20000 3000]")
	})
}
