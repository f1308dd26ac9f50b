package origins

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"weir/cache"
	"weir/edge/internal/request"
	"weir/internal/base/abridge"
	"weir/internal/base/loop"
	"weir/internal/base/problem"
	"weir/internal/protocol/directory"
	"weir/internal/protocol/rights"
	"weir/internal/storage/disk"
	"weir/internal/transport/web"
)

// rightsPatience is for how long requests wait for the first word of the origins on rights. It is more than retryKnown.
const rightsPatience = 3 * time.Second

// rightsCopy has the rights that each origin has last stated, also over a restart, and puts the strictest in force. So the
// failure of an origin lifts no limit. Neither does the loss of its records: the copy keeps what they lack.
type rightsCopy struct {
	purge func(cache.Purge) error // nil: there is no cache
	log   *slog.Logger

	table atomic.Pointer[rights.Table]
	known context.Context // is done once the file or an origin has told them, or no origin has a directory
	know  context.CancelFunc

	// Each begins with the first request that waits. Strangers may come while the origins are down, so they have their own.
	forMedia, forStrangers func() context.Context
	spent                  atomic.Bool // strangers wait no more

	stated   atomic.Bool                  // an origin has stated rights, in this run or an earlier one
	stating  atomic.Bool                  // one does so now
	withheld atomic.Bool                  // a response was refused since one last did
	lost     atomic.Pointer[rights.Rules] // those of kept

	mu       sync.Mutex               // is held through a change; guards the rest
	byOrigin map[string]rights.Rules  // as the file has them
	taken    map[string]*rights.Rules // the statements that byOrigin has taken in
	kept     rights.Copy              // the limits that the origins have lost, and the versions of all in force
	heard    *hearing                 // the last that was followed
	file     disk.StateFile[map[string]rights.Copy]
	unsaved  bool
}

// keptKey stands for kept in the file, beside the origins' names.
const keptKey = ""

// A hearing is what the edge has heard of rights from the origins on its list.
type hearing struct {
	stated   map[string]*rights.Rules // the last of each origin since the edge's start; nil: there was none
	stating  map[string]bool          // the origins that state rights now
	versions []rights.Versions        // of each of those, or nil; they change only together with stated
	allAsked bool
	sure     bool // viewers need wait no longer
}

// newRightsCopy returns a copy with the rights in file.
func newRightsCopy(file string, titles *Encrypted, log *slog.Logger) *rightsCopy {
	c := &rightsCopy{purge: titles.Purge, log: log, byOrigin: map[string]rights.Rules{}, taken: map[string]*rights.Rules{}}
	c.known, c.know = context.WithCancel(context.Background())
	patience := func() context.Context {
		ctx, end := context.WithCancel(c.known)
		time.AfterFunc(rightsPatience, end)
		return ctx
	}
	c.forMedia, c.forStrangers = sync.OnceValue(patience), sync.OnceValue(patience)
	c.file = disk.StateFile[map[string]rights.Copy]{Name: file, DirMode: 0o700}
	var saved map[string]rights.Copy
	switch found, err := c.file.Load(&saved); {
	case found && err == nil:
		c.kept = saved[keptKey]
		delete(saved, keptKey)
		for origin, one := range saved {
			c.byOrigin[origin] = one.Rules
		}
		c.table.Store(rights.NewTable(rights.Strictest(slices.Collect(maps.Values(c.byOrigin))...).Within(c.kept.Rules)))
		c.lost.Store(new(c.kept.Rules))
		c.stated.Store(len(saved) > 0)
		if c.table.Load() != nil {
			c.know()
		}
	case err != nil:
		c.unsaved = true
		log.Warn("cannot read the saved rights of titles, so the edge needs an origin for them", "file", file, "error", err)
		for _, area := range [...]string{"/live/", "/vod/"} { // a hit would be served without them
			if err := c.purge(cache.Purge{Scope: cache.Prefix, Value: titles.Strip + area}); err != nil {
				log.Warn("cannot purge the titles whose rights are not known", "error", err)
			}
		}
	}
	return c
}

// follow puts in force what the origins have said. Until all have been asked, that can only add limits.
func (c *rightsCopy) follow(hear func() hearing) {
	c.mu.Lock()
	defer c.mu.Unlock()
	h := hear()
	if h.repeats(c.heard) && (!c.unsaved || c.file.Name == "") { // another part of a directory has changed
		return
	}
	c.heard = &h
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
	stated := rights.Strictest(slices.AppendSeq(early, maps.Values(c.byOrigin))...)
	if h.allAsked && len(h.stating) > 0 {
		c.keep(rights.Copy{Rules: stated, Versions: h.highestVersions()})
	}
	c.use(stated.Within(c.kept.Rules))
	c.stating.Store(len(h.stating) > 0)
	if len(h.stating) > 0 {
		c.stated.Store(true)
		c.withheld.Store(false)
	}
	if h.sure {
		c.know()
	}
	if len(h.stating) > 0 && c.unsaved && c.file.Name != "" {
		c.save()
	}
}

