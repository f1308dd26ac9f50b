package policy

import (
	"context"
	"maps"
	"math"
	"slices"
	"strings"

	"weir/internal/media"
)

// A Trial is a change that is not in force yet. It has two results of [Policy.Titles], which may lack the same titles if
// those are no channels that the change concerns.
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
	list := (*judge).all
	if strings.HasPrefix(subject, "/") && subject != areaOf(subject) {
		list = func(j *judge) Rules { return j.rulesOf(append(j.composedChannels(), subject)) }
	}
	err := p.try(ctx, list, func(s *settings) {
		removed := &revision{Removed: true, Version: math.MaxInt64}
		changes := map[string]*revision{p.judge(p.current.Load()).keyOf(subject): removed, formerPrefix + subject: removed}
		if scheme != nil {
			changes[subject] = &revision{Scheme: *scheme, Version: math.MaxInt64}
		}
		s.recorded = s.recorded.With(changes)
	})
	if err != nil {
		return err
	}
	return p.Set(ctx, subject, version, scheme)
}

// TryConfig returns why [Options.Allow] refuses other rules in this origin's config, and in the configs that are like it.
func (p *Policy) TryConfig(ctx context.Context, own Rules) error {
	return p.try(ctx, (*judge).all, func(s *settings) {
		s.others = slices.DeleteFunc(slices.Clone(s.others), func(other Rules) bool { return maps.Equal(other, s.own) })
		s.own = own
	})
}

// composedChannels returns the channels that may have parts.
func (j *judge) composedChannels() (titles []string) {
	for _, title := range j.o.Composed() {
		if areaOf(title) == Channel {
			titles = append(titles, title)
		}
	}
	return titles
}

// try asks [Options.Allow] about an edit. list returns the rules of the titles that it may concern.
func (p *Policy) try(ctx context.Context, list func(*judge) Rules, edit func(*settings)) error {
	s, err := p.now(ctx)
	if err != nil || p.o.Allow == nil || s.unknown { // then titles are withheld, and only a setting brings them back
		return err
	}
	t := Trial{Before: list(p.judge(s)), After: list(p.judge(s.with(edit)))}
	if !t.encryptsAny() {
		return nil
	}
	return p.o.Allow(ctx, t)
}
