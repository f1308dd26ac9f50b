package node

import (
	"context"
	"path/filepath"

	"weir/cmd/weir/config"
	"weir/internal/blob"
)

// storagePart is where an origin keeps what outgrows its disk.
type storagePart struct {
	objects blob.Store // for films: the bucket, else the disk; nil: there is neither
	bucket  blob.Store // nil: no store.s3
	disk    blob.Store // store.dir/objects, also beside a bucket; nil: no store.dir
}

func (b *originNode) openStorage(cfg *config.Origin) error {
	if cfg.Store.Dir != "" {
		d, err := blob.NewDisk(blob.DiskOptions{Dir: filepath.Join(cfg.Store.Dir, "objects"), KeepFree: int64(cfg.Store.KeepFree)})
		if err != nil {
			return err
		}
		b.storage.disk, b.storage.objects = d, d
		b.life.background("incomplete objects", func(context.Context) error {
			if err := d.Sweep(); err != nil {
				b.log.Warn("incomplete files in store.dir/objects cannot be removed", "error", err)
			}
			return nil
		})
	}
	return nil
}
