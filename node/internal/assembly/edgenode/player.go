package edgenode

import (
	"fmt"

	"weir/internal/protocol/viewerapi"
	"weir/node/config"
	"weir/node/internal/assembly/reload"
	"weir/node/internal/viewers/player"
	"weir/ui"
)

// openPlayer puts the viewers' pages in front of the edge.
func (e *Part) openPlayer(cfg *config.Edge) error {
	e.player = player.New(player.Options{Next: e.edge, Routes: e.edge, SubPath: e.edge.SubPath, Files: ui.Files(),
		Alone: e.isAlone, Clients: e.clients, Log: e.Log, Registerer: e.Registry})
	var c reload.Changes
	err := e.preparePlayer(&c, cfg)
	c.Commit()
	return err
}

// isAlone reports whether the edge knows no other to which it could send viewers.
func (e *Part) isAlone() bool {
	table := e.redirects()
	return table == nil || len(table.Others) == 0
}

// preparePlayer gets ready what a reload changes of the viewers' pages.
func (e *Part) preparePlayer(c *reload.Changes, cfg *config.Edge) (err error) {
	steered := cfg.Steering.Public != "" || cfg.Cluster.On() && cfg.RedirectsOff() == ""
	s := player.Settings{FrameOrigins: cfg.Player.FrameOrigins, Licensers: cfg.Player.LicenceOrigins,
		Brand: viewerapi.Identity(cfg.Brand), Latency: cfg.Player.Latency, Steered: steered, MayRedirect: cfg.RedirectsOff() == "",
		HasCDN: len(cfg.CDN.Providers) > 0}
	if cfg.Player.Serve {
		if s.Hosts, err = cfg.Player.HostTable(); err != nil {
			return fmt.Errorf("player.hosts: %w", err)
		}
	}
	c.Add(func() { e.player.Set(s) }, nil)
	return nil
}
