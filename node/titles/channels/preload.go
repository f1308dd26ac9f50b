package channels

import (
	"cmp"
	"context"
	"errors"
)

// CanShare implements [fleet.Inputs].
func (t *Transcoder) CanShare(name string) bool {
	e := t.encoder.Load()
	return e != nil && e.CanShare(name)
}

// Preload implements [fleet.Inputs].
func (t *Transcoder) Preload(ctx context.Context, name string) error {
	e, err := t.awaitEncoder(ctx)
	if err != nil {
		return err
	}
	c, ok := t.lineup.encoded(name)
	if !ok {
		return cmp.Or(t.lineup.whyUnusable(name), errors.New("the node has no input for the channel"))
	}
	channel, err := EncoderChannel(t.lineup.Config(), name, &c)
	if err != nil {
		return err
	}
	return e.Preload(ctx, channel)
}
