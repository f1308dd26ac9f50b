package originnode

import (
	"context"
	"path/filepath"

	"weir/internal/storage/blob"
	"weir/node/config"
	"weir/origin/backup"
)

// objectStores are where an origin keeps what outgrows its disk.
type objectStores struct {
	objects blob.Store // for videos: the bucket, else the disk; nil: there is neither
	bucket  blob.Store // nil: no store.s3
	disk    blob.Store // store.dir/objects, also beside a bucket; nil: no store.dir
}

func openObjectStores(env *partEnv, cfg *config.Origin) (s objectStores, _ error) {
	if cfg.Store.Dir != "" {
		if err := backup.CheckWhole(cfg.Store.Dir); err != nil {
			return s, err
		}
		d, err := blob.NewDisk(blob.DiskOptions{Dir: filepath.Join(cfg.Store.Dir, "objects"), KeepFree: int64(cfg.Store.KeepFree)})
		if err != nil {
			return s, err
		}
		s.disk = d
		s.objects = d
		env.life.Background("incomplete objects", func(context.Context) error {
			if err := d.Sweep(); err != nil {
				env.log.Warn("incomplete files in store.dir/objects cannot be removed", "error", err)
			}
			return nil
		})
	}
	if !cfg.Store.S3.On() {
		return s, nil
	}
	bucket, err := cfg.Store.S3.NewBucket(env.log, env.registry)
	if err != nil {
		return s, err
	}
	s.bucket = bucket
	s.objects = bucket
	env.warnOf(bucket.Warnings)
	env.life.OnStop("connections to the bucket", func(context.Context) error { bucket.Close(); return nil })
	env.life.Background("bucket", bucket.Run)
	return s, nil
}
