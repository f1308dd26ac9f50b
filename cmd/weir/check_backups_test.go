package main

import (
	"path/filepath"
	"strings"
	"testing"

	"weir/node/config"
)

// An operator learns before an upgrade what the status will say of the copies of snapshots.
func TestCheckNamesTheKeysThatOptOutOfSafeCopies(t *testing.T) {
	c := config.DefaultOrigin()
	c.Store.Dir, c.Backups.Dir = t.TempDir(), filepath.Join(t.TempDir(), "unmounted")
	all := strings.Join(backupWarnings(c), "\n")
	if !strings.Contains(all, "backups.same_disk") || !strings.Contains(all, "backups.encrypt") {
		t.Error(all)
	}
	c.Backups.SameDisk, c.Backups.Encrypt = true, false
	if all := backupWarnings(c); len(all) > 0 {
		t.Error(all)
	}
}
