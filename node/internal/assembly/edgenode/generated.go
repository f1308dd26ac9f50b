package edgenode

import (
	"context"
	"slices"
	"time"

	"weir/edge/history"
	"weir/internal/protocol/api"
	"weir/node/config"
)

// A Generated is a made-up past, which the demo gives to its edges.
type Generated struct {
	Pages    func(context.Context) []history.Page // may take a while
	Problems []api.ReportProblem                  // in order
}

// addGeneratedHistory adds the made-up pages to the edge's history, without delaying its start.
func (e *Part) addGeneratedHistory(*config.Edge) error {
	if e.o.Generated == nil {
		return nil
	}
	e.Life.AfterViewers("generated history", func(ctx context.Context) error {
		for _, page := range e.o.Generated.Pages(ctx) {
			e.census.Shelf().Put(page)
		}
		return nil
	})
	return nil
}

// reportedProblems returns the problems between two times, with the made-up ones before the real ones.
func (e *Part) reportedProblems(ctx context.Context, from, to time.Time) ([]api.ReportProblem, error) {
	kept, err := e.PastProblems(ctx, from, to)
	if e.o.Generated == nil {
		return kept, err
	}
	isOutside := func(p api.ReportProblem) bool { return p.To.Before(from) || !p.From.Before(to) }
	return append(slices.DeleteFunc(slices.Clone(e.o.Generated.Problems), isOutside), kept...), err
}
