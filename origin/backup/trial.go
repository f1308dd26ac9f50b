package backup

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"weir/internal/storage/disk"
	"weir/internal/transport/outside"
)

// trialFile marks a store.dir that was restored for a trial. Snapshots leave it out, so each restore decides anew.
const trialFile = "trial"

const trialText = "weir restore --trial made this copy, so it reaches nothing outside itself. weir promote makes it production.\n"

// IsTrial reports whether a store.dir was restored for a trial.
func IsTrial(storeDir string) (bool, error) {
	if storeDir == "" {
		return false, nil
	}
	_, err := os.Lstat(filepath.Join(storeDir, trialFile))
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) || errors.Is(err, fs.ErrPermission) { // no store opens there, which says more
		return false, nil
	} else if err != nil {
		return false, fmt.Errorf("store.dir: %w", err)
	}
	return true, nil
}

// SecludeTrial shuts this process off from the outside, if its store.dir is a trial copy. A node calls it before it connects
// to anything.
func SecludeTrial(storeDir string) error {
	isTrial, err := IsTrial(storeDir)
	if isTrial {
		outside.Close()
	}
	return err
}

// Promote makes a trial copy production, from its next start on.
func Promote(storeDir string) error {
	if err := os.Remove(filepath.Join(storeDir, trialFile)); err != nil {
		return err
	}
	return disk.OS().SyncDir(storeDir)
}

// checkNoTrial refuses to back up a trial copy. It has production's ID, so a nightly run would replace production's backup.
func checkNoTrial(storeDir string) error {
	isTrial, err := IsTrial(storeDir)
	if isTrial {
		return fmt.Errorf("store.dir %s is a trial copy, whose backup could replace that of production: run weir promote first, if it is to be production", storeDir)
	}
	return err
}
