package origin

import (
	"context"
	"errors"
	"sync"
	"time"

	"weir/internal/base/loop"
	"weir/internal/base/problem"
	"weir/origin/internal/channel/live"
	"weir/origin/internal/input/sequence"
	"weir/origin/internal/storage/assets"
	"weir/origin/internal/storage/recording"
)

// openStore opens the store, and restores the channels and assets that it has.
func (o *Origin) openStore() (err error) {
	o.store, err = recording.Open(recording.Options{Config: *o.opts.Store, Pending: o.opts.Memory / 4, Turns: &o.turns, Clock: o.env.Clock,
		Pins: o.opts.Pins, Metrics: o.recorded, Log: o.opts.Log})
	if err != nil {
		return err
	}
	if o.owners, err = o.store.Owners(); err != nil {
		o.opts.Log.Warn("cannot keep the ID of the store on disk (store.dir): after a restart its archives count as another origin's", "error", err)
	}
	err = o.restoreAll()
	if err == nil {
		o.assets, err = assets.Open(assets.Options{Store: o.store, Reader: o.reader, Playlists: o.pasts, Log: o.opts.Log,
			Paired: o.opts.Peer != nil, Fleet: o.opts.Fleet, Others: o.opts.Others, Records: o.opts.Records})
	}
	if err != nil {
		return errors.Join(err, o.Close())
	}
	return nil
}

// restoreAll restores the channels that have a log on disk. A log that cannot be read is reported and left
// where it is; the other channels are restored all the same.
func (reg *registry) restoreAll() error {
	names, err := reg.store.Channels()
	if err != nil {
		return err
	}
	start := time.Now()
	found := make([]*channel, len(names))
	var wg sync.WaitGroup
	next := make(chan int)
	for range min(4, len(names)) {
		wg.Go(func() {
			for i := range next {
				found[i] = reg.restore(names[i])
			}
		})
	}
	for i := range names {
		next <- i
	}
	close(next)
	wg.Wait()
	n := 0
	for _, c := range found {
		if c != nil {
			reg.replaceChannels(func(m map[string]*channel) { m[c.name] = c })
			n++
		}
	}
	if len(names) > 0 {
		reg.opts.Log.Info("channels restored from disk", "channels", n, "took", time.Since(start).Round(time.Millisecond))
	}
	return nil
}

// restore restores one channel; nil: there is nothing to restore, or it cannot be read, which is logged.
func (reg *registry) restore(name string) *channel {
	from, err := reg.store.Restore(reg.recording(name, ""))
	if err != nil {
		reg.noteLost(name, err)
		return nil
	}
	if from.Channel.Target > sequence.MaxRaised {
		_ = from.Close() // no origin writes such a target duration
		return nil
	}
	c := reg.restoreFrom(name, from, time.Now())
	c.pub.Log.Info("channel restored from disk", "epoch", from.Channel.Epoch, "segments", from.Entries(), "renditions", len(c.pub.Renditions()))
	return c
}

// noteLost keeps a channel from being recorded if err says that its log cannot be opened.
func (reg *registry) noteLost(name string, err error) {
	if _, ok := errors.AsType[recording.Unreadable](err); ok {
		reg.mu.Lock()
		defer reg.mu.Unlock()
		reg.lost[name] = true
	}
}

// recording says how the channel of that name is recorded.
func (reg *registry) recording(name, epoch string) recording.Channel {
	c := reg.channelConfig(name)
	return recording.Channel{Name: name, Epoch: epoch, MaxBytes: c.DVRMax, Kept: max(c.DVR, c.Retention)}
}

// restoreFrom creates a channel from its log on disk.
func (reg *registry) restoreFrom(name string, from *recording.Restored, now time.Time) *channel {
	c := reg.newChannel(name, "", now, true)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.recorder = reg.store.RecordLive(reg.recording(name, from.Channel.Epoch), recorded{c}, from)
	c.pub.Restore(from, c.recorder, reg.opts.Peer == nil && reg.link.Load() == nil, now)
	c.in.Restore(from, now)
	c.setDepth(from.Depth, reg.opts.Grace, now)
	if air := from.Channel.Air; air != nil {
		c.in.Stop() // its own uploads are no encoder's preamble
		c.beginSwitching(*air, false, now)
		if at := from.Channel.HoleAt; !at.IsZero() {
			c.switcher.HoleAt.Store(&at)
		}
	}
	c.settle(now)
	c.accountMemory(now) // before a channel that was refused can take its room
	return c
}

