package members

import (
	"context"
	"encoding/json"
	"fmt"
	"sync"
	"time"

	"weir/edge"
	"weir/edge/cluster"
	"weir/internal/protocol/api"
)

// The limits of requests for members' vitals.
const (
	surveyAtOnce   = 16
	surveyTimeout  = time.Second // for one member
	surveyInterval = time.Second // between surveys, however many operators look
)

// A checkup is what a member said of itself, or why it said nothing.
type checkup struct {
	vitals  *api.Vitals
	problem string
}

// A survey requests the vitals of all members, once for all concurrent requests.
type survey struct {
	turn   chan struct{} // holds one while a goroutine uses what follows
	at     time.Time
	latest map[string]checkup
}

func newSurvey() *survey { return &survey{turn: make(chan struct{}, 1)} }

// query returns what peers say, by name. Responses of a moment ago are reused.
func (s *survey) query(ctx context.Context, peers []cluster.Peer, ask func(context.Context, cluster.Peer) checkup) map[string]checkup {
	select {
	case s.turn <- struct{}{}:
	case <-ctx.Done():
		return nil
	}
	defer func() { <-s.turn }()
	if s.latest != nil && time.Since(s.at) < surveyInterval {
		return s.latest
	}
	responses := make(map[string]checkup, len(peers))
	var mu sync.Mutex // guards answers
	var wg sync.WaitGroup
	slots := make(chan struct{}, surveyAtOnce)
	for _, p := range peers {
		slots <- struct{}{}
		wg.Go(func() {
			defer func() { <-slots }()
			c := ask(ctx, p)
			mu.Lock()
			responses[p.Name()] = c
			mu.Unlock()
		})
	}
	wg.Wait()
	if ctx.Err() == nil { // else some were not queried
		s.latest, s.at = responses, time.Now()
	}
	return responses
}

// fetchVitals requests the vitals of one member.
func fetchVitals(ctx context.Context, p cluster.Peer) checkup {
	ctx, cancel := context.WithTimeoutCause(ctx, surveyTimeout, fmt.Errorf("no response within %v", surveyTimeout))
	defer cancel()
	began := time.Now()
	text, err := edge.AskVitals(ctx, p)
	if cause := context.Cause(ctx); err != nil && cause != nil {
		err = cause
	}
	if err != nil {
		return checkup{problem: err.Error()}
	}
	return parseVitals(text, began, time.Now())
}

// parseVitals reads what a peer said between two times of this edge's clock: the peer read its own
// somewhere in the middle.
func parseVitals(text string, began, ended time.Time) checkup {
	if text == "" {
		return checkup{problem: "an edge of a version that does not report its state"}
	}
	var v vitals
	if err := json.Unmarshal([]byte(text), &v); err != nil {
		return checkup{problem: fmt.Sprintf("its report of itself is not understood: %v", err)}
	}
	trip := ended.Sub(began)
	skew := time.UnixMicro(v.Time).Sub(began.Add(trip / 2)).Round(time.Millisecond)
	if skew.Abs() <= trip/2 {
		skew = 0 // explained by the round trip
	}
	return checkup{vitals: &api.Vitals{
		Version: v.Version, Ready: v.Ready, Load: v.Load, Level: v.Level, Hash: v.Hash, ClockSkew: api.Seconds(skew), RoundTrip: api.Seconds(trip),
		Remaining: v.Remaining,
	}}
}
