package origin

import (
	"time"

	"weir/internal/base/problem"
	"weir/internal/transport/web"
	"weir/origin/internal/input/paths"
	"weir/origin/internal/storage/archive"
)

// openArchive gives the origin its archive, if it has a bucket or is in a fleet.
func (reg *registry) openArchive() (err error) {
	m := archive.NewMetrics(reg.opts.Registerer)
	if reg.opts.Bucket == nil && reg.opts.Others == nil {
		return nil
	}
	reg.archive, err = archive.New(archive.Options{
		Bucket: reg.opts.Bucket, MayWrite: reg.opts.MayWrite, Store: reg.store, Clock: reg.env.Clock, Owners: reg.owners, Playlists: reg.pasts,
		Slab: reg.env.Slab, Memory: reg.opts.Memory, Metrics: m, Log: reg.opts.Log,
		Others: reg.opts.Others, Own: web.HandlerFunc(reg.serveDVR), Records: reg.opts.Records,
		Depth: func(name string) time.Duration { return reg.channelConfig(name).Archive },
		Channels: func() (list []archive.Channel) {
			for name, c := range *reg.channels.Load() {
				if x := reg.archived(name, c); x != nil && !c.leaves.Load() { // a closed log would count as damaged
					list = append(list, *x)
				}
			}
			return list
		},
	})
	return err
}

// archived returns a channel as the archive sees it; nil: it has none. c is nil if this origin lacks the channel.
func (reg *registry) archived(name string, c *channel) *archive.Channel {
	if c == nil {
		if config := reg.channelConfig(name); config.Archive > 0 && paths.ValidChannel(name) {
			return &archive.Channel{Name: name, DVR: config.DVR, Depth: config.Archive}
		}
		return nil
	}
	if c.pub.Config.Archive == 0 {
		return nil
	}
	return c.forArchive()
}

func (c *channel) forArchive() *archive.Channel {
	x := &archive.Channel{Name: c.name, DVR: c.pub.Config.DVR, Depth: c.pub.Config.Archive, View: c.pub.View, FirstOwn: c.firstOwn, Standing: func() (bool, time.Time) {
		c.mu.Lock()
		defer c.mu.Unlock()
		return c.role().Leads(), c.in.StateAt
	}}
	if c.recorder != nil {
		x.Disk = channelLog{c}
	}
	return x
}

// ArchiveWarnings returns what is wrong with the archive, for operators.
func (o *Origin) ArchiveWarnings() problem.List {
	if o.archive == nil {
		return nil
	}
	return o.archive.Warnings()
}
