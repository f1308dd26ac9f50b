package catalog

import (
	"cmp"
	"context"
	"maps"
	"time"
)

// recordedSlack is by how much the start of a recording moves on before the lineup says so. On a full disk it moves all
// the time, and each change makes all edges fetch the lineup.
const recordedSlack = 15 * time.Minute

// recordedSince says where recordings begin. It never changes.
type recordedSince struct {
	byChannel  map[string]int64 // in Unix seconds, of those that are shorter than their channel's catch-up
	lostEvents map[string]bool  // the channels whose recordings no longer have the beginning of their event
}

func (r *recordedSince) all() map[string]int64 {
	if r == nil {
		return nil
	}
	return r.byChannel
}

// hasLost reports whether a channel's recording lacks the beginning of its event. r may be nil.
func (r *recordedSince) hasLost(channel string) bool { return r != nil && r.lostEvents[channel] }

// recordedSince returns when a channel's recording began at the last look, which is zero if there was none. It reports
// whether all origins have told theirs.
func (c *Catalog) recordedSince(channel string) (_ time.Time, known bool) {
	starts := *cmp.Or(c.starts.Load(), new(map[string]time.Time))
	return starts[channel], starts != nil
}

// followRecorded keeps apps from offering the programmes that were on before a recording began.
func (c *Catalog) followRecorded(ctx context.Context) {
	was, is := c.recorded.Load().all(), map[string]int64{}
	table, starts := c.view().table, c.opts.RecordedSince(ctx)
	c.starts.Store(&starts)
	for name, since := range starts {
		channel := table.get(name)
		if channel == nil || time.Since(since) >= channel.Keeps-recordedSlack {
			continue
		}
		is[name] = since.Unix()
		if moved := since.Sub(time.Unix(was[name], 0)); moved >= 0 && moved < recordedSlack {
			is[name] = was[name]
		}
	}
	lostBefore, lost := cmp.Or(c.recorded.Load(), &recordedSince{}).lostEvents, map[string]bool{}
	for _, channel := range table.withEvents() {
		if starts != nil && channel.airing.isLost(starts[channel.Name]) {
			lost[channel.Name] = true
		}
	}
	if !maps.Equal(was, is) || !maps.Equal(lostBefore, lost) {
		c.recorded.Store(&recordedSince{is, lost})
	}
	c.lost.Store(new(c.view().lostReplays(time.Now())))
}
