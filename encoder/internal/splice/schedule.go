// Package splice turns the SCTE 35 messages of an input, and the cues of its playlist, into the marks of ad breaks that
// segments carry.
//
// It promises that breaks never overlap, that each is marked once however often it is announced, and that each ends,
// also when its input fails or its last message is lost.
package splice

import (
	"cmp"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"weir/internal/format/mpegts"
	"weir/internal/format/scte35"
	"weir/playlist"
)

// A splice falls on a frame that is presented at most early before it, or less than oneFrame after it: encoders round
// to the nearest frame or to the next.
const (
	early    = 15 * time.Millisecond
	oneFrame = 42 * time.Millisecond
)

const (
	maxEvents  = 64               // in each list of a Schedule
	maxDistant = 30 * time.Minute // between a message and its splice
	maxBreak   = time.Hour        // for a break without a duration
	// overrun is how long a break without auto_return waits for its message after the planned end.
	overrun = 10 * time.Second
	// nearby is how far two times may be apart that stand for one splice.
	nearby = time.Second
	// repeatsWithin is the longest pause between two copies of a message without a time.
	repeatsWithin = 3 * time.Second
)

// A Schedule has the splices of one reading of an input, in its media time. The zero value is empty. It is safe for
// concurrent use.
type Schedule struct {
	mu       sync.Mutex
	pending  []event // by time; no key frame has reached them
	lastSeen []event // the newest of each ID and kind, to recognise repeats
	passed   []event // in the order in which they apply
	dropped  int     // how many were before those
	open     *event  // the start of the break that is on
}

// A cause is what has announced a splice.
type cause uint8

const (
	byMessage cause = iota
	byPlaylist
	byDuration // the end of a break, in case nothing else ends it
)

// playlistLevel is below that of all messages. Where a source has both for one break, the message is more exact.
const playlistLevel = -1

var errFull = fmt.Errorf("more than %d splices are announced", maxEvents)

// An event is a splice.
type event struct {
	scte35.Event
	from      cause
	at        time.Duration
	immediate bool          // it falls on the next key frame after at
	message   string        // in base64; "": it has none
	waits     time.Duration // how long after at it applies
	key       time.Duration // the first key frame that reached it
	stray     bool          // it is the end of a break whose start the schedule lacks
}

// matches reports whether two events have the same ID and meaning.
func (e *event) matches(o event) bool {
	return e.sharesID(o) && e.Kind == o.Kind && e.Level == o.Level
}

func (e *event) sharesID(o event) bool { return e.ID == o.ID && e.Insert == o.Insert }

// Add takes a splice_info_section that arrived when the newest video frame had the 33-bit timestamp pts, which is the
// media time at. It returns a text for the log, or "" for a repeat or a heartbeat.
func (s *Schedule) Add(section []byte, pts int64, at time.Duration) (news string, err error) {
	if len(section) >= 3 { // a PES packet may have stuffing after the section
		section = section[:min(len(section), 3+int(section[1]&0x0f)<<8+int(section[2]))]
	}
	if mpegts.Checksum(section) != 0 {
		return "", errors.New("the message has a wrong CRC")
	}
	m, err := scte35.Decode(section)
	if err != nil || len(m.Events) == 0 {
		return "", err
	}
	ahead := time.Duration(0)
	if m.Timed {
		ahead = time.Duration(mpegts.Since(m.PTS, pts)) * time.Second / 90000
	}
	if ahead.Abs() > maxDistant {
		return "", fmt.Errorf("the splice time is %v from the video's: a device that changes timestamps has to set pts_adjustment", ahead.Round(time.Second))
	}
	message := base64.StdEncoding.EncodeToString(section)
	// A reader of the playlist would take the message for the start or end of a break, also within another.
	aboutBreak := slices.ContainsFunc(m.Events, func(e scte35.Event) bool { return e.Kind == scte35.In || e.Kind == scte35.Out })
	s.mu.Lock()
	defer s.mu.Unlock()
	var texts []string
	for _, x := range m.Events {
		e := event{Event: x, at: at + ahead, immediate: !m.Timed, message: message}
		switch {
		case e.Kind == scte35.Cancel:
			if s.cancel(e) {
				texts = append(texts, fmt.Sprintf("event %d is cancelled", e.ID))
			}
		case e.Kind == scte35.Other && aboutBreak, e.Duration > 0 && e.at+e.Duration < at, s.repeats(e):
		case len(s.pending) >= maxEvents:
			return "", errFull
		default:
			s.pending = slices.DeleteFunc(s.pending, func(o event) bool { return o.from == byMessage && e.matches(o) })
			s.plan(e)
			texts = append(texts, e.describe(ahead))
		}
	}
	return strings.Join(texts, "; "), nil
}

