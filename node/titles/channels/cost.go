package channels

import (
	"cmp"
	"context"
	"math"

	"weir/encoder/ladder"
	"weir/node/config"
)

// usualLadder is what a ladder from 720p down costs on a fast core, in percent. A fleet scales it by each node's own figure.
const usualLadder = 50

// markedCopy is what one variant costs of a source that would be copied without its watermark, which is taken to have 1080p.
const markedCopy = 60

// costOf estimates what encoding a channel costs, in percent of a core, and reports whether it encodes video. One in ten
// channels on demand is taken to be open.
func costOf(c *config.Channel, onDemand bool) (cost float64, video bool) {
	cost = 1
	plain := float64(markedCopy) // of its video in H.264
	if steps, err := ladder.Parse(c.Ladder); err == nil && steps.AudioOnly() && !steps.Copies() {
		cost = 3
	} else if err == nil && !steps.Copies() {
		height := float64(cmp.Or(steps.Top(), 1080)) / 720
		plain = max(5, usualLadder*height*height)
		if c.FieldRate {
			plain *= 2
		}
		cost, video = plain, true
		if c.Codec != "h264" {
			cost *= 3
		}
	}
	if isMarked(c) {
		if !video {
			cost, video = plain, true
		}
		cost = 2*cost + ladder.MarkingShare*plain
	}
	if onDemand {
		cost /= 10
	}
	return cost, video
}

// measureLadder finds out how much dearer than usual a ladder is on this machine, for a fleet. It measures nothing where
// the operator has stated the capacity, or a card encodes. A faster machine counts as usual: real video is harder than the
// test pattern, and a core is slower once its sibling is busy.
func (t *Transcoder) measureLadder(ctx context.Context) {
	l := t.lineup
	if l.Fleet == nil {
		return
	}
	slowness := 1.0
	if tools := l.tools.Load(); tools != nil && tools.Hardware == "" && l.measuresLadder() {
		cost, err := tools.Cost(ctx, ladder.Heights(720))
		if err == nil {
			slowness = max(1, math.Round(cost)/usualLadder)
			t.log.Info("measured what a ladder of 720p takes, in percent of a core", "value", math.Round(cost))
		} else if ctx.Err() == nil {
			t.log.Warn("cannot measure what a ladder takes: the fleet counts it as on a fast machine (fleet.capacity)", "error", err)
		}
	}
	l.slowness.Store(&slowness)
	l.Fleet.Refresh()
}

// measuresLadder reports whether the fleet goes by what a ladder is measured to cost on this node.
func (l *Lineup) measuresLadder() bool { return l.Config().Fleet.Capacity == 0 && l.encodesForFleet() }
