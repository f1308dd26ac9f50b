package originnode

import (
	"weir/internal/protocol/api"
	"weir/node/control/secrets"
	"weir/node/titles/watermarks"
)

// keepWatermarks opens the keys for watermarks, and lets operators replace them.
func (p *Part) keepWatermarks() {
	p.watermarks = watermarks.New(watermarks.Options{Records: p.records.store, Sync: p.records.sync, Log: p.Log})
	p.Secrets.Recorded = map[string]secrets.Recorded{api.SecretWatermarks: p.watermarks}
	p.env.warnOf(p.watermarks.Warnings)
	p.Life.Background("keys for watermarks", p.watermarks.Run)
}
