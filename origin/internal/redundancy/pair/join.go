package pair

import (
	"slices"
	"time"

	"weir/origin/internal/input/sequence"
)

// MaxOverlap is by how much the dates of two segments may overlap at a join: "The Server MAY introduce small
// (sub-second) overlaps" (HLSbis 6.2.1).
const MaxOverlap = time.Second

const (
	// maxTimelinesAhead is by how many discontinuities the loser of a split may be ahead and still keep its segments.
	// The winner needs a segment for each.
	maxTimelinesAhead = 3
	// maxLate is by how many segments a rendition may trail the others and still count as delivering.
	maxLate = 3
	// maxBridge bounds the segments of a [Bridge].
	maxBridge = 8
)

// A Bridge is how far the loser of a split goes on with its own encoder, until the winner begins the segment at which
// it joins. Players of parts buffer too little to wait. The winner's segment is above these numbers and this date.
type Bridge struct {
	Next  map[string]uint64 `json:"next"`  // by rendition: the first number that the loser must not use
	Until time.Time         `json:"until"` // the date at which its media end at the latest
}

// Allows reports whether the loser may list a rendition's segment of that number up to a date. A nil Bridge allows nothing.
func (b *Bridge) Allows(rendition string, number uint64, ends time.Time) bool {
	return b != nil && number < b.Next[rendition] && !ends.After(b.Until)
}

// A Pace says where the encoder on air is, by the channel's dates.
type Pace struct {
	Reached time.Time     `json:"reached"` // the date of what it encodes now
	Segment time.Duration `json:"segment"` // how long its segments last
}

// segments returns about how many segments last from one date to another.
func (p Pace) segments(from, to time.Time) uint64 {
	return uint64(max(0, to.Sub(from).Round(p.Segment)/p.Segment))
}

// A Winner is a channel at the origin that goes on after a split.
type Winner struct {
	Timeline   uint64
	Pace       Pace // zero: it grants no bridge
	Part       time.Duration
	Unseen     time.Time // the date from which the loser's viewers lack the winner's media
	Renditions []Position
}

// A Position is where a rendition of a [Winner] is.
type Position struct {
	Name    string
	Log     Log
	Cursor  *Cursor
	Next    uint64        // the number behind its last complete segment
	Date    time.Time     // of that number
	Average time.Duration // of its segments
}

// A plan says where the loser joins.
type plan struct {
	held   holdings  // what the loser will hold by then
	unseen time.Time // the earliest date of the winner's segment
	floor  *Floor    // nil: the winner need not begin a timeline
}

// PlanJoin sets the cursors so that the loser keeps the segments that its viewers have seen during the split. Unless one
// encoder fed both origins, it joins after a discontinuity, and above its own numbers and dates. If the winner has to
// begin a timeline for that, floor is not nil.
func (w *Winner) PlanJoin(loser *Holding) (floor *Floor, bridge *Bridge) {
	p := plan{held: loser.Renditions, unseen: w.Unseen}
	above := p.held.floor().Timeline
	if above > w.Timeline+maxTimelinesAhead || w.keep(p.held) {
		return nil, nil
	}
	if above >= w.Timeline || w.lags(p.held) {
		p.floor = p.held.floor()
	}
	if loser.Pace.Segment > 0 && w.Pace.Segment > 0 && (p.floor != nil || !w.hasJoin(p.held, above)) {
		p = w.bridged(loser, above)
		bridge = &Bridge{Next: map[string]uint64{}, Until: p.held.floor().Date}
	}
	if p.floor != nil {
		above = max(above, w.Timeline)
	}
	for _, r := range w.Renditions {
		if h := p.held[r.Name]; h.Next > 0 {
			r.Cursor.join(above, &h, p.unseen)
			if bridge != nil {
				bridge.Next[r.Name] = h.Behind()
			}
		}
	}
	return p.floor, bridge
}

