package subscribers

import (
	"math"
	"strings"
	"time"

	"weir/internal/format/agerating"
	"weir/internal/format/dash"
	"weir/internal/protocol/lineup"
	"weir/playlist"
)

// IsOldEnough reports whether the age limit, if the account has one, allows the title that a path belongs to.
func (a *Account) IsOldEnough(path string) bool {
	return a.Child == nil || a.suitsChild(a.lineup().Find(path))
}

// MayPlay is like IsOldEnough, but the programmes that the path plays now count too.
func (a *Account) MayPlay(path string, now time.Time) bool {
	if a.Child == nil {
		return true
	}
	e := a.lineup().Find(path)
	return a.suitsChild(e) && ageOfProgrammes(e, path, now) <= int(a.Child.AgeLimit)
}

// MayPlayAired reports whether the age limit, if the account has one, allows a segment of a channel that begins at a time.
// The playlists of the next programme begin with the last segments of a rated one, so those pass.
func (a *Account) MayPlayAired(path string, aired time.Time) bool {
	return a.allowsPeriods(path, aired.Add(2*lineup.ShortWindow).Unix(), aired.Unix()+1)
}

// MayPlayAllTimes reports whether the age limit, if the account has one, allows all programmes of a path's channel.
func (a *Account) MayPlayAllTimes(path string) bool { return a.allowsPeriods(path, 0, math.MaxInt64) }

// allowsPeriods reports whether the age limit allows a title's periods that end after one time and begin before another.
func (a *Account) allowsPeriods(path string, endAfter, beginBefore int64) bool {
	if a.Child == nil {
		return true
	}
	e := a.lineup().Find(path)
	return e != nil && e.Stricter.During(endAfter, beginBefore) <= int(a.Child.AgeLimit)
}

func (a *Account) suitsChild(e *lineup.Entry) bool {
	if e == nil || e.Adult || e.MinAge > int(a.Child.AgeLimit) { // a title that the lineup lacks may have any rating
		return false
	}
	age, rated := agerating.Parse(e.AgeRating)
	if !rated {
		return a.Child.Unrated
	}
	return age <= int(a.Child.AgeLimit)
}

// ageOfProgrammes returns the highest age among an entry's periods that a path below its directory plays now, or 0.
// The names of segments have no time, and catch-up shares them with the live channel. [Account.MayPlayAired] judges those.
func ageOfProgrammes(e *lineup.Entry, path string, now time.Time) int {
	if len(e.Stricter) == 0 {
		return 0
	}
	from, to := now.Unix()-e.Window, now.Unix()+1
	_, rest, isSpan := strings.Cut(path, "/"+playlist.SpanMark)
	if !isSpan && !listsMedia(path) && !dash.IsSlot(path) { // a player of slots may never load its MPD again
		return 0
	}
	if isSpan {
		text, _, _ := strings.Cut(rest, "/")
		span, _ := playlist.ParseSpan(text) // a malformed one is open, and begins before all periods
		from = span.Start.Unix()
		if !span.Open() {
			to = min(to, span.End.Unix())
		}
	}
	return e.Stricter.During(from, to)
}

// listsMedia reports whether a path is that of a playlist, an MPD or endless MPEG-TS.
func listsMedia(path string) bool {
	return strings.HasSuffix(path, ".m3u8") || strings.HasSuffix(path, ".mpd") || strings.HasSuffix(path, "/index.ts")
}
