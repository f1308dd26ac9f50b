package failover

import (
	"testing"
	"time"
)

func TestChoose(t *testing.T) {
	const long = time.Minute
	healthy := func(name string, d time.Duration) Encoder { return Encoder{Name: name, Health: Healthy, For: d} }
	stalled := Encoder{Name: "a", Health: Stalled, Fault: "stalled", Idle: 3 * time.Second}
	black := Encoder{Name: "a", Health: Faulty, Fault: "black", For: long}
	remote := func(e Encoder) Encoder { return Remote([]Encoder{e}, time.Hour)[0] }
	idle := func(e Encoder, d time.Duration) Encoder { e.Idle = d; return e }
	ordered := Rule{Order: []string{"b", "a"}, ReturnAfter: 30 * time.Second}
	for name, c := range map[string]struct {
		onAir Encoder
		other Encoder
		rule  Rule
		want  string // why the other takes over; "": it does not
	}{
		"a healthy one stays":                         {onAir: healthy("a", 0), other: healthy("b", long)},
		"a stalled one is replaced":                   {onAir: stalled, other: healthy("b", long), want: "encoder a: stalled"},
		"also by a faulty one":                        {onAir: stalled, other: Encoder{Name: "b", Health: Faulty, For: long}, want: "encoder a: stalled"},
		"not by one that has only just come back":     {onAir: stalled, other: healthy("b", Settle/2)},
		"not by an old report of the same encoder":    {onAir: stalled, other: remote(idle(healthy("a", long), 3*time.Second))},
		"by the same one that delivers to the peer":   {onAir: stalled, other: remote(healthy("a", long)), want: "encoder a: stalled"},
		"a faulty one is replaced":                    {onAir: black, other: healthy("b", long), want: "encoder a: black"},
		"not by one with the same fault":              {onAir: black, other: Encoder{Name: "b", Health: Faulty, For: long}},
		"the preferred one waits for return_after":    {onAir: healthy("a", long), other: healthy("b", 29*time.Second), rule: ordered},
		"and returns then":                            {onAir: healthy("a", long), other: healthy("b", 30*time.Second), rule: ordered, want: "it is preferred, and has delivered for 30s"},
		"unless the operator has pinned the other":    {onAir: healthy("a", long), other: healthy("b", long), rule: Rule{Order: ordered.Order, Pinned: "a"}},
		"the operator's choice need not wait":         {onAir: healthy("a", long), other: healthy("b", 0), rule: Rule{Pinned: "b", Now: true, ReturnAfter: long}, want: "the operator chose it"},
		"but it does after it has failed":             {onAir: healthy("a", long), other: healthy("b", time.Second), rule: Rule{Pinned: "b", ReturnAfter: long}},
		"a pinned one that stalls is replaced anyway": {onAir: stalled, other: healthy("b", long), rule: Rule{Pinned: "a"}, want: "encoder a: stalled"},
	} {
		all := []Encoder{c.onAir, c.other}
		got, ok := Choose(Air{Encoder: &all[0], Last: c.onAir.Name}, all, &c.rule)
		if ok != (c.want != "") || got.Why != c.want || ok && (got.Next != c.other || got.Planned != (c.onAir.Health == Healthy)) {
			t.Errorf("%s: %+v, %v", name, got, ok)
		}
	}
}

// A new leader goes on with the encoder that was on air, so that viewers see no discontinuity.
func TestANewLeaderKeepsTheEncoder(t *testing.T) {
	all := []Encoder{{Name: "a", Health: Healthy}, {Name: "b", Health: Healthy, Remote: true}, {Name: "b", Health: Healthy}}
	if got, ok := Choose(Air{Last: "b"}, all, &Rule{Order: []string{"a", "b"}}); !ok || got.Next != all[2] {
		t.Errorf("%+v, %v", got, ok)
	}
}

// When one encoder has ended an event, the other's last seconds do not begin it again.
func TestAnEventThatIsOverStaysOver(t *testing.T) {
	all := []Encoder{{Name: "b", Health: Healthy, Age: time.Hour}}
	air := Air{Last: "a", Over: true, Idle: time.Minute}
	if got, ok := Choose(air, all, &Rule{}); ok {
		t.Errorf("%+v takes over", got)
	}
	all[0].Age = time.Second
	if _, ok := Choose(air, all, &Rule{}); !ok {
		t.Error("an encoder that has begun since does not take over")
	}
}

func TestSilenceAndPausesCount(t *testing.T) {
	var m Monitor
	began := time.Unix(1e9, 0)
	deliver := func(after time.Duration, silent time.Duration) Encoder {
		now := began.Add(after)
		m.Observe(&Facts{Target: 2 * time.Second, Newest: now, Oldest: now, Silent: true}, silent, now)
		return m.Encoder("a", now)
	}
	deliver(0, 4*time.Second)
	if e := deliver(2*time.Second, 4*time.Second); e.Health != Healthy || e.For != 2*time.Second {
		t.Errorf("after a short silence: %+v", e)
	}
	if e := deliver(4*time.Second, 4*time.Second); e.Fault != "silent" {
		t.Errorf("after a long silence: %+v", e)
	}
	deliver(6*time.Second, -1)
	if e := deliver(20*time.Second, -1); e.Health != Healthy || e.For != 0 {
		t.Errorf("after a pause that the origin slept through, with silence allowed: %+v", e)
	}
}

// The preferred encoder has just stalled here, and the other origin's report is from the moment before.
func TestAnOldReportDoesNotBringThePreferredEncoderBack(t *testing.T) {
	returns := func(here Encoder, idleThere time.Duration) bool {
		here.Name = "a"
		all := []Encoder{{Name: "b", Health: Healthy, For: time.Hour}, here, {Name: "a", Remote: true, Health: Healthy, For: time.Hour, Idle: idleThere}}
		_, ok := Choose(Air{Encoder: &all[0], Last: "b"}, all, &Rule{Order: []string{"a", "b"}})
		return ok
	}
	stalled := Encoder{Health: Stalled, For: Settle, Idle: 3 * time.Second}
	if returns(stalled, 3*time.Second) || returns(Encoder{Health: Faulty}, 0) {
		t.Error("it returns")
	}
	if !returns(stalled, time.Second) || !returns(Encoder{Health: Faulty, For: Settle}, 0) {
		t.Error("it stays off air, though only its way to this origin fails")
	}
}
