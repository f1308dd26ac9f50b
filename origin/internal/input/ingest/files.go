package ingest

import (
	"cmp"
	"context"
	"path"
	"strings"
	"time"

	"weir/internal/transport/web"
	"weir/origin/internal/channel/live"
	"weir/origin/internal/input/pushed"
	"weir/origin/internal/response"
	"weir/playlist"
)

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

// Results are all values of that label.
var Results = []string{string(resultStored), string(resultPlaylist), string(resultRepeated), string(resultStale), string(resultIgnored),
	string(resultUnused), string(resultCut), string(resultRefused)}

// open begins an upload and returns its generation; ok is false where too many are under way.
func (c *Channel) open(path string) (gen uint64, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.Pub.Store.Begin(path)
}

// abandon ends an upload that did not become complete.
func (c *Channel) abandon(path string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.Pub.Store.End(path)
}

// resolvePath returns the path under which the channel stores an upload to p.
func (c *Channel) resolvePath(p string) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.aliases.Resolve(p)
}

// stored adds a complete upload to the channel and publishes what it makes ready. It takes over the
// one reference to the buffer.
func (c *Channel) stored(u *pushed.Upload) result {
	now := time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.Pub.Store.End(u.Path)
	u.Path = c.aliases.Resolve(u.Path)
	a := c.seq.arrivals.byUpload(u)
	switch {
	case a == nil:
		u.Holders = 1
	case u.Feed == 0, a.feed == nil: // a feed that adopted it meanwhile has a reference of its own
		c.seq.arrivals.remove(a)
	case u.Holders == 0: // the feed dropped it: its chunks were repeats, or too late
		c.seq.arrivals.remove(a)
		return resultRepeated
	default:
		c.seq.arrivals.remove(a)
		c.Pub.Store.Retain(u) // the store's reference, beside the feed's
	}
	u.Unstored = false
	if !c.seq.takes() {
		c.Pub.Store.Release(u)
		return resultStale
	}
	old, ok := c.Pub.Store.Put(u)
	if !ok {
		c.Pub.Store.Release(u)
		return resultStale
	}
	c.NotePush(now)
	c.oversized.Forget(u.Path)
	if c.cues.Learn(&u.Probe) {
		c.Touch()
	}
	res := resultStored
	if old != nil {
		if old.Digest == u.Digest {
			res = resultRepeated
		}
		c.Pub.Store.ReleaseReplaced(old, c.seq.needs)
	}
	if c.streams.adopt(u, now) {
		c.Settle(now)
		return res
	}
	for _, r := range c.seq.all() {
		c.seq.advance(r, r.Reorder.UploadCompleted(now, c.Pub.Store), now)
	}
	c.streams.tick(now) // u may be the init segment that chunks wait for
	if c.Pub.Store.NeedsSpill() {
		c.countUnused(c.Pub.Store.Discard(c.Pub.Store.Spill(c.seq.users())))
	}
	c.Settle(now)
	return res
}

// countUnused counts uploads that were stored and never listed.
func (c *Channel) countUnused(n int) {
	if n > 0 {
		c.Pub.Env.Metrics.Uploads.WithLabelValues(string(resultUnused)).Add(float64(n))
	}
}

// pushedFile returns the body of a pushed file and its type, or nil.
func (c *Channel) pushedFile(p string) (web.Body, string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if text := c.texts.Get(p); text != nil {
		return web.Bytes(text), playlist.MIMEType
	}
	if u := c.Pub.Store.Complete(c.aliases.Resolve(p)); u != nil && !u.Deleted && u.Buffer.TryRef() {
		return u.Buffer, response.ContentType(strings.ToLower(path.Ext(p)), true)
	}
	return nil, ""
}

// publishedAs returns where viewers get a pushed file; nil: they do not.
func (c *Channel) publishedAs(p string) (view *live.Channel, rendition, name string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	u := c.Pub.Store.Complete(c.aliases.Resolve(p))
	if u == nil || u.Deleted {
		return nil, "", ""
	}
	pub := cmp.Or(c.seq.parent, c.Pub)
	for _, r := range pub.Renditions() {
		for _, s := range r.Status().Log {
			if s.Upload != nil && s.Upload.Buffer == u.Buffer {
				return pub.View, r.Name, s.Name
			}
		}
	}
	return nil, "", ""
}

// openPushed is pushedFile, but reads from disk what has left memory.
func (c *Channel) openPushed(ctx context.Context, p string) (web.Body, string, error) {
	body, kind := c.pushedFile(p)
	if body != nil {
		return body, kind, nil
	}
	view, rendition, name := c.publishedAs(p)
	if view == nil {
		return nil, "", nil
	}
	f, err := view.Open(ctx, rendition, name)
	return f.Body, response.ContentType(strings.ToLower(path.Ext(p)), true), err
}

// deletion is what a DELETE did; it is a metric label.
type deletion string

const (
	deletedAtOnce deletion = "dropped" // it was not in use
	deletedLater  deletion = "kept"    // it is published, or listed and about to be
	deletedNot    deletion = "unknown" // nothing was there
)

// Deletions are all values of that label.
var Deletions = []string{string(deletedAtOnce), string(deletedLater), string(deletedNot)}

// deleted hides a pushed file from its encoder, which can no longer fetch it. A file that is not in
// use is freed at once. A published one stays for viewers until its retention is over (HLSbis
// 6.2.2), and one that is listed is still published: FFmpeg's delete_segments sends DELETE over a
// connection of its own, which overtakes its playlists. An init segment stays with its rendition.
// DELETE of a playlist does not end the stream.
func (c *Channel) deleted(path string) deletion {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.texts.Get(path) != nil {
		c.texts.Remove(path)
		return deletedAtOnce
	}
	path = c.aliases.Resolve(path)
	u := c.Pub.Store.Complete(path)
	switch {
	case u == nil || u.Deleted:
		return deletedNot
	case u.Holders > 1, c.seq.inUse(u):
		u.Deleted = true
		return deletedLater
	}
	c.Pub.Store.Remove(u)
	c.Pub.Store.Release(u)
	return deletedAtOnce
}
