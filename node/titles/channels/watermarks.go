package channels

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"weir/encoder"
	"weir/encoder/ladder"
	"weir/internal/format/duration"
	"weir/internal/protocol/api"
	"weir/node/config"
)

// isMarked reports whether a channel's video is to have a watermark. Radio may inherit the key from the defaults.
func isMarked(c *config.Channel) bool {
	if !c.Watermark {
		return false
	}
	steps, err := ladder.Parse(c.Ladder)
	return err == nil && !steps.AudioOnly()
}

// CheckCost implements [admin.Costs]. A text that Define would refuse costs nothing.
func (t *Transcoder) CheckCost(ctx context.Context, name string, text []byte, confirmed bool) error {
	l := t.lineup
	next, ok := l.proposed(name, text)
	if !ok || !isMarked(&next) || l.isConfigured(name) || l.isScheduled(name) {
		return nil
	}
	if len(next.Input) == 0 {
		if _, encoded := t.Status(name); !takesPublishers(l.Config()) || !encoded && l.Origin != nil && l.OnAir(name) {
			return unmarkable(l.inherited(name), name, "weir does not encode what is pushed as HLS: have the encoder publish by RTMP or SRT, or give the channel an input. If weir encode pushes it, turn the watermark on there")
		}
	}
	isNew := l.Added.Definition(name) == nil && !l.exists(name)
	if was := l.Settings(name); isMarked(&was) && !isNew {
		return nil
	}
	def, err := EncoderChannel(l.Config(), name, &next)
	if err != nil {
		return nil // Define reports it
	}
	cost, err := t.Encoder().MarkCost(&def)
	switch {
	case errors.Is(err, ladder.ErrNoVideo):
		return unmarkable(l.inherited(name), name, "its input has no video, and audio gets no watermark: give it an input with video, or leave the watermark off")
	case err != nil:
		return fmt.Errorf("channel %s: estimate the cost of its watermark: %w", name, err)
	case cost.Assumed == 0 && cost.More > cost.Room:
		return api.About("watermark", api.Errorf(http.StatusConflict, "no_capacity",
			"channel %s: the watermark needs about %s more, and %s are free: choose a lower ladder, or raise encoder.capacity if the machine has the processors",
			name, cores(cost.More), cores(cost.Room)))
	case confirmed:
		return nil
	}
	var loss api.Loss
	if l.Origin != nil {
		loss = t.LossOfDefinition(ctx, name, text)
	}
	return describeCost(name, &next, cost).Refusal(loss)
}

// unmarkable refuses a watermark that a channel cannot have, unless it only inherits that.
func unmarkable(inherited config.Channel, name, why string) error {
	if inherited.Watermark {
		return nil
	}
	return api.About("watermark", api.Errorf(http.StatusConflict, "unmarkable", "channel %s cannot have a watermark, because %s", name, why))
}

// describeCost says what an operator should know before a channel gets its watermark.
func describeCost(name string, c *config.Channel, cost encoder.MarkCost) api.Cost {
	text := fmt.Sprintf("the watermark of channel %s needs about %s more", name, cores(cost.More))
	if cost.Assumed > 0 {
		text += fmt.Sprintf(" if its source has %dp at 25 frames a second", cost.Assumed)
	}
	text += ", since each rendition is encoded twice"
	if cost.Copied {
		text += ". Video that is copied now is encoded instead, which costs some quality"
	}
	if c.DVR > 0 || c.Archive > 0 {
		text += ". Its DVR and archive take twice the space"
	}
	if c.TargetDuration > usualSegment {
		text += fmt.Sprintf(". Its segments last %s instead of %s", duration.Format(usualSegment), duration.Format(c.TargetDuration))
	}
	if cost.More > cost.Room {
		text += fmt.Sprintf(". Only %s are free (encoder.capacity), so it may stay unmarked", cores(cost.Room))
	}
	return api.Cost(text)
}

// cores writes percent of a core as cores.
func cores(percent float64) string { return fmt.Sprintf("%.2f cores", max(0, percent)/100) }
