package config

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"
)

// Backups says how often an origin makes a snapshot of all but its media, how many it keeps, and where copies go.
type Backups struct {
	Every time.Duration `yaml:"every" min:"0s" max:"24h" live:"true"`
	Keep  time.Duration `yaml:"keep" min:"24h" max:"87600h" live:"true"`
	Max   Size          `yaml:"max" min:"1MiB" max:"16TiB" live:"true"`
	Dir   string        `yaml:"dir" kind:"file" live:"true"`
	S3    S3            `yaml:"s3"`

	SameDisk bool `yaml:"same_disk" live:"true"`
	Encrypt  bool `yaml:"encrypt" live:"true"`
}

func defaultBackups() Backups {
	return Backups{Every: time.Hour, Keep: 30 * 24 * time.Hour, Max: 2 * GiB, Encrypt: true, S3: S3{PathStyle: "auto", Timeout: 20 * time.Second}}
}

// asStore returns an origin that has the bucket of the backups as its own, for the checks of store.s3.
func (b *Backups) asStore() *Origin { return &Origin{Store: Store{S3: b.S3}} }

func (c *Origin) readBackups(s *source) {
	own := c.Backups.asStore()
	s.within("backups", "store", own.readStorage)
	c.Backups.S3 = own.Store.S3
}

func (c *Origin) checkBackups(s *source) {
	b := &c.Backups
	s.within("backups", "store", b.asStore().checkStorage)
	if b.Every > 0 && b.Every < time.Second {
		s.badf("backups.every", "must be at least 1s, or 0s for no automatic snapshots")
	}
	if c.Store.Dir == "" && (b.Dir != "" || b.S3.On()) {
		s.badf("backups", "snapshots are made in store.dir before they are copied: set that too")
	}
	if rest, err := filepath.Rel(c.Store.Dir, b.Dir); c.Store.Dir != "" && b.Dir != "" && err == nil && filepath.IsLocal(rest) {
		s.badf("backups.dir", "lies in store.dir, which has the snapshots already: name a directory on another disk or machine")
	}
}

// BackupsAreOnOwnDisk reports whether backups.dir is on the file system of store.dir or on the root file system, as when
// its own is not mounted. It may hang.
func (c *Origin) BackupsAreOnOwnDisk() (bool, error) {
	place, errPlace := deviceOf(c.Backups.Dir)
	store, errStore := deviceOf(c.Store.Dir)
	root, errRoot := deviceOf("/")
	return place == store || place == root, errors.Join(errPlace, errStore, errRoot)
}

// deviceOf returns the file system that has a directory, or would have it.
func deviceOf(dir string) (uint64, error) {
	info, err := os.Stat(dir)
	if parent := filepath.Dir(dir); errors.Is(err, fs.ErrNotExist) && parent != dir {
		return deviceOf(parent)
	} else if err != nil {
		return 0, err
	}
	return uint64(info.Sys().(*syscall.Stat_t).Dev), nil
}

// OwnDiskWarning is the problem of a backups.dir that [Origin.BackupsAreOnOwnDisk] finds, without backups.same_disk.
const OwnDiskWarning = "backups.dir is on this machine's own disk, so the copies of snapshots would be lost with it: mount its file system, or set backups.same_disk: true"
