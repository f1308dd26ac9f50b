package origin

import (
	"slices"
	"time"

	"weir/origin/internal/daterange"
	"weir/origin/internal/live"
	"weir/origin/internal/paths"
	"weir/origin/internal/pushed"
	"weir/origin/internal/sequence"
	"weir/origin/internal/uploads"
)

// A sequencer hands the packager the segments, gaps and parts of each rendition in their order. The channel's lock
// guards it.
type sequencer struct {
	pub           *publication
	inputs        []*input         // read it through all
	arrivals      arrivals         // uploads in progress, oldest first
	feeds         map[string]*feed // by stem
	lastFeed      uint64           // id of the newest feed
	learnBy       time.Time        // by when PART-TARGET is set; zero: there is nothing to learn it from
	requestedPart time.Duration    // PART-TARGET that the encoder requested with its newest playlist; 0: none
	changed       bool             // a segment began or ended since the channel was settled last
	leaving       bool             // the process shuts down: no segment waits for more to come
	stopped       bool             // it takes no uploads: the channel's segments come from hidden ones, or from the other origin
}

// An input is what an encoder pushes for one rendition, with the writer that publishes it.
type input struct {
	writer
	held        []sequence.Step   // wait for a reservation of numbers, or for short segments to be joined with
	joinBy      time.Time         // when the first of them is published even if nothing joins it; zero: it waits for numbers
	feed        *feed             // publishes uploads chunk by chunk; nil: only whole segments are published
	stream      *stream           // that it publishes, pushed without playlists; nil: pushed playlists list its segments
	incremental incrementalSource // the newest listed upload that came chunk by chunk
	chunk       time.Duration     // the longest chunk so far; 0: none came
	longParts   int               // parts longer than PART-TARGET
	final       bool              // the playlist pushed last ends the stream for viewers, whatever the channel's rule
	ending      bool              // the operator ended it; what waits for numbers is published first

	marks  []daterange.Marked // of ad breaks, before the segments published in this change
	skew   time.Duration      // our dates minus the encoder's
	skewed bool               // skew is known
}

// all returns an input for each rendition, also for those that were restored or spliced.
func (q *sequencer) all() []*input {
	for _, r := range q.pub.renditions[len(q.inputs):] {
		q.inputs = append(q.inputs, &input{writer: q.pub.writer(r)})
	}
	return q.inputs
}

// of returns the input of a rendition; nil for nil.
func (q *sequencer) of(r *rendition) *input {
	if r == nil {
		return nil
	}
	return q.all()[r.order]
}

// at returns the input whose playlist is pushed to path; nil: there is none.
func (q *sequencer) at(path string) *input { return q.of(q.pub.byPath[path]) }

// add adds the rendition that is pushed to path, and names it as if its playlist were at
// the other path.
func (q *sequencer) add(path, playlist string) *input {
	name := paths.Rendition(playlist)
	if q.pub.renditions.named(name) != nil { // x.m3u8 beside x/index.m3u8
		name = paths.Marked(name, path)
	}
	return q.of(q.pub.add(name, path))
}

// takes reports whether it takes uploads.
func (q *sequencer) takes() bool { return !q.pub.closed && !q.stopped && q.pub.State() == StateLive }

// publishing reports whether uploads may be published.
func (q *sequencer) publishing() bool { return q.takes() && !q.pub.sealed }

// listed reports whether the encoder pushes playlists for the channel, which then define its
// renditions and segments.
func (q *sequencer) listed() bool {
	return q.pub.expected != nil && len(q.pub.expected.Paths) > 0 || slices.ContainsFunc(q.all(), func(r *input) bool { return paths.IsPlaylist(r.path) })
}

// advance publishes steps of a rendition and the chunks that its feed has received. It reports
// whether the feed completed a segment.
func (q *sequencer) advance(r *input, steps []sequence.Step, now time.Time) (closed bool) {
	q.apply(r, steps, now)
	for r.feed != nil && q.publishChunks(r.feed, now) {
		closed = true
		q.apply(r, nil, now)
	}
	return closed
}