// StoreStatus returns the state of the disk that channels are recorded to.
func (o *Origin) StoreStatus() recording.Status { return o.storeStatus() }

func (reg *registry) storeStatus() recording.Status {
	if reg.store == nil {
		return recording.Status{State: recording.StateOff, Free: -1}
	}
	return reg.store.Status()
}

// RoomWarnings tells operators that the DVR is cut short for want of room on disk, and which share assets have in that.
func (o *Origin) RoomWarnings() problem.List {
	if o.store == nil {
		return nil
	}
	return o.store.Warnings()
}

// ClockWarnings tells operators that the machine's clock has jumped lately.
func (o *Origin) ClockWarnings() problem.List { return o.env.Clock.Warnings() }

// ClockJumped returns how far the machine's clock has jumped, in sum, during the last d that origins have run on the
// Store. A downtime of more than five minutes counts as a jump ahead. What is erased at an age of d has to be older by that much.
func (o *Origin) ClockJumped(d time.Duration) time.Duration { return o.env.Clock.Jumped(d) }

// record writes all channels to disk until stop is called. stop ends publishing, and waits for the disk for
// [recording.CloseTimeout] at most.
func (o *Origin) record(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	recorded, retained := make(chan struct{}), make(chan struct{})
	go func() { defer close(recorded); o.store.Run(ctx) }()
	go func() { defer close(retained); o.retain(ctx) }()
	return func() {
		now := time.Now()
		for _, c := range *o.channels.Load() {
			c.seal(now)
		}
		cancel()
		timeout := time.After(recording.CloseTimeout)
		<-recorded // Run returns within CloseTimeout
		wait(retained, timeout)
	}
}

// wait waits until a goroutine ends that uses the disk, which may hang.
func wait(ended <-chan struct{}, timeout <-chan time.Time) {
	select {
	case <-ended:
	case <-timeout:
	}
}

// retainEvery is how often expired files are removed from disk.
const retainEvery = 2 * time.Second

// retain removes expired files until ctx is done. It has a goroutine of its own because the disk may hang:
// publishing does not wait for it.
func (o *Origin) retain(ctx context.Context) {
	for now := range loop.Every(ctx, retainEvery) {
		files := o.store.Expire(now)
		o.assets.Expire(now, &files)
		o.store.MakeRoom(files)
		o.env.Clock.Save(false)
	}
	o.env.Clock.Save(true)
}

// recorded is a channel as its recorder sees it. It implements [recording.Live].
type recorded struct{ *channel }

func (c recorded) Lock() { c.mu.Lock() }

func (c recorded) Unlock() { c.mu.Unlock() }

func (c recorded) Renditions() []recording.Rendition { return c.pub.Renditions().Stored() }

func (c recorded) Depth() (dvr time.Duration, removed bool) {
	if c.in.State() == StateRemoved {
		return 0, true
	}
	return max(c.pub.Config.DVR, c.depth.At(time.Now())), false
}

func (c recorded) Reserved(now time.Time) {
	if !c.pub.Status().Closed {
		c.in.Retry(now)
		c.settle(now)
	}
}

// seal publishes what is left, and ends publishing.
func (c *channel) seal(now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.recorder != nil && !c.pub.Status().Sealed {
		c.in.Flush(now)
		c.pub.Seal(now)
	}
}

// verify checks all media that were on disk when the origin started, one channel after another.
func (o *Origin) verify(ctx context.Context) {
	begun, sum := time.Now(), recording.Verified{}
	for _, c := range *o.channels.Load() {
		if c.recorder != nil && c.recorder.Durable() && ctx.Err() == nil {
			c.recorder.Verify(ctx, c.pub.View, c.renditionList(), &sum)
		}
	}
	if sum.Segments > 0 && ctx.Err() == nil {
		o.opts.Log.Info("media on disk verified", "segments", sum.Segments, "bytes", sum.Bytes, "gaps", sum.Damaged, "took", time.Since(begun).Round(time.Second))
	}
}

// renditionList returns the renditions in their order, as far as they can be read without the lock.
func (c *channel) renditionList() (list []*live.Rendition) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, r := range c.pub.Renditions() {
		list = append(list, r.View)
	}
	return list
}
