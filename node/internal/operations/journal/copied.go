package journal

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"

	"weir/internal/base/faultlog"
)

// Copied returns a store that keeps its entries in own, and copies them into one that other nodes share. It lists the
// entries of both. An entry counts as saved once own has it, and is copied when the shared store takes it.
func Copied(own, shared Store, log *slog.Logger) Store {
	return &copiedStore{own: own, shared: shared, log: log}
}

type copiedStore struct {
	own, shared Store
	log         *slog.Logger
	faults      faultlog.Log
	uncopied    []Line
}

// Append implements [Store].
func (s *copiedStore) Append(ctx context.Context, lines []Line) error {
	return s.own.Append(ctx, lines)
}

// Next implements [Store]. Its first call also migrates what an earlier release has saved.
func (s *copiedStore) Next(ctx context.Context) ([]Line, error) {
	lines, failure := s.own.Next(ctx)
	s.uncopied = append(s.uncopied, lines...)
	if len(s.uncopied) > 0 {
		err := s.shared.Append(ctx, s.uncopied)
		if err == nil {
			s.uncopied = nil
		}
		s.warn(err)
	}
	theirs, err := s.shared.Next(ctx)
	if err != nil {
		failure = errors.Join(failure, err)
	}
	return append(lines, theirs...), failure
}

// Replace implements [Store].
func (s *copiedStore) Replace(ctx context.Context, values map[string]json.RawMessage) error {
	return errors.Join(s.own.Replace(ctx, values), s.shared.Replace(ctx, values))
}

// Forget implements [Store].
func (s *copiedStore) Forget(ctx context.Context, keys map[string]bool) error {
	s.warn(s.shared.Forget(ctx, keys))
	return s.own.Forget(ctx, keys)
}

func (s *copiedStore) warn(err error) {
	if err != nil {
		s.faults.Any("shared").Warn(s.log, "the other origins lack a change of the list of links", "error", err)
	}
}
