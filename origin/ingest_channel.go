package origin

import (
	"slices"
	"sync"
	"time"

	"weir/origin/internal/paths"
	"weir/origin/internal/pushed"
	"weir/origin/internal/recording"
	"weir/origin/internal/sequence"
	"weir/origin/internal/uploads"
)

// An intake sorts the uploads of one encoder. Files that pushed playlists list go to its sequencer; files that no
// playlist lists go to its streams, which hand them to the sequencer too.
//
// The methods that a [receiver] calls take the channel's lock. The callers of exported methods hold it.
type intake struct {
	pub     *publication
	mu      sync.Locker
	settle  func(now time.Time) // updates what depends on all renditions, such as the multivariant playlist
	seq     *sequencer
	streams *streams
	advisor advisor
	fault   string // that the encoder reported with its newest playlist; "": none

	texts        uploads.Texts // pushed playlists, for encoders that fetch them back
	aliases      uploads.Aliases
	missingInits sequence.MissingInits
	oversized    uploads.Oversized
}

// newIntake returns the ingest of a publication that mu guards. It calls settle under that lock after each change.
func newIntake(pub *publication, mu sync.Locker, settle func(now time.Time)) *intake {
	seq := &sequencer{pub: pub, feeds: map[string]*feed{}}
	c := &intake{
		pub: pub, mu: mu, settle: settle, seq: seq, streams: &streams{pub: pub, seq: seq, byKey: map[string]*stream{}, manifests: manifests{}},
		texts: uploads.NewTexts(pub.store, pub.env.texts), missingInits: sequence.MissingInits{}, oversized: uploads.Oversized{},
	}
	c.advisor = advisor{c: c, pub: pub}
	return c
}

// restore starts the feeds that the renditions had before a restart.
func (c *intake) restore(states []recording.RenditionState) {
	for i, r := range c.seq.all() {
		if s := &states[i]; s.Stem != "" && r.rule.part > 0 {
			c.seq.startFeed(r, s.Stem, s.Map, c.pub.store.Generation)
		}
	}
}

// input returns what is pushed for a rendition.
func (c *intake) input(r *rendition) *input { return c.seq.of(r) }

// stopped reports whether [intake.stop] was called.
func (c *intake) stopped() bool { return c.seq.stopped }

// arriving returns how many uploads of fragmented MP4 are being received.
func (c *intake) arriving() int { return len(c.seq.arrivals) }

// final reports whether the encoder has declared the end of any rendition final.
func (c *intake) final() bool {
	return slices.ContainsFunc(c.seq.all(), func(r *input) bool { return r.final })
}

// initsInUse returns the digests of the init segments that the encoder has pushed and needs, by path.
func (c *intake) initsInUse() map[string]pushed.Digest {
	sums := map[string]pushed.Digest{}
	for path, u := range c.pub.store.ByPath {
		// Before the first playlist it is not known which are in use.
		if u.Format == pushed.InitSegment && (len(c.pub.renditions) == 0 || c.seq.inUse(u)) {
			sums[path] = u.Digest
		}
	}
	return sums
}

// patience returns how long the first multivariant playlist waits, and for which renditions: until every expected one
// has media, but no longer than three target durations. Where neither the operator nor the encoder names renditions, it
// waits up to a second for more.
func (c *intake) patience() (wait time.Duration, missing []string) {
	switch missing = c.missing(); {
	case len(missing) > 0:
		wait = 3 * c.pub.target.duration()
	case c.pub.expected == nil && len(c.pub.config.Renditions) == 0 && (len(c.streams.manifests) == 0 || c.seq.listed()):
		wait = min(c.pub.target.duration()/4, time.Second)
	}
	return wait, missing
}

