package timedtext

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

const (
	// leader is how long before the programme a timeline has its slate and countdown, and how long after 0 a file has
	// cues that only name it.
	leader = 2 * time.Minute
	// overhang is how far behind the end of a video the cues of true subtitles may lie, such as a translator's name.
	overhang = 5 * time.Minute
)

// Origin returns the time in the file at which a video of that length starts. That is the start of the programme if the
// file states one that its cues follow. Editing programs and broadcasters start at one or ten hours without saying so.
// Subtitles may also just begin late, so those hours count only if the cues do not fit the video otherwise.
func (f File) Origin(length time.Duration) time.Duration {
	within := func(from, to time.Duration) (n int) {
		for _, c := range f.Cues {
			if c.End > from && c.Start < to {
				n++
			}
		}
		return n
	}
	shown := func(origin time.Duration) int { return within(origin, origin+length) }
	if f.programme > 0 && shown(f.programme) > 0 && (BeginAt(f.Cues, f.programme) || shown(f.programme) >= shown(0)) {
		return f.programme
	}
	for _, hours := range []time.Duration{10, 1} {
		origin := hours * cmp.Or(f.hour, time.Hour)
		misfit := origin >= length || within(origin, length) == 0 || within(length+overhang, maxTime) > 1
		if misfit && BeginAt(f.Cues, origin) && shown(origin) > shown(0) {
			return origin
		}
	}
	return 0
}

// BeginAt reports whether cues could be those of a timeline that starts at a time: some come after it, and before
// it come only those of a leader.
func BeginAt(cues []Cue, origin time.Duration) bool {
	return slices.ContainsFunc(cues, func(c Cue) bool { return c.End > origin && c.Start >= origin-leader }) &&
		!slices.ContainsFunc(cues, func(c Cue) bool { return c.Start > leader && c.Start < origin-leader })
}

// OriginNote tells the operator of an origin that has been taken off.
func OriginNote(origin time.Duration) string {
	return fmt.Sprintf("its times are taken for a timecode that starts at %s, so the cues are shown that much earlier", Stamp(origin))
}

// LateNote tells the operator of cues that begin at one hour and yet fit the video.
const LateNote = "its cues begin only after an hour, and keep their times: shift them an hour earlier if those are a timecode that starts at 01:00:00"

// A Loss counts the cues that viewers do not see.
type Loss struct{ BeforeStart, AfterEnd, Unreadable int }

// String says that for the operator. It is empty if none is lost.
func (l Loss) String() string {
	var parts []string
	for i, n := range []int{l.BeforeStart, l.AfterEnd, l.Unreadable} {
		if n > 0 {
			parts = append(parts, fmt.Sprint(n, " ", []string{"before the start of the video", "after the end of the video", "unreadable"}[i]))
		}
	}
	if parts == nil {
		return ""
	}
	return "cues are left out: " + strings.Join(parts, ", ")
}

// Place returns those of the cues that a video of some length shows if they come so much later.
func Place(cues []Cue, later, length time.Duration) (shown []Cue, lost Loss) {
	for _, c := range cues {
		c.Start, c.End = max(c.Start+later, 0), c.End+later
		if c.End > length+overhang { // as one without an end
			c.End = length
		}
		switch {
		case c.End <= 0:
			lost.BeforeStart++
		case c.Start >= length:
			lost.AfterEnd++
		default:
			shown = append(shown, c)
		}
	}
	return shown, lost
}
