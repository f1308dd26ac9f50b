package main

import (
	"time"

	"weir/node/config"
	"weir/node/snapshots"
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
