// Package transmux turns the units of a live transport stream into the chunks of fragmented MP4, without decoding them.
//
// It promises chunks that players and encoders can take at face value, whatever the source has suffered. Media time only
// goes forward. Audio has no holes and no overlaps, and stays with the video: what is lost becomes silence, and a clock
// that drifts is corrected. Each chunk fits its header, and a new header starts at a key frame. Each repair is reported.
//
// A track places each frame on the timeline as it arrives. The Muxer then cuts all tracks at the same times: the video
// says where, and waits for its audio.
package transmux

import (
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"weir/encoder/internal/fragment"
	"weir/internal/format/cmaf"
	"weir/internal/format/mpegts"
)

// Options configures a Muxer.
type Options struct {
	Chunk time.Duration // a chunk ends with the first frame that makes it this long
	// RealTime says that the source sends its tracks as it captures them, so that their arrival shows a clock that drifts.
	RealTime bool
	// Anchored says that the source's timestamps are media times already. Otherwise media starts at [fragment.Zero].
	Anchored bool
	// FirstVideo says that the first of several videos is taken, and not the largest.
	FirstVideo bool
	// Copied reports whether players get the video as it is, so that frames which they could fail on are dropped. It may
	// be nil.
	Copied func() bool

	// Write takes each chunk. Its header differs from the last where the source has changed or was interrupted.
	Write func(*fragment.Header, fragment.Chunk)
	// Report takes each change and repair.
	Report func(Event)
}

// An Event is something that the source did, and what the Muxer did about it.
type Event struct {
	Kind   EventKind
	Text   string        // for the operator
	Amount time.Duration // of audio that was added or dropped
}

// An EventKind is a kind of Event.
type EventKind string

// The kinds of events.
const (
	Changed EventKind = "changed" // a new header follows
	Filled  EventKind = "filled"  // silence was added
	Dropped EventKind = "dropped" // audio was dropped
	Drifted EventKind = "drifted" // a track has no clock, or one that is wrong
	Chose   EventKind = "chose"   // one of several videos was taken
)

// ErrConvert is the error for a programme with a track that a decoder has to convert first.
var ErrConvert = errors.New("the source has a track that FFmpeg has to convert")

// ErrNoKeyFrame says why a programme with video has brought no chunk.
var ErrNoKeyFrame = errors.New("the source announces video, but sent no key frame")

// ErrNoSets says so for one whose key frames cannot be decoded by themselves.
var ErrNoSets = errors.New("the source sends key frames without parameter sets (SPS): have its encoder repeat them")

// A Muxer is a [mpegts.Sink] for the video and audio of a programme. Only Time is for other goroutines.
type Muxer struct {
	opts     Options
	timeline timeline
	survey   *survey     // nil: the video is chosen
	video    *videoTrack // nil: the programme has none
	audio    []*audioTrack
	frames   []frame // of the leading track, that are in no chunk yet
	media    []byte  // their bytes, and those of the access unit that has no slice yet
	broken   string  // why the next key frame gets a new header; "": it need not
	header   *fragment.Header
	format   *videoFormat // in the header
	listed   []*audioTrack
	samples  []cmaf.Frame // of the chunk that is being written
	scratch  []byte       // likewise, of audio
	anchor   atomic.Pointer[anchor]
	began    time.Time // when the first unit arrived
	arrived  time.Time // and the newest
	ahead    int64     // of the video's last timestamp against the clock, or else of the audio's
	untimed  bool      // a unit had no timestamp, which was reported
	flushing bool
	err      error
}

// A frame is one of the leading track. Without video that is the first audio track, and the frame only says its time.
type frame struct {
	at, delay, duration int64 // in ticks; the duration is 0 until the next frame has come
	size                int
	key                 bool
	last                bool   // of its header
	breaks              string // why it starts a header; "": no such reason
	format              *videoFormat
}

// New returns a Muxer that knows no streams.
func New(o Options) *Muxer { return &Muxer{opts: o} }

// Err returns why the Muxer has given up; nil: it has not.
func (m *Muxer) Err() error { return m.err }

// Problem returns why the units so far have brought no chunk; nil: nothing is known to be wrong.
func (m *Muxer) Problem() error {
	switch {
	case m.survey != nil && len(m.survey.held) == 0:
		return ErrNoKeyFrame
	case m.video == nil || m.header != nil || len(m.frames) > 0:
		return nil
	case m.video.bare:
		return ErrNoSets
	}
	return ErrNoKeyFrame
}

