package encoder

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"weir/encoder/ffmpeg"
	"weir/encoder/input"
	"weir/encoder/ladder"
)

// A Channel is the operator's definition of a channel.
type Channel struct {
	Name       string
	Inputs     []input.Input // the preferred one first
	Ladder     ladder.Ladder
	Codec      string             // of video: h264, hevc, av1
	Preset     string             // of software encoders
	Tune       string             // likewise; "": none
	FieldRate  bool               // each field of interlaced video that is encoded becomes a frame
	Audio      []ladder.Selection // nil: all tracks are published
	Watermark  bool               // the video is encoded in two variants, by which a capture names its viewer
	Segment    time.Duration      // how long segments are
	PartTarget time.Duration      // how long their parts are at most; 0: a third of a second

	Stall  time.Duration // the channel fails over after this long without a frame
	Return time.Duration // the channel fails back once a preferred input has been healthy this long
	Faults Faults        // further reasons to fail over
	// Assumed are those of Faults that the operator has not set. A lecture has a still slide, and a camera may be mute. So for
	// these a slate or a file replaces only an input that has lost both its video and its audio.
	Assumed Faults
	// Reported are faults without a limit in Faults that are reported to origins, and that never change the input.
	Reported Faults
	Cold     bool // cold standby: the next input is opened only when it is needed

	NoBreaks      bool // SCTE 35 messages of the inputs are ignored
	NoBrowsers    bool // video that only browsers cannot play is copied, where the ladder copies
	NoTSSubtitles bool // MPEG-TS does not get the DVB and teletext subtitles of the inputs

	Start, End time.Time // of an event; zero: it has none
	Stopped    bool
	// Linger makes the channel on demand: its inputs are open from the first viewer until so long after the last.
	// 0: they are always open.
	Linger time.Duration
}

// settings returns how one of the inputs is encoded.
func (c *Channel) settings(tools *ffmpeg.Tools, in *input.Input) *ladder.Settings {
	codec := c.Codec
	if c.Ladder.Copies() {
		codec = "h264" // for video that cannot be copied
	}
	// A chunk is half a part, also without low latency: the chunk that follows a segment may be what ends it.
	return &ladder.Settings{Codec: codec, Preset: c.Preset, Tune: c.Tune, Segment: c.Segment, Chunk: 167 * time.Millisecond, Tools: tools,
		QuickStart: c.Linger > 0, Slate: in.Kind == input.Slate, NoBrowsers: c.NoBrowsers, FieldRate: c.FieldRate, Audio: c.Audio}
}

// ErrListens is the error for an input that cannot be examined, since the source connects to weir.
var ErrListens = errors.New("waits for its publisher")

// Examine reads one of the channel's inputs for a moment. It returns what the input has and what the channel would
// make of it, or why it could not go on air.
func (c *Channel) Examine(ctx context.Context, tools *ffmpeg.Tools, in input.Input) (*ladder.Media, *ladder.Plan, error) {
	if in.Listens() {
		return nil, nil, ErrListens
	}
	if in.Kind == input.Slate {
		in = in.Slate(c.Name, input.UsualLook(c.Ladder.Top()), tools.Writes)
	}
	m, err := c.probe(ctx, tools, in)
	if err != nil {
		return nil, nil, err
	}
	p, err := plan(&c.Ladder, m, c.settings(tools, &in))
	return m, p, err
}

// probe reads an input up to its first key frame, and up to the second where the ladder might copy it.
func (c *Channel) probe(ctx context.Context, tools *ffmpeg.Tools, in input.Input) (*ladder.Media, error) {
	ctx, cancel := context.WithCancel(ctx)
	ended := make(chan struct{})
	defer func() { cancel(); <-ended }()
	f := newFeed(feedOptions{
		in:          in,
		tools:       tools,
		multiplexes: &multiplexes{},
		chunk:       200 * time.Millisecond,
		lead:        time.Second,
		keep:        time.Second,
		stall:       openTimeout,
		log:         slog.New(slog.DiscardHandler),
	})
	go func() { defer close(ended); f.run(ctx) }()
	for t := time.NewTicker(20 * time.Millisecond); ; {
		select {
		case <-t.C:
		case <-ctx.Done():
			return nil, errors.New("timed out waiting for a key frame")
		}
		if x := f.join(time.Time{}, true); x != nil {
			defer f.leave(x)
			m := f.media(x)
			if m.Video != nil && !c.Ladder.Copies() {
				m.Video.Uncopied = c.probeGOP(ctx, f, x)
			}
			return m, nil
		}
		if s := f.status(); s.Error != "" {
			return nil, errors.New(s.Error)
		}
	}
}

// probeGOP waits for the end of an input's first GOP, and returns why its video cannot be copied; "": it can.
func (c *Channel) probeGOP(ctx context.Context, f *feed, x *follower) string {
	for keys := 0; keys < 2 && f.mayCopy(c.Segment); {
		chunk, err := x.next(ctx)
		if err != nil {
			break // the channel would copy as much as there was
		}
		if chunk.Key && chunk.Track == x.header.Video() {
			keys++
		}
	}
	return f.whyUncopied(c.Segment)
}
