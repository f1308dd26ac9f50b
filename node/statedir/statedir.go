// Package statedir is the state directory of weir serve.
//
// It promises that one process at a time serves from a directory, that each key is made once and is complete on the
// disk before it is used, and that commands find the address of a process only while that runs.
package statedir

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"

	"golang.org/x/sys/unix"

	"weir/internal/format/textfile"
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

// A Node is how commands reach a node on this machine.
type Node struct {
	URL       string `json:"url"` // of its admin listener
	TokenFile string `json:"token_file"`
	Config    string `json:"config,omitempty"`
	State     string `json:"-"`

	by *syscall.Stat_t // of the file that said this; nil: the caller did
}

// Token reads TokenFile. It refuses a file that belongs to neither the user nor the group of the node, which could
// otherwise have root's commands send it any secret of the machine.
func (n Node) Token() (string, error) {
	f, err := os.Open(n.TokenFile)
	if err != nil {
		return "", err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return "", err
	}
	if is := info.Sys().(*syscall.Stat_t); n.by != nil && n.by.Uid != 0 && n.by.Uid != is.Uid && n.by.Gid != is.Gid {
		return "", fmt.Errorf("%s belongs to neither the user nor the group of the node", n.TokenFile)
	}
	text, err := io.ReadAll(io.LimitReader(f, maxFile))
	if err != nil {
		return "", err
	}
	return config.ParseSecret(n.TokenFile, textfile.UTF8(text), 1)
}

// Close frees the directory for another process.
func (d *Dir) Close() error { return errors.Join(d.withdraw(), d.unlock()) }

// Find returns the weir serve that runs on a state directory. The error is [fs.ErrNotExist] if none does.
func Find(path string) (n Node, err error) {
	f, err := os.Open(filepath.Join(path, nodeFile))
	if err != nil {
		return n, err
	}
	defer f.Close()
	if err := unix.Flock(int(f.Fd()), unix.LOCK_SH|unix.LOCK_NB); err == nil {
		return n, fs.ErrNotExist // it has ended, and another program may have its port by now
	} else if !errors.Is(err, unix.EWOULDBLOCK) {
		return n, fmt.Errorf("lock %s: %w", f.Name(), err)
	}
	if err := json.NewDecoder(io.LimitReader(f, maxFile)).Decode(&n); err != nil {
		return n, fmt.Errorf("%s: %w", f.Name(), err)
	}
	info, err := f.Stat()
	if err == nil {
		n.State, n.by = path, info.Sys().(*syscall.Stat_t)
	}
	return n, err
}