// keep finds the limits in force that the origins have lost. Origins that tell no versions are believed.
func (c *rightsCopy) keep(stated rights.Copy) {
	var next rights.Copy
	if stated.Versions != nil {
		next = rights.Copy{Rules: c.rules(), Versions: c.kept.Versions}.Keep(stated)
	}
	c.unsaved = c.unsaved || !next.Rules.Equal(c.kept.Rules) || !maps.Equal(next.Versions, c.kept.Versions)
	c.kept = next
	c.lost.Store(&next.Rules)
}

// take replaces the rights of an origin. Where an origin that has fallen silent agreed with it, that one changes too: they
// share their settings, and an operator must be able to lift a limit while one is down.
func (c *rightsCopy) take(origin string, next *rights.Rules, h hearing) {
	was, had := c.byOrigin[origin]
	c.byOrigin[origin], c.taken[origin] = *next, next
	if had && was.Equal(*next) {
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
	all := map[string]rights.Copy{keptKey: c.kept}
	for origin, rules := range c.byOrigin {
		all[origin] = rights.Copy{Rules: rules}
	}
	err := c.file.Save(all)
	c.unsaved = err != nil
	if err != nil {
		c.log.Warn("cannot save the rights of titles, so after a restart the edge needs an origin for them", "file", c.file.Name, "error", err)
	}
}

// hearRights returns what the origins say of rights. Other servers are silent on them.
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
			h.versions = append(h.versions, r.RightsVersions)
		} else if r.none || r.current() && !r.Unsure {
			silent = true
		}
	}
	h.sure = len(h.stating) > 0 || silent && h.allAsked
	return h
}

// repeats reports whether an earlier hearing, which may be nil, was the same.
func (h *hearing) repeats(old *hearing) bool {
	return old != nil && maps.Equal(h.stated, old.stated) && maps.Equal(h.stating, old.stating) && h.allAsked == old.allAsked && h.sure == old.sure
}

// highestVersions returns the highest that any origin has for each title; nil: none of them tells.
func (h *hearing) highestVersions() (highest rights.Versions) {
	for _, more := range h.versions {
		if highest == nil {
			highest = maps.Clone(more)
			continue
		}
		for title, version := range more {
			highest[title] = max(highest[title], version)
		}
	}
	return highest
}

var errNoRights = &web.Error{Status: http.StatusServiceUnavailable, Reason: "rights_loading", RetryAfter: 2 * time.Second,
	Err: errors.New("this edge has not received the territories of titles yet")}

// checkRights returns [errNoRights] if an answer may be of a limited title whose countries the edge has not learned.
func (d *directories) checkRights(path string, a request.Answer) error {
	if d.rights.stating.Load() || a.Response.Status >= http.StatusBadRequest {
		return nil
	}
	isLimited := a.Response.Get(rights.LimitedField) != ""
	lacks := isLimited || d.lacksRights() && mayEncrypt(a.Response)
	if d.rights.stated.Load() { // a peer's copy may have the mark of a limit that was lifted
		lacks = isLimited && a.Source == request.FromOrigin && d.rights.table.Load().Of(path).Countries == nil
	}
	if !lacks {
		return nil
	}
	d.rights.withheld.Store(true)
	return errNoRights
}

// maxNamed is how many titles a warning names.
const maxNamed = 10

// warnings returns those about rights. cutOff: no origin gives the edge a directory.
func (c *rightsCopy) warnings(cutOff bool) (all problem.List) {
	if c.withheld.Load() && !c.stating.Load() || cutOff && len(c.rules()) > 0 {
		all = append(all, problem.New(problem.RightsStale, "",
			"the edge has no current rights of titles, so it keeps those that it has had, and refuses other titles that may be limited to countries: "+
				"its origins must be origins of weir that are ready, with no proxy or edge between that hides "+directory.Path+
				", and it needs their subscribers.secret_file or an edge's pull key"))
	}
	lost := c.lost.Load()
	if lost == nil || len(*lost) == 0 {
		return all
	}
	var named []string
	for _, title := range slices.Sorted(maps.Keys(*lost))[:min(len(*lost), maxNamed)] {
		named = append(named, fmt.Sprint(title, " ", (*lost)[title].Countries))
	}
	return append(all, problem.New(problem.TerritoriesLost, "",
		"the origins have lost territories, which the edge keeps: "+abridge.AndMore(strings.Join(named, ", "), len(*lost)-len(named))+
			": restore a snapshot, set them again with weir rights set, or lift them with weir rights reset"))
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
