package node

import (
	"context"
	"sync/atomic"

	"weir/cmd/weir/config"
	"weir/cmd/weir/node/admin"
	"weir/internal/directory"
	"weir/internal/rights"
	"weir/origin/territories"
)

// serveRights keeps where titles may be watched and which are free, and adds that to the API.
func (b *originNode) serveRights(cfg *config.Origin) error {
	var configured atomic.Pointer[map[string]territories.Setting]
	configured.Store(new(cfg.RightsByTitle()))
	b.preparers = append(b.preparers, func(c *changes, _, next *config.Origin) error {
		c.add(func() { configured.Store(new(next.RightsByTitle())) }, nil)
		return nil
	})
	b.rights = territories.New(territories.Options{Records: b.records, Volatile: b.database == nil && RecordsFile(cfg) == "",
		Configured: configured.Load, Parts: b.partsOf, Composed: b.composedTitles})
	b.routes = append(b.routes, admin.Rights{Registry: b.rights, Catalog: b.catalog.served, CheckName: config.CheckChannelName}.Routes()...)
	b.warners = append(b.warners, func() []string {
		if _, err := b.rights.Now(context.Background()); err != nil {
			return []string{"edges learn of no change of rights: " + err.Error()}
		}
		return nil
	})
	return nil
}

// withRights returns the source of a directory that also has the rights, once the origin has the records of the others.
func (b *originNode) withRights(source func() *directory.Directory) func() *directory.Directory {
	var last, from *directory.Directory
	return func() *directory.Directory {
		d := source()
		if d == nil {
			return nil
		}
		var rules *rights.Rules
		if state, err := b.rights.Now(context.Background()); err == nil && !d.Unsure { // /-/ready reports an error
			rules = state.Rules
		}
		if d != from || rules != last.Rights {
			last, from = new(*d), d
			last.Rights = rules
		}
		return last
	}
}
