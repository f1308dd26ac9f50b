package cache

import "time"

// DropIdleLive removes the live objects of the young tier that no request has used for so long, to the second.
// It is for a cache whose misses cost little, and whose memory would otherwise fill with media that all viewers have
// passed. It looks at each live object, so call it often enough that they stay few.
func (c *Cache) DropIdleLive(idle time.Duration) {
	for _, k := range c.tiers.idleLive(time.Now().Add(-idle)) {
		c.discard(k)
	}
}

// idleLive returns the young live objects that were last used before a time, and have no reader.
func (t *tiers) idleLive(before time.Time) (idle []*kept) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for k := t.young[live].tail; k != nil; k = k.newer {
		if k.lastUsed().Before(before) && k.stored.body.idle() {
			idle = append(idle, k)
		}
	}
	return idle
}
