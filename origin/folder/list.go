package folder

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"weir/playlist"
)

const (
	// settleTime is how long a playlist must be unchanged before it is read. FFmpeg renames a complete file into
	// place, but other encoders overwrite it.
	settleTime = 20 * time.Millisecond
	// settleTimeUnterminated replaces settleTime for a playlist whose last line has no line break.
	settleTimeUnterminated = time.Second
	// recheckDelay is the wait before an incomplete file is checked again.
	recheckDelay = 100 * time.Millisecond
	// busyDelay is the wait before a push is retried for which the origin had no room.
	busyDelay = time.Second
	// maxAgeAtStart is how old a playlist may be when weir starts. An older one is stale: a stopped encoder left it
	// behind. It is pushed only once it changes.
	maxAgeAtStart = 2 * time.Minute
	// maxListed is how many of a playlist's newest segments are checked. Earlier ones were pushed when they were new,
	// or are too old to be of use.
	maxListed = 64
)

// A playlistFile tracks one playlist that an encoder writes into the watched folder. Whenever the file has changed and
// settled, the channel pushes the media that it lists to the origin, and then the playlist.
type playlistFile struct {
	file     string // the path in the channel's directory
	master   bool   // it was a multivariant playlist when it was last read
	due      bool   // it needs a check
	notified bool   // the kernel reported its change

	seen     stamp // its state at the last check
	since    time.Time
	handled  stamp // the last state that needs no further push
	stale    bool  // see maxAgeAtStart
	skipped  bool  // it was skipped as stale, which is logged once
	media    []string
	inits    map[string]bool // those of media that are init segments
	pending  []pendingFile   // listed, but incomplete
	giveUpAt time.Time       // when the pending files count as missing
	retryAt  time.Time       // when to try again; zero: at any time
	target   time.Duration
}

// A pendingFile is a media file that is listed, but missing or incomplete.
type pendingFile struct {
	file  string
	seen  stamp
	since time.Time // when it entered the state seen
}

// check pushes a playlist that has changed, or else its pending files. It returns the delay until the next check,
// or 0 to wait for a change.
func (c *channel) check(ctx context.Context, l *playlistFile, now time.Time) time.Duration {
	state, err := c.f.stat(c.name + "/" + l.file)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		c.forget(l)
		return 0
	case err != nil:
		return 0 // the next poll looks again
	case state.is(l.handled):
		l.notified = false
		return c.pushPending(ctx, l, now)
	case !state.is(l.seen):
		first := l.seen.info == nil
		l.seen, l.since = state, now
		l.stale = first && state.written().Before(c.f.began.Add(-maxAgeAtStart))
	}
	if l.stale && !(l.master && c.alive) {
		return c.skipStale(l)
	}
	if wait := max(l.since.Add(settleTime).Sub(now), l.retryAt.Sub(now)); wait > 0 {
		return wait
	}
	l.retryAt = time.Time{}
	return c.pushPlaylist(ctx, l, state, now)
}

// postpone schedules a retry after the origin had no room.
func (l *playlistFile) postpone(now time.Time) time.Duration {
	l.retryAt = now.Add(busyDelay)
	return busyDelay
}

// skipStale skips a playlist that a stopped encoder left behind. Encoders write a multivariant playlist only once, so a
// stale one is pushed with the first fresh media playlist.
func (c *channel) skipStale(l *playlistFile) time.Duration {
	if l.skipped {
		return 0
	}
	l.skipped = true
	text, err := c.readText(l, l.seen)
	l.master = err == nil && playlist.Kind(text) == playlist.KindMultivariant
	if !l.master {
		c.f.opts.Log.Info("playlist in the folder is old: it is taken when it changes", "channel", c.name, "file", l.file, "written", l.seen.written())
	}
	return 0
}

// readText reads a playlist, or the end of a long one. It fails if the file is no longer in that state.
func (c *channel) readText(l *playlistFile, state stamp) ([]byte, error) {
	x, err := c.f.openAs(c.name+"/"+l.file, state)
	if err != nil {
		return nil, err
	}
	defer x.close()
	text, err := playlist.ReadTail(x)
	return c.f.asPushed(text), err
}

// pushPlaylist pushes what a playlist lists, and then the playlist.
func (c *channel) pushPlaylist(ctx context.Context, l *playlistFile, state stamp, now time.Time) time.Duration {
	text, err := c.readText(l, state)
	switch {
	case errors.Is(err, errChanged), errors.Is(err, fs.ErrNotExist):
		return recheckDelay
	case err != nil:
		if errors.Is(err, playlist.ErrTooLarge) {
			err = fmt.Errorf("%w (the encoder's -hls_list_size)", err)
		}
		c.f.warn("playlist of the folder cannot be read", "channel", c.name, "file", l.file, "err", err)
		return 0 // the next poll tries again
	case len(text) == 0:
		return 0
	}
	if !bytes.HasSuffix(text, []byte("\n")) {
		if wait := l.since.Add(settleTimeUnterminated).Sub(now); wait > 0 {
			return wait
		}
	}
	l.master = playlist.Kind(text) == playlist.KindMultivariant
	if !l.master {
		c.pushStaleMasters(ctx, now)
	}
	c.readEntries(l, text, state, now)
	if l.handled.info == nil && c.skipPublished(l) {
		l.handled, l.notified, l.stale = state, false, false
		return 0
	}
	if !c.pushListed(ctx, l, state, now) {
		return l.postpone(now)
	}
	status, err := c.f.put(ctx, c.name+"/"+l.file, int64(len(text)), bytes.NewReader(text))
	out := judge(status, err)
	c.f.metrics.files.WithLabelValues("playlist", string(out)).Inc()
	if out == busy || err != nil {
		return l.postpone(now)
	}
	if !l.notified && l.handled.info != nil && !c.f.noEvents {
		c.f.metrics.unseen.Inc()
	}
	l.handled, l.notified, l.stale = state, false, false
	return c.pushPending(ctx, l, now)
}

