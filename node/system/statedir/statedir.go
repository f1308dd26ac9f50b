// Package statedir is the state directory of weir serve.
//
// It promises that one process at a time serves from a directory, that each key is made once and is complete on the
// disk before it is used, and that commands find the address of a process only while that runs, also
// when the disk has failed.
package statedir

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"weir/internal/protocol/api"
	"weir/internal/storage/disk"
	"weir/node/config"
)

const (
	lockFile = "serve.lock"
	nodeFile = "serve.json" // a Node. Its process has a lock on it, which others test.
	maxFile  = 16 << 10
)

// A Dir is a state directory that this process has for itself.
type Dir struct {
	path      string
	unlock    func() error
	announced *os.File // nil: not yet

	failure     atomic.Pointer[error] // why not
	retries     sync.WaitGroup
	stopRetries func() // nil: there were none
}

// Open makes the directory and its keys where they are missing, and locks it.
func Open(path string) (*Dir, error) {
	d, err := Lock(path)
	if err != nil {
		return nil, err
	}
	if err := makeKeys(path); err != nil {
		return nil, errors.Join(unusable(path, "store the keys", err), d.Close())
	}
	return d, nil
}

// Lock is [Open] without the keys, for a machine that is to receive them.
func Lock(path string) (*Dir, error) {
	if err := checkOwner(path); err != nil {
		return nil, err
	}
	if err := disk.OS().MkdirAll(path); err != nil {
		return nil, unusable(path, "be made", err)
	}
	unlock, err := disk.Private().Lock(filepath.Join(path, lockFile))
	if errors.Is(err, disk.ErrLocked) {
		return nil, fmt.Errorf("another weir serve uses the state directory %s: run weir login to open its page, or stop it, or give this one another --state and other ports", path)
	} else if err != nil {
		return nil, unusable(path, "be used", err)
	}
	return &Dir{path: path, unlock: unlock}, nil
}

// unusable says what the directory cannot do, and what helps.
func unusable(path, what string, err error) error {
	if disk.IsFull(err) {
		return fmt.Errorf("the disk of the state directory %s is full, and weir has to store its keys before it starts "+
			"(free 1 MiB there, or choose another directory with --state DIR): %w", path, err)
	}
	return fmt.Errorf("the state directory cannot %s (choose another with --state DIR): %w", what, err)
}

// checkOwner keeps root from making files in another user's state, which that user could no longer change.
func checkOwner(path string) error {
	for _, name := range []string{config.KeysDir, config.OriginDir} {
		info, err := os.Stat(filepath.Join(path, name))
		if os.Geteuid() != 0 || err != nil || info.Sys().(*syscall.Stat_t).Uid == 0 {
			continue
		}
		owner := fmt.Sprint(info.Sys().(*syscall.Stat_t).Uid)
		if u, err := user.LookupId(owner); err == nil {
			owner = u.Username
		}
		return fmt.Errorf("the state directory %s belongs to user %s, who could not use the files that root makes there: "+
			"run weir serve as that user (weir start does so for the package's service), or choose another directory with --state DIR", path, owner)
	}
	return nil
}

func makeKeys(state string) error {
	dir, private := filepath.Join(state, config.KeysDir), disk.Private()
	if err := private.MkdirAll(dir); err != nil {
		return err
	}
	keys, err := config.NewKeys()
	if err != nil {
		return err
	}
	member, err := config.ReadMembership(state)
	if err != nil {
		return err
	}
	// The public key comes before the private one and is made with it, so that a crash cannot leave halves of two keys.
	all := [][]string{{config.AdminTokenFile}, {config.PullKeyFile}, {config.SubscribersSecretFile}, {config.PublicKeyFile, config.SigningKeyFile}}
	if member.Role == api.PartEdge || member.Role == api.PartEncoder { // the service has the others
		all = all[:1]
	}
	for _, names := range all {
		if _, err := os.Lstat(filepath.Join(dir, names[len(names)-1])); err == nil {
			continue
		} else if !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		for _, name := range names {
			if err := disk.Replace(private, filepath.Join(dir, name), keys[name]); err != nil {
				return err
			}
		}
	}
	return nil
}

// Close frees the directory for another process. It does not wait for a disk that hangs.
func (d *Dir) Close() error {
	_, err := disk.Within(context.Background(), nil, time.Second, func() (any, error) { return nil, d.withdraw() })
	return errors.Join(err, d.unlock())
}
