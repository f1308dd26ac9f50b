package subscribers

import (
	"context"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"weir/edge/internal/request"
	"weir/internal/protocol/subscriber"
	"weir/internal/transport/upstream"
)

const (
	// maxRemovals is how many removals the copy remembers. When it is reached, the older half goes.
	maxRemovals = 50_000
	// Beyond manyOffers, the copy offers only what the origin probably lacks.
	manyOffers   = 100_000
	offerTimeout = 10 * time.Second
	// After offerTurn the copy follows the feed again, and offers the rest after the next batch.
	offerTurn = 250 * time.Millisecond
)

// A history is what the copy needs beside its records to notice that an origin lacks changes. Copy.mu guards it.
type history struct {
	packages map[string]subscriber.Stamp
	removals map[string]subscriber.Stamp // of subscribers, by [Copy.removalKey]
	offers   map[offerKey][]byte         // the frames that no origin has taken yet
}

type offerKey struct {
	isPackage bool
	name      string
}

func newHistory() history {
	return history{map[string]subscriber.Stamp{}, map[string]subscriber.Stamp{}, map[offerKey][]byte{}}
}

// hashedPrefix begins a key of a removal. No subscriber has a slash in their name.
const hashedPrefix = "/"

// removalKey returns what stands for a removed subscriber's name, in memory and in the file. A key stays as it is.
func (c *Copy) removalKey(name string) string {
	if strings.HasPrefix(name, hashedPrefix) {
		return name
	}
	hash := c.keys.Hash(name, "\x00removed") // no password has that control character
	return hashedPrefix + hex.EncodeToString(hash.PasswordPart())
}

// IsRemoved reports whether the copy remembers the removal of a name, and nobody has that name now.
func (c *Copy) IsRemoved(name string) bool {
	key := c.removalKey(name)
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.history.removals[key].Version != 0 && c.table.named(name) == nil
}

func (h *history) noteRemoval(key string, stamp subscriber.Stamp) {
	if stamp.Version == 0 {
		return
	}
	h.removals[key] = stamp
	if len(h.removals) <= maxRemovals {
		return
	}
	byAge := func(a, b string) int { return int(h.removals[a].Version - h.removals[b].Version) }
	for _, key := range slices.SortedFunc(maps.Keys(h.removals), byAge)[:maxRemovals/2] {
		delete(h.removals, key)
	}
}

func (h *history) add(own *subscriber.Change) {
	key := offerKey{own.Op == subscriber.SetPackage, subscriber.Fold(own.Subscriber.Name + own.Package.Name + own.Name)}
	if h.offers[key] == nil { // a batch can change one subscriber twice, and only what was there before is the edge's own
		h.offers[key] = own.Append(nil)
	}
}

// keepsOmitted reports whether something stays that a reset has left out. It then stays until the origin has answered its
// offer. The caller holds c.mu.
func (c *Copy) keepsOmitted(own subscriber.Stamp, change func() *subscriber.Change) bool {
	if c.batch.horizon == nil || len(c.history.offers) >= manyOffers && c.batch.horizon.Covers(own) {
		return false
	}
	c.history.add(change())
	return true
}

// keepsOwn is keepsOmitted for something of which an origin has sent another value. One that is later may still have been
// made without knowing the edge's, so that is offered too.
func (c *Copy) keepsOwn(own, sent subscriber.Stamp, change func() *subscriber.Change) bool {
	switch {
	case c.batch.horizon == nil || own.Version == 0:
		return false
	case own.Version > sent.Version:
		c.history.add(change())
		return true
	case own.Writer != sent.Writer && !c.batch.horizon.Covers(own) && len(c.history.offers) < manyOffers:
		c.history.add(change())
	}
	return false
}

// keepsRemoval is keepsOwn for a subscriber whom the copy lacks.
func (c *Copy) keepsRemoval(name string, sent subscriber.Stamp) bool {
	if len(c.history.removals) == 0 {
		return false
	}
	key := c.removalKey(name)
	own := c.history.removals[key]
	if c.keepsOwn(own, sent, func() *subscriber.Change {
		return &subscriber.Change{Op: subscriber.RemoveSubscriber, Name: subscriber.Fold(name), Stamp: own}
	}) {
		return true
	}
	delete(c.history.removals, key)
	return false
}

func (c *Copy) hasOffers() bool {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return len(c.history.offers) > 0
}

// offer passes what only this edge may have to the first of the origins that takes it, for one turn.
func (c *Copy) offer(ctx context.Context, origins []request.Origin) {
	if !c.hasOffers() {
		return
	}
	var failure error
	for _, origin := range origins {
		failure = nil
		began := time.Now()
		for failure == nil && c.hasOffers() && time.Since(began) < offerTurn {
			failure = c.offerSome(ctx, origin)
		}
		if failure == nil || ctx.Err() != nil {
			c.unoffered.Store(nil)
			return
		}
	}
	before := c.unoffered.Swap(new("this edge keeps subscribers that its origins may lack, and none takes them: " + failure.Error()))
	if before == nil {
		c.o.Log.Warn("this edge keeps subscribers that its origins may lack, and none takes them, retrying", "error", failure)
	}
}

// offerSome makes one request, and puts the response in force.
func (c *Copy) offerSome(ctx context.Context, origin request.Origin) error {
	ctx, cancel := context.WithTimeout(upstream.Polling(ctx), offerTimeout)
	defer cancel()
	keys, offered := c.nextOffer()
	var answers []*subscriber.Change
	err := subscriber.Offer(ctx, origin.Handler, c.secretInUse(), offered, func(change *subscriber.Change) error {
		if len(answers) > len(keys) || change.Op == subscriber.Reset {
			return subscriber.ErrUnreadable
		}
		answer := *change
		answer.Subscriber.Packages = slices.Clone(answer.Subscriber.Packages)
		answers = append(answers, &answer)
		return nil
	})
	if err != nil {
		return fmt.Errorf("%s: %w", origin.Name, err)
	}
	return c.takeAnswers(keys, answers[:len(answers)-1])
}

// nextOffer returns as many offers as fit into a request.
func (c *Copy) nextOffer() (keys []offerKey, frames []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for key, own := range c.history.offers {
		if len(own) > subscriber.MaxOffer { // only a package can be
			c.o.Log.Warn("a package that the origins may lack is too large to send them, and only this edge keeps it: set it again", "record", "package "+key.name)
			delete(c.history.offers, key)
			continue
		}
		if len(frames)+len(own) > subscriber.MaxOffer {
			break
		}
		keys, frames = append(keys, key), append(frames, own...)
	}
	return keys, frames
}

// takeAnswers applies what an origin has answered to some offers. The cursor stays: the answers are the origin's content
// at that cursor or later, and the changes that follow it bring the rest.
func (c *Copy) takeAnswers(keys []offerKey, answers []*subscriber.Change) error {
	c.mu.Lock()
	commit := subscriber.Change{Op: subscriber.Commit, Cursor: c.cursor}
	c.mu.Unlock()
	var frames []byte
	for _, answer := range append(answers, &commit) {
		if err := c.apply(answer); err != nil {
			return err
		}
	}
	c.mu.Lock()
	for _, key := range keys {
		delete(c.history.offers, key)
	}
	if len(c.history.offers) > 0 { // as in writeWhole
		commit.Cursor = ""
	}
	c.mu.Unlock()
	for _, answer := range append(answers, &commit) {
		frames = answer.Append(frames)
	}
	c.file.add(frames, false)
	if c.o.Changed != nil {
		c.o.Changed()
	}
	return nil
}
