package channels

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"weir/encoder"
	"weir/encoder/input"
	"weir/encoder/ladder"
	"weir/node/config"
)

// usualSegment is how long segments are that weir encodes, where target_duration does not say otherwise.
const usualSegment = 2 * time.Second

// Faults that end an input where the config says auto.
const (
	usualBlack  = 10 * time.Second
	usualFrozen = 30 * time.Second
	usualSilent = 30 * time.Second
)

// EncoderChannel returns what the encoder needs to know of a channel, which need not be in cfg.
func EncoderChannel(cfg *config.Origin, name string, c *config.Channel) (encoder.Channel, error) {
	x := encoder.Channel{Name: name, Codec: c.Codec, Preset: c.Preset, Segment: cmp.Or(c.TargetDuration, usualSegment), PartTarget: c.PartTarget,
		Stall: c.Stall, Return: c.ReturnAfter, Cold: !c.Standby, NoBreaks: !c.SCTE35, NoBrowsers: !c.ForBrowsers,
		NoTSSubtitles: !c.TSSubtitles, Stopped: !c.OnAir, Linger: lingerOf(cfg, c)}
	if c.Tune != "none" {
		x.Tune = c.Tune
	}
	x.FieldRate = c.FieldRate
	for _, t := range c.Audio {
		x.Audio = append(x.Audio, ladder.Selection(t))
	}
	x.Stall = cmp.Or(x.Stall, min(x.Segment*9/10, 3*time.Second))
	if isMarked(c) { // each segment gives one bit of a viewer's code
		x.Watermark, x.Segment = true, min(x.Segment, usualSegment)
	}
	var err error
	for _, text := range c.Input {
		in, err := input.Parse(text)
		if err != nil {
			return x, fmt.Errorf("input %s: %w", in.String(), err)
		}
		x.Inputs = append(x.Inputs, in)
	}
	if x.Ladder, err = ladder.Parse(c.Ladder); err != nil {
		return x, fmt.Errorf("ladder: %w", err)
	}
	replaceable := cfg.Encoder.Name != "" || cfg.Peer.On() || len(c.Encoders) > 0 // another encoder can take over
	hasBackup := !x.Ladder.Copies() && len(x.Inputs) > 1
	limits := func(key string, usual time.Duration) (failsOver, reported time.Duration) {
		failsOver, all := config.Fault(key, 0), config.Fault(key, usual)
		switch {
		case hasBackup:
			return all, 0
		case replaceable && failsOver == 0:
			return 0, all
		}
		return failsOver, 0
	}
	x.Faults.Black, x.Reported.Black = limits(c.Black, usualBlack)
	x.Faults.Frozen, x.Reported.Frozen = limits(c.Frozen, usualFrozen)
	x.Faults.Silent, x.Reported.Silent = limits(c.Silent, usualSilent)
	if hasBackup {
		assumed := func(key string, usual time.Duration) time.Duration {
			return config.Fault(key, usual) - config.Fault(key, 0)
		}
		x.Assumed = encoder.Faults{Black: assumed(c.Black, usualBlack), Frozen: assumed(c.Frozen, usualFrozen), Silent: assumed(c.Silent, usualSilent)}
	}
	start, e1 := config.Date(c.Start)
	end, e2 := config.Date(c.End)
	x.Start, x.End = start, end
	return x, errors.Join(e1, e2)
}