// maxAudio bounds the audio tracks of a programme.
const maxAudio = 24

// Streams implements [mpegts.Sink]. A track that only moves to another PID continues without a new header. Of several
// videos the Muxer takes the largest, and keeps that for as long as the programme has it.
func (m *Muxer) Streams(list []mpegts.Stream) {
	m.survey = newSurvey(list)
	if m.survey == nil || m.opts.FirstVideo {
		m.survey = nil
		m.useStreams(list, slices.IndexFunc(list, func(s mpegts.Stream) bool { return s.Coding.IsVideo() }))
		return
	}
	isTaken := func(s mpegts.Stream) bool {
		return m.video != nil && s.PID == m.video.pid && s.Coding == m.video.coding
	}
	if i := slices.IndexFunc(list, isTaken); i >= 0 {
		m.survey = nil
		m.useStreams(list, i)
	}
}

// endSurvey takes the best video, and the units that have waited for that.
func (m *Muxer) endSurvey() {
	s, best := m.survey, m.survey.best()
	m.survey = nil
	m.report(Chose, 0, "of %d videos, weir takes the one on PID %d with %dx%d", len(s.candidates), best.PID, best.width, best.height)
	m.useStreams(s.streams, slices.IndexFunc(s.streams, func(x mpegts.Stream) bool { return x.PID == best.PID }))
	for i := range s.held {
		m.Unit(&s.held[i])
	}
}

// useStreams takes the audio of a programme, and the video at an index; -1: it has none.
func (m *Muxer) useStreams(list []mpegts.Stream, i int) {
	audio := slices.DeleteFunc(slices.Clone(list), func(s mpegts.Stream) bool { return !s.Coding.IsAudio() })
	if i >= 0 && list[i].Coding == mpegts.OtherVideo || slices.ContainsFunc(audio, func(s mpegts.Stream) bool { return s.Coding >= mpegts.Opus }) {
		m.err = ErrConvert
		return
	}
	if i < 0 && m.video != nil || i >= 0 && (m.video == nil || m.video.pid != list[i].PID || m.video.coding != list[i].Coding) {
		if m.video != nil {
			m.video.abandon(m)
		}
		m.video = nil
		if i >= 0 {
			m.video = &videoTrack{pid: list[i].PID, coding: list[i].Coding, skips: true}
		}
	}
	m.continueAudio(audio[:min(len(audio), maxAudio)])
}

// continueAudio gives each stream the track that is most like it. The other tracks are silent until the next key frame.
func (m *Muxer) continueAudio(streams []mpegts.Stream) {
	left, next := slices.Clone(m.audio), make([]*audioTrack, len(streams))
	for _, alike := range []func(a, b *mpegts.Stream) bool{
		func(a, b *mpegts.Stream) bool { return a.PID == b.PID },
		func(a, b *mpegts.Stream) bool {
			return a.Language == b.Language && a.Role == b.Role && a.Coding == b.Coding
		},
		func(a, b *mpegts.Stream) bool { return a.Role == b.Role },
	} {
		for i := range streams {
			if j := slices.IndexFunc(left, func(a *audioTrack) bool { return alike(&a.stream, &streams[i]) }); next[i] == nil && j >= 0 {
				next[i] = left[j]
				left = slices.Delete(left, j, j+1)
			}
		}
	}
	for i, s := range streams {
		if next[i] == nil {
			next[i] = &audioTrack{}
		}
		if next[i].stream.PID != s.PID {
			next[i].splitter.Reset()
		}
		next[i].stream = s
	}
	m.audio = next
}

// Unit implements [mpegts.Sink].
func (m *Muxer) Unit(u *mpegts.Unit) {
	if m.err != nil {
		return
	}
	if m.survey != nil {
		m.survey.add(u)
		if m.survey.isOver {
			m.endSurvey()
		}
		return
	}
	m.arrived = u.Arrived
	video, i := m.video != nil && u.PID == m.video.pid, slices.IndexFunc(m.audio, func(a *audioTrack) bool { return a.stream.PID == u.PID })
	if u.Timed && (video || i >= 0 && (m.video == nil || m.video.timed == 0)) {
		m.ahead = mpegts.Since(u.DTS, m.clock(u))
	}
	if video {
		m.video.add(m, u)
	} else if i >= 0 {
		m.audio[i].add(m, u)
	}
	for m.cut(false) {
	}
}

