package ingest

import (
	"slices"
	"time"

	"weir/origin/internal/channel/daterange"
	"weir/origin/internal/channel/live"
	"weir/origin/internal/channel/packager"
	"weir/origin/internal/input/paths"
	"weir/origin/internal/input/pushed"
	"weir/origin/internal/input/remux"
	"weir/origin/internal/input/sequence"
	"weir/origin/internal/input/uploads"
)

// A sequencer hands the packager the segments, gaps and parts of each rendition in their order. The channel's lock
// guards it.
type sequencer struct {
	*standing
	pub    *packager.Publication
	parent *packager.Publication    // see [New]
	admits func(now time.Time) bool // see [Owner]
	// usual is the target duration of the parent; 0: it has none, or has ended. FFmpeg makes one long segment while it
	// cannot reach an origin, and states that in its playlists.
	usual         int
	partTarget    time.Duration // that the operator has configured, or that the parent has
	remuxer       remux.Remuxer
	breaks        *daterange.Breaks
	byPath        map[string]*Input // by where playlists are pushed; read it through at
	inputs        []*Input          // read it through all
	arrivals      arrivals          // uploads in progress, oldest first
	feeds         map[string]*feed  // by stem
	lastFeed      uint64            // id of the newest feed
	learnBy       time.Time         // by when PART-TARGET is set; zero: there is nothing to learn it from
	requestedPart time.Duration     // PART-TARGET that the encoder requested with its newest playlist; 0: none
	runStart      runStart          // the newest
	changed       bool              // a segment began or ended since the channel was settled last
	leaving       bool              // the process shuts down: no segment waits for more to come
	stopped       bool              // it takes no uploads: the channel's segments come from hidden ones, or from the other origin
}

// An Input is what an encoder pushes for one rendition, with the writer that publishes it.
type Input struct {
	packager.Writer
	held        []sequence.Step   // wait for a reservation of numbers, or for short segments to be joined with
	joinBy      time.Time         // when the first of them is published even if nothing joins it; zero: it waits for numbers
	feed        *feed             // publishes uploads chunk by chunk; nil: only whole segments are published
	stream      *stream           // that it publishes, pushed without playlists; nil: pushed playlists list its segments
	incremental incrementalSource // the newest listed upload that came chunk by chunk
	chunk       time.Duration     // the longest chunk so far; 0: none came
	longParts   int               // parts longer than PART-TARGET
	Final       bool              // the playlist pushed last ends the stream for viewers, whatever the channel's rule
	interrupted bool              // the next segment follows a discontinuity, unless its media times show that it continues
	untimed     bool              // its captions do not say when they are to be shown
	abandoned   bool              // an MPD has taken the place of its playlist
	ending      bool              // the operator ended it; what waits for numbers is published first

	marks  []daterange.Marked // of ad breaks, before the segments published in this change
	skew   time.Duration      // our dates minus the encoder's
	skewed bool               // skew is known
}

// all returns an input for each rendition, also for those that were restored or spliced.
func (q *sequencer) all() []*Input {
	for _, r := range q.pub.Renditions()[len(q.inputs):] {
		x := &Input{Writer: q.pub.Writer(r)}
		q.inputs, q.byPath[r.Path] = append(q.inputs, x), x
	}
	return q.inputs
}

// of returns the input of a rendition; nil for nil.
func (q *sequencer) of(r *packager.Rendition) *Input {
	if r == nil {
		return nil
	}
	return q.all()[r.Order]
}

// at returns the input whose playlist is pushed to path; nil: there is none.
func (q *sequencer) at(path string) *Input {
	q.all()
	return q.byPath[path]
}

// add adds the rendition that is pushed to path, and names it as if its playlist were at
// the other path.
func (q *sequencer) add(path, playlist string) *Input {
	name := paths.Rendition(playlist)
	if q.pub.Renditions().Named(name) != nil { // x.m3u8 beside x/index.m3u8
		name = paths.Marked(name, path)
	}
	return q.of(q.pub.Add(name, path))
}

// takes reports whether it takes uploads.
func (q *sequencer) takes() bool {
	return !q.pub.Status().Closed && !q.stopped && q.State() == StateLive
}

// publishing reports whether uploads may be published.
func (q *sequencer) publishing() bool { return q.takes() && !q.pub.Status().Sealed }

// listed reports whether the encoder pushes playlists for the channel, which then define its
// renditions and segments.
func (q *sequencer) listed() bool {
	if q.Expected != nil && len(q.Expected.Paths) > 0 {
		return true
	}
	return slices.ContainsFunc(q.all(), func(r *Input) bool {
		replaced := r.abandoned || q.pub.Renditions().HaveReplaced(r.Rendition) // a restart forgets the first
		return paths.IsPlaylist(r.Path) && !replaced
	})
}

// advance publishes steps of a rendition and the chunks that its feed has received. It reports
// whether the feed completed a segment.
func (q *sequencer) advance(r *Input, steps []sequence.Step, now time.Time) (closed bool) {
	start := q.runStart
	q.apply(r, steps, now)
	for r.feed != nil && q.publishChunks(r.feed, now) {
		closed = true
		q.apply(r, nil, now)
	}
	if q.runStart != start {
		q.releaseCaptions(now)
	}
	return closed
}