// AddCue takes a start, an end or a signal from the input's playlist, for the segment that starts at a media time.
func (s *Schedule) AddCue(c playlist.Cue, at time.Duration) error {
	e := event{Event: scte35.Event{Kind: scte35.Other, Level: playlistLevel, Duration: c.Duration}, from: byPlaylist, at: at - c.Late}
	switch c.Kind {
	case playlist.CueOut:
		e.Kind = scte35.Out
	case playlist.CueIn:
		e.Kind = scte35.In
	}
	if section, err := hex.DecodeString(strings.TrimPrefix(strings.ToLower(c.Splice), "0x")); err == nil {
		e.message = base64.StdEncoding.EncodeToString(section)
	} else if e.Kind == scte35.Other {
		return fmt.Errorf("its SCTE 35 message is malformed: %w", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.pending) >= maxEvents {
		return errFull
	}
	s.plan(e)
	return nil
}

// describe returns the text for the log of an event that is so far ahead.
func (e *event) describe(ahead time.Duration) string {
	what := map[scte35.Kind]string{scte35.Out: "a break starts", scte35.In: "a break ends", scte35.Other: "a signal applies"}[e.Kind]
	text := fmt.Sprintf("event %d: %s in %v", e.ID, what, ahead.Round(time.Millisecond))
	if e.Duration > 0 {
		text += fmt.Sprintf(", for %v", e.Duration)
	}
	return text
}

// cancel withdraws the pending events of an ID, and reports whether there were any. A break that is on continues.
func (s *Schedule) cancel(e event) bool {
	had := len(s.pending)
	s.pending = slices.DeleteFunc(s.pending, func(o event) bool {
		withdrawn := o.from == byMessage && e.sharesID(o)
		if withdrawn {
			s.lastSeen = slices.DeleteFunc(s.lastSeen, o.matches)
		}
		return withdrawn
	})
	return len(s.pending) < had
}

// repeats records an event, and reports whether it was announced before. Many encoders use one ID for all breaks.
func (s *Schedule) repeats(e event) (repeat bool) {
	if i := slices.IndexFunc(s.lastSeen, e.matches); i >= 0 {
		was := s.lastSeen[i]
		switch apart := (e.at - was.at).Abs(); {
		case e.immediate && was.immediate:
			repeat = apart < repeatsWithin
		case slices.ContainsFunc(s.pending, func(o event) bool { return o.from == byMessage && e.matches(o) }):
			repeat = apart < early && e.Duration == was.Duration // else it is an update
		default:
			repeat = apart < nearby
		}
	}
	// After an immediate end, the same immediate start is a new break, and the other way round.
	s.lastSeen = slices.DeleteFunc(s.lastSeen, func(o event) bool { return e.matches(o) || o.immediate && e.sharesID(o) && o.Kind != e.Kind })
	s.lastSeen = append(s.lastSeen[max(0, len(s.lastSeen)+1-maxEvents):], e)
	return repeat || e.immediate && s.open != nil && e.matches(*s.open)
}

// plan adds a pending event. At one moment ends come before starts, and a break before the ads in it.
func (s *Schedule) plan(e event) {
	s.pending = append(s.pending, e)
	slices.SortStableFunc(s.pending, func(a, b event) int {
		if apart := a.at + a.waits - b.at - b.waits; apart.Abs() > early {
			return cmp.Compare(apart, 0)
		}
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(b.Level, a.Level))
	})
}

// Splices reports whether a break starts or ends with the key frame that is presented at a media time. The reader of
// the input calls it for each key frame.
func (s *Schedule) Splices(at time.Duration) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.advance(at, early)
	return slices.ContainsFunc(s.passed, func(e event) bool {
		return e.Kind != scte35.Other && !e.stray && (e.key-at).Abs() < time.Millisecond && at-e.at < oneFrame
	})
}

// since returns the events from the nth on that a key frame has reached, and the number of the next. ahead is how long
// before a splice the key frame may be.
func (s *Schedule) since(n int, key, ahead time.Duration) (events []event, next int) {
	if s == nil {
		return nil, 0
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.advance(key, ahead)
	n = max(n, s.dropped)
	for _, e := range s.passed[n-s.dropped:] {
		if e.at+e.waits > key+ahead {
			break
		}
		events = append(events, e)
	}
	return events, n + len(events)
}

// advance applies the pending events that a key frame has reached.
func (s *Schedule) advance(key, ahead time.Duration) {
	for len(s.pending) > 0 && s.pending[0].at+s.pending[0].waits <= key+ahead {
		e := s.pending[0]
		s.pending = slices.Delete(s.pending, 0, 1)
		e.key = key
		if e.immediate {
			e.at = key
		}
		s.apply(e)
	}
}

// apply lets an event pass, unless it is about an ad within the break that is on.
func (s *Schedule) apply(e event) {
	on := s.open
	switch {
	case e.Kind == scte35.Other:
		s.announce(e)
	case on != nil && e.from == byPlaylist && e.Kind == scte35.In:
		if e.at > on.at {
			s.end(e)
		}
	case on != nil && e.Level < on.Level:
	case on != nil && on.from == byPlaylist && e.from == byMessage && e.Kind == scte35.Out: // the same break, or an ad in it
	case e.Kind == scte35.In:
		ends := func(o event) bool { return o.Kind == scte35.In && o.Level >= e.Level && o.at-e.at-e.waits < nearby }
		if e.from != byDuration || !slices.ContainsFunc(s.pending, ends) { // durations are rounded, messages exact
			s.end(e)
		}
	case on == nil || e.at-on.at >= nearby: // else both commands announce one break
		if on != nil {
			s.end(event{Event: scte35.Event{Kind: scte35.In}, at: e.at, key: e.key})
		}
		s.open = &e
		s.announce(e)
		end := event{Event: scte35.Event{Kind: scte35.In, Level: e.Level}, from: byDuration, at: e.at + cmp.Or(e.Duration, maxBreak)}
		if e.from == byPlaylist { // its reader tells whether it ends as planned
			end.at = e.at + max(e.Duration, maxBreak)
		}
		if !e.Returns {
			end.waits = overrun
		}
		s.plan(end)
	}
}

// end ends the break that is on.
func (s *Schedule) end(e event) {
	e.stray, s.open = s.open == nil, nil
	s.pending = slices.DeleteFunc(s.pending, func(o event) bool { return o.from == byDuration })
	s.announce(e)
}

// announce makes an event known to markers.
func (s *Schedule) announce(e event) {
	s.passed = append(s.passed, e)
	if len(s.passed) > maxEvents {
		s.passed = slices.Delete(s.passed, 0, 1)
		s.dropped++
	}
}
