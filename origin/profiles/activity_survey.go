package profiles

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/protocol/profile"
	"weir/internal/protocol/subscriber"
	"weir/internal/storage/records"
	"weir/origin/sharing"
)

const (
	// awaitSurvey is how long a list waits for a survey. That of a small service ends sooner.
	awaitSurvey = 2 * time.Second
	// A fleet's survey is repeated no sooner than after surveyPause, nor than after so many times its own duration.
	surveyPause, pausesPerSurvey = 5 * time.Second, 10
)

// A survey gives the ranking of shared accounts the rows from before the first request for it, and in a fleet those of other
// origins. It runs only when somebody wants the list, so it adds nothing to a start, or to an origin that stands by.
type survey struct {
	asked  atomic.Bool // ever since the start
	wanted chan struct{}

	mu       sync.Mutex    // guards the rest
	ended    chan struct{} // is closed when the survey that is wanted ends; nil: none is
	complete bool          // all rows were read since the start
	next     time.Time     // in a fleet, no other begins before then
}

// ask has a survey run if one is due, and returns what is closed at its end, or nil.
func (v *survey) ask(isFleet bool) <-chan struct{} {
	v.asked.Store(true)
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.ended == nil && (!v.complete || isFleet && !time.Now().Before(v.next)) {
		v.ended = make(chan struct{})
		v.wanted <- struct{}{} // it has room for the one
	}
	return v.ended
}

// end lets those go on who wait for the survey.
func (v *survey) end() {
	v.mu.Lock()
	defer v.mu.Unlock()
	close(v.ended)
	v.ended = nil
}

// noteComplete notes that all rows were read since some time.
func (v *survey) noteComplete(began time.Time) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.complete, v.next = true, time.Now().Add(max(surveyPause, pausesPerSurvey*time.Since(began)))
}

func (v *survey) isComplete() bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.complete
}

// runSurveys makes the surveys that are wanted, until ctx is done.
func (s *activityStore) runSurveys(ctx context.Context, note func(context.Context, error)) {
	for {
		select {
		case <-s.survey.wanted:
			note(ctx, s.rankAll(ctx))
			s.survey.end()
		case <-ctx.Done():
			return
		}
	}
}

// rankAll reads all rows. Once nobody waits for it any more, it leaves the store and the processor idle half of the time.
func (s *activityStore) rankAll(ctx context.Context) error {
	began := time.Now()
	resumed := began
	for rows, err := range records.Pages(ctx, s.table, false) {
		if err != nil {
			return err
		}
		for _, row := range rows {
			s.ranking.Note(ownerOf(row), s.unpack(row.Value).Recent(resumed))
		}
		if time.Since(began) > awaitSurvey && !backoff.Sleep(ctx, time.Since(resumed)) {
			return context.Cause(ctx)
		}
		resumed = time.Now()
	}
	s.survey.noteComplete(began)
	return nil
}

// Ranking implements [sharing.Store]. It may wait a moment for a survey, which needs [Server.Run].
func (s *Server) Ranking(ctx context.Context) (_ *sharing.Ranking, complete bool) {
	a := s.activity
	if !a.isOn() {
		return nil, false
	}
	if ended := a.survey.ask(s.o.Activity.Database != nil); ended != nil {
		select {
		case <-ended:
		case <-time.After(awaitSurvey):
		case <-ctx.Done():
		}
	}
	return &a.ranking, a.survey.isComplete()
}

// Activities implements [sharing.Store]. The origin must have a table for activity.
func (s *Server) Activities(ctx context.Context, owners []subscriber.ID) ([]profile.Activity, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	values, err := s.activity.table.Get(ctx, activityKeys(owners...))
	if err != nil {
		return nil, err
	}
	all := make([]profile.Activity, len(values))
	for i, value := range values {
		all[i] = s.activity.unpack(value).Recent(time.Now())
	}
	return all, nil
}
