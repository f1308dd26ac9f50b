package policy

import (
	"context"
	"maps"
	"math"
	"slices"

	"weir/internal/media"
)

// A Trial is a change that is not in force yet. It has two results of [Policy.Titles].
type Trial struct {
	Before Rules `json:"before"`
	After  Rules `json:"after"`
}

// Scheme returns the scheme that a title would get; clear: it would get none, or keep the one that it has.
func (t Trial) Scheme(title string) media.Scheme {
	if t.After.Of(title) == t.Before.Of(title) {
		return media.Clear
	}
	return t.After.Of(title)
}

// encryptsAny reports whether any title would get a scheme.
func (t Trial) encryptsAny() bool {
	for _, rules := range []Rules{t.Before, t.After} {
		for title := range rules {
			if t.Scheme(title) != media.Clear {
				return true
			}
		}
	}
	return false
}

// Change is [Policy.Set] for an operator's command, which [Options.Allow] may refuse.
func (p *Policy) Change(ctx context.Context, subject, version string, scheme *media.Scheme) error {
	err := p.try(ctx, func(s *settings) {
		s.recorded = maps.Clone(s.recorded)
		removed := revision{Removed: true, Version: math.MaxInt64}
		s.recorded[p.judge(p.current.Load()).keyOf(subject)] = removed
		s.recorded[formerPrefix+subject] = removed
		if scheme != nil {
			s.recorded[subject] = revision{Scheme: *scheme, Version: math.MaxInt64}
		}
	})
	if err != nil {
		return err
	}
	return p.Set(ctx, subject, version, scheme)
}

// TryConfig returns why [Options.Allow] refuses other rules in this origin's config, and in the configs that are like it.
func (p *Policy) TryConfig(ctx context.Context, own Rules) error {
	return p.try(ctx, func(s *settings) {
		s.others = slices.DeleteFunc(slices.Clone(s.others), func(other Rules) bool { return maps.Equal(other, s.own) })
		s.own = own
	})
}

func (p *Policy) try(ctx context.Context, edit func(*settings)) error {
	s, err := p.now(ctx)
	if err != nil || p.o.Allow == nil || s.unknown { // then titles are withheld, and only a setting brings them back
		return err
	}
	t := Trial{Before: p.judge(s).all(), After: p.judge(s.with(edit)).all()}
	if !t.encryptsAny() {
		return nil
	}
	return p.o.Allow(ctx, t)
}
