package encoder

import (
	"cmp"
	"context"
	"io"
	"reflect"
	"slices"
	"time"

	"weir/encoder/input"
	"weir/encoder/internal/fragment"
	"weir/encoder/internal/output"
	"weir/encoder/ladder"
	"weir/internal/base/backoff"
	"weir/internal/format/cmaf"
	"weir/internal/media"
	"weir/internal/protocol/seam"
)

// fitSlates has the channel's slates rendered anew when what viewers play has changed, so that a failover keeps its format.
// The caller holds c.mu.
func (c *channel) fitSlates() {
	if c.fitted == c.published.Plan {
		return
	}
	for i, s := range c.sources {
		if s.in.Kind != input.Slate {
			continue
		}
		if slices.ContainsFunc([]*run{c.current, c.next}, func(r *run) bool { return r != nil && r.index == i }) {
			return // viewers need it as it is
		}
		look := input.UsualLook(c.Ladder.Top())
		if p := c.published.Plan; p != nil {
			look = lookOf(p.StandIn(), look)
		}
		if was := s.input(); !reflect.DeepEqual(look, was.Look()) {
			s.slate.Store(new(c.Inputs[i].Slate(c.Name, look, c.env.ffmpeg().Writes)))
			s.close() // the next step opens it again
		}
	}
	c.fitted = c.published.Plan
}

// restartGrace is how long after its start a channel holds back a slate that would change its format. Publishers that reconnect
// by themselves are back by then.
const restartGrace = 20 * time.Second

// holdsBack reports whether a run is a slate that has to wait. A channel that has just been restarted does not know how its
// inputs look, so its slate would cause one discontinuity, and the input's return another. The caller holds c.mu.
func (c *channel) holdsBack(r *run, h *fragment.Header, list []output.Rendition, date time.Time) bool {
	isGuess := r.feed.in.Kind == input.Slate && r.index > 0 && c.published.Plan == nil && c.demand == nil
	return isGuess && c.current == nil && time.Since(c.began) < restartGrace && c.out.WouldBreak(h, list, date)
}

// toKeep returns what the next run has to keep. After an outage that is a discontinuity anyway, that is not the format of
// the video. The caller holds c.mu.
func (c *channel) toKeep(now time.Time) ladder.Published {
	published := c.published
	if last := c.out.Published(); !last.IsZero() && now.Sub(last) > seam.MaxHole {
		published.Model = nil
	}
	return published
}

// input returns what the next reading opens.
func (f *feed) input() input.Input { return *cmp.Or(f.slate.Load(), &f.in) }

// lookOf returns the look of a slate that resembles a source, as far as FFmpeg's encoders can. usual has the rest.
func lookOf(m *ladder.Media, usual input.Look) input.Look {
	const slowest = 5 // frames a second, with which a key frame is never late for long
	l := usual
	if v := m.Video; v != nil {
		l.Width, l.Height, l.Shape = max(2, v.Width&^1), max(2, v.Height&^1), v.Shape
		l.Codec, l.Timescale = v.Codec, cmp.Or(v.Timescale, l.Timescale)
		if v.FrameRate >= slowest {
			l.FrameRate = ladder.Rational(v.FrameRate)
		}
	}
	l.Audio = nil
	for _, a := range m.Audio {
		s := input.Sound{Encoder: a.Encoder(), SampleRate: a.SampleRate, Channels: a.Channels, Language: a.Language, Role: a.Role}
		if !canEncode(s) {
			s.Encoder, s.SampleRate, s.Channels = "aac", 48000, 2 // as a ladder converts it
		}
		l.Audio = append(l.Audio, s)
	}
	return l
}

// canEncode reports whether FFmpeg's own encoders make such audio.
func canEncode(s input.Sound) bool {
	rates := []int{32000, 44100, 48000}
	if s.Encoder == "aac" {
		rates = append(rates, 8000, 11025, 12000, 16000, 22050, 24000, 64000, 88200, 96000)
	}
	return s.Encoder != "" && slices.Contains(rates, s.SampleRate) && s.Channels >= 1 && s.Channels <= 6
}

// repeat loops a slate that FFmpeg renders once, so that a slate on standby needs no process.
func (r *reading) repeat(ctx context.Context, first arrival) error {
	f, chunks := r.feed, []fragment.Chunk{first.Chunk}
	for x, err := r.queue.next(ctx); err == nil; x, err = r.queue.next(ctx) {
		chunks = append(chunks, x.Chunk)
	}
	l := newSlateLoop(withRoles(first.header, r.in.Look().Audio), chunks)
	if l.length < input.SlateLength-time.Second {
		return io.EOF // FFmpeg says why
	}
	for began := time.Now(); ; {
		round, err := l.next()
		if err != nil {
			return err
		}
		for _, c := range round {
			if ahead := time.Until(began.Add(c.End() - fragment.Zero - f.lead)); ahead > 0 && !backoff.Sleep(ctx, ahead) {
				return context.Cause(ctx)
			}
			f.add(l.header, c)
		}
	}
}

// withRoles returns a slate's header with the roles of its audio, which MP4 does not carry.
func withRoles(h *fragment.Header, audio []input.Sound) *fragment.Header {
	tracks := slices.Clone(h.Tracks)
	for i := range tracks {
		if tracks[i].Kind == cmaf.Audio && len(audio) > 0 {
			tracks[i].Role, audio = audio[0].Role, audio[1:]
		}
	}
	return &fragment.Header{Init: h.Init, Tracks: tracks}
}

// A slateLoop repeats chunks without a hole or an overlap. Few lengths are whole frames of both video and audio, so each round
// has as much of the audio as keeps that within a frame of the video.
type slateLoop struct {
	header *fragment.Header
	chunks []fragment.Chunk
	length time.Duration // of the video
	rounds time.Duration // the length of those that are over
	played []int64       // ticks of each track
}

func newSlateLoop(h *fragment.Header, chunks []fragment.Chunk) *slateLoop {
	l := &slateLoop{header: h, chunks: chunks, played: make([]int64, len(h.Tracks))}
	if video := h.Video(); video >= 0 {
		var ticks int64
		for _, c := range chunks {
			if c.Track == video {
				ticks += media.TicksOf(c.Duration, h.Tracks[video].Timescale)
			}
		}
		l.length = media.DurationOf(ticks, h.Tracks[video].Timescale)
	}
	return l
}

// next returns the chunks of the next round.
func (l *slateLoop) next() (round []fragment.Chunk, err error) {
	l.rounds += l.length
	shifts, full := slices.Clone(l.played), make([]bool, len(l.played))
	for _, c := range l.chunks {
		if full[c.Track] {
			continue
		}
		t := &l.header.Tracks[c.Track]
		c.Start, c.Bytes = c.Start+media.DurationOf(shifts[c.Track], t.Timescale), slices.Clone(c.Bytes)
		if err := cmaf.Shift(c.Bytes, shifts[c.Track]); err != nil {
			return nil, err
		}
		ticks, left := media.TicksOf(c.Duration, t.Timescale), media.TicksOf(l.rounds, t.Timescale)-l.played[c.Track]
		full[c.Track] = t.Kind == cmaf.Audio && ticks > left
		if full[c.Track] {
			var kept uint64
			if c.Bytes, _, kept, err = cmaf.Divide(c.Bytes, uint64(max(0, left))); err != nil {
				return nil, err
			}
			c.Samples, ticks = c.Samples*int(kept)/int(ticks), int64(kept)
			c.Duration = media.DurationOf(ticks, t.Timescale)
		}
		l.played[c.Track] += ticks
		if ticks > 0 {
			round = append(round, c)
		}
	}
	return round, nil
}
