package node

import (
	"weir/internal/protocol/api"
	"weir/node/control/secrets"
	"weir/node/titles/watermarks"
)

// keepWatermarks opens the keys for watermarks, and lets operators replace them.
func (b *originNode) keepWatermarks() {
	b.watermarks = watermarks.New(watermarks.Options{Records: b.records.store, Sync: b.records.sync, Log: b.log})
	b.secrets.recorded = map[string]secrets.Recorded{api.SecretWatermarks: b.watermarks}
	b.env.warnOf(b.watermarks.Warnings)
	b.life.background("keys for watermarks", b.watermarks.Run)
}
