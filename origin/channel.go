package origin

import (
	"cmp"
	"fmt"
	"log/slog"
	"maps"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/web"
	"weir/origin/internal/advice"
	"weir/origin/internal/pair"
	"weir/origin/internal/pushed"
	"weir/origin/internal/response"
	"weir/origin/internal/sequence"
	"weir/origin/internal/uploads"
	"weir/playlist"
)

// A channel is one live stream: what its encoder pushes, and what viewers get of it. Requests of
// viewers take no lock; those of an encoder wait only for the lock of its own channel.
//
// Under that lock the channel sorts uploads. Files that pushed playlists list go to its
// publication; files that no playlist lists go to its streams, which publish them there too.
// Neither calls the channel.
type channel struct {
	name     string
	log      *slog.Logger
	env      *environment
	by       string       // name of the publisher that created it
	nextDue  atomic.Int64 // unix nanoseconds at which tick has something to do
	switched atomic.Bool  // it has a switcher
	role     *role        // nil: the origin is alone

	mu           *channelLock // guards the fields below and what they refer to
	switcher     *switcher    // nil: one encoder pushes to the channel itself
	pub          *publication
	streams      *streams
	texts        uploads.Texts // pushed playlists, for encoders that fetch them back
	aliases      uploads.Aliases
	startup      startup
	missingInits sequence.MissingInits
	oversized    uploads.Oversized
	onDemand     bool // [Origin.Rest] was called for it

	multivariantDue time.Time        // when the multivariant playlist is published at the latest
	described       described        // what the multivariant playlist was built from
	warnings        []advice.Warning // about the encoder's settings
	examinedAt      time.Time
	maintainedAt    time.Time
}

// A channelLock is the lock of a channel and of its hidden channels. What these publish under it is passed on to the
// channel before it is unlocked.
type channelLock struct {
	sync.Mutex
	beforeUnlock func() // nil: there is nothing to pass on
}

// Unlock implements [sync.Locker].
func (l *channelLock) Unlock() {
	if l.beforeUnlock != nil {
		l.beforeUnlock()
	}
	l.Mutex.Unlock()
}

// open begins an upload and returns its generation; ok is false where too many are under way.
func (c *channel) open(path string) (gen uint64, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.pub.store.Begin(path)
}

// abandon ends an upload that did not become complete.
func (c *channel) abandon(path string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.pub.store.End(path)
}

// pushedFile returns the body of a pushed file and its type, or nil.
func (c *channel) pushedFile(p string) (web.Body, string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if text := c.texts.Get(p); text != nil {
		return web.Bytes(text), playlist.MIMEType
	}
	if u := c.pub.store.Complete(c.aliases.Resolve(p)); u != nil && !u.Deleted && u.Buffer.TryRef() {
		return u.Buffer, response.ContentType(strings.ToLower(path.Ext(p)), true)
	}
	return nil, ""
}

// result is how an upload ended; it is a metric label.
type result string

const (
	resultStored   result = "stored"
	resultPlaylist result = "playlist"
	resultRepeated result = "repeated" // the same bytes again
	resultStale    result = "stale"    // a later upload to the path was complete before it, or the channel ended
	resultIgnored  result = "ignored"  // nothing in it to publish
	resultUnused   result = "unused"   // stored, but no playlist listed it in time
	resultCut      result = "cut"
	resultRefused  result = "refused"
)

// results are all values of that label.
var results = []string{string(resultStored), string(resultPlaylist), string(resultRepeated), string(resultStale), string(resultIgnored),
	string(resultUnused), string(resultCut), string(resultRefused)}

// countUnused counts uploads that were stored and never listed.
func (c *channel) countUnused(n int) {
	if n > 0 {
		c.env.metrics.Uploads.WithLabelValues(string(resultUnused)).Add(float64(n))
	}
}