// Flush writes all that is left, at the end of the source.
func (m *Muxer) Flush() {
	if m.survey != nil && len(m.survey.held) > 0 {
		m.endSurvey()
	}
	m.interrupt("", m.timeline.usual())
	m.flushing = true
	for m.cut(true) {
	}
}

// lead places a frame of the leading track on the timeline, and returns its time.
func (m *Muxer) lead(timestamp int64) int64 {
	step, usual := m.timeline.step, m.timeline.usual()
	at, jumped := m.timeline.place(timestamp)
	if jumped {
		m.interrupt("the source's timestamps jumped", usual)
		if m.video != nil && !m.video.drift.found { // an outage would look like a slow clock
			m.video.drift = drift{}
		}
	}
	for _, a := range m.audio {
		a.onVideo(min(step, m.timeline.step), m.arrived) // a longer step is an outage of all tracks
	}
	if a := m.anchor.Load(); a == nil || a.offset != m.timeline.offset || at-a.at > 600*second {
		m.anchor.Store(&anchor{offset: m.timeline.offset, at: at})
	}
	return at
}

// interrupt ends the frames of the present header, the last of them after so long.
func (m *Muxer) interrupt(why string, length int64) {
	if n := len(m.frames); n > 0 && m.frames[n-1].duration == 0 {
		m.frames[n-1].duration, m.frames[n-1].last = length, true
	}
	m.broken = why
	if m.video != nil {
		m.video.skips = true
	}
}

// push adds a frame of the leading track, which says how long the one before it lasts.
func (m *Muxer) push(f frame) {
	if n := len(m.frames); n > 0 && m.frames[n-1].duration == 0 {
		if before := &m.frames[n-1]; m.timeline.isGap(f.at - before.at) { // frames were skipped up to this key frame
			m.interrupt("the source's video was interrupted", m.timeline.usual())
		} else {
			before.duration = max(1, f.at-before.at)
		}
	}
	f.breaks, m.broken = m.broken, ""
	m.frames = append(m.frames, f)
}

// timestampOf returns the timestamp of a unit. For one without, it makes one up if needed: from the programme's clock,
// or else from the unit's arrival.
func (m *Muxer) timestampOf(u *mpegts.Unit, needed bool) (int64, bool) {
	if u.Timed || !needed {
		return u.PTS, u.Timed
	}
	if !m.untimed {
		m.untimed = true
		m.report(Drifted, 0, "the source sends frames without timestamps: weir times them by their arrival")
	}
	return m.clock(u) + m.ahead, true
}

// clock returns the programme's clock when a unit started, or else its arrival.
func (m *Muxer) clock(u *mpegts.Unit) int64 {
	if u.PCR >= 0 {
		return u.PCR
	}
	return m.wall(u)
}

// wall returns when a unit arrived, in ticks since the first.
func (m *Muxer) wall(u *mpegts.Unit) int64 {
	if m.began.IsZero() {
		m.began = u.Arrived
	}
	return u.Arrived.Sub(m.began).Microseconds() * 9 / 100
}

// An anchor converts timestamps near a media time.
type anchor struct{ offset, at int64 }

// Time returns the media time of a timestamp of the source that is within hours of its newest frame; false: no frame has
// come yet.
func (m *Muxer) Time(timestamp int64) (time.Duration, bool) {
	a := m.anchor.Load()
	if a == nil {
		return 0, false
	}
	return duration(a.at + mpegts.Since(timestamp+a.offset, a.at)), true
}

// Newest returns the timestamp and the media time of the leading track's newest frame.
func (m *Muxer) Newest() (timestamp int64, at time.Duration) {
	return (m.timeline.newest - m.timeline.offset) & (1<<33 - 1), duration(m.timeline.newest)
}

func (m *Muxer) report(kind EventKind, amount time.Duration, format string, args ...any) {
	if kind == Changed || !m.flushing { // a source that ends has sent more video than audio
		m.opts.Report(Event{Kind: kind, Amount: amount, Text: fmt.Sprintf(format, args...)})
	}
}
