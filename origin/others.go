package origin

import (
	"context"
	"net/http"
	"strings"
	"time"

	"weir/internal/base/problem"
	"weir/internal/transport/web"
	"weir/origin/internal/response"
	"weir/origin/internal/storage/archive"
)

// FleetHandler offers the DVR and the assets on this origin's disk to [Options.Others]. It checks no access and encrypts
// nothing, so only those origins may reach it.
func (o *Origin) FleetHandler() web.Handler {
	return web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		switch {
		case req.Path == archive.DiskPath:
			return archive.ServeStarts(o.ownStarts())
		case strings.HasPrefix(req.Path, archive.DiskPath):
			return o.serveDVR(ctx, req)
		case o.assets == nil:
			return web.NewResponse(http.StatusGone, nil), nil
		}
		return o.assets.Shared().Serve(ctx, req)
	})
}

// serveDVR responds to a request below [archive.DiskPath].
func (reg *registry) serveDVR(ctx context.Context, req *web.Request) (*web.Response, error) {
	name, _, _ := strings.Cut(strings.TrimPrefix(req.Path, archive.DiskPath), "/")
	c := reg.viewed(ctx, name)
	if c == nil {
		return nil, response.NoChannel(name)
	}
	return c.forArchive().Serve(ctx, req)
}

// pastOf is [registry.archived] for readers, who also find a channel's past on the disks of a fleet.
func (reg *registry) pastOf(name string, c *channel) *archive.Channel {
	if c == nil || reg.opts.Others == nil || c.pub.Config.DVR == 0 {
		return reg.archived(name, c)
	}
	x := c.forArchive()
	x.InFleet = true
	if x.Depth == 0 {
		x = x.OnDisks()
	}
	if t := c.in.Tenure(); t != nil && t.Floor != nil {
		x.Arrived = t.Floor.Until
	} else if t != nil {
		x.Arrived = t.First
	}
	return x
}

// removePast keeps what other origins have recorded of a removed channel from its successor of the same name.
func (reg *registry) removePast(name string) {
	x := reg.pastOf(name, reg.channel(name))
	if x == nil || !x.InFleet {
		return
	}
	if err := reg.archive.RemoveFromFleet(x, time.Now()); err != nil {
		reg.opts.Log.Warn("cannot store that a channel is removed (database): a new one of its name would offer its catch-up", "channel", name, "error", err)
	}
}

// AssetWarnings tells operators why this origin cannot copy the assets of [Options.Others].
func (o *Origin) AssetWarnings() problem.List {
	if o.assets == nil || o.link.Load().Active() { // the status of a pair says so
		return nil
	}
	if _, err := o.assets.Shared().Lacks(); err != nil {
		return problem.List{problem.New(problem.AssetsNotCopied, "",
			"cannot copy the assets of the other origins, so they may be lost with those: "+err.Error())}
	}
	return nil
}

// LacksAssets reports whether the origin has yet to copy assets of other origins.
func (o *Origin) LacksAssets() bool {
	if o.assets == nil {
		return false
	}
	lacks, _ := o.assets.Shared().Lacks() // the warnings say why
	return lacks
}
