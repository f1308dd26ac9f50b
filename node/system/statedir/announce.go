package statedir

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"weir/internal/base/loop"
	"weir/internal/base/problem"
)

// Announce lets [Find] return n until Close, or until the process ends. It may be called once. After an error it
// tries again each second, and [Dir.Warnings] reports the error meanwhile.
func (d *Dir) Announce(n Node) error {
	err := d.announce(n)
	if err == nil {
		return nil
	}
	err = fmt.Errorf("commands such as weir status do not find this node: %w; "+
		"until weir can write that file, give them --admin %s --admin-token %s", err, n.URL, n.TokenFile)
	d.failure.Store(&err)
	ctx, cancel := context.WithCancel(context.Background())
	d.stopRetries = cancel
	d.retries.Go(func() {
		for range loop.Every(ctx, time.Second) {
			if d.announce(n) == nil {
				d.failure.Store(nil)
				return
			}
		}
	})
	return err
}

// Warnings says why commands do not find the node.
func (d *Dir) Warnings() problem.List {
	if err := d.failure.Load(); err != nil {
		return problem.List{problem.New(problem.StateDirUnwritable, "", (*err).Error())}
	}
	return nil
}

// announce overwrites the file of the last process, which takes no more room on a full disk. Commands read it only
// once it is locked.
func (d *Dir) announce(n Node) (err error) {
	if err := n.makeAbsolute(); err != nil {
		return err
	}
	text, err := json.Marshal(n)
	if err != nil {
		return err
	}
	f, err := os.OpenFile(filepath.Join(d.path, nodeFile), os.O_WRONLY|os.O_CREATE|unix.O_NOFOLLOW, 0o640)
	if err != nil {
		return err
	}
	_, err = f.Write(text)
	if err == nil {
		err = errors.Join(f.Truncate(int64(len(text))), lock(f))
	}
	if err != nil {
		return errors.Join(err, f.Close())
	}
	d.announced = f
	return nil
}

// lock locks the file, and waits for a command that is testing the lock just now.
func lock(f *os.File) (err error) {
	for range 50 {
		err = unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB)
		if err == nil {
			return nil
		}
		time.Sleep(10 * time.Millisecond)
	}
	return fmt.Errorf("lock %s: %w", f.Name(), err)
}

// withdraw ends the announcement. One byte of the file stays, which keeps its block for the next process.
func (d *Dir) withdraw() error {
	if d.stopRetries != nil {
		d.stopRetries()
		d.retries.Wait()
	}
	if d.announced == nil {
		return nil
	}
	return errors.Join(d.announced.Truncate(1), d.announced.Close())
}