// apply publishes steps of an intake, after those that had to wait, as one update of the playlist.
func (q *sequencer) apply(r *input, steps []sequence.Step, now time.Time) {
	for i := range steps {
		steps[i].EachUpload(q.pub.store.Retain)
	}
	r.held = append(r.held, steps...)
	r.updateHold()
	changed := false
	for len(r.held) > 0 && !q.pub.sealed {
		s := r.held[0]
		if !r.publishedByFeed(&s, now) {
			if r.open != nil { // the open segment has the next number
				break
			}
			if s.Upload != nil {
				q.pub.target.relearn(max(1, r.in.FirstTarget, sequence.Seconds(s.Duration)), now)
				if sequence.Seconds(s.Duration) > q.pub.target.maxSegment() {
					q.splitOrRaiseTarget(r)
				}
			}
			if !q.mergeShort(r, now) {
				break
			}
			if s = r.held[0]; s.Upload != nil {
				dateByChunks(&s, s.Upload)
			}
			does, ok := r.append(&s, func() []live.Part { return q.partsOf(r, &s, now) }, now)
			if !ok {
				break
			}
			if does && r.log[len(r.log)-1].Upload != nil {
				r.recordSkew(s.Clock)
			}
			changed = changed || does
		}
		q.queueMarks(r, &s)
		r.held[0] = sequence.Step{}
		r.held = r.held[1:]
		s.EachUpload(q.pub.store.Release)
	}
	r.beginBatch()
	if q.hasEnded(r, now) {
		r.endFeed(now)
		r.end()
		r.ending, changed = false, true
	}
	r.applyMarks(now)
	if changed {
		r.commit(now)
	}
	r.endBatch()
}

// hasEnded reports whether a rendition is to end now: the operator ended it, or its encoder did, and
// either declared that final or EndWithEncoder is set.
func (q *sequencer) hasEnded(r *input, now time.Time) bool {
	if r.ended || r.gone || len(r.held) > 0 || len(r.log) == r.from {
		return false
	}
	if r.feed.receiving(now) && !r.ending {
		return false
	}
	if r.drained() && q.pub.rule.end && !r.ending {
		q.pub.log.Info("rendition ended because its encoder ended the stream (channels.*.end_with_encoder)", "rendition", r.name)
		return true
	}
	return r.ending || r.final && r.drained()
}

// endRendition publishes what is left of a rendition, and its EXT-X-ENDLIST, as one update of the
// playlist.
func (q *sequencer) endRendition(r *input, now time.Time) {
	r.ending = true
	q.apply(r, r.in.Finish(q.pub.store), now)
}

// stop publishes the open segments as they are, and drops all uploads that wait.
func (q *sequencer) stop() {
	for _, r := range q.all() {
		if r.feed != nil {
			q.removeFeed(r.feed)
		}
		r.discardHeld(q.pub.store)
		r.resetIntake(0)
		r.forgetInit()
		r.stream, r.final, r.incremental = nil, false, incrementalSource{}
	}
	q.stopped, q.learnBy = true, time.Time{}
}

// drained reports whether the encoder ended its playlist and all segments it listed are published.
func (r *input) drained() bool { return r.in.Drained() && len(r.held) == 0 }

// discardHeld drops the segments that wait to be published.
func (r *input) discardHeld(store *uploads.Store) {
	for i := range r.held {
		r.held[i].EachUpload(store.Release)
	}
	r.held, r.joinBy = nil, time.Time{}
}

// neededPaths yields the paths of files that a rendition still needs: listed ones that it waits for, and
// its init segment. Some come more than once.
func (q *sequencer) neededPaths(yield func(path string) bool) {
	for _, r := range q.pub.renditions {
		for path := range r.in.Awaited {
			if !yield(path) {
				return
			}
		}
		if !yield(r.mapPath) {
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
	return slices.ContainsFunc(q.pub.renditions, func(r *rendition) bool { return r.in.Needs(u) })
}