// missing names the expected renditions that have no media: those that the operator configured, or else
// those that the encoder announced, and any whose push has begun.
func (c *intake) missing() (names []string) {
	add := func(name string) {
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	// A channel that was withdrawn waits for those of its former renditions that are expected again.
	absent := func(r *rendition) bool { return r == nil || r.gone && r.newWindow }
	for _, r := range c.seq.all() {
		if len(r.log) == 0 && !absent(r.rendition) {
			add(r.name)
		}
	}
	if len(c.pub.config.Renditions) > 0 {
		for _, name := range c.pub.config.Renditions {
			if absent(c.pub.renditions.named(name)) {
				add(name)
			}
		}
		return names
	}
	for _, name := range c.streams.missing() {
		add(name)
	}
	if c.pub.expected != nil {
		for _, p := range c.pub.expected.Paths {
			if absent(c.pub.byPath[p]) {
				add(paths.Rendition(p))
			}
		}
	}
	return names
}

// tickEvery is how often [intake.tick] is called while something is due.
const tickEvery = 50 * time.Millisecond

// tick does what is due by time alone: it publishes gaps, and frees media. short: memory is scarce.
func (c *intake) tick(now time.Time, short bool) {
	q, store := c.seq, c.pub.store
	retire := func(u *pushed.Upload) { store.ReleaseUnlisted(u, q.inUse) }
	for _, r := range q.all() {
		if !q.stopped {
			q.advance(r, r.in.Ready(now, store), now)
		}
		r.expire(now, short || store.MemoryLow(), retire)
	}
	c.streams.tick(now)
	if !q.learnBy.IsZero() && !now.Before(q.learnBy) {
		q.learnPartTarget(now)
	}
	c.countUnused(store.Sweep(now, q.users(), q.needs))
}

// settleChanges calls settle if a segment has begun or ended since the last call.
func (c *intake) settleChanges(now time.Time) {
	if c.seq.changed {
		c.settle(now)
	}
}

// settled notes that the channel has been settled, and returns when tick has to run next: at due, or sooner.
func (c *intake) settled(now, due time.Time) time.Time {
	c.seq.changed = false
	sooner := func(t time.Time) {
		if !t.IsZero() && t.Before(due) {
			due = t
		}
	}
	for _, r := range c.seq.all() {
		sooner(r.in.Due())
		if sooner(r.joinBy); len(r.held) > 0 && r.joinBy.IsZero() || r.feed.hasPending() {
			sooner(now.Add(tickEvery))
		}
	}
	if c.streams.waiting() {
		sooner(now.Add(tickEvery))
	}
	sooner(c.seq.learnBy)
	return due
}

// retry publishes what has waited for a reservation of numbers.
func (c *intake) retry(now time.Time) {
	for _, r := range c.seq.all() {
		if len(r.held) > 0 || r.feed != nil {
			c.seq.advance(r, nil, now)
		}
	}
}

// flush publishes the segments that wait for more to come, because the process stops.
func (c *intake) flush(now time.Time) {
	if c.seq.leaving = true; c.seq.stopped {
		return
	}
	for _, r := range c.seq.all() {
		c.seq.apply(r, nil, now)
	}
}

// endRendition publishes what is left of a rendition, and its EXT-X-ENDLIST.
func (c *intake) endRendition(r *rendition, now time.Time) { c.seq.endRendition(c.seq.of(r), now) }

// end publishes what the encoder has listed and uploaded, and ends the channel.
func (c *intake) end(now time.Time) {
	c.changeState(StateEnded, now)
	for _, r := range c.seq.all() {
		c.seq.endRendition(r, now)
		r.endBatch()
	}
}

// changeState begins a batch for each rendition, completes its open segment, and sets the state.
func (c *intake) changeState(to State, now time.Time) {
	for _, r := range c.seq.all() {
		r.beginBatch()
		r.endFeed(now)
	}
	c.pub.setState(to, now)
}

// resume takes uploads to an ended channel again.
func (c *intake) resume(now time.Time) {
	for _, r := range c.seq.all() {
		// The encoder may be the same one, which kept pushing while it was refused, or another.
		// What it uploaded before is not published any more, but for the init segment, which it
		// sends only once.
		r.resetIntake(c.pub.store.Generation)
		r.ending = false
	}
	c.pub.notePush(now)
	c.pub.setState(StateLive, now)
}

// remove drops all that waits, and withdraws the channel for good.
func (c *intake) remove(now time.Time) {
	c.changeState(StateRemoved, now)
	c.texts.Clear()
	c.pub.withdraw(now)
	for _, r := range c.seq.all() {
		r.in.Discard()
		r.discardHeld(c.pub.store)
		r.endBatch()
	}
}

// withdraw takes all playlists out of service, and drops the chunks that wait.
func (c *intake) withdraw(now time.Time) {
	c.pub.withdraw(now)
	for _, r := range c.seq.all() {
		r.feed.dropAll()
	}
}

// stop leaves the publication to splices: it completes the open segments, and takes no more uploads.
func (c *intake) stop() {
	c.seq.stop()
	c.streams.close()
	c.texts.Clear()
}

// close releases all uploads, after the publication has been closed.
func (c *intake) close() {
	store := c.pub.store
	c.streams.close()
	for _, r := range c.seq.all() {
		if r.feed.dropAll(); r.feed != nil {
			r.feed.open = nil
		}
		r.discardHeld(store)
	}
	for _, u := range store.ByPath {
		store.Release(u)
	}
	for _, u := range append(store.ReplacedInits, store.Names.Release(time.Time{}, true)...) {
		store.Release(u)
	}
	clear(store.ByPath)
	store.ReplacedInits = nil
	c.texts.Clear()
}