// pushStaleMasters pushes the stale multivariant playlists when the first fresh media playlist arrives.
func (c *channel) pushStaleMasters(ctx context.Context, now time.Time) {
	if c.alive {
		return
	}
	c.alive = true
	for _, m := range c.lists {
		if m.stale && m.master {
			m.due = c.check(ctx, m, now) > 0
		}
	}
}

// readEntries notes the media files that a playlist lists. It ignores a parse error, which the origin reports.
func (c *channel) readEntries(l *playlistFile, text []byte, state stamp, now time.Time) {
	before := l.media
	l.media, l.inits, l.pending, l.target = nil, map[string]bool{}, nil, 0
	if m, err := playlist.ParseMedia(text); err == nil && !l.master {
		segments := m.Segments[max(0, len(m.Segments)-maxListed):]
		listed := map[string]bool{}
		add := func(uri string, init bool) {
			if name, ok := c.resolve(l.file, uri); ok && !listed[name] {
				listed[name] = true
				l.media = append(l.media, name)
				if init {
					l.inits[name] = true
				}
			}
		}
		for i := range segments {
			if x := segments[i].Map; x != nil {
				add(x.URI, true)
			}
			if !segments[i].Gap {
				add(segments[i].URI, false)
			}
		}
		l.target = time.Duration(max(1, min(m.TargetDuration, 60))) * time.Second
	}
	l.giveUpAt = now.Add(2 * l.target)
	c.forgetUnlisted(before)
}

// skipPublished counts as pushed the files that the origin published before its restart. It reports whether the
// playlist lists nothing newer. Such a playlist must not be pushed: the origin would wait for its last segment.
func (c *channel) skipPublished(l *playlistFile) bool {
	published := c.f.opts.Published(c.name, l.file)
	if published.IsZero() || l.master {
		return false
	}
	last := false
	for _, name := range l.media {
		x, err := c.f.stat(name)
		last = err == nil && !l.inits[name] && !x.written().After(published)
		if last {
			c.sent[name] = x
		}
	}
	return last
}

// forgetUnlisted forgets what was pushed of files that no playlist lists any more.
func (c *channel) forgetUnlisted(files []string) {
	if len(files) == 0 {
		return
	}
	listed := map[string]bool{}
	for _, l := range c.lists {
		for _, name := range l.media {
			listed[name] = true
		}
	}
	for _, name := range files {
		if !listed[name] {
			delete(c.sent, name)
		}
	}
}

func (c *channel) forget(l *playlistFile) {
	delete(c.lists, l.file)
	c.forgetUnlisted(l.media)
}

// pushListed pushes the complete files that a playlist lists, and notes the others as pending. It reports false if
// the origin has no room, and then the playlist has to wait too.
func (c *channel) pushListed(ctx context.Context, l *playlistFile, state stamp, now time.Time) bool {
	for _, name := range l.media {
		x, err := c.f.stat(name)
		if err == nil && x.is(c.sent[name]) {
			continue
		}
		// "What is newer than its playlist belongs to the next one": see the package.
		if err != nil || x.info.Size() == 0 || x.written().After(state.written()) {
			l.pending = append(l.pending, pendingFile{name, x, now})
			if errors.Is(err, errNotPlain) {
				c.f.warn("what a playlist of the folder lists is no plain file: links are not followed", "channel", c.name, "file", name)
			}
			continue
		}
		switch c.pushMedia(ctx, name, x) {
		case busy:
			return false
		case changed, missing:
			l.pending = append(l.pending, pendingFile{name, stamp{}, now})
		}
	}
	return ctx.Err() == nil
}

// pushMedia pushes one media file, and counts the outcome.
func (c *channel) pushMedia(ctx context.Context, name string, state stamp) outcome {
	out, err := c.f.send(ctx, name, state)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		c.f.warn("file of the folder cannot be read", "channel", c.name, "err", err)
	}
	if out == pushed || out == refused {
		c.sent[name] = state
	}
	if out != missing {
		c.f.metrics.files.WithLabelValues("media", string(out)).Inc()
	}
	return out
}

// pushPending pushes the pending files that have become complete. It returns the delay until the next check, or 0
// if none is left.
func (c *channel) pushPending(ctx context.Context, l *playlistFile, now time.Time) time.Duration {
	keep := l.pending[:0]
	for _, w := range l.pending {
		state, err := c.f.stat(w.file)
		if err != nil || state.info.Size() == 0 || !state.is(w.seen) {
			w.seen, w.since = state, now
			if err == nil && state.info.Size() > 0 && !state.written().After(l.handled.written()) {
				w.since = time.Time{} // renamed into place, and older than its playlist
			}
		}
		if w.seen.info != nil && w.seen.info.Size() > 0 && now.Sub(w.since) >= l.target {
			if out := c.pushMedia(ctx, w.file, state); out == pushed || out == refused {
				continue
			}
		}
		keep = append(keep, w)
	}
	l.pending = keep
	if len(keep) > 0 && now.After(l.giveUpAt) { // by now it is a gap
		c.f.metrics.files.WithLabelValues("media", string(missing)).Add(float64(len(keep)))
		l.pending = nil
	}
	if len(l.pending) == 0 {
		return 0
	}
	return recheckDelay
}
