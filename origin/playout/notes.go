package playout

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"weir/internal/web"
)

const (
	notesEvery = 20 * time.Second // a channel compares its note with the bucket's
	// maxSteps bounds the discontinuities that a channel adds to reach the numbers of another origin.
	maxSteps = 100
)

// A note says how an origin numbers the discontinuities of a channel. Origins that change to one plan at different
// times agree in all but that. Edges make up for it; those that share a bucket or are a pair also settle it.
type note struct {
	Plan   string `json:"plan"`
	From   int64  `json:"from"` // the segment since which it is in force
	Offset int64  `json:"offset"`
}

// note returns the channel's own. One that has never listed a segment has none, and takes the numbers of others.
func (c *channel) note() (note, bool) {
	h := c.history.Load()
	if h == nil || !c.listed.Load() {
		return note{}, false
	}
	e := h.newest()
	return note{e.Plan, e.From, e.Offset}, e.plan != nil
}

// exchange reads the bucket's note, and replaces it if the channel's own is of a later plan or has higher numbers.
func (c *channel) exchange(ctx context.Context) error {
	if c.opts.Bucket == nil || time.Since(c.exchanged) < notesEvery {
		return nil
	}
	c.exchanged = time.Now()
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	key := "playout/" + c.name + "/note.json"
	var theirs note
	if _, err := getJSON(ctx, c.opts.Bucket, key, &theirs); err != nil && !errors.Is(err, errDamaged) {
		return err
	}
	c.bucketNote = theirs
	if ours, ok := c.note(); ok && (ours.Plan != theirs.Plan && ours.From >= theirs.From || ours.Plan == theirs.Plan && ours.Offset > theirs.Offset) {
		return putJSON(ctx, c.opts.Bucket, key, ours)
	}
	return nil
}

// others returns the note with the highest numbers that other origins have for a plan.
func (c *channel) others(plan string) (n note, ok bool) {
	for _, theirs := range []note{c.bucketNote, (*c.peerNotes.Load())[c.name]} {
		if plan != "" && theirs.Plan == plan && (!ok || theirs.Offset > n.Offset) {
			n, ok = theirs, true
		}
	}
	return n, ok
}

// inStep returns editions that come closer to the numbers of other origins. Numbers cannot fall, so the origin with the
// lower ones adds discontinuities, one to a segment.
func (c *channel) inStep(list []edition, last int64) []edition {
	e := list[len(list)-1]
	theirs, ok := c.others(e.Plan)
	switch n := last + 2; {
	case !ok:
	case !c.listed.Load() && len(list) == 1:
		e.Offset = theirs.Offset
		return []edition{e}
	case theirs.Offset <= e.Offset, theirs.Offset > e.Offset+maxSteps, e.From+lead >= n && e.Seam > 0, e.From >= n:
	case e.plan.covers(n) && c.canBreak(e.plan.at(n), n):
		return append(slices.Clip(list), edition{From: n, Plan: e.Plan, Offset: e.Offset + 1, plan: e.plan})
	}
	return list
}

// canBreak reports whether segment n of an airing can get a discontinuity: it has none, and begins at one time in
// picture and sound.
func (c *channel) canBreak(a airing, n int64) bool {
	j := n - c.pace.from(a.start)
	p, err := c.shelf.peek(a.of)
	if err != nil || j == 0 {
		return false
	}
	var begins []millis
	for _, t := range slices.Concat(p.tracks[kindVariant], p.tracks[kindAudio]) {
		starts := t.parts[a.index].starts
		begins = append(begins, starts[a.cuts(c.pace, starts, p.lead().parts[a.index].starts)[j]])
	}
	return slices.Max(begins)-slices.Min(begins) <= second/10
}

// Shared is the notes of all channels, as a collection that the origins of a pair exchange.
type Shared struct{ p *Playout }

// Shared returns what to add to origin.Peer.Shared.
func (p *Playout) Shared() Shared { return Shared{p} }

// Name returns the name of the collection.
func (Shared) Name() string { return "schedules" }

func (s Shared) notes() map[string]note {
	all := map[string]note{}
	for name, c := range *s.p.channels.Load() {
		if n, ok := c.note(); ok {
			all[name] = n
		}
	}
	return all
}

// Digest changes whenever a note does.
func (s Shared) Digest() string { return digest(s.notes()) }

// Serve answers the other origin's Pull.
func (s Shared) Serve(context.Context, *web.Request) (*web.Response, error) {
	text, err := json.Marshal(s.notes())
	if err != nil {
		return nil, err
	}
	return web.NewResponse(http.StatusOK, web.Bytes(text)), nil
}

// Pull reads the notes of the other origin.
func (s Shared) Pull(ctx context.Context, peer web.Handler) error {
	text, err := reader{source: peer}.get(ctx, file{path: "/notes"}, 4<<20)
	if err != nil {
		return err
	}
	var all map[string]note
	if err := json.Unmarshal(text, &all); err != nil {
		return fmt.Errorf("read the other origin's schedules: %w", err)
	}
	s.p.peerNotes.Store(&all)
	for _, c := range *s.p.channels.Load() {
		c.wake()
	}
	return nil
}
