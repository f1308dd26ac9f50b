package encoder

import (
	"context"
	"slices"
	"strings"

	"weir/encoder/input"
)

// Rules returns those of the list that has given a channel an input, which is written as the channel has it.
type Rules func(ctx context.Context, channel, text string) (input.Rules, error)

// A rulesFunc is [Rules] for one input.
type rulesFunc func(context.Context) (input.Rules, error)

// rulesOf returns nil for an input that no list can name.
func (e *env) rulesOf(channel string, in input.Input) rulesFunc {
	if e.rules == nil || in.URL() == "" {
		return nil
	}
	return func(ctx context.Context) (input.Rules, error) { return e.rules(ctx, channel, in.Text) }
}

// applyRules puts a reading under the rules that its input has now.
func (r *reading) applyRules(ctx context.Context) (err error) {
	if r.feed.rules != nil {
		r.rules, err = r.feed.rules(ctx)
		r.in = r.in.Under(r.rules)
	}
	return err
}

// A refusal is why weir has refused the server of an input, under these rules.
type refusal struct {
	rules input.Rules
	err   error
}

// noteRefusal keeps the result of a reading if it is a refusal, until the input delivers a frame.
func (r *reading) noteRefusal(err error) {
	if !input.IsRefusal(err) {
		return
	}
	r.feed.refusal.Store(&refusal{r.rules, err})
	if r.feed.onRefusal != nil {
		r.feed.onRefusal()
	}
}

// A RefusedInput is an input whose server weir has refused, for its certificate or its address.
type RefusedInput struct {
	Channel string
	Input   string // without secrets
	Err     error
}

// RefusedInputs returns such inputs that their channels' status does not name as its failure: backups, and those of
// channels on demand that have closed since.
func (e *Encoder) RefusedInputs(ctx context.Context) (all []RefusedInput) {
	for _, c := range e.everRefused() {
		for _, s := range c.sources {
			if r := s.refusal.Load(); r != nil && !c.explains(r.err) && s.hasRules(ctx, r.rules) {
				all = append(all, RefusedInput{c.Name, s.in.String(), r.err})
			}
		}
	}
	slices.SortStableFunc(all, func(a, b RefusedInput) int { return strings.Compare(a.Channel, b.Channel) })
	return all
}

// everRefused returns the channels that may have a refusal. Each status asks, so it does not visit the others.
func (e *Encoder) everRefused() (some []*channel) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for name := range e.env.refused.Range {
		if c := e.channels[name.(string)]; c != nil {
			some = append(some, c.channel)
		}
	}
	return some
}

// explains reports whether the channel's status has an error as that of the whole channel, or it is not meant to run.
func (c *channel) explains(err error) bool {
	s := c.status()
	return s.State == Stopped || s.State == Ended || s.State == Failing && strings.Contains(s.Error, err.Error())
}

// hasRules reports whether the input's rules are not known to have changed.
func (f *feed) hasRules(ctx context.Context, former input.Rules) bool {
	if f.rules == nil {
		return true
	}
	now, err := f.rules(ctx)
	return err != nil || now == former
}
