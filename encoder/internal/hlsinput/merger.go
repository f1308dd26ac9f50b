package hlsinput

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"

	"weir/internal/format/cmaf"
	"weir/internal/format/mpegts"
)

const (
	near = second      // a longer step of the timestamps is a jump
	far  = 30 * second // audio that is further from the video is on another timeline
)

// A merger passes on the variant, and before each of its frames the audio of the renditions up to that time. It goes by
// timestamps, since many sources do not number their discontinuities, or do not mark them.
type merger struct {
	to    Sink
	audio []*alternative
	wait  time.Duration // for a segment of audio, before the video goes on without it

	streams *[]mpegts.Stream // of the variant
	told    []mpegts.Stream  // to the sink
	clock   uint16           // PID of the frames that set the time

	timed  bool
	now    int64         // DTS of the last frame
	floor  int64         // audio up to this time has been passed on, or is too late
	offset time.Duration // of the variant's segment
}

// An alternative is an audio rendition.
type alternative struct {
	*track   // nil: it is in the variant
	pid      uint16
	language string
	role     cmaf.Role

	queue    batch
	stream   mpegts.Stream // as the sink knows it; without a PID until the first unit
	expected bool          // the video waits for its next segment
	inStep   bool          // its last unit was passed on
	warned   bool          // of its timestamps
	last     int64         // DTS of that unit
}

// start waits for the first audio of each rendition, so that the sink gets all streams at once.
func (m *merger) start(ctx context.Context) error {
	ctx, stop := context.WithTimeout(ctx, min(max(m.wait, 4*time.Second), maxSilence))
	defer stop()
	for _, a := range m.audio {
		if u := a.head(ctx, maxSilence); u != nil {
			a.stream = a.describe(u)
		} else if errors.Is(a.queue.err, ErrUnsupported) {
			return a.queue.err
		}
	}
	return nil
}

// resume says up to which time an earlier Read has passed on the audio.
func (m *merger) resume(dts int64) { m.timed, m.now, m.floor = true, dts, dts }

// forward passes on a segment of the variant.
func (m *merger) forward(ctx context.Context, b batch) {
	m.offset = b.begin
	for i := range b.units {
		u := &b.units[i]
		if ctx.Err() != nil {
			return
		}
		if u.streams != m.streams {
			if m.streams != nil && len(m.audio) > 0 {
				m.finishBefore(ctx, b.units[i:])
			}
			m.streams, m.clock = u.streams, clockOf(*u.streams)
			m.announce()
		}
		if u.PID == m.clock && u.Timed {
			m.advance(ctx, u.DTS)
		}
		if slices.ContainsFunc(m.told, func(s mpegts.Stream) bool { return s.PID == u.PID }) {
			m.to.Unit(&u.Unit)
		}
		if len(u.cues) > 0 {
			m.to.Breaks(u.PTS, u.cues)
		}
	}
}

// clockOf returns the PID of the video, or else of the first audio.
func clockOf(streams []mpegts.Stream) uint16 {
	for _, is := range []func(mpegts.Coding) bool{mpegts.Coding.IsVideo, mpegts.Coding.IsAudio} {
		for _, s := range streams {
			if is(s.Coding) {
				return s.PID
			}
		}
	}
	return 0
}

// finishBefore passes on the rest of the audio before the streams change, if the timestamps jump there.
func (m *merger) finishBefore(ctx context.Context, next []unit) {
	if i := slices.IndexFunc(next, func(u unit) bool { return u.Timed }); i >= 0 && abs(mpegts.Since(next[i].DTS, m.now)) > near {
		m.finish(ctx)
	}
}

// advance passes on the audio that belongs before a frame.
func (m *merger) advance(ctx context.Context, dts int64) {
	step := mpegts.Since(dts, m.now)
	if abs(step) > near {
		m.finish(ctx)
	}
	if !m.timed || step < 0 || step > far {
		m.floor = dts - near
	}
	m.timed, m.now = true, dts
	m.catchUp(ctx, dts)
	m.floor = dts - near
}

// finish passes on the audio that outlasts the last frame of a timeline.
func (m *merger) finish(ctx context.Context) {
	if m.timed {
		m.catchUp(ctx, m.now+near)
	}
}

