package origins

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/disk"
	"weir/internal/loop"
	"weir/internal/rights"
)

// rightsPatience is for how long requests wait for the first word of the origins on rights. It is more than retryKnown.
const rightsPatience = 3 * time.Second

// rightsCopy has the rights that the origins' directories have last stated. It keeps them while no origin states any, also
// over a restart.
type rightsCopy struct {
	file string // "": none
	log  *slog.Logger

	table atomic.Pointer[rights.Table]
	known context.Context // is done once the file or an origin has told them, or no origin has a directory
	know  context.CancelFunc

	// Each begins with the first request that waits. Strangers may come while the origins are down, so they have their own.
	forMedia, forStrangers func() context.Context
	spent                  atomic.Bool // strangers wait no more

	mu      sync.Mutex // is held through a change; guards unsaved
	unsaved bool
}

// newRightsCopy returns a copy with the rights in file.
func newRightsCopy(file string, log *slog.Logger) *rightsCopy {
	c := &rightsCopy{file: file, log: log}
	c.known, c.know = context.WithCancel(context.Background())
	patience := func() context.Context {
		ctx, end := context.WithCancel(c.known)
		time.AfterFunc(rightsPatience, end)
		return ctx
	}
	c.forMedia, c.forStrangers = sync.OnceValue(patience), sync.OnceValue(patience)
	text, err := os.ReadFile(file)
	var saved rights.Rules
	if err == nil {
		err = json.Unmarshal(text, &saved)
	}
	switch {
	case err == nil && len(saved) > 0:
		c.table.Store(rights.NewTable(saved))
		c.know()
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		c.unsaved = true
		log.Warn("cannot read the saved rights of titles, so the edge needs an origin for them", "file", file, "error", err)
	}
	return c
}

// follow puts in force what the origins that respond say now. sure reports whether viewers need wait no longer.
func (c *rightsCopy) follow(said func() (all []rights.Rules, sure bool)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	all, sure := said()
	if len(all) > 0 {
		c.use(rights.Strictest(all...))
	}
	if sure {
		c.know()
	}
	if len(all) > 0 && c.unsaved && c.file != "" {
		c.save()
	}
}

func (c *rightsCopy) use(next rights.Rules) {
	if !next.Equal(c.rules()) {
		c.table.Store(rights.NewTable(next))
		c.unsaved = true
	}
}

func (c *rightsCopy) rules() rights.Rules {
	if t := c.table.Load(); t != nil {
		return t.Rules
	}
	return nil
}

func (c *rightsCopy) save() {
	text, _ := c.rules().MarshalJSON() // they are texts
	err := os.MkdirAll(filepath.Dir(c.file), 0o700)
	if err == nil {
		err = disk.Replace(disk.Private(), c.file, text)
	}
	c.unsaved = err != nil
	if err != nil {
		c.log.Warn("cannot save the rights of titles, so after a restart the edge needs an origin for them", "file", c.file, "error", err)
	}
}

// statedRights returns what the origins that respond say of rights. Other servers and earlier releases are silent on them.
func (d *directories) statedRights() (all []rights.Rules, sure bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	asked, silent := 0, 0
	for _, r := range d.reports {
		if r.asked {
			asked++
		}
		if r.current() && r.Rights != nil {
			all = append(all, *r.Rights)
		} else if r.none || r.current() && !r.Unsure {
			silent++
		}
	}
	return all, len(all) > 0 || silent > 0 && asked == len(d.reports)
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