// stored adds a complete upload to the channel and publishes what it makes ready. It takes over the
// one reference to the buffer.
func (c *channel) stored(u *pushed.Upload) result {
	now := time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.pub.store.End(u.Path)
	u.Path = c.aliases.Resolve(u.Path)
	a := c.pub.arrivals.byUpload(u)
	switch {
	case a == nil:
		u.Holders = 1
	case u.Feed == 0, a.feed == nil: // a feed that adopted it meanwhile has a reference of its own
		c.pub.arrivals.remove(a)
	case u.Holders == 0: // the feed dropped it: its chunks were repeats, or too late
		c.pub.arrivals.remove(a)
		return resultRepeated
	default:
		c.pub.arrivals.remove(a)
		c.pub.store.Retain(u) // the store's reference, beside the feed's
	}
	u.Unstored = false
	if !c.pub.takes() {
		c.pub.store.Release(u)
		return resultStale
	}
	old, ok := c.pub.store.Put(u)
	if !ok {
		c.pub.store.Release(u)
		return resultStale
	}
	c.pub.lastPush = now
	c.oversized.Forget(u.Path)
	if c.pub.cues.Learn(&u.Probe) {
		c.pub.recordChannel()
	}
	res := resultStored
	if old != nil {
		if old.Digest == u.Digest {
			res = resultRepeated
		}
		c.pub.store.ReleaseReplaced(old, c.pub.renditions.needs)
	}
	if c.streams.adopt(u, now) {
		c.settle(now)
		return res
	}
	for _, r := range c.pub.renditions {
		c.pub.advance(r, r.in.UploadCompleted(now, c.pub.store), now)
	}
	c.streams.tick(now) // u may be the init segment that chunks wait for
	if c.pub.store.NeedsSpill() {
		c.countUnused(c.pub.store.Discard(c.pub.store.Spill(c.pub.renditions.users())))
	}
	c.settle(now)
	return res
}

// tick does what is due by time alone: gaps, retention, dead renditions. It reports whether the
// channel can be removed. short: memory is scarce.
func (c *channel) tick(now time.Time, short bool) (over bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if ro := c.role; ro != nil && !ro.handsOverBy.IsZero() && now.After(ro.handsOverBy) {
		c.lead(pair.Elected, now) // the peer did not take over
	}
	if c.switcher != nil {
		if c.tickSources(now, short); now.UnixNano() < c.nextDue.Load() {
			return false
		}
		if !c.rests() {
			c.reviewEncoders(now)
		}
	}
	return c.maintain(now, short)
}

// maintain is tick for a channel whose lock is held, and whose time has come.
func (c *channel) maintain(now time.Time, short bool) (over bool) {
	if c.maintainedAt = now; c.role != nil && c.role.superseded {
		return true
	}
	retire := func(u *pushed.Upload) { c.pub.store.ReleaseUnlisted(u, c.pub.renditions.inUse) }
	for _, r := range c.pub.renditions {
		if !c.pub.spliced {
			c.pub.advance(r, r.in.Ready(now, c.pub.store), now)
		}
		r.release(now, short || c.pub.store.MemoryLow(), c.pub.recorder != nil, retire)
	}
	c.streams.tick(now)
	if !c.pub.learnBy.IsZero() && !now.Before(c.pub.learnBy) {
		c.pub.learnPartTarget(now)
	}
	if short && c.pub.recorder != nil {
		c.pub.recorder.Yield()
	}
	c.countUnused(c.pub.store.Sweep(now, c.pub.renditions.users(), c.pub.renditions.needs))
	if !c.role.publishes() { // the leader decides, but for deleting what this origin no longer needs
		c.settle(now)
		return (c.pub.view.Withdrawn() || c.pub.first.IsZero() && c.pub.finished(now, short)) && c.isEmpty()
	}
	c.pub.dropDeadRenditions(now)
	c.pub.warnIfSilent(now)
	if !c.pub.spliced {
		c.logStartupProblem(now)
		c.examine(now)
	}
	c.pub.expireRanges()
	c.settle(now)
	return c.windDown(now, short)
}

// settleChanges calls settle if a segment has begun or ended since the last call.
func (c *channel) settleChanges(now time.Time) {
	if c.pub.changed {
		c.settle(now)
	}
}

// settle updates what depends on all renditions, such as the multivariant playlist, and the time at
// which tick has to run next.
func (c *channel) settle(now time.Time) {
	c.pub.changed = false
	if c.role.leads() {
		c.refreshMulti(now)
	}
	if c.switcher != nil && c.rests() { // no alert on encoders that have stopped on purpose
		c.switcher.shown = c.env.metrics.SetEncoders(c.name, c.switcher.shown, nil)
	}
	c.env.metrics.Renditions.WithLabelValues(c.name).Set(float64(c.pub.renditions.alive()))
	if c.pub.renditions.stopped() { // ended or removed: no alert on a channel that stands still
		c.env.metrics.LastPublish.DeleteLabelValues(c.name)
	}
	var due time.Time
	sooner := func(t time.Time) {
		if !t.IsZero() && (due.IsZero() || t.Before(due)) {
			due = t
		}
	}
	for _, r := range c.pub.renditions {
		sooner(r.in.Due())
		if sooner(r.joinBy); len(r.held) > 0 && r.joinBy.IsZero() || r.feed.hasPending() {
			sooner(now.Add(tickEvery))
		}
	}
	if c.streams.waiting() {
		sooner(now.Add(tickEvery))
	}
	if c.pub.view.Multivariant() == nil {
		sooner(c.multivariantDue)
	}
	sooner(c.pub.learnBy)
	sooner(c.maintainedAt.Add(time.Second)) // retention, dead renditions
	c.nextDue.Store(due.UnixNano())
}

