package ingest

import (
	"slices"
	"sync"
	"time"

	"weir/origin/internal/channel/daterange"
	"weir/origin/internal/channel/packager"
	"weir/origin/internal/input/paths"
	"weir/origin/internal/input/pushed"
	"weir/origin/internal/input/remux"
	"weir/origin/internal/input/sequence"
	"weir/origin/internal/input/uploads"
)

// A Channel sorts the uploads of one encoder. Files that pushed playlists list go to its sequencer; files that no
// playlist lists go to its streams, which hand them to the sequencer too.
//
// The methods that a [Receiver] calls take the channel's lock. The callers of exported methods hold it. They are many
// because each kind of upload and each step of a channel's life changes the same state under that lock.
type Channel struct {
	*standing
	Pub     *packager.Publication
	mu      sync.Locker
	Settle  func(now time.Time) // updates what depends on all renditions, such as the multivariant playlist
	seq     *sequencer
	streams *streams
	Advisor Advisor
	Fault   string // that the encoder reported with its newest playlist; "": none

	texts        uploads.Texts // pushed playlists, for encoders that fetch them back
	aliases      uploads.Aliases
	missingInits sequence.MissingInits
	oversized    uploads.Oversized
	listedUpTo   uint64 // the generation of the last upload that began before the newest media playlist
}

// Owner has the functions that a [Channel] calls under its lock.
type Owner struct {
	Settle func(now time.Time)      // after each change
	Admits func(now time.Time) bool // before each segment; false: memory has no room, and the segment waits
}

// New returns the ingest of a publication that mu guards.
// parent is the publication that pub is spliced into while its encoder is on air; nil: viewers get pub itself.
func New(pub, parent *packager.Publication, mu sync.Locker, owner Owner) *Channel {
	seq := &sequencer{
		standing: &standing{LastPush: pub.Status().Since}, pub: pub, parent: parent, byPath: map[string]*Input{}, feeds: map[string]*feed{}, partTarget: pub.Config.PartTarget,
		remuxer: remux.Remuxer{Slab: pub.Env.Slab, Full: pub.Env.Full, Store: pub.Store}, breaks: daterange.NewBreaks(pub.Status().Ranges),
		admits: owner.Admits,
	}
	c := &Channel{
		standing: seq.standing, Pub: pub, mu: mu, Settle: owner.Settle, seq: seq, streams: &streams{pub: pub, seq: seq, byKey: map[string]*stream{}, manifests: manifests{}},
		texts: uploads.NewTexts(pub.Store, pub.Env.Texts), aliases: uploads.Aliases{}, missingInits: sequence.MissingInits{}, oversized: uploads.Oversized{},
	}
	c.Advisor = Advisor{c: c, pub: pub}
	return c
}

// Input returns what is pushed for a rendition.
func (c *Channel) Input(r *packager.Rendition) *Input { return c.seq.of(r) }

// LastPublished returns when the rendition whose playlist is pushed to path last published a segment; zero: never.
func (c *Channel) LastPublished(path string) (at time.Time) {
	if r := c.seq.at(path); r != nil {
		at = r.Status().Last
	}
	return at
}

// Stopped reports whether [Channel.Stop] was called.
func (c *Channel) Stopped() bool { return c.seq.stopped }

// Arriving returns how many uploads of fragmented MP4 are being received.
func (c *Channel) Arriving() int { return len(c.seq.arrivals) }

// Final reports whether the encoder has declared the end of any rendition final.
func (c *Channel) Final() bool {
	return slices.ContainsFunc(c.seq.all(), func(r *Input) bool { return r.Final })
}

// InitsInUse returns the digests of the init segments that the encoder has pushed and needs, by path.
func (c *Channel) InitsInUse() map[string]pushed.Digest {
	sums := map[string]pushed.Digest{}
	for path, u := range c.Pub.Store.ByPath {
		// Before the first playlist it is not known which are in use.
		if u.Format == pushed.InitSegment && (len(c.Pub.Renditions()) == 0 || c.seq.inUse(u)) {
			sums[path] = u.Digest
		}
	}
	return sums
}

// Patience returns how long the first multivariant playlist waits, and for which renditions: until every expected one
// has media, but no longer than three target durations. Where neither the operator nor the encoder names renditions, it
// waits up to a second for more.
func (c *Channel) Patience() (wait time.Duration, missing []string) {
	missing = c.missing()
	switch {
	case len(missing) > 0:
		wait = 3 * c.Pub.TargetDuration()
	case c.Expected == nil && len(c.Pub.Config.Renditions) == 0 && (len(c.streams.manifests) == 0 || c.seq.listed()):
		wait = min(c.Pub.TargetDuration()/4, time.Second)
	}
	return wait, missing
}

