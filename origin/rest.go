package origin

import (
	"time"

	"weir/origin/internal/failover"
)

// Rest withdraws a channel whose encoder has stopped for lack of viewers; encoder is its name, if it has one. The
// playlists are 410 and the media expire, but nothing warns of it. What the encoder pushes next begins a new window, in
// which the numbers continue. Rest does nothing while another encoder is on air, and may be called repeatedly.
func (o *Origin) Rest(name, encoder string) {
	c := o.channel(name)
	if c == nil {
		return
	}
	now := time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.pub.closed || c.pub.sealed || c.pub.State() != StateLive {
		return
	}
	c.onDemand = true
	c.dropSources(func(s *source) bool { return s.name == encoder })
	sw := c.switcher
	if sw != nil && sw.onAir != nil && sw.onAir.from.name != encoder && sw.onAir.from.monitor.Encoder("", now).Health != failover.Stalled {
		return
	}
	if c.role.publishes() && c.pub.renditions.alive() > 0 {
		if sw != nil {
			sw.remote = nil // the other origin's encoder stops too, and must not take over for its last moments
		}
		c.withdraw(now)
		c.settle(now)
	}
	if c.pub.view.Withdrawn() && c.pub.renditions.alive() == 0 { // also if it was restored so, or the peer withdrew it
		c.pub.first, c.pub.silent = time.Time{}, true
		for _, r := range c.pub.renditions {
			r.skipNumbers(r.next + r.skippedNumbers) // the new window needs no gaps for what a restart has lost
		}
	}
}

// rests reports whether the channel waits for its next viewer. The caller holds the lock.
func (c *channel) rests() bool {
	return c.onDemand && c.pub.State() == StateLive && c.pub.view.Withdrawn()
}

// PublishedSince reports whether a channel has a multivariant playlist, and media that were published after t.
func (o *Origin) PublishedSince(name string, t time.Time) bool {
	c := o.channel(name)
	if c == nil || c.pub.view.Multivariant() == nil {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.pub.renditions.latest().After(t)
}

// TargetDuration returns a channel's EXT-X-TARGETDURATION; 0: it has none. It takes no lock.
func (o *Origin) TargetDuration(name string) (target time.Duration) {
	if c := o.channel(name); c != nil {
		for _, r := range c.pub.view.Renditions() {
			target = max(target, r.Live.Latest().TargetDuration())
		}
	}
	return target
}
