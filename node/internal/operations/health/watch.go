package health

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// A watch is the recent past of one cause.
type watch struct {
	cause
	key      string // the first of its remedy; "": no key helps
	exported bool   // it has its series in the metrics

	totals map[string]float64 // of its counters at the last sample, by series
	total  int64              // events since the start
	bursts []burst            // within the window, oldest first
	high   time.Time          // since when its limit has been close; zero: it is not
}

// A burst is the events of about one interval.
type burst struct {
	first, last time.Time
	events      int
}

// count notes what the counters have gained, and returns the events within the window.
func (w *watch) count(counters []series, now time.Time) (events int) {
	totals := map[string]float64{}
	for _, s := range counters {
		if s.value == 0 {
			continue
		}
		id := fmt.Sprint(s.metric, s.labels)
		totals[id] = s.value
		gain := s.value - w.totals[id]
		if gain < 0 { // a reload has made its route anew
			gain = s.value
		}
		if gain > 0 {
			w.add(int(gain), now)
		}
	}
	w.totals = totals
	w.bursts = slices.DeleteFunc(w.bursts, func(b burst) bool { return now.Sub(b.last) >= window })
	for _, b := range w.bursts {
		events += b.events
	}
	return events
}

func (w *watch) add(events int, now time.Time) {
	if n := len(w.bursts); n == 0 || now.Sub(w.bursts[n-1].first) >= interval {
		w.bursts = append(w.bursts, burst{first: now})
	}
	b := &w.bursts[len(w.bursts)-1]
	b.last = now
	b.events += events
	w.total += int64(events)
}

// isNear notes the share of the limit that is in use, and reports whether that has been high for long enough.
func (w *watch) isNear(share float64, now time.Time) bool {
	if share < cmp.Or(w.from, usualShare) {
		w.high = time.Time{}
		return false
	}
	if w.high.IsZero() {
		w.high = now
	}
	return now.Sub(w.high) >= w.lasting
}

func (w *watch) harmText(count int, now time.Time) string {
	what := fmt.Sprintf("%d %ss were %s", count, w.harm.thing, w.harm.fate)
	if count == 1 {
		what = fmt.Sprintf("1 %s was %s", w.harm.thing, w.harm.fate)
	}
	ago := now.Sub(w.bursts[len(w.bursts)-1].last).Round(time.Second)
	return fmt.Sprintf("%s (%s in the last %.0f minutes, most recently %v ago): %s",
		w.because, what, window.Minutes(), ago, w.remedy)
}
