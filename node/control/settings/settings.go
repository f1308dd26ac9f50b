package settings

import (
	"path/filepath"

	"weir/node/config"
)

// FileOf returns where a node with an *Origin, an *Edge or a *Serve keeps its copy of the service's settings; "":
// nowhere. encoder: the node is a weir encode.
func FileOf(cfg any, encoder bool) string {
	if e, ok := cfg.(*config.Edge); ok {
		return e.StateFile("edge-settings.json")
	}
	switch o := config.OriginOf(cfg); {
	case o.Store.Dir != "" && !encoder:
		return filepath.Join(o.Store.Dir, "settings.json")
	case o.ChannelsFile(encoder) != "":
		return o.ChannelsFile(encoder) + ".settings"
	}
	return ""
}
