package originnode

import (
	"weir/internal/protocol/api"
	"weir/node/control/secrets"
	"weir/node/titles/watermarks"
)

// keepWatermarks opens the keys for watermarks, and lets operators replace them.
func (b *Part) keepWatermarks() {
	b.watermarks = watermarks.New(watermarks.Options{Records: b.records.store, Sync: b.records.sync, Log: b.Log})
	b.Secrets.Recorded = map[string]secrets.Recorded{api.SecretWatermarks: b.watermarks}
	b.env.warnOf(b.watermarks.Warnings)
	b.Life.Background("keys for watermarks", b.watermarks.Run)
}
