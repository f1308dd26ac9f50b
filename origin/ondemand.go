package origin

import (
	"time"
)

// peerRestsWithin is how long the other origin of a pair may still withdraw a channel that a viewer has opened here. By then
// it has either learned of that viewer and stays open, or has withdrawn its last media, unless it is overloaded.
const peerRestsWithin = 2 * time.Second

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
	if c.pub.Status().Closed || c.pub.Status().Sealed || c.in.State() != StateLive {
		return
	}
	c.onDemand = true
	sw := c.switcher
	if !sw.Rest(encoder, now) {
		return
	}
	if sw.PeerLingers(now) {
		c.peerRestsBy = now.Add(peerRestsWithin)
	}
	if c.role().Publishes() && c.pub.Renditions().Alive() > 0 {
		if sw != nil {
			sw.Remote = nil // the other origin's encoder stops too, and takes over only if the next report still has it
		}
		c.withdraw(now)
		c.settle(now)
	}
	if c.pub.View.Withdrawn() && c.pub.Renditions().Alive() == 0 { // also if it was restored so, or the peer withdrew it
		c.pub.Rest()
	}
	if c.pub.Renditions().Alive() == 0 {
		o.memory.Release(&c.memory.Ticket)
		c.accountMemory(now)
	}
}

// rests reports whether the channel waits for its next viewer, or has gone to another origin. The caller holds the lock.
func (c *channel) rests() bool {
	return c.yielded() || c.onDemand && c.in.State() == StateLive && c.pub.View.Withdrawn()
}

// PublishedSince reports whether a channel has a multivariant playlist, and media that were published after t. It reports
// false for two seconds after [Origin.Rest] has found the other origin's encoder still running: the media may be its last,
// which that origin is about to withdraw.
func (o *Origin) PublishedSince(name string, t time.Time) bool {
	c := o.channel(name)
	if c == nil || c.pub.View.Multivariant() == nil {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.pub.Renditions().Latest().After(t) && !time.Now().Before(c.peerRestsBy)
}
