package encoder

import (
	"cmp"
	"maps"
	"reflect"

	"weir/encoder/ffmpeg"
	"weir/encoder/input"
	"weir/encoder/ladder"
	"weir/encoder/watermark"
)

// A MarkCost is an estimate of what a watermark costs a channel, in percent of a core.
type MarkCost struct {
	More    float64 // than without it
	Room    float64 // how much more the capacity allows
	Copied  bool    // the channel copies video without it
	Assumed int     // the height that its source is taken to have; 0: the source is known
}

// MarkCost returns that of a channel which has this definition. A nil encoder has no channels and no limit.
func (e *Encoder) MarkCost(def *Channel) (MarkCost, error) {
	cost := MarkCost{Assumed: cmp.Or(def.Ladder.Top(), 1080)}
	m := &ladder.Media{Video: &ladder.VideoInfo{Width: cost.Assumed * 16 / 9 &^ 1, Height: cost.Assumed, FrameRate: 25, Codec: "avc1.640028"}}
	settings := def.settings(&ffmpeg.Tools{}, &input.Input{})
	var running *channel
	if e != nil {
		settings.Tools = e.env.ffmpeg()
		running = e.named(def.Name)
	}
	if seen := running.mediaOf(def); seen != nil {
		m, cost.Assumed = seen, 0
	}
	plain, err := ladder.New(&def.Ladder, m, settings)
	if err != nil {
		return cost, err
	}
	settings.Marker = &watermark.Marker{}
	marked, err := ladder.New(&def.Ladder, m, settings)
	if err != nil {
		return cost, err
	}
	if marked.Marker == nil {
		return cost, ladder.ErrNoVideo
	}
	cost.More, cost.Copied = marked.Cost-plain.Cost, plain.Tracks[0].Copied
	cost.Room = cost.More
	if e != nil && e.env.capacity.limit != nil {
		cost.Room = e.env.capacity.leftFor(running) - plain.Cost
	}
	return cost, nil
}

// named returns the channel of a name, or nil.
func (e *Encoder) named(name string) *channel {
	e.mu.Lock()
	defer e.mu.Unlock()
	if c := e.channels[name]; c != nil {
		return c.channel
	}
	return nil
}

// mediaOf describes the input on air if it is the first one of a definition, and else returns nil. c may be nil.
func (c *channel) mediaOf(def *Channel) *ladder.Media {
	if c == nil || len(def.Inputs) == 0 {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if r := c.current; r != nil && reflect.DeepEqual(c.Inputs[r.index], def.Inputs[0]) {
		return r.media()
	}
	return nil
}

// leftFor returns what all other channels leave to one, which may be nil.
func (k *capacity) leftFor(c *channel) float64 {
	limit := float64(k.limit())
	k.mu.Lock()
	defer k.mu.Unlock()
	others := capacity{reservations: maps.Clone(k.reservations), extras: maps.Clone(k.extras)}
	isOwn := func(_ *run, x reservation) bool { return x.channel == c }
	maps.DeleteFunc(others.reservations, isOwn)
	maps.DeleteFunc(others.extras, isOwn)
	return limit - others.used(others.extras)
}