// catchUp passes on the audio up to a time.
func (m *merger) catchUp(ctx context.Context, until int64) {
	for _, a := range m.audio {
		for u := a.head(ctx, m.wait); u != nil && !m.isEarly(a, u, until); u = a.head(ctx, m.wait) {
			ahead := mpegts.Since(u.DTS, until)
			a.queue.units = a.queue.units[1:]
			// A rendition may have been joined before a jump, and the variant after it.
			a.expected = abs(ahead) < far || a.queue.begin < 2*a.patience(m.wait)
			if !a.expected && !a.inStep && !a.warned {
				a.warned = true
				a.follower.source.warn(fmt.Errorf("the timestamps of %s do not match those of the variant", a.follower.name))
			}
			a.inStep, a.last = ahead <= 0 && mpegts.Since(u.DTS, m.floor) > 0, u.DTS
			if !a.inStep {
				continue
			}
			if s := a.describe(u); s.Coding != a.stream.Coding {
				a.stream = s
				m.announce()
			}
			u.PID, u.PCR = a.pid, -1
			m.to.Unit(&u.Unit)
		}
	}
}

// isEarly reports whether the video has yet to reach a unit of audio.
func (m *merger) isEarly(a *alternative, u *unit, now int64) bool {
	ahead := mpegts.Since(u.DTS, now)
	if a.inStep && abs(ahead) > near && abs(mpegts.Since(u.DTS, a.last)) > near && abs(mpegts.Since(now, a.last)) < 3*near {
		return true // the audio has jumped, and the video is about to
	}
	// Audio that is much further ahead than the playlists say is of a timeline that the video has left.
	return ahead > 0 && ahead < ticks(max(0, a.queue.begin-m.offset)+2*a.patience(m.wait))
}

// patience returns how long the video waits for a segment of audio, which may be longer than its own.
func (a *alternative) patience(wait time.Duration) time.Duration {
	return min(max(wait, 2*(a.queue.end-a.queue.begin), time.Second), minStall)
}

// head returns the next unit of audio; nil: there is none now.
func (a *alternative) head(ctx context.Context, wait time.Duration) *unit {
	for a.track != nil {
		for ; len(a.queue.units) > 0; a.queue.units = a.queue.units[1:] {
			if u := &a.queue.units[0]; isAudio(*u) {
				if !u.Timed {
					u.DTS, u.PTS = a.last, a.last
				}
				return u
			}
		}
		received := a.await(ctx, wait)
		a.expected = a.expected && slices.ContainsFunc(a.queue.units, isAudio)
		if !received {
			break
		}
	}
	return nil
}

// await takes the next segment, and waits for it if it is expected.
func (a *alternative) await(ctx context.Context, wait time.Duration) bool {
	select {
	case a.queue = <-a.batches:
		return true
	default:
	}
	if a.expected && a.queue.err == nil {
		select {
		case a.queue = <-a.batches:
			return true
		case <-time.After(a.patience(wait)):
		case <-ctx.Done():
		}
	}
	return false
}

// isAudio reports whether a unit is of the stream that a rendition stands for.
func isAudio(u unit) bool { return u.PID == firstAudio(*u.streams).PID }

func firstAudio(streams []mpegts.Stream) mpegts.Stream {
	if i := slices.IndexFunc(streams, func(s mpegts.Stream) bool { return s.Coding.IsAudio() }); i >= 0 {
		return streams[i]
	}
	return mpegts.Stream{}
}

// describe returns the stream of a unit as the sink gets it.
func (a *alternative) describe(u *unit) mpegts.Stream {
	s := a.label(firstAudio(*u.streams))
	s.PID = a.pid
	return s
}

// label gives a stream the language and the role that the playlist declares.
func (a *alternative) label(s mpegts.Stream) mpegts.Stream {
	s.Language, s.Role = cmp.Or(a.language, s.Language), cmp.Or(a.role, s.Role)
	return s
}

// announce reports the streams to the sink if they have changed. As in players, renditions replace the variant's own audio,
// unless one of them stands for it.
func (m *merger) announce() {
	var list, own []mpegts.Stream
	for _, s := range *m.streams {
		switch {
		case len(m.audio) == 0:
			list = append(list, s)
		case s.PID >= firstAudioPID && s.PID < firstAudioPID+maxAudio:
		case s.Coding.IsAudio():
			own = append(own, s)
		default:
			list = append(list, s)
		}
	}
	replaced := true
	others := len(list)
	for _, a := range m.audio {
		switch {
		case a.track == nil && len(own) > 0:
			list, own, replaced = append(list, a.label(own[0])), own[1:], false
		case a.stream.PID != 0:
			list = append(list, a.stream)
		}
	}
	if !replaced || len(list) == others {
		list = append(list, own...)
	}
	if !reflect.DeepEqual(list, m.told) {
		m.told = list
		m.to.Streams(list)
	}
}
