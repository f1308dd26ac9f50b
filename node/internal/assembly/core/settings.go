package core

import (
	"context"

	"weir/node/config"
	"weir/node/control/settings"
)

// Settings is what a node needs to go by the service's settings.
type Settings struct {
	*settings.Keeper
	Layers settings.Node
	Follow func(context.Context) error // passes changes to the keeper
}

// followSettings comes after all parts that settings change, so that it stops before them.
func (n *Node) followSettings() {
	n.Life.Background("copy of the settings", n.Settings.Run)
	n.Life.Background("settings", n.Settings.Follow)
}

// LoadedOrigin returns the origin's or the encoder's config with the settings that the node has now.
func (n *Node) LoadedOrigin() *config.Origin {
	_, loaded := n.Settings.Layers.Configs()
	return config.OriginOf(loaded)
}
