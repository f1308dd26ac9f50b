package failover

import (
	"cmp"
	"slices"
	"time"
)

// Settle is how long an encoder must have been better than the one on air before it takes over. After a hiccup
// of the network or of the origin all encoders come back, in any order, and none should lose its place by that.
const Settle = 250 * time.Millisecond

// A Rule is what the operator prefers.
type Rule struct {
	Order       []string // names of encoders, the preferred one first
	Pinned      string   // comes before all in Order; "": none
	ReturnAfter time.Duration
	Now         bool // the operator has just pinned it: it need not wait for ReturnAfter
}

// rank is lower for an encoder that is preferred. Those that the rule does not name are equal.
func (r *Rule) rank(name string) int {
	if name != "" && name == r.Pinned {
		return -1
	}
	if i := slices.Index(r.Order, name); i >= 0 {
		return i
	}
	return len(r.Order)
}

// Preferred returns the name of the encoder that the operator prefers most; "": none.
func (r *Rule) Preferred() string {
	if r.Pinned != "" || len(r.Order) == 0 {
		return r.Pinned
	}
	return r.Order[0]
}

// A Choice is a change of the encoder on air.
type Choice struct {
	Next Encoder
	Why  string // a clause for operators
	// Planned: the encoder on air is no worse, and finishes its segments first.
	Planned bool
}

// Air is what a channel has on air.
type Air struct {
	Encoder *Encoder      // nil: none at this origin
	Last    string        // the name of the one that is or was, or that the former leader chose
	Idle    time.Duration // since the channel last published
	Over    bool          // its encoder has ended the event: only that one, or one that has begun since, has another
}

// Choose returns the encoder that is to take over; ok is false where none is.
func Choose(air Air, all []Encoder, rule *Rule) (c Choice, ok bool) {
	var best *Encoder
	onAir, last := air.Encoder, air.Last
	for i := range all {
		e := &all[i]
		if onAir != nil && onAir.Health == Faulty && onAir.For < Settle && e.Name == onAir.Name && e.Health == Healthy {
			return Choice{}, false // the other origin's next report tells whether the fault is the encoder's or that of the way here
		}
		// One that has stopped may have media that the channel lacks, as when a whole programme is pushed at once. But
		// the last moments of a backup, which began before the channel last published, are not worth two discontinuities.
		unseen := onAir == nil && e.Idle < never && e.Idle+Settle < air.Idle && (e.Name == last || e.Age < air.Idle)
		goesOn := e.Health != Stalled && (e.Age+Settle < air.Idle || e.Name == last && e.Idle+Settle < air.Idle)
		if air.Over && !goesOn || e.Health == Stalled && !unseen || onAir != nil && !mayReplace(e, onAir, rule) {
			continue
		}
		if onAir != nil && e.Health == onAir.Health && inDoubt(e, all) {
			continue
		}
		if best == nil || compare(e, best, last, rule) < 0 {
			best = e
		}
	}
	switch {
	case best == nil:
		return Choice{}, false
	case onAir == nil:
		return Choice{Next: *best}, true
	case best.Health != onAir.Health || onAir.Health == Stalled:
		return Choice{Next: *best, Why: onAir.Trouble()}, true
	case best.Name == rule.Pinned:
		return Choice{Next: *best, Why: "the operator chose it", Planned: true}, true
	}
	return Choice{Next: *best, Why: "it is preferred, and has delivered for " + rule.ReturnAfter.String(), Planned: true}, true
}

// mayReplace reports whether e is to take over from the encoder on air.
func mayReplace(e, onAir *Encoder, rule *Rule) bool {
	switch better := cmp.Compare(onAir.Health.rank(), e.Health.rank()); {
	case better < 0:
		return false
	case better > 0 && onAir.Health == Stalled && e.Name == onAir.Name: // the other origin's report may be older than the stall
		return e.For >= Settle && (e.Idle+Settle < onAir.Idle || onAir.For >= Settle)
	case better > 0:
		return e.For >= Settle
	}
	return rule.rank(e.Name) < rule.rank(onAir.Name) &&
		(e.For >= rule.ReturnAfter || rule.Now && e.Name == rule.Pinned)
}

// inDoubt reports whether e fails at the other origin, and what is known of it may be older than that.
func inDoubt(e *Encoder, all []Encoder) bool {
	return slices.ContainsFunc(all, func(twin Encoder) bool {
		return twin.Name == e.Name && twin.Health != Healthy && (twin.For < Settle || twin.Health == Stalled && twin.Idle <= e.Idle+Settle)
	})
}

// compare orders candidates, the best first. The same encoder comes before a preferred one, because viewers see
// no discontinuity if it continues at another origin.
func compare(a, b *Encoder, last string, rule *Rule) int {
	behind := func(yes bool) int {
		if yes {
			return 1
		}
		return 0
	}
	return cmp.Or(
		cmp.Compare(a.Health.rank(), b.Health.rank()),
		cmp.Compare(behind(a.Name != last), behind(b.Name != last)),
		cmp.Compare(rule.rank(a.Name), rule.rank(b.Name)),
		cmp.Compare(behind(a.Remote), behind(b.Remote)),
		cmp.Compare(a.Name, b.Name),
	)
}
