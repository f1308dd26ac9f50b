package playout

import (
	"errors"
	"testing"
	"time"
)

// The catalogue learns at once of other airings, whose ratings may be too high for children, and of nothing else.
func TestTheRevisionFollowsTheAirings(t *testing.T) {
	at(t, "2026-10-24 12:00:00", func(t *testing.T, l *library) {
		l.add(film{name: "one", length: 10 * time.Minute})
		l.add(film{name: "two", length: 10 * time.Minute})
		l.with(func() { l.seriesUnknown = errors.New("the catalogue is loading") })
		s := l.origin(Channel{}, nil, "one", "a-series")
		if !s.IsPlanning("tv") || s.IsPlanning("none") {
			t.Error("only a channel without a plan is planning")
		}
		l.with(func() { l.seriesUnknown = nil })
		time.Sleep(time.Minute)
		planned := s.Revision()
		time.Sleep(time.Minute)
		if planned == 0 || s.Revision() != planned || s.IsPlanning("tv") {
			t.Errorf("with one plan, the revision goes from %d to %d; planning: %v", planned, s.Revision(), s.IsPlanning("tv"))
		}
		s.cfg.Schedule = entries(t, "two")
		s.reload()
		time.Sleep(time.Second)
		if s.Revision() == planned {
			t.Error("another schedule has the same revision")
		}
	})
}
