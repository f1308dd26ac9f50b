// Package timeline keeps the renditions of a channel on common timelines, so that the same media times
// have the same discontinuity sequence numbers and dates in all of them.
//
// EXT-X-PROGRAM-DATE-TIME begins with the encoder's clock where that is plausible. It then follows the media,
// with small steps that keep it near the clock. An encoder that pushed far faster than real time leaves dates in
// the future. The next run is dated correctly, and the wrong dates leave the playlist with their segments.
//
// Media times decide continuity (package packager), because an encoder whose input paused counts on as
// if nothing had happened. If the wall clock moved too, media were lost and become gaps. A loss above one
// and a half target durations gets a discontinuity, because Chromium's own player stops at longer gaps. So
// does a clock that was set. All renditions change timelines together. weir's own encoder says where its streams
// continue the timeline, and the holes between those are filled (package seam).
package timeline

import (
	"slices"
	"time"

	"weir/origin/internal/input/pushed"
	"weir/origin/internal/input/sequence"
)

// MaxFillers bounds the gaps that a rendition adds for timelines on which it had no segments.
const MaxFillers = 64

// A Line is a timeline: a run of media times from one clock. All renditions of a channel share
// their timelines, so that "matching timestamps and discontinuity numbers" (HLSbis 6.2.4)
// hold: the first rendition to reach a new timeline opens it, the others join.
type Line struct {
	Number uint64        // the discontinuity sequence number of its segments
	At     time.Duration // a media time on it
	Timed  bool          // At is known
	Date   time.Time     // the date of At
	Slew   time.Duration // that Date has
}

// DateOf returns the date of media time at, with that slew; ts: media times wrap around.
func (l *Line) DateOf(at, slew time.Duration, ts bool) time.Time {
	return l.Date.Add(pushed.TimeDifference(at, l.At, ts) + slew - l.Slew)
}

// Lines are the timelines of a channel.
type Lines struct {
	Latest Line
	Opened bool
	First  uint64 // number of the channel's first timeline, at least 1
	Past   []Line // those before Latest, the oldest first, as many as renditions add gaps for
}

// Begins returns the date at which a timeline begins; false: it is no longer remembered.
func (ts *Lines) Begins(number uint64) (time.Time, bool) {
	if number == ts.Latest.Number {
		return ts.Latest.Date, ts.Opened
	}
	for _, l := range ts.Past {
		if l.Number == number {
			return l.Date, true
		}
	}
	return time.Time{}, false
}

// FromLatest calls yield with each timeline, the latest first, until it returns true.
func (ts *Lines) FromLatest(yield func(l *Line) bool) {
	if !ts.Opened || yield(&ts.Latest) {
		return
	}
	for i := range slices.Backward(ts.Past) {
		if yield(&ts.Past[i]) {
			return
		}
	}
}

// A Position is the position of a rendition that cannot continue on its timeline.
type Position struct {
	Line                  // the number of the timeline it was on, the media time of its next segment, and the date of that as far as this rendition alone can tell
	Fresh       bool      // it was on no timeline yet
	FollowTo    uint64    // the timeline to which it only follows the other renditions, as its own media times continue; 0: they do not
	TS          bool      // its format is MPEG-TS
	OthersUntil time.Time // up to which date other renditions are published; zero: there are none
	JoinedUntil time.Time // likewise for those that are already on the latest timeline

	// LatestSlew is the slew that the latest timeline has by now.
	LatestSlew time.Duration

	// Jitter is by how much Date may be off because it comes from the time of an upload; 0: it does not.
	Jitter time.Duration
}

// Next returns the number of the timeline on which a rendition continues, and the date of its
// next segment there. slack is how far renditions may be apart in time.
//
// If the latest timeline is near in time, the rendition joins it. It also does if other renditions have
// published segments with later dates on it, though its clock is another, as when their encoder was
// replaced and this one's was not yet: a date has one discontinuity number in all renditions, and two
// that kept opening timelines for each other would have a discontinuity at every segment.
//
// Media times give the date on a timeline. Where the segment or the timeline has none, as with subtitles, a
// segment that begins within its jitter of the timeline begins with it.
func (ts *Lines) Next(at Position, slack time.Duration) (uint64, time.Time) {
	var found *Line
	date, until := at.Date, time.Time{} // when the timeline after l begins
	ts.FromLatest(func(l *Line) bool {
		latest := l == &ts.Latest
		if l.Number <= at.Number && !(at.Fresh && latest) {
			return true
		}
		date = at.Date
		near := latest && at.Date.Sub(l.Date).Abs() <= slack
		if l.Timed && at.Timed {
			drifted := l.DateOf(at.At, l.Slew, at.TS) // as an encoder has it whose dates take no steps
			date = drifted
			if latest {
				date = l.DateOf(at.At, at.LatestSlew, at.TS)
			}
			near = min(date.Sub(at.Date).Abs(), drifted.Sub(at.Date).Abs()) <= slack && (latest || date.Before(until))
		} else if at.Date.Sub(l.Date).Abs() < at.Jitter {
			date = l.Date
		}
		if near {
			found = l
		}
		until = l.Date
		return near || at.Fresh
	})
	switch {
	case found != nil:
		return found.Number, date
	case at.FollowTo > 0:
		return at.FollowTo, at.Date
	case ts.Opened && (at.Fresh || ts.Latest.Number > at.Number) && at.JoinedUntil.Sub(at.Date) > slack/4:
		return ts.Latest.Number, sequence.Later(at.Date, ts.Latest.Date)
	}
	// What other renditions have published belongs to earlier timelines: begin after it.
	if by := at.OthersUntil.Sub(at.Date); by > 0 && by <= 2*slack {
		at.Date = at.OthersUntil
	}
	at.Number = ts.First
	if ts.Latest.Number >= ts.First {
		at.Number = ts.Latest.Number + 1
	}
	if ts.Opened {
		ts.Past = append(ts.Past, ts.Latest)
		if len(ts.Past) > MaxFillers+1 {
			ts.Past = ts.Past[1:]
		}
	}
	ts.Latest, ts.Opened = at.Line, true
	return at.Number, at.Date
}
