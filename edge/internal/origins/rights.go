package origins

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"weir/cache"
	"weir/internal/base/loop"
	"weir/internal/protocol/rights"
	"weir/internal/storage/disk"
)

// rightsPatience is for how long requests wait for the first word of the origins on rights. It is more than retryKnown.
const rightsPatience = 3 * time.Second

// rightsCopy has the rights that each origin has last stated, also over a restart, and puts the strictest in force. So the
// failure of an origin lifts no limit.
type rightsCopy struct {
	file  string                  // "": none
	purge func(cache.Purge) error // nil: there is no cache
	log   *slog.Logger

	table atomic.Pointer[rights.Table]
	known context.Context // is done once the file or an origin has told them, or no origin has a directory
	know  context.CancelFunc

	// Each begins with the first request that waits. Strangers may come while the origins are down, so they have their own.
	forMedia, forStrangers func() context.Context
	spent                  atomic.Bool // strangers wait no more

	mu       sync.Mutex               // is held through a change; guards the rest
	byOrigin map[string]rights.Rules  // as the file has them
	taken    map[string]*rights.Rules // the statements that byOrigin has taken in
	unsaved  bool
}

// A hearing is what the edge has heard of rights from the origins on its list.
type hearing struct {
	stated   map[string]*rights.Rules // the last of each origin since the edge's start; nil: there was none
	stating  map[string]bool          // the origins that state rights now
	allAsked bool
	sure     bool // viewers need wait no longer
}

// newRightsCopy returns a copy with the rights in file.
func newRightsCopy(file string, purge func(cache.Purge) error, log *slog.Logger) *rightsCopy {
	c := &rightsCopy{file: file, purge: purge, log: log, byOrigin: map[string]rights.Rules{}, taken: map[string]*rights.Rules{}}
	c.known, c.know = context.WithCancel(context.Background())
	patience := func() context.Context {
		ctx, end := context.WithCancel(c.known)
		time.AfterFunc(rightsPatience, end)
		return ctx
	}
	c.forMedia, c.forStrangers = sync.OnceValue(patience), sync.OnceValue(patience)
	text, err := os.ReadFile(file)
	var saved map[string]rights.Rules
	if err == nil {
		err = json.Unmarshal(text, &saved)
	}
	switch {
	case err == nil:
		maps.Copy(c.byOrigin, saved)
		c.table.Store(rights.NewTable(rights.Strictest(slices.Collect(maps.Values(saved))...)))
		if c.table.Load() != nil {
			c.know()
		}
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		c.unsaved = true
		log.Warn("cannot read the saved rights of titles, so the edge needs an origin for them", "file", file, "error", err)
	}
	return c
}

// follow puts in force what the origins have said. Until all have been asked, that can only add limits.
func (c *rightsCopy) follow(hear func() hearing) {
	c.mu.Lock()
	defer c.mu.Unlock()
	h := hear()
	var early []rights.Rules
	for origin, rules := range h.stated {
		_, had := c.byOrigin[origin]
		switch {
		case rules == nil || rules == c.taken[origin]:
		case had && !h.allAsked:
			early = append(early, *rules)
		default:
			c.take(origin, rules, h)
		}
	}
	if h.allAsked && len(h.stating) > 0 {
		c.forgetUnlisted(h)
	}
	if !h.allAsked && c.table.Load() != nil {
		early = append(early, c.rules())
	}
	c.use(rights.Strictest(slices.AppendSeq(early, maps.Values(c.byOrigin))...))
	if h.sure {
		c.know()
	}
	if len(h.stating) > 0 && c.unsaved && c.file != "" {
		c.save()
	}
}

// take replaces the rights of an origin. Where an origin that has fallen silent agreed with it, that one changes too: they
// share their settings, and an operator must be able to lift a limit while one is down.
func (c *rightsCopy) take(origin string, next *rights.Rules, h hearing) {
	was, had := c.byOrigin[origin]
	c.byOrigin[origin], c.taken[origin] = *next, next
	if was.Equal(*next) {
		return
	}
	c.unsaved = true
	for other, kept := range c.byOrigin {
		if had && other != origin && !h.stating[other] {
			c.byOrigin[other] = kept.Following(was, *next)
		}
	}
}

