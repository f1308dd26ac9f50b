package profile

import (
	"cmp"
	"slices"
	"strings"
	"time"
	"unicode"

	"weir/internal/base/abridge"
)

const (
	// ActivityLife is for how long after its end an [Event] is kept.
	ActivityLife = 14 * 24 * time.Hour
	// MaxText is how many bytes each text of an [Event] may have.
	MaxText = 200
	// NewsEvery is how often an edge reports a playback that runs, unless the audience is large.
	NewsEvery = 5 * time.Minute
	// MaxPause is the longest that an origin has an edge wait between two batches of activity.
	MaxPause = 2 * time.Minute
)

// A Kind is a sort of [Event]. Each has its own bound, so that none displaces another.
type Kind uint8

// The kinds of events.
const (
	Played      Kind = iota
	Refused          // to somebody who has the link or the password
	LoginFailed      // anybody who knows the name can cause it
	Kinds            // their number
)

// Limit returns how many events of the kind a subscriber keeps.
func (k Kind) Limit() int { return [Kinds]int{Played: 100, Refused: 50, LoginFailed: 10}[k] }

// An Event is a playback, or a run of equal refusals, as one edge has seen it so far. Its times are Unix milliseconds.
type Event struct {
	Topic
	At, Until int64
	Edge      string

	Count int64 // of refusals

	// These are of playbacks. Only a player that Reports tells the numbers.
	Ended, Reports bool
	Seldom         bool  // the audience is large: see [NewsAfter]
	Start, Stalled int64 // in milliseconds: until the first frame, and of all stalls
	Stalls, Errors int64
	Place          Place
}

// NewsAfter returns when an edge next reports a playback that runs. Each report rewrites a row at the origins, so those of
// a large audience come seldom.
func NewsAfter(seldom bool) time.Duration {
	if seldom {
		return 30 * time.Minute
	}
	return NewsEvery
}

// A Topic is what the repeats of an [Event] have in common.
type Topic struct {
	Kind    Kind
	Title   string // such as /live/news; "": none
	CatchUp bool
	Device  string // the User-Agent
	Reason  string // the code of a refusal
}

// Activity is what a subscriber has played and was refused, or a change to that. The event that ended last is first.
type Activity []Event

// Merge returns the latest version of each event of both, within the bounds. It changes neither.
//
// A place is no part of an event's identity, and passes from any version to the latest, since an origin of the last
// release drops it. So an edge gives playbacks that differ only by their places different beginnings.
func (a Activity) Merge(other Activity) Activity {
	all := slices.Concat(a, other)
	slices.SortFunc(all, func(x, y Event) int { return compareEvents(&y, &x) })
	type identity struct {
		Topic
		at   int64
		edge string
	}
	positions := make(map[identity]int, len(all))
	var counts [Kinds]int
	kept := all[:0]
	for _, e := range all {
		id := identity{e.Topic, e.At, e.Edge}
		switch at, seen := positions[id]; {
		case seen && !kept[at].Place.IsKnown():
			kept[at].Place = e.Place
		case !seen && counts[e.Kind] < e.Kind.Limit():
			positions[id] = len(kept)
			counts[e.Kind]++
			kept = append(kept, e)
		}
	}
	return kept
}

// compareEvents orders by the end, then by what grows in an event, and then by the rest, so that all copies settle a tie alike.
func compareEvents(a, b *Event) int {
	if a.Until != b.Until {
		return cmp.Compare(a.Until, b.Until)
	}
	return cmp.Or(cmp.Compare(a.Count, b.Count), cmp.Compare(a.Stalls, b.Stalls), cmp.Compare(a.Stalled, b.Stalled),
		cmp.Compare(a.Errors, b.Errors), cmp.Compare(a.Start, b.Start), compareBools(a.Reports, b.Reports), compareBools(a.Ended, b.Ended),
		compareBools(a.Seldom, b.Seldom), cmp.Compare(a.At, b.At), cmp.Compare(a.Edge, b.Edge), cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Title, b.Title),
		compareBools(a.CatchUp, b.CatchUp), cmp.Compare(a.Device, b.Device), cmp.Compare(a.Reason, b.Reason), comparePlaces(a.Place, b.Place))
}

// Recent drops the events that are older than [ActivityLife], in place.
func (a Activity) Recent(now time.Time) Activity {
	oldest := now.Add(-ActivityLife).UnixMilli()
	return slices.DeleteFunc(a, func(e Event) bool { return e.Until < oldest })
}

// Printable returns a client's text as one line of UTF-8 with at most [MaxText] bytes. It may share the memory of text.
func Printable(text string) string {
	text = abridge.Text(text, MaxText)
	return strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return '?'
	}, text)
}
