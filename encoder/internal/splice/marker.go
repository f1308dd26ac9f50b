package splice

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"weir/internal/format/scte35"
)

// A Marker is what a channel's segments have said of ad breaks so far. It outlasts inputs and their schedules. It is a
// value, so a caller can drop the marks of a segment that is not published. The zero value has marked nothing.
type Marker struct {
	schedule *Schedule // of the last segment
	next     int       // the number of its next event
	on       event     // the start of the break that is on
	began    time.Time // its date; zero: no break is on
	orphan   bool      // the schedule lacks that break, and may never end it
}

// A Boundary is a key frame with which a segment may start.
type Boundary struct {
	Schedule *Schedule     // of its input; nil: that has none
	At       time.Duration // when it is presented, in the input's media time
	Vague    time.Duration // how much too early At may be
	Date     time.Time
}

// Marks are the tags before a segment.
type Marks struct {
	Tags   []string
	Splice bool   // a segment should start here
	After  Marker // for the next segment
}

// maxTags is how many tags a segment gets before signals are left out. Playlists keep 16.
const maxTags = 14

// Mark returns the marks of a segment that starts at b, in the form that most ad services read.
func (m Marker) Mark(b Boundary) Marks {
	x := Marks{After: m}
	events := x.After.follow(b)
	on := &x.After
	for _, e := range events {
		late := b.At - e.at
		if late < oneFrame {
			late = 0
		}
		switch date := b.Date.Add(-late); {
		case e.Kind == scte35.In && !on.began.IsZero() && date.After(on.began):
			x.end(e.message, late)
		case e.Kind == scte35.Out:
			if !on.began.IsZero() {
				x.end("", late)
			}
			on.on, on.began, on.orphan = e, date, false
			tag := "#EXT-X-CUE-OUT"
			if e.Duration > 0 {
				tag += ":" + seconds(e.Duration)
			}
			x.add(e.message, tag, late)
			x.Splice = true
		}
	}
	if late := b.Date.Sub(on.began) - cmp.Or(on.on.Duration, maxBreak); on.orphan && late > -oneFrame {
		x.end("", late)
	}
	if len(x.Tags) == 0 && !on.began.IsZero() {
		tag := "#EXT-X-CUE-OUT-CONT:ElapsedTime=" + seconds(max(0, b.Date.Sub(on.began)))
		if on.on.Duration > 0 {
			tag += ",Duration=" + seconds(on.on.Duration)
		}
		if on.on.message != "" {
			tag += ",SCTE35=" + on.on.message
		}
		x.Tags = append(x.Tags, tag)
	}
	for _, e := range events {
		if e.Kind == scte35.Other && len(x.Tags) < maxTags && !slices.Contains(x.Tags, messageTag+e.message) {
			x.add(e.message, "", b.At-e.at)
			x.Splice = x.Splice || !e.immediate && b.At-e.at < oneFrame
		}
	}
	return x
}

// follow returns the events that are new at b. Of another schedule than before, only the present state counts: a break
// that is on in both is one break.
func (m *Marker) follow(b Boundary) (events []event) {
	joins := b.Schedule != m.schedule
	if joins {
		m.schedule, m.next, m.orphan = b.Schedule, 0, !m.began.IsZero()
	}
	events, m.next = b.Schedule.since(m.next, b.At, max(early, b.Vague))
	if !joins {
		return events
	}
	var news []event
	found := false
	for _, e := range slices.Backward(events) {
		switch {
		case e.Kind == scte35.Other && b.At-e.at > nearby, e.Kind != scte35.Other && found:
		case e.Kind == scte35.Out && m.orphan:
			m.orphan = false
		default:
			news = slices.Insert(news, 0, e)
		}
		found = found || e.Kind != scte35.Other
	}
	return news
}

// end marks the end of the break that is on.
func (x *Marks) end(message string, late time.Duration) {
	x.add(message, "#EXT-X-CUE-IN", late)
	x.After.began, x.After.orphan, x.Splice = time.Time{}, false, true
}

const messageTag = "#EXT-OATCLS-SCTE35:"

// add adds the tags of one splice, which was so long before the segment.
func (x *Marks) add(message, tag string, late time.Duration) {
	if message != "" {
		x.Tags = append(x.Tags, messageTag+message)
	}
	if tag != "" {
		x.Tags = append(x.Tags, tag)
	}
	if late >= oneFrame {
		x.Tags = append(x.Tags, "#EXT-X-SPLICE-LATE:"+seconds(late))
	}
}

func seconds(d time.Duration) string { return fmt.Sprintf("%.3f", d.Seconds()) }
