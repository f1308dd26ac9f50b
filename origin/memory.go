package origin

import (
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/transport/web"
	"weir/origin/internal/channel/admission"
	"weir/origin/internal/channel/packager"
	"weir/origin/internal/input/ingest"
	"weir/origin/internal/response"
	"weir/origin/internal/storage/recording"
)

// When memory runs out, the origin first frees what the disk has and what is kept only for the retention. If that is
// not enough, it refuses whole channels as package admission decides, and frees their windows. A window moves only when
// segments arrive, so refusing uploads alone would never free anything.

// sharedMemory is what all channels know of the origin's memory.
type sharedMemory struct {
	*admission.Control
	limit     int64
	diskLags  atomic.Bool // the disk is slow, full or failing; up to date while channels are refused
	diskSeen  time.Time   // when that was set; only tick uses it
	reclaims  sync.Mutex  // is held during a reclaim, so that other uploads wait for its result
	reclaimed time.Time   // when one last left memory short; guarded by reclaims
}

// A memoryShare is a channel's part of the memory. Its hidden channels have the same one. The channel's lock guards
// the fields from need on.
type memoryShare struct {
	admission.Ticket
	of        *sharedMemory
	offAir    atomic.Bool   // it is refused, or has published nothing since
	need      packager.Need // as it was when the channel last had a window
	refusedAt time.Time     // when it was last seen to be refused
	evictedAt time.Time     // when it last lost a window
	logged    bool          // the log says that it is refused
}

// memoryShort reports whether channels should free all that they can.
func (reg *registry) memoryShort() bool { return reg.inUse() > reg.opts.Memory/10*9 }

// memoryFull reports whether even the channels on air get no more memory. They may overdraw it by a quarter, since slow
// viewers and a slow disk can still hold segments that the origin has given up.
func (reg *registry) memoryFull() bool { return reg.inUse() > reg.opts.Memory+reg.opts.Memory/4 }

// reviewMemory refuses the new channels that will not fit.
func (reg *registry) reviewMemory(now time.Time) {
	m := &reg.memory
	if m.Review(now, false) {
		reg.freeMemory(now, false)
	}
	if m.Refused() > 0 && now.Sub(m.diskSeen) >= time.Second {
		m.diskSeen = now
		m.diskLags.Store(reg.storeStatus().State != recording.StateOK)
	}
}

// makeRoom reports whether n more bytes fit, after it has reclaimed memory if they did not.
func (reg *registry) makeRoom(n int64) bool {
	fits := func() bool { return reg.inUse()+n <= reg.opts.Memory }
	if fits() {
		return true
	}
	m := &reg.memory
	m.reclaims.Lock()
	defer m.reclaims.Unlock()
	now := time.Now()
	if fits() || now.Sub(m.reclaimed) < ingest.TickEvery {
		return fits()
	}
	reg.reader.Trim(now, true)
	reg.freeMemory(now, true)
	if !fits() && m.Review(now, true) {
		reg.freeMemory(now, true)
	}
	if !fits() && m.Refused() > 0 {
		reg.dropQueuedOfRefused()
	}
	if reg.memoryShort() {
		m.reclaimed = now
	}
	return fits()
}

// freeMemory has all channels free what they can, without waiting for their ticks.
func (reg *registry) freeMemory(now time.Time, short bool) {
	for _, c := range *reg.channels.Load() {
		c.mu.Lock()
		for _, in := range c.ingests() {
			in.Expire(now, short)
		}
		c.accountMemory(now)
		c.mu.Unlock()
	}
}

// dropQueuedOfRefused frees what refused channels have not written yet, at the cost of their DVR. Their windows are
// gone, so nothing else holds those segments.
func (reg *registry) dropQueuedOfRefused() {
	for _, c := range *reg.channels.Load() {
		if c.recorder != nil && c.memory.Refused() && c.pub.View.Withdrawn() {
			c.recorder.DropQueued()
		}
	}
}