// forgetUnlisted drops the rights of the origins that were removed from the list.
func (c *rightsCopy) forgetUnlisted(h hearing) {
	for origin, rules := range c.byOrigin {
		if _, listed := h.stated[origin]; !listed {
			c.unsaved = c.unsaved || len(rules) > 0 || c.table.Load() != nil
			delete(c.byOrigin, origin)
			delete(c.taken, origin)
		}
	}
}

// use puts rules in force. It purges the assets of a channel that they limit further, since removed ones are in no list.
func (c *rightsCopy) use(next rights.Rules) {
	was, first := c.rules(), c.known.Err() == nil // the first viewers' fetches wait for these, and are all that the cache has
	if next.Equal(was) {
		return
	}
	c.table.Store(rights.NewTable(next))
	if first || c.purge == nil {
		return
	}
	for title, rule := range next {
		channel, ok := strings.CutPrefix(title, "/live/")
		if !ok || !rule.Narrows(was[title]) {
			continue
		}
		if err := c.purge(cache.Purge{Scope: cache.Tag, Value: channelTag + channel}); err != nil {
			c.log.Warn("cannot purge the removed assets of a channel that was limited to countries", "channel", channel, "error", err)
		}
	}
}

func (c *rightsCopy) rules() rights.Rules {
	if t := c.table.Load(); t != nil {
		return t.Rules
	}
	return nil
}

func (c *rightsCopy) save() {
	text, _ := json.Marshal(c.byOrigin) // they are texts
	err := os.MkdirAll(filepath.Dir(c.file), 0o700)
	if err == nil {
		err = disk.Replace(disk.Private(), c.file, text)
	}
	c.unsaved = err != nil
	if err != nil {
		c.log.Warn("cannot save the rights of titles, so after a restart the edge needs an origin for them", "file", c.file, "error", err)
	}
}

// hearRights returns what the origins say of rights. Other servers and earlier releases are silent on them.
func (d *directories) hearRights() hearing {
	d.mu.Lock()
	defer d.mu.Unlock()
	h := hearing{stated: map[string]*rights.Rules{}, stating: map[string]bool{}, allAsked: true}
	silent := false
	for origin, r := range d.reports {
		h.stated[origin] = r.rights
		h.allAsked = h.allAsked && r.asked
		if r.current() && r.Rights != nil {
			h.stating[origin] = true
		} else if r.none || r.current() && !r.Unsure {
			silent = true
		}
	}
	h.sure = len(h.stating) > 0 || silent && h.allAsked
	return h
}

// lacksRights reports whether the edge is about to learn the rights for the first time.
func (d *directories) lacksRights() bool { return d.first.Load() != nil && d.rights.known.Err() == nil }

// awaitRights has the directories read, and returns when that has told the rights, or patience is over.
func (d *directories) awaitRights(ctx, patience context.Context) {
	d.wanted.Store(true)
	loop.Wake(d.wake)
	select {
	case <-patience.Done():
	case <-ctx.Done():
	}
}

// Rights returns where titles may be watched, and which are free.
func (o *Stage) Rights() *rights.Table { return o.directories.rights.table.Load() }

// MayLearnRights reports whether [Stage.LearnRights] is worth the wait. A single origin is asked for its directory only
// when there is a reason, since it may be another server than weir.
func (o *Stage) MayLearnRights() bool {
	return !o.directories.rights.spent.Load() && o.directories.lacksRights()
}

// LearnRights asks the origins for the rights, and waits briefly for them.
func (o *Stage) LearnRights(ctx context.Context) {
	c := o.directories.rights
	o.directories.awaitRights(ctx, c.forStrangers())
	if c.forStrangers().Err() != nil {
		c.spent.Store(true)
	}
}