// apply publishes steps of a reorder buffer, after those that had to wait, as one update of the playlist.
func (q *sequencer) apply(r *Input, steps []sequence.Step, now time.Time) {
	for i := range steps {
		steps[i].DropUnloaded()
		steps[i].EachUpload(q.pub.Store.Retain)
	}
	r.held = append(r.held, steps...)
	r.Reorder.SetHold(r.Rule().Hold)
	q.pub.Batch(now, func() {
		for len(r.held) > 0 && !q.pub.Status().Sealed {
			s := r.held[0]
			if !r.publishedByFeed(&s, now) && !q.publishFirst(r, &s, now) {
				break
			}
			q.queueMarks(r, &s)
			r.held[0] = sequence.Step{}
			r.held = r.held[1:]
			s.EachUpload(q.pub.Store.Release)
		}
		if q.hasEnded(r, now) {
			r.End(now)
			r.feed.dropAll()
			r.ending = false
		}
		q.applyMarks(r, now)
	}, r.Rendition)
}

// publishFirst publishes the first step that r holds, which s is a copy of. It may split or merge that first, and updates
// s. It reports false where the step has to wait.
func (q *sequencer) publishFirst(r *Input, s *sequence.Step, now time.Time) bool {
	if r.Status().Open != nil { // the open segment has the next number
		return false
	}
	if s.Upload != nil {
		q.pub.Start(max(1, r.Reorder.FirstTarget, sequence.Seconds(s.Duration)), now)
		if sequence.Seconds(s.Duration) > q.maxSegment() {
			q.split(r)
		}
	}
	if !q.mergeShort(r, now) {
		return false
	}
	*s = r.held[0]
	if s.Upload != nil {
		if !q.admits(now) {
			return false
		}
		dateByChunks(s, s.Upload)
		if q.parent != nil { // no more than needed: the parent adds some to spare if the segment goes on air
			q.pub.RaiseTarget(sequence.Seconds(s.Duration), "")
		}
		if s.NewRun && !r.Status().Restored {
			r.ParameterSets = nil // they may be another encoder's
		}
		if q.awaitsCueClock(s, now) || !q.dateCaptions(r, s, now) {
			return false
		}
		s.Discontinuity, r.interrupted = s.Discontinuity || r.interrupted, false
	}
	listed, ok := r.Append(s, func() (*pushed.Upload, []live.Part) {
		parts := q.partsOf(r, s, now)
		return q.playable(r, s.Upload), parts
	}, now)
	if log := r.Status().Log; listed && log[len(log)-1].Upload != nil {
		r.recordSkew(log[len(log)-1].Date, s.Clock)
		q.noteRunStart(r, s, log[len(log)-1].Date)
	}
	return ok
}

// hasEnded reports whether a rendition is to end now: the operator ended it, or its encoder did, and
// either declared that final or EndWithEncoder is set.
func (q *sequencer) hasEnded(r *Input, now time.Time) bool {
	if is := r.Status(); is.Ended || is.Gone || len(r.held) > 0 || len(is.Window) == 0 {
		return false
	}
	if r.feed.receiving(now) && !r.ending {
		return false
	}
	if r.Drained() && q.pub.Rule().End && !r.ending {
		q.pub.Log.Info("rendition ended because its encoder ended the stream (channels.*.end_with_encoder)", "rendition", r.Name)
		return true
	}
	return r.ending || r.Final && r.Drained()
}

// Drained reports whether the encoder ended its playlist and all segments it listed are published.
func (r *Input) Drained() bool { return r.Reorder.Drained() && len(r.held) == 0 }

// discardHeld drops the segments that wait to be published.
func (r *Input) discardHeld(store *uploads.Store) {
	for i := range r.held {
		r.held[i].EachUpload(store.Release)
	}
	r.held, r.joinBy = nil, time.Time{}
}

// neededPaths yields the paths of files that a rendition still needs: listed ones that it waits for, and
// its init segment. Some come more than once.
func (q *sequencer) neededPaths(yield func(path string) bool) {
	for _, r := range q.pub.Renditions() {
		for path := range r.Reorder.Awaited {
			if !yield(path) {
				return
			}
		}
		if !yield(r.MapPath) {
			return
		}
	}
}

// inUse reports whether an upload is the init segment of a running encoder, or a listed segment that
// waits for those before it.
func (q *sequencer) inUse(u *pushed.Upload) bool {
	for path := range q.neededPaths {
		if path == u.Path {
			return true
		}
	}
	return false
}

// users returns inUse for many uploads: it collects the paths once.
func (q *sequencer) users() func(*pushed.Upload) bool {
	var paths map[string]bool // nil until the first call
	return func(u *pushed.Upload) bool {
		if paths == nil {
			paths = map[string]bool{}
			for path := range q.neededPaths {
				paths[path] = true
			}
		}
		return paths[u.Path]
	}
}

// needs reports whether a listed segment that is not published yet has the upload as its init segment.
func (q *sequencer) needs(u *pushed.Upload) bool {
	return slices.ContainsFunc(q.pub.Renditions(), func(r *packager.Rendition) bool { return r.Reorder.Needs(u) })
}
