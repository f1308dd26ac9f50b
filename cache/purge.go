package cache

import (
	"fmt"
	"time"

	"weir/cache/internal/purge"
	"weir/internal/transport/web"
)

// A Purge names responses that must not be served any more as they are.
type Purge = purge.Purge

// A Scope is the sort of things that a [Purge] reaches.
type Scope = purge.Scope

// The scopes of purges.
const (
	Everything = purge.Everything
	URL        = purge.URL
	Prefix     = purge.Prefix
	Tag        = purge.Tag
)

// Purge makes what p reaches unusable, or stale. When it returns nobody gets it any
// more. With a disk that holds after a restart, too, unless it returns [ErrDisk].
func (c *Cache) Purge(p Purge) error {
	if err := p.Check(); err != nil {
		return err
	}
	rec := c.purges.Add(p, time.Now(), c.oldestEra)
	c.metrics.purge(p)
	if err := c.purgeLog.Write(rec); err != nil {
		return fmt.Errorf("%w: %w", ErrDisk, err)
	}
	return nil
}

// Era returns how many purges there were. A caller that fetches something past the
// cache notes it before the request, for [Cache.Purged].
func (c *Cache) Era() uint64 { return c.purges.Count() }

// Purged reports whether purges have reached what was requested in the given era: so
// that it must not be used any more, or not as if it were fresh.
func (c *Cache) Purged(key string, h *web.Header, era uint64) (gone, stale bool) {
	if era == c.Era() {
		return false, false
	}
	r := c.purges.Reach(key, h.Values)
	forgotten := c.purges.Forgotten(era)
	return r.Hard > era || forgotten, r.Last() > era || forgotten
}

// oldestEra returns the era of the oldest request whose response is kept or still being
// fetched. With a disk that is not known: 0.
func (c *Cache) oldestEra() uint64 {
	if c.shelf != nil {
		return 0
	}
	c.flights.mu.Lock()
	defer c.flights.mu.Unlock()
	oldest := c.purges.Count()
	for f := range c.flights.flights {
		oldest = min(oldest, f.began)
	}
	return c.tiers.oldestEra(oldest)
}
