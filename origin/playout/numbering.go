package playout

import (
	"context"
	"errors"
	"slices"
	"time"
)

const (
	exchangeEvery = 20 * time.Second // a channel compares its numbering with the bucket's
	// maxSteps bounds the discontinuities that a channel adds to reach the numbers of another origin.
	maxSteps = 100
)

// A numbering says how an origin numbers the discontinuities of a channel. Origins that change to one plan at different
// times agree in all but that. Edges make up for it; those that share a bucket or are a pair also settle it.
type numbering struct {
	Plan   string `json:"plan"`
	From   int64  `json:"from"` // the segment since which it is in force
	Offset int64  `json:"offset"`
}

// numbering returns the channel's own. One that has never listed a segment has none, and takes the numbers of others.
func (c *planner) numbering() (numbering, bool) {
	h := c.history.Load()
	if h == nil || !c.listed.Load() {
		return numbering{}, false
	}
	return h.numbering(), h.newestEdition().plan != nil
}

func (h *history) numbering() numbering {
	e := h.newestEdition()
	return numbering{e.Plan, e.From, e.Offset}
}

// exchange reads the bucket's numbering, and replaces it if the channel's own is of a later plan or has higher numbers.
func (c *planner) exchange(ctx context.Context) error {
	if c.opts.Bucket == nil || time.Since(c.exchanged) < exchangeEvery {
		return nil
	}
	c.exchanged = time.Now()
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	key := "playout/" + c.name + "/note.json"
	var theirs numbering
	if _, err := getJSON(ctx, c.opts.Bucket, key, &theirs); err != nil && !errors.Is(err, errDamaged) {
		return err
	}
	c.bucketNumbering = theirs
	if ours, ok := c.numbering(); ok && (ours.Plan != theirs.Plan && ours.From >= theirs.From || ours.Plan == theirs.Plan && ours.Offset > theirs.Offset) {
		return putJSON(ctx, c.opts.Bucket, key, ours)
	}
	return nil
}

// others returns the numbering with the highest numbers that other origins have for a plan.
func (c *planner) others(plan string) (n numbering, ok bool) {
	numberings := []numbering{c.bucketNumbering}
	if a := c.peer.Load().states[c.name]; a.Listed {
		numberings = append(numberings, a.Newest)
	}
	for _, theirs := range numberings {
		if plan != "" && theirs.Plan == plan && (!ok || theirs.Offset > n.Offset) {
			n, ok = theirs, true
		}
	}
	return n, ok
}

// converge returns editions that come closer to the numbers of other origins. Numbers cannot fall, so the origin with the
// lower ones adds discontinuities, one to a segment.
func (c *planner) converge(list []edition, last int64) []edition {
	e := list[len(list)-1]
	theirs, ok := c.others(e.Plan)
	switch n := last + 2; {
	case !ok:
	case !c.listed.Load() && len(list) == 1:
		e.Offset = theirs.Offset
		return []edition{e}
	case theirs.Offset <= e.Offset, theirs.Offset > e.Offset+maxSteps, e.From+changeLead >= n && e.Seam > 0, e.From >= n:
	case e.plan.covers(n) && c.canBreak(e.plan.at(n), n):
		return append(slices.Clip(list), edition{From: n, Plan: e.Plan, Offset: e.Offset + 1, plan: e.plan})
	}
	return list
}

// canBreak reports whether segment n of an airing can get a discontinuity: it has none, and begins at one time in
// video and audio.
func (c *planner) canBreak(a airing, n int64) bool {
	j := n - c.segmentDuration.from(a.start)
	p, err := c.cache.peek(a.of)
	if err != nil || j == 0 {
		return false
	}
	var begins []millis
	for _, t := range slices.Concat(p.tracks[kindVariant], p.tracks[kindAudio]) {
		starts := t.periods[a.index].starts
		begins = append(begins, starts[a.cuts(c.segmentDuration, starts, p.lead().periods[a.index].starts)[j]])
	}
	return slices.Max(begins)-slices.Min(begins) <= second/10
}