// A channel is taken out of service in two steps, as HLSbis 6.2.2 asks: first its playlists, so
// that no player starts any more, then its media, when the Availability Duration of the segments
// listed last is over. That holds for a channel that an operator removed and for one whose encoder
// has been away for long. If that encoder comes back in between, the channel continues.

// withdraw takes all playlists out of service. Segments stay for as long as players that loaded a
// playlist may request them.
func (c *channel) withdraw(now time.Time) {
	c.pub.view.Withdraw()
	c.pub.recordChannel()
	c.pub.first, c.multivariantDue = time.Time{}, time.Time{} // if the encoder comes back, the multivariant playlist waits for its renditions again
	for _, r := range c.pub.renditions {
		r.beginBatch()
		c.pub.endFeed(r, now)
		r.gone, r.newWindow = true, true
		c.pub.recordRendition(r, 0, now)
		r.delist(len(r.log), now)
		r.publishVersion()
		r.endBatch()
	}
}

// windDown takes a channel that is no longer needed through both steps, and reports whether it is
// done: no media are left that a viewer could request.
func (c *channel) windDown(now time.Time, short bool) bool {
	if c.pub.view.Withdrawn() && c.pub.renditions.alive() > 0 {
		c.pub.view.Reinstate() // its encoder came back
		c.pub.recordChannel()
	}
	if !c.pub.view.Withdrawn() {
		if !c.pub.expired(now, short) {
			return false
		}
		c.withdraw(now)
		c.log.Info("channel is withdrawn: its playlists are 410, its media are kept until their retention is over", "state", c.pub.State().String(),
			"last_push", now.Sub(c.pub.lastPush).Round(time.Second))
	}
	return c.isEmpty()
}

// isEmpty reports whether a withdrawn channel has nothing left.
func (c *channel) isEmpty() bool {
	if c.rests() && time.Since(c.pub.renditions.latest()) < idleFor { // its numbers have to continue for returning viewers
		return false
	}
	for _, r := range c.pub.renditions {
		if _, indexed := r.index.First(); indexed || len(r.delisted) > 0 {
			return false
		}
	}
	if c.switcher != nil && slices.ContainsFunc(c.switcher.sources, func(s *source) bool { return s.in.pub.store.Uploading > 0 }) {
		return false
	}
	return c.pub.State() != StateLive || c.pub.store.Uploading == 0 // an upload under way may bring the channel back
}

// close releases all media and playlists of the channel.
func (c *channel) close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.release()
}

// release is close for a channel whose lock is held.
func (c *channel) release() {
	c.pub.closed = true
	c.dropSources(func(*source) bool { return true })
	if c.role != nil {
		c.pub.gate.Drop()
	}
	c.streams.close()
	for _, r := range c.pub.renditions {
		c.pub.dropOpen(r)
		if f := r.feed; f != nil {
			for len(f.queue) > 0 {
				f.dropFirst()
			}
			f.open, r.open, r.parts = nil, nil, nil
		}
		for _, s := range r.log {
			if s.Upload != nil {
				c.pub.store.Release(s.Upload)
			}
		}
		for _, i := range r.inits {
			c.pub.store.Release(i.Upload)
		}
		r.log, r.inits, r.delisted, r.from = nil, nil, nil, 0
		r.gone = true
		r.publishVersion()
	}
	for _, r := range c.pub.renditions {
		r.discardHeld(c.pub.store)
	}
	for _, u := range c.pub.store.ByPath {
		c.pub.store.Release(u)
	}
	for _, u := range append(c.pub.store.ReplacedInits, c.pub.store.Names.Release(time.Time{}, true)...) {
		c.pub.store.Release(u)
	}
	clear(c.pub.store.ByPath)
	c.pub.store.ReplacedInits = nil
	c.texts.Clear()
	c.pub.gate.Touch() // a session ends
	c.env.metrics.Forget(c.name)
}

// examine updates the channel's encoder warnings and logs those that are new or no longer apply.
func (c *channel) examine(now time.Time) {
	if c.pub.rule == nil || now.Sub(c.examinedAt) < examineEvery {
		return
	}
	c.examinedAt = now
	var all []advice.Rendition
	for _, r := range c.pub.renditions {
		if !r.gone && len(r.log) > r.from {
			all = append(all, r.facts(now))
		}
	}
	found := advice.Check(all, c.pub.rule.target)
	same := func(w advice.Warning) func(advice.Warning) bool {
		return func(x advice.Warning) bool { return x.Code == w.Code && x.Rendition == w.Rendition }
	}
	for _, w := range found {
		if !slices.ContainsFunc(c.warnings, same(w)) {
			c.log.Warn("encoder: "+w.Text, "rendition", w.Rendition, "reason", w.Code)
		}
	}
	for _, w := range c.warnings {
		if !slices.ContainsFunc(found, same(w)) {
			c.log.Info("encoder: a warning no longer applies", "rendition", w.Rendition, "reason", w.Code)
		}
	}
	c.warnings = found
	c.env.metrics.Warnings.WithLabelValues(c.name).Set(float64(len(found)))
}

