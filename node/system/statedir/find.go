package statedir

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"weir/internal/format/textfile"
	"weir/internal/storage/disk"
	"weir/node/config"
	"weir/node/system/localauth"
	"weir/node/system/machine"
)

// readWithin is how long a command waits for a small file.
const readWithin = 3 * time.Second

// A Node is how commands reach a node on this machine.
type Node struct {
	URL       string `json:"url"` // of its admin listener
	TokenFile string `json:"token_file"`
	Config    string `json:"config,omitempty"`
	State     string `json:"-"`

	by       *syscall.Stat_t // the owner of the file or of the process that said this; nil: the caller did
	waitsFor string          // the fault of a disk for which it does not serve; "": none
}

// Err returns why the node does not serve although its process runs, or nil.
func (n Node) Err() error {
	if n.waitsFor == "" {
		return nil
	}
	return fmt.Errorf("the node's ports are closed, because %s. It starts by itself when the disk works again", n.waitsFor)
}

// Notice returns what the node's process posts, for commands that cannot read its state directory.
func (n Node) Notice() *localauth.Notice {
	_ = n.makeAbsolute() // Announce reports that the working directory is gone
	return &localauth.Notice{URL: n.URL, TokenFile: n.TokenFile, Config: n.Config}
}

func (n *Node) makeAbsolute() (err error) {
	for _, file := range []*string{&n.TokenFile, &n.Config} {
		if *file == "" {
			continue
		}
		if *file, err = filepath.Abs(*file); err != nil {
			return err
		}
	}
	return nil
}

// Token reads TokenFile. It refuses a file that belongs to neither the user nor the group of the node, which could
// otherwise have root's commands send it any secret of the machine.
func (n Node) Token() (string, error) {
	token, err := disk.Within(context.Background(), nil, readWithin, n.readToken)
	return token, named(n.TokenFile, err)
}

func (n Node) readToken() (string, error) {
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

// named has an error that is the disk's say so.
func named(path string, err error) error {
	switch disk.ConditionOf(err) {
	case disk.Hanging:
		return fmt.Errorf("the disk of %s hangs (%w)", path, err)
	case disk.Broken:
		return fmt.Errorf("the disk of %s has failed (%w)", path, err)
	}
	return err
}

// Find returns the weir serve that runs on a state directory. The error is [fs.ErrNotExist] if none does.
func Find(path string) (Node, error) {
	subject, _ := filepath.Abs(path) // without it there is no notice
	asked, fault, isPosted := ask(subject)
	asked.State = path
	if isPosted && fault != "" { // a call that hangs could keep the command from ending
		return asked, nil
	}
	n, err := disk.Within(context.Background(), nil, readWithin, func() (Node, error) { return readNode(path) })
	switch {
	case disk.ConditionOf(err) == disk.Sound:
		return n, err
	case isPosted:
		return asked, nil
	}
	return n, fmt.Errorf("%w: if a node still runs there, name its admin listener by --admin, which is http://127.0.0.1:9180 by default", named(path, err))
}

// Ask returns the origin, edge or encoder whose process has a config with the admin listener at a URL.
func Ask(admin string) (Node, bool) {
	n, _, ok := ask(admin)
	return n, ok
}

// ask reads the notice of a process. It believes only root, this user and the package's.
func ask(subject string) (n Node, fault string, ok bool) {
	notice, by, err := localauth.ReadNotice(subject)
	if err != nil || by.Uid != 0 && int(by.Uid) != os.Geteuid() && !machine.IsService(int(by.Uid)) {
		return n, "", false
	}
	n = Node{URL: notice.URL, TokenFile: notice.TokenFile, Config: notice.Config, by: &syscall.Stat_t{Uid: by.Uid, Gid: by.Gid}}
	if notice.Waits {
		n.waitsFor = notice.Fault
	}
	return n, notice.Fault, true
}

func readNode(path string) (n Node, err error) {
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
