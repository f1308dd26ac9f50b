package playout

import (
	"context"
	"errors"
	"path"
	"slices"
	"time"
)

// settleFor is how long after its start an origin knows all channels, also those in the config files of its fleet.
const settleFor = time.Minute

// A succession is stored beside a journal. It tells a new channel in a config file from the one that had its name,
// since a file does not say when a channel was made.
type succession struct {
	Removed bool      `json:"removed,omitempty"` // no channel has the name
	Made    time.Time `json:"made,omitzero"`     // when another schedule took it
}

func successionKey(channel string) string { return journalDir + channel + "/succession.json" }

// made returns when the channel took its name, or zero if that is not known.
func (c *channel) made() time.Time {
	if made := c.config.Load().Made; !made.IsZero() {
		return made
	}
	return *c.remade.Load()
}

// noteRemoved marks the journals below a prefix whose channels are gone.
func (p *Playout) noteRemoved(ctx context.Context, prefix string) {
	if p.opts.Journal == nil {
		return
	}
	var failed error
	for file, err := range p.opts.Journal.List(ctx, prefix, "") {
		if name := path.Base(path.Dir(file.Key)); err == nil && path.Base(file.Key) == journalFile && !p.Has(name) {
			var s succession
			_, unread := getJSON(ctx, p.opts.Journal, successionKey(name), &s)
			s.Removed = true
			err = errors.Join(unread, putJSON(ctx, p.opts.Journal, successionKey(name), s))
		}
		failed = errors.Join(failed, err)
	}
	if failed != nil && ctx.Err() == nil {
		p.opts.Log.Error("a later scheduled channel may get the catch-up of a removed one (store.dir)", "error", failed)
	}
}

// succeed finds out whether the channel is another than that of its journal. One that is put back as it was is not.
func (c *planner) succeed(ctx context.Context, former *history) error {
	var s succession
	if _, err := getJSON(ctx, c.opts.Journal, successionKey(c.name), &s); err != nil {
		return err
	}
	if s.Removed && former != nil && !former.airsOnly(c.config.Load().Schedule) {
		s.Made = time.Now().UTC()
	}
	c.remade.Store(new(s.Made))
	if !s.Removed {
		return nil
	}
	s.Removed = false
	return putJSON(ctx, c.opts.Journal, successionKey(c.name), s)
}

// airsOnly reports whether the newest plan has some of these entries, and no others.
func (h *history) airsOnly(entries []Entry) bool {
	p := h.newestEdition().plan
	return p != nil && !slices.ContainsFunc(p.Entries, func(e Entry) bool { return !slices.Contains(entries, e) })
}