// Admit implements [ingest.Memory].
func (d ingested) Admit(name string) error {
	c := d.o.channel(name)
	if c == nil {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.pub.Status().Closed || d.o.memory.Admit(&c.memory.Ticket, time.Now()) {
		return nil
	}
	return c.errRefused()
}

// Grow implements [ingest.Memory].
func (d ingested) Grow(name string) error {
	fits := d.o.makeRoom(0)
	c := d.o.channel(name)
	switch {
	case c != nil && c.memory.Refused():
		return c.errRefused()
	case fits:
		return nil
	case c == nil:
		return ingest.ErrMemory
	case c.memory.Need() == 0:
		d.o.memory.Refuse(&c.memory.Ticket, time.Now())
		return c.errRefused()
	case d.o.memoryFull(), c.pub.Store.Held() > 2*c.memory.Uses(): // such as files that no playlist lists
		return ingest.ErrMemory
	}
	return nil
}

// ingests returns the ingest of the channel, and then those of its hidden channels.
func (c *channel) ingests() []*ingest.Channel {
	hidden, _ := c.switcher.Hidden()
	return append([]*ingest.Channel{c.in}, hidden...)
}

// accountMemory reports the channel's use of memory, and takes the channel off the air if it has no room. The caller
// holds the lock.
func (c *channel) accountMemory(now time.Time) {
	if c.hidden || c.pub.Status().Closed || c.pub.Status().Sealed {
		return
	}
	m := c.memory
	if m.Refused() {
		m.refusedAt = now
		m.offAir.Store(true)
		c.evict(now)
	}
	use := c.memoryUse(now)
	m.of.Report(&m.Ticket, use, now)
	if m.Need() == 0 {
		m.need = packager.Need{}
	}
	inTheWay := m.Idle() && use.Held > 0 && (m.of.Refused() > 0 || m.of.Load() > 1)
	c.role().ReportInTheWay(inTheWay)
	if inTheWay || m.Idle() && c.role().InTheWayAtPeer() {
		c.evict(now)
	}
	m.offAir.Store(m.Refused() || m.offAir.Load() && !m.Idle() && c.pub.View.Multivariant() == nil)
	c.logAdmission()
}

// acquireMemory reports whether an ingest of the channel may publish a segment. Until the channel is on air, it acquires
// the room that its segments so far call for, so that no viewer starts on a channel that is then refused. The caller
// holds the lock.
func (c *channel) acquireMemory(in *ingest.Channel, now time.Time) bool {
	m := c.memory
	if m.Refused() || c.onAir(now) {
		return !m.Refused()
	}
	m.need = c.withStandby(in.Need(), in, now)
	return m.of.Acquire(&m.Ticket, c.memoryNeed(), now)
}

// onAir reports whether viewers can start to watch the channel.
func (c *channel) onAir(now time.Time) bool {
	return c.pub.View.Multivariant() != nil && publishes(c.pub, now)
}

// publishes reports whether pub has published lately.
func publishes(pub *packager.Publication, now time.Time) bool {
	all := pub.Renditions()
	return all.Alive() > 0 && now.Sub(all.Latest()) < max(admission.IdleAfter, 3*pub.TargetDuration())
}

// withStandby adds to the need of an ingest that of the other encoders on standby, whose windows are not recorded.
func (c *channel) withStandby(need packager.Need, of *ingest.Channel, now time.Time) packager.Need {
	_, standby := c.switcher.Hidden()
	for _, in := range standby {
		if in != of && publishes(in.Pub, now) {
			n := in.Pub.Renditions().Need().WithoutDisk
			need.WithDisk += n
			need.WithoutDisk += n
		}
	}
	return need
}

// memoryUse returns what the channel and its hidden channels hold, and will need.
func (c *channel) memoryUse(now time.Time) (use admission.Use) {
	m := c.memory
	use.OnAir = publishes(c.pub, now)
	if use.OnAir && !m.Refused() {
		m.need = c.withStandby(c.in.Need(), c.in, now)
	}
	use.Need = c.memoryNeed()
	for _, in := range c.ingests() {
		use.Held += in.Pub.Renditions().Pinned(now)
	}
	return use
}

// memoryNeed returns the channel's last forecast for the disk as that is now.
func (c *channel) memoryNeed() int64 {
	m := c.memory
	need := m.need.WithDisk
	// A refused channel writes nothing, so it goes by how the disk does for the others.
	if !c.recorder.KeepsUp() || m.Refused() && m.of.diskLags.Load() {
		need = m.need.WithoutDisk
	}
	if own := c.pub.Config.Memory; own > 0 {
		return min(need, own)
	}
	return need
}

// evict withdraws the playlists of the channel and of its hidden channels, and frees their windows.
func (c *channel) evict(now time.Time) {
	for _, in := range c.ingests() {
		all := in.Pub.Renditions()
		switch {
		case all.Alive() == 0 && all.Pinned(now) == 0:
			in.Interrupt()
			continue
		case in != c.in || all.Alive() == 0:
		case c.role().Publishes() && c.memory.Idle():
			c.pub.Log.Info("channel is withdrawn: its encoder has stopped, and others need its memory (store.memory)")
		case c.role().Publishes():
		case c.memory.Refused() && !c.role().Leading && !c.recorder.KeepsUp():
			c.role().FallBehind()
		default: // the disk takes the follower's window, or the leader withdraws it
			continue
		}
		c.memory.evictedAt = now
		c.role().KeepPosition()
		in.Evict(now)
		in.Settle(now)
	}
}

// logAdmission logs that the channel is refused, or admitted again.
func (c *channel) logAdmission() {
	m := c.memory
	refused := m.Refused()
	switch {
	case refused == m.logged:
	case refused:
		c.pub.Log.Warn("channel is refused until there is room: "+c.whyRefused(), "reason", ingest.ReasonRefused)
	case !m.Idle():
		c.pub.Log.Info("channel is admitted: memory has room for it again")
	}
	m.logged = refused
}

// whyRefused tells the operator why the channel is refused, and what to do. It needs no lock.
func (c *channel) whyRefused() string {
	what, remedy := "this channel", "or run fewer channels"
	if need := c.memory.Need(); need > 0 {
		what = fmt.Sprintf("the %d MiB that this channel needs", (need+1<<20-1)>>20)
	}
	switch {
	case c.recorder == nil:
		remedy = "shorten window, or set store.dir"
	case c.memory.of.diskLags.Load():
		remedy = "or fix the disk, which is slow, full or failing (store.dir)"
	}
	return fmt.Sprintf("store.memory (%d MiB) has no room for %s: raise it, %s", c.memory.of.limit>>20, what, remedy)
}

// errRefused is the response to the media of a refused channel.
func (c *channel) errRefused() error {
	e := response.Errorf(http.StatusServiceUnavailable, ingest.ReasonRefused,
		"channel %s is refused: %s", c.name, c.whyRefused())
	e.RetryAfter = admission.RetryAfter
	return e
}

// errOffAir is the response to the viewers of a refused channel, and nil for any other. It needs no lock.
func (c *channel) errOffAir() error {
	if !c.memory.offAir.Load() && !c.memory.Refused() || c.in.State() != StateLive {
		return nil
	}
	e := response.Errorf(http.StatusServiceUnavailable, ingest.ReasonRefused,
		"channel %s is off the air until the server has memory for it (store.memory)", c.name)
	e.RetryAfter = time.Second
	e.Header = web.NewHeader(web.OffAirField, "?1")
	return e
}

// Refuses reports whether a channel is off the air because memory has no room for it.
func (o *Origin) Refuses(name string) bool {
	c := o.channel(name)
	return c != nil && c.errOffAir() != nil
}