// missing names the expected renditions that have no media: those that the operator configured, or else
// those that the encoder announced, and any whose push has begun.
func (c *Channel) missing() (names []string) {
	add := func(name string) {
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	// A channel that was withdrawn waits for those of its former renditions that are expected again.
	absent := func(r *packager.Rendition) bool { return r == nil || r.Status().Gone && r.Status().NewWindow }
	for _, r := range c.seq.all() {
		if len(r.Status().Log) == 0 && !absent(r.Rendition) {
			add(r.Name)
		}
	}
	if len(c.Pub.Config.Renditions) > 0 {
		for _, name := range c.Pub.Config.Renditions {
			if absent(c.Pub.Renditions().Named(name)) {
				add(name)
			}
		}
		return names
	}
	for _, name := range c.streams.missing() {
		add(name)
	}
	if c.Expected != nil {
		for _, p := range c.Expected.Paths {
			if r := c.seq.at(p); r == nil || absent(r.Rendition) {
				add(paths.Rendition(p))
			}
		}
	}
	return names
}

// TickEvery is how often [Channel.Tick] is called while something is due.
const TickEvery = 50 * time.Millisecond

// Tick does what is due by time alone: it publishes gaps, and frees media. short: memory is scarce.
func (c *Channel) Tick(now time.Time, short bool) {
	q, store := c.seq, c.Pub.Store
	for _, r := range q.all() {
		if !q.stopped {
			q.advance(r, r.Reorder.Ready(now, store), now)
		}
	}
	c.Expire(now, short)
	c.streams.tick(now)
	if !q.learnBy.IsZero() && !now.Before(q.learnBy) {
		q.learnPartTarget(now)
	}
	c.countUnused(store.Sweep(now, q.users(), q.needs))
}

// settleChanges calls Settle if a segment has begun or ended since the last call.
func (c *Channel) settleChanges(now time.Time) {
	if c.seq.changed {
		c.Settle(now)
	}
}

// Settled notes that the channel has been settled, and returns when Tick has to run next: at due, or sooner.
func (c *Channel) Settled(now, due time.Time) time.Time {
	c.seq.changed = false
	sooner := func(t time.Time) {
		if !t.IsZero() && t.Before(due) {
			due = t
		}
	}
	for _, r := range c.seq.all() {
		sooner(r.Reorder.Due())
		sooner(r.joinBy)
		if len(r.held) > 0 && r.joinBy.IsZero() || r.feed.hasPending() {
			sooner(now.Add(TickEvery))
		}
	}
	if c.streams.waiting() {
		sooner(now.Add(TickEvery))
	}
	sooner(c.seq.learnBy)
	return due
}

// Retry publishes what has waited for a reservation of numbers.
func (c *Channel) Retry(now time.Time) {
	for _, r := range c.seq.all() {
		if len(r.held) > 0 || r.feed != nil {
			c.seq.advance(r, nil, now)
		}
	}
}

// Flush publishes the segments that wait for more to come, because the process stops.
func (c *Channel) Flush(now time.Time) {
	c.seq.leaving = true
	if c.seq.stopped {
		return
	}
	for _, r := range c.seq.all() {
		c.seq.apply(r, nil, now)
	}
}

// EndRendition publishes what is left of a rendition, and its EXT-X-ENDLIST, as one update of the playlist.
func (c *Channel) EndRendition(rendition *packager.Rendition, now time.Time) {
	r := c.seq.of(rendition)
	r.ending = true
	c.seq.apply(r, r.Reorder.Finish(c.Pub.Store), now)
}

// End publishes what the encoder has listed and uploaded, and ends the channel.
func (c *Channel) End(now time.Time) {
	c.leaveLive(StateEnded, now, func() {
		for _, r := range c.Pub.Renditions() {
			c.EndRendition(r, now)
		}
	})
}

// leaveLive completes the open segments, sets the state and calls then. Each playlist gets one new version.
func (c *Channel) leaveLive(to State, now time.Time, then func()) {
	c.Pub.Batch(now, func() {
		for _, r := range c.seq.all() {
			r.endFeed(now)
		}
		c.SetState(to, now)
		then()
	}, c.Pub.Renditions()...)
}

// Resume takes uploads to an ended channel again.
func (c *Channel) Resume(now time.Time) {
	for _, r := range c.seq.all() {
		// The encoder may be the same one, which kept pushing while it was refused, or another.
		// What it uploaded before is not published any more, but for the init segment, which it
		// sends only once.
		r.Reorder, r.ending = sequence.New(r.Rule().Hold, c.Pub.Store.Generation), false
	}
	c.NotePush(now)
	c.SetState(StateLive, now)
}

// Remove drops all that waits, and withdraws the channel for good.
func (c *Channel) Remove(now time.Time) {
	c.leaveLive(StateRemoved, now, func() { c.Pub.Withdraw(now) })
	c.texts.Clear()
	for _, r := range c.seq.all() {
		r.Reorder.Discard()
		r.discardHeld(c.Pub.Store)
	}
}

// Withdraw takes all playlists out of service, and drops the chunks that wait.
func (c *Channel) Withdraw(now time.Time) {
	c.Pub.Withdraw(now)
	for _, r := range c.seq.all() {
		r.feed.dropAll()
	}
}

// Evict withdraws the channel, and frees the memory of its segments at once. Those on disk can still be fetched.
func (c *Channel) Evict(now time.Time) {
	c.Withdraw(now)
	c.Interrupt()
	c.Expire(now.Add(forever), true)
}

// forever outlasts the Availability Duration of any segment.
const forever = 365 * 24 * time.Hour

// Expire frees the memory of media that the disk has, or that viewers may no longer request. short: memory is scarce.
func (c *Channel) Expire(now time.Time, short bool) {
	store := c.Pub.Store
	retire := func(u *pushed.Upload) { store.ReleaseUnlisted(u, c.seq.inUse) }
	for _, r := range c.seq.all() {
		r.Expire(now, short || store.MemoryLow(), retire)
	}
}

// Stop leaves the publication to splices: it completes the open segments, and takes no more uploads.
func (c *Channel) Stop() {
	for _, r := range c.seq.all() {
		if r.feed != nil {
			c.seq.removeFeed(r.feed)
		}
		r.discardHeld(c.Pub.Store)
		r.Reorder, r.MapPath = sequence.New(r.Rule().Hold, 0), ""
		r.stream, r.Final, r.incremental = nil, false, incrementalSource{}
	}
	c.seq.stopped, c.seq.learnBy = true, time.Time{}
	c.streams.close()
	c.texts.Clear()
}

// Close releases all uploads, after the publication has been closed.
func (c *Channel) Close() {
	store := c.Pub.Store
	c.streams.close()
	for _, r := range c.seq.all() {
		r.feed.dropAll()
		if r.feed != nil {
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