// All uploads of an encoder may succeed and still make no stream: FFmpeg sees no error, and viewers
// get 404. So the origin logs once what is missing.

// endlessUploadAfter is how long the first upload of a channel may take before it cannot be a
// segment any more, whose playlist follows: the longest lasts [sequence.MaxTarget] seconds.
const endlessUploadAfter = 90 * time.Second

// startup is what a channel knows that has published nothing yet.
type startup struct {
	since  time.Time // when the first file was complete; zero: none is
	logged bool
}

// logStartupProblem logs once why a channel publishes nothing.
func (c *channel) logStartupProblem(now time.Time) {
	if !c.pub.first.IsZero() || c.startup.logged || c.pub.State() != StateLive || c.pub.view.Withdrawn() {
		return
	}
	if c.startup.since.IsZero() {
		if len(c.pub.store.ByPath)+c.texts.Len() > 0 {
			c.startup.since = now
		} else if now.Sub(c.pub.since) >= endlessUploadAfter && c.pub.store.Uploading > 0 {
			c.startup.logged = true
			c.log.Warn("channel does not begin: the first upload does not end", "age", now.Sub(c.pub.since).Round(time.Second), "came", "a part of "+slices.Min(slices.Collect(maps.Keys(c.pub.store.UploadingByPath))),
				"do", "push segments (FFmpeg: -f hls), with a key frame where each is to end (-g, -hls_time)")
		}
		return
	}
	wait := advice.ExplainAfter
	if r := c.pub.rule; r != nil {
		wait = max(wait, 2*time.Duration(r.target)*time.Second+r.hold)
	}
	if now.Sub(c.startup.since) < wait {
		return
	}
	c.startup.logged = true
	c.env.metrics.PublishedAt(c.name, c.pub.since) // so that the alert on channels that stand still sees it
	missing, do := c.startupProblem()
	c.log.Warn("channel does not begin: nothing that its encoder pushed can be published", "age", now.Sub(c.startup.since).Round(time.Second),
		"came", c.pushedFiles(), "missing", missing, "do", do)
}

// startupProblem returns what a channel needs before it can publish, and what to do about it.
func (c *channel) startupProblem() (missing, do string) {
	listed, init := "", ""
	for _, r := range c.pub.renditions {
		listed = cmp.Or(r.in.LastListed(), listed)
		if path := c.missingInits.Needs(r.path); path != "" && c.pub.store.Complete(path) == nil {
			init = path
		}
	}
	switch {
	case len(c.pub.renditions) == 0 && len(c.streams.manifests)+len(c.streams.byKey) > 0:
		return "the init segment, or media that the MPD names", "push both to the paths that the MPD names, the init segment first"
	case len(c.pub.renditions) == 0 && c.pub.expected != nil:
		return "the playlist " + c.pub.expected.Paths[0] + ", which the multivariant playlist names", "push the playlist of each rendition too"
	case len(c.pub.renditions) == 0:
		return "a playlist that lists the media", "push the playlist to the same channel, under a name that ends in .m3u8"
	case len(c.oversized) > 0 && init == "":
		return "the segments that the playlist lists: they were refused as too large", "raise what the answers to the encoder name (ingest.max_upload, max_upload of its publisher, memory of the channel), or cut shorter segments"
	case len(c.pub.store.ByPath) == 0:
		return "the segments that the playlist lists, as " + listed, "push them to the same channel (FFmpeg: the URL in -hls_segment_filename)"
	case init != "":
		return "the init segment " + init, "start the encoder again: it sends it once, when it begins"
	}
	return "the segments that the playlist lists, as " + listed, "push segments where the playlist says they are (FFmpeg: -hls_segment_filename beside the playlist, or -hls_base_url with the folder)"
}

// pushedFiles names some of the files that were pushed.
func (c *channel) pushedFiles() string {
	names := slices.Concat(c.texts.Paths(), slices.Sorted(maps.Keys(c.pub.store.ByPath)))
	if n := len(names); n > 3 {
		return fmt.Sprintf("%s, %s ... %s (%d files)", names[0], names[1], names[n-1], n)
	}
	return strings.Join(names, ", ")
}
