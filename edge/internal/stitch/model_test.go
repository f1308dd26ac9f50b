package stitch

import (
	"fmt"
	"slices"
	"time"

	"weir/playlist"
)

const (
	partTime   = 500 * time.Millisecond
	perSegment = 4
	window     = 10
)

var start = time.Date(2026, 3, 1, 20, 0, 0, 0, time.UTC)

// An origin is a model of what weir's origin lists: segments of two seconds, in four parts.
type origin struct {
	epoch   string
	low     bool // it lists parts
	raised  int  // seconds by which its target duration has risen
	first   uint64
	entries []entry // the last one is open
}

type entry struct {
	playlist.Segment
	timeline uint64
}

// newOrigin returns an origin with a full window, from number 100 on.
func newOrigin(epoch string, low bool) *origin {
	o := &origin{epoch: epoch, low: low, first: 100, entries: []entry{{Segment: playlist.Segment{ProgramDateTime: start}, timeline: 5}}}
	o.air(window * perSegment)
	return o
}

// fork returns an origin with the same past that goes on under another epoch.
func (o *origin) fork(epoch string) *origin {
	f := &origin{epoch: epoch, low: o.low, first: o.first, entries: slices.Clone(o.entries)}
	f.open().Parts = slices.Clone(f.open().Parts)
	return f
}

func (o *origin) open() *entry { return &o.entries[len(o.entries)-1] }

func (o *origin) next() uint64 { return o.first + uint64(len(o.entries)) - 1 }

func (o *origin) partName() string {
	return fmt.Sprintf("%s-%d.p%d.m4s", o.epoch, o.next(), len(o.open().Parts))
}

// air publishes n parts.
func (o *origin) air(n int) {
	for range n {
		e := o.open()
		e.Parts = append(e.Parts, playlist.Part{URI: o.partName(), Duration: partTime})
		if len(e.Parts) == perSegment {
			o.cut()
		}
	}
}

// cut ends the open segment, if it has parts.
func (o *origin) cut() {
	e := o.open()
	if len(e.Parts) == 0 {
		return
	}
	e.URI, e.Duration = fmt.Sprintf("%s-%d.m4s", o.epoch, o.next()), total(e.Parts)
	o.entries = append(o.entries, entry{playlist.Segment{ProgramDateTime: e.ProgramDateTime.Add(e.Duration)}, e.timeline})
	if len(o.entries) > window+1 {
		o.first, o.entries = o.first+1, o.entries[1:]
	}
}

// changeEncoder ends the open segment, and puts a discontinuity before the next.
func (o *origin) changeEncoder() {
	o.cut()
	o.open().timeline = o.entries[len(o.entries)-2].timeline + 1
}

// lateJoiner returns an origin that lists the same as o but for the first segment of o's newest timeline. It had
// one of its own there, and joined o after that.
func (o *origin) lateJoiner(epoch string) *origin {
	f := o.fork(o.epoch)
	for i := len(f.entries) - 3; i > 0; i-- {
		if e := &f.entries[i]; e.timeline != f.entries[i-1].timeline && e.timeline == f.entries[i+1].timeline {
			e.URI, e.Parts, e.timeline = fmt.Sprintf("%s-%d.m4s", epoch, f.first+uint64(i)), nil, f.entries[i-1].timeline
			break
		}
	}
	f.dropParts(3)
	return f
}

// dropParts forgets the parts of all but the newest segments, as an origin does that has caught up.
func (o *origin) dropParts(keep int) {
	for i := range len(o.entries) - 1 - keep {
		o.entries[i].Parts = nil
	}
}

// text returns the playlist, or its delta update.
func (o *origin) text(delta bool) []byte {
	m := &playlist.Media{TargetDuration: 2 + o.raised, MediaSequence: o.first, DiscontinuitySequence: o.entries[0].timeline, EmitDiscontinuitySequence: true,
		Control: &playlist.Control{CanBlockReload: true, CanSkipUntil: time.Duration(12+6*o.raised) * time.Second, PartHoldBack: 3 * partTime}}
	end := o.open().ProgramDateTime.Add(total(o.open().Parts))
	for i, e := range o.entries {
		e.Discontinuity = i > 0 && e.timeline != o.entries[i-1].timeline
		e.Map = &playlist.Map{URI: "init-a.mp4"}
		if !o.low || end.Sub(e.ProgramDateTime) > 6*time.Second {
			e.Parts = nil
		}
		if e.URI == "" {
			m.Partial = &e.Segment
		} else {
			m.Segments = append(m.Segments, e.Segment)
		}
	}
	if o.low {
		m.PartTarget, m.Hints = partTime, []playlist.Hint{{URI: o.partName(), Length: -1}}
		msn, part, _ := m.Last()
		m.Reports = []playlist.Report{{URI: "../other/index.m3u8", LastMSN: msn, LastPart: part}}
	}
	d, ok := m.Delta(m.Control.CanSkipUntil, false, nil, nil)
	if delta && ok && !slices.ContainsFunc(m.Segments[:d.Skip.Segments], func(s playlist.Segment) bool { return s.Discontinuity }) {
		m = d
	}
	return m.Append(nil)
}
