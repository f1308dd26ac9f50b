package swarm

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/bench"
)

// rehearsed returns the result of a minute in which nothing has gone wrong yet.
func rehearsed(share Share) *Result {
	r := &Result{Start: time.Unix(1e9, 0), Took: time.Minute, Timeline: make([]Tally, 60), ByLine: map[int64]Tally{}, Setup: Setup{Audience: "fans"},
		Machines: []Machine{{Name: "load1", Share: share, CPU: make([]float64, 60), Lag: make([]time.Duration, 60), Link: make([]float64, 60)}}}
	r.addStep(bench.Login, tallyOf(&bench.StepLog{Times: []time.Duration{10 * time.Millisecond}}))
	return r
}

type fault func(*Result)

func (r *Result) second(n int) time.Time { return r.Start.Add(time.Duration(n) * time.Second) }

func refusedAt(second int, step bench.Step, why string) fault {
	return func(r *Result) {
		r.addStep(step, &StepTally{Refused: bench.Refusals{why: {Count: 3, First: r.second(second)}}})
	}
}

func slowAt(second int, step bench.Step, of int64) fault {
	return func(r *Result) {
		r.addStep(step, &StepTally{Count: of, Slow: bench.Events{Count: 1, First: r.second(second)}})
	}
}

func stalledAt(second int, speed int64) fault {
	return func(r *Result) {
		r.Stalls, r.Timeline[second].Stalls = 1, 1
		r.ByLine[speed] = r.Timeline[second]
	}
}

func warnedAt(second int, harm bool, cause string) fault {
	return func(r *Result) {
		r.Notices = append(r.Notices, Notice{At: r.second(second), Node: "edge1", Cause: cause, Text: "it is full", Harm: harm})
	}
}

// An operator who turns the knob that the report names gets further in the next rehearsal.
func TestTheReportNamesTheLimitsInTheirOrder(t *testing.T) {
	f := func(want []Cause, knob string, faults ...fault) {
		t.Helper()
		r := rehearsed(Share{1, 1})
		for _, add := range faults {
			add(r)
		}
		r.Judge()
		var page strings.Builder
		if err := r.Page().WriteHTML(&page); err != nil {
			t.Fatal(err)
		}
		same := slices.EqualFunc(r.Limits, want, func(l Limit, c Cause) bool { return l.Cause == c && l.Text != "" })
		if !same || r.Good() != (want == nil) || !strings.Contains(r.String(), knob) || !strings.Contains(page.String(), knob) {
			t.Errorf("want %v with %q in:\n%s", want, knob, r)
		}
	}
	full := refusedAt(20, bench.Playback, "503 overload_joining")
	bandwidth := warnedAt(25, true, "overload_bandwidth")
	processor := warnedAt(22, false, "overload_processor")
	busy := func(r *Result) { copy(r.Machines[0].CPU[15:], []float64{1, 1, 1}) }

	f(nil, "none was met")
	f(nil, "none was met", slowAt(5, bench.EPG, 100))
	f(nil, "none was met", busy, bandwidth)
	f([]Cause{Overload}, "weir status", full)
	f([]Cause{Bandwidth}, "raise overload.bandwidth", full, processor, bandwidth, stalledAt(30, 0))
	f([]Cause{Processor}, "raise overload.processor_percent", full, processor)
	f([]Cause{Origins}, "check the origins", full, processor, warnedAt(25, true, "overload_fills"))
	f([]Cause{Overload}, "weir status", full, warnedAt(25, true, "disk_writes"), warnedAt(55, true, "overload_bandwidth"))
	f([]Cause{Bandwidth}, "edge1 says", full, bandwidth, busy)
	f([]Cause{OneAddress, Overload}, "clients.exempt", full, refusedAt(3, bench.Login, "429 rate_address"), slowAt(1, bench.Login, 0))
	f([]Cause{Streams}, "--streams", refusedAt(9, bench.Watching, "403 subscriber_streams"))
	f([]Cause{Profiles, SlowEPG}, "profiles.serve", slowAt(40, bench.EPG, 99), refusedAt(9, bench.Profile, "503 profiles_unavailable"))
	f([]Cause{GeneratorPorts}, "ip_local_port_range", refusedAt(9, bench.Page, bench.NoPort))
	f([]Cause{GeneratorCPU}, "it was load1", stalledAt(20, 0), busy, bandwidth)
	f([]Cause{Stalls}, "too slowly", stalledAt(50, 0), busy)
	f([]Cause{GeneratorLink}, "--share", stalledAt(20, 0), func(r *Result) { copy(r.Machines[0].Link[15:], []float64{1, 1, 1}) })
	f([]Cause{SlowLines}, "--lines", stalledAt(20, 800e3), bandwidth)
}

// The limit that one machine met first is the first of the whole audience.
func TestTheStepsOfSeveralMachinesAddUp(t *testing.T) {
	one, two := rehearsed(Share{1, 2}), rehearsed(Share{2, 2})
	refusedAt(30, bench.Login, "429 rate_address")(one)
	refusedAt(20, bench.Profile, "503 profiles_unavailable")(one)
	refusedAt(10, bench.Login, "429 rate_address")(two)
	var read Result
	text, err := json.Marshal(two)
	if err == nil {
		err = json.Unmarshal(text, &read)
	}
	if err != nil {
		t.Fatal(err)
	}
	all, err := Merge([]string{"1.json", "2.json"}, []*Result{one, &read})
	if err != nil {
		t.Fatal(err)
	}
	const row = "login 2 10ms 10ms 6 × 429 rate_address"
	if got := strings.Join(strings.Fields(all.String()), " "); !strings.Contains(got, row) || all.Limits[0].Cause != OneAddress || all.Limits[0].At != 10*time.Second {
		t.Errorf("want %q in:\n%s", row, all)
	}
}

// Two viewers with one login would exceed a limit of one stream.
func TestNoTwoViewersOfAMachineShareASubscriber(t *testing.T) {
	p := Plan{Steps: []Step{{10, time.Second}, {3, time.Second}, {10, time.Second}, {5, time.Second}, {10, time.Second}, {10, time.Second}}}
	for _, share := range []Share{{1, 1}, {1, 2}, {2, 2}, {1, 5}, {3, 5}} {
		a := Audience{Subscribers: make([]Subscriber, share.Subscribers(p))}
		freeAt := map[*Subscriber]time.Duration{}
		for n, s := range p.seats() {
			if !share.has(n) {
				continue
			}
			who := a.subscriberOf(n, share)
			if freeAt[who] > s.from {
				t.Errorf("share %v: seat %d takes a subscriber who is watching", share, n)
			}
			freeAt[who] = s.until
		}
	}
}
