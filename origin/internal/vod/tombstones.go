package vod

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"

	"weir/origin/internal/paths"
)

// maxTombstones is how many removals are remembered. A programme that the other origin has kept through more
// than these is copied back.
const maxTombstones = maxProgrammes

// A tombstone says that a programme was removed, or lost its name to another. On disk it is an empty file, which a
// full disk still takes and no crash tears.
type tombstone struct {
	serial   uint64 // the oldest is forgotten first
	name, id string
}

func (t tombstone) file() string { return fmt.Sprintf("%016x.%s.%s", t.serial, t.name, t.id) }

func parseTombstone(file string) (t tombstone, ok bool) {
	digits, rest, _ := strings.Cut(file, ".")
	t.name, t.id, _ = strings.Cut(rest, ".")
	serial, err := strconv.ParseUint(digits, 16, 62)
	t.serial = serial
	return t, err == nil && paths.ValidChannel(t.name) && validID(t.id) && t.file() == file
}

// tombstones are those of a Library, whose lock guards them.
type tombstones struct {
	dir       string
	list      []tombstone // the oldest first
	byID      map[string]bool
	unwritten []tombstone
	forgotten []tombstone // whose files are still to be removed
}

// readTombstones reads those that are on disk.
func (l *Library) readTombstones() error {
	t := &l.tombstones
	t.byID = map[string]bool{}
	infos, err := l.fs.ReadDir(t.dir)
	if errors.Is(err, fs.ErrNotExist) {
		_ = l.fs.MkdirAll(t.dir) // while there is room; writeTombstones tries again and reports
		return nil
	}
	for _, i := range infos {
		if x, ok := parseTombstone(i.Name); ok {
			l.keepTombstone(x)
		}
	}
	return err
}

// fileOf returns the path of the tombstone of an ID that has one.
func (t *tombstones) fileOf(id string) string {
	return path.Join(t.dir, t.list[slices.IndexFunc(t.list, func(x tombstone) bool { return x.id == id })].file())
}

// addTombstone adds one that is not on disk yet, unless the origin is alone. The caller holds l.mu.
func (l *Library) addTombstone(name, id string) {
	if !l.opts.Paired {
		return
	}
	t, x := &l.tombstones, tombstone{name: name, id: id}
	if n := len(t.list); n > 0 {
		x.serial = t.list[n-1].serial + 1
	}
	l.keepTombstone(x)
	t.unwritten = append(t.unwritten, x)
}

func (l *Library) keepTombstone(x tombstone) {
	t := &l.tombstones
	t.list, t.byID[x.id] = append(t.list, x), true
	if len(t.list) > maxTombstones {
		delete(t.byID, t.list[0].id)
		t.forgotten, t.list = append(t.forgotten, t.list[0]), t.list[1:]
	}
	l.record(change{Name: x.name, ID: x.id, Removed: true})
}

// writeTombstones makes the tombstones durable that are not. The next call repeats what fails.
func (l *Library) writeTombstones() error {
	t := &l.tombstones
	l.mu.Lock()
	add, remove := t.unwritten, t.forgotten
	t.forgotten = nil
	l.mu.Unlock()
	if len(add)+len(remove) == 0 {
		return nil
	}
	err := l.changeTombstones(add, remove)
	l.mu.Lock()
	defer l.mu.Unlock()
	if err != nil {
		t.unwritten = t.unwritten[max(0, len(t.unwritten)-maxTombstones):]
		t.forgotten = append(remove[:min(len(remove), maxTombstones)], t.forgotten...) // the next start finds the rest
		return fmt.Errorf("store.dir: write the tombstones of removed assets: %w", err)
	}
	// They have stayed in the list until now, so that a concurrent call returns no earlier than this one could.
	for len(add) > 0 && len(t.unwritten) > 0 && t.unwritten[0].serial <= add[len(add)-1].serial {
		t.unwritten = t.unwritten[1:]
	}
	return nil
}

func (l *Library) changeTombstones(add, remove []tombstone) error {
	dir := l.tombstones.dir
	if err := l.fs.MkdirAll(dir); err != nil {
		return err
	}
	for _, x := range add {
		f, err := l.fs.Create(path.Join(dir, x.file()))
		if err == nil {
			err = f.Close()
		}
		if err != nil && !errors.Is(err, fs.ErrExist) {
			return err
		}
	}
	for _, x := range remove {
		if err := l.fs.Remove(path.Join(dir, x.file())); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return l.fs.SyncDir(dir)
}

func (l *Library) writeTombstonesOrWarn() {
	if err := l.writeTombstones(); err != nil {
		l.faults.Any("tombstones").Warn(l.opts.Log, "cannot note on disk which assets were removed, retrying", "error", err)
	}
}
