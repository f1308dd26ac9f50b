package main

import (
	"context"
	"fmt"
	"time"

	"weir/node/config"
	"weir/node/operations/snapshots"
)

// placeWithin is how long weir check waits for a backups.dir, which may be on a network that hangs.
const placeWithin = 2 * time.Second

// backupWarnings says what an origin with this config would report of the copies of its snapshots.
func backupWarnings(c *config.Origin) []string {
	all := placeWarnings(c)
	stored, unreadable := snapshots.StoredKey(c.Store.Dir) // by a user who may check configs only
	if b := &c.Backups; b.Encrypt && (b.Dir != "" || b.S3.On()) && stored == "" && unreadable == nil {
		all = append(all, "backups: copies of snapshots are encrypted, and can be restored only with the recovery key: "+
			"store it by weir snapshots key show and confirm once the origin runs, or set backups.encrypt: false")
	}
	return all
}

func placeWarnings(c *config.Origin) []string {
	if c.Backups.Dir == "" || c.Backups.SameDisk {
		return nil
	}
	found := make(chan []string, 1)
	go func() {
		switch own, err := c.BackupsAreOnOwnDisk(); {
		case err != nil:
			found <- []string{"backups.dir: " + err.Error()}
		case own:
			found <- []string{config.OwnDiskWarning}
		default:
			found <- nil
		}
	}()
	select {
	case warnings := <-found:
		return warnings
	case <-time.After(placeWithin):
		return []string{"backups.dir does not respond"}
	}
}

func checkBackupBucket(ctx context.Context, e env, file string, c *config.S3) (ok bool) {
	var credentials string
	var kept error
	bucket, err := c.NewBucket(nil, nil)
	if err == nil {
		defer bucket.Close()
		credentials, kept, err = bucket.CheckPurge(ctx)
	}
	if err != nil {
		fmt.Fprintf(e.err, "%s: backups.s3: %s\n", file, snapshots.InBackups(err))
		return false
	}
	fmt.Fprintf(e.out, bucketWorks, bucket, credentials)
	if kept != nil {
		fmt.Fprintf(e.err, "warning: %s: %s\n", file, snapshots.VersionsWarning(kept))
	} else if bucket.Versioned() {
		fmt.Fprintf(e.out, "%s: has versioning, and the versions of deleted snapshots are deleted too\n", bucket)
	}
	return true
}
