package bench

import "time"

// A Step is a part of a viewer's way from opening an app to watching.
type Step string

// The steps.
const (
	Page        Step = "page" // the viewers' app with its scripts
	Login       Step = "login"
	LoginByCode Step = "login by code"
	Profile     Step = "profile"
	Home        Step = "Home"
	Images      Step = "images"
	Lists       Step = "lists"
	EPG         Step = "EPG"
	Details     Step = "details" // of the channel that plays
	Redirect    Step = "redirect"
	Playback    Step = "playback"      // until the first media
	Arrival     Step = "whole arrival" // from a device's first request until then
	History     Step = "history"
	Zapping     Step = "zapping"
	Watching    Step = "watching" // it has only refusals
)

// Steps returns all steps, in the order in which viewers take them.
func Steps() []Step {
	return []Step{Page, Login, LoginByCode, Profile, Home, Images, Lists, EPG, Details, Redirect, Playback, Arrival, History, Zapping, Watching}
}

// Threshold returns after how long a step is slow; 0: it is not judged.
func (s Step) Threshold() time.Duration {
	switch s {
	case Login, Profile, Home, Details, Playback, History, Zapping:
		return 3 * time.Second
	case Page, LoginByCode, Lists:
		return 10 * time.Second
	case Images, EPG:
		return 30 * time.Second
	}
	return 0
}

// Events are how often something has happened, and when it did first.
type Events struct {
	Count int64
	First time.Time `json:",omitzero"`
}

// Plus returns both together.
func (e Events) Plus(o Events) Events {
	if e.Count == 0 || o.Count > 0 && o.First.Before(e.First) {
		e.First = o.First
	}
	e.Count += o.Count
	return e
}

// Refusals are the failed requests of a step, by why.
type Refusals map[string]Events

// With returns the refusals with more of them. It may change r.
func (r Refusals) With(why string, e Events) Refusals {
	if r == nil {
		r = Refusals{}
	}
	if _, known := r[why]; !known && len(r) >= maxKinds {
		why = "others"
	}
	r[why] = r[why].Plus(e)
	return r
}

// A StepLog is what viewers have seen of one step.
type StepLog struct {
	Times   []time.Duration // of those who have completed it, with their retries
	Slow    Events          // those who took longer than its threshold, also if they left before its end
	Refused Refusals
}

// TakeSteps returns what was seen of each step since the last call, and forgets it.
func (s *Stats) TakeSteps() map[Step]*StepLog {
	s.mu.Lock()
	defer s.mu.Unlock()
	steps := s.steps
	s.steps = nil
	return steps
}

// logOf returns the log of a step. The caller holds s.mu.
func (s *Stats) logOf(step Step) *StepLog {
	if s.steps == nil {
		s.steps = map[Step]*StepLog{}
	}
	if s.steps[step] == nil {
		s.steps[step] = &StepLog{}
	}
	return s.steps[step]
}

func (s *Stats) stepDone(step Step, took time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if l := s.logOf(step); len(l.Times) < maxStartups {
		l.Times = append(l.Times, took)
	}
}

// stepSlow notes that a step has passed its threshold at a time.
func (s *Stats) stepSlow(step Step, at time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	l := s.logOf(step)
	l.Slow = l.Slow.Plus(Events{Count: 1, First: at})
}

func (s *Stats) stepRefused(step Step, why string, at time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	l := s.logOf(step)
	l.Refused = l.Refused.With(why, Events{Count: 1, First: at})
}