// bridged plans a join at the winner's next segment, and one later for each discontinuity that the loser is ahead. The
// loser publishes until then. timeline is the loser's newest.
func (w *Winner) bridged(loser *Holding, timeline uint64) plan {
	boundary, ahead := w.nextBoundary(), timeline-min(timeline, w.Timeline)
	until := loser.Pace.Reached.Add(boundary.Sub(w.Pace.Reached) + w.Part/2) // to the nearest end of a part
	latest := boundary.Add(MaxOverlap - w.Part)                              // audio may start the segment a part earlier
	if over := until.Sub(latest); timeline < w.Timeline && over > 0 && over < w.Part {
		until = latest // a short pause is better than another discontinuity
	}
	later := time.Duration(ahead) * w.Pace.Segment
	p := plan{held: holdings(loser.Renditions).extended(loser.Pace, until.Add(later), w.Part), unseen: boundary.Add(-w.Pace.Segment / 2)}
	f := p.held.floor()
	f.Date = f.Date.Add(-later)
	for name, n := range f.Next {
		f.Next[name] = n - min(n, ahead)
	}
	if timeline >= w.Timeline || f.Date.After(latest) || !w.clears(f, boundary) {
		p.floor = f
	}
	return p
}

// keep has the loser keep its segments, and reports whether the winner's can follow without a discontinuity.
func (w *Winner) keep(held holdings) bool {
	all := true
	for _, r := range w.Renditions {
		h := held[r.Name]
		all = r.Cursor.keep(r.Log, &h) && all
	}
	return all
}

// lags reports whether the winner's numbers or dates are too low for the loser to join within a segment.
func (w *Winner) lags(held holdings) bool {
	return slices.ContainsFunc(w.Renditions, func(r Position) bool {
		h := held[r.Name]
		begins := r.Date.Add(time.Duration(h.Behind()-min(h.Behind(), r.Next)) * r.Average) // of the first free number
		return r.Next+1 < h.Behind() || h.Ends.Sub(begins) >= MaxOverlap
	})
}

// hasJoin reports whether each rendition with parts has begun a segment at which the loser can join.
func (w *Winner) hasJoin(held holdings, above uint64) bool {
	return !slices.ContainsFunc(w.Renditions, func(r Position) bool {
		h, c := held[r.Name], Cursor{}
		c.join(above, &h, w.Unseen)
		return r.Log.HasParts() && !c.reachJoin(r.Log)
	})
}

// nextBoundary returns the date of the first segment that no rendition has begun.
func (w *Winner) nextBoundary() (date time.Time) {
	for _, r := range w.Renditions {
		date = sequence.Later(date, r.Date)
		if r.Log.Live.Open != nil {
			date = sequence.Later(date, r.Date.Add(w.Pace.Segment))
		}
	}
	return date
}

// clears reports whether the winner's numbers will have reached the floor by a date.
func (w *Winner) clears(f *Floor, date time.Time) bool {
	return !slices.ContainsFunc(w.Renditions, func(r Position) bool { return r.Next+w.Pace.segments(r.Date, date) < f.Next[r.Name] })
}

// holdings are those of a channel's renditions, by name.
type holdings map[string]RenditionHolding

// floor returns what a segment has to be above to follow them.
func (all holdings) floor() *Floor {
	f := &Floor{Next: map[string]uint64{}}
	for name, h := range all {
		f.Timeline, f.Next[name], f.Date = max(f.Timeline, h.Timeline), h.Behind(), sequence.Later(f.Date, h.Ends)
	}
	return f
}

// extended returns what the loser holds once it has published up to a date. It begins no segment for less than a part.
func (all holdings) extended(p Pace, until time.Time, part time.Duration) holdings {
	ends, more := all.floor().Date, holdings{}
	whole := min(max(0, until.Sub(ends)-part+p.Segment)/p.Segment, maxBridge)
	for name, h := range all {
		if late := p.segments(h.Ends, ends); late <= maxLate {
			h.Next += late + uint64(whole)
			h.Ends = ends
			if whole > 0 {
				h.Ends = until
			}
		}
		more[name] = h
	}
	return more
}

// HasParts reports whether the newest segment has parts.
func (l Log) HasParts() bool {
	return len(l.Live.Parts) > 0 || len(l.Memory) > 0 && len(l.Memory[len(l.Memory)-1].Parts) > 0
}
