package watermarks

import (
	"context"
	"slices"

	"weir/internal/protocol/directory"
	"weir/internal/protocol/watermark"
)

// Announcing adds the key of the viewers' codes to the directories of source, sealed for each of the edges' secrets.
func (k *Keys) Announcing(source func() *directory.Directory, ofEdges func() []string) func() *directory.Directory {
	var last, from *directory.Directory
	var key watermark.Key
	var secrets []string
	var sealed *directory.SealedCodeKey
	return func() *directory.Directory {
		all, _ := k.All(context.Background()) // the records warn of their own faults
		d := source()
		if d == nil || len(all) == 0 {
			return d
		}
		if now := ofEdges(); sealed == nil || all[0].Codes != key.Codes || !slices.Equal(now, secrets) {
			key, secrets = all[0], now
			sealed = directory.SealCodeKey(key, secrets)
		}
		if d != from || sealed != last.Watermarks {
			last, from = new(*d), d
			last.Watermarks = sealed
		}
		return last
	}
}
