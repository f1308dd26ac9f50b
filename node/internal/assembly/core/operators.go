package core

import (
	"context"
	"slices"

	"weir/node/operations/admin"
)

// watchTokens has the status say what an admin token has issued when that ends.
func (n *Node) watchTokens(o *admin.Options) {
	watch, others := admin.NewTokenWatch(besideSettings(n.Settings.File(), "admin-tokens.json")), o.Status
	o.Watch = watch
	o.Status = func() admin.Status {
		s := others()
		s.Problems = slices.Concat(s.Problems, watch.Warnings())
		return s
	}
	n.Life.Background("admin tokens", func(ctx context.Context) error { return n.Admin.server.WatchTokens(ctx) })
}
