package recording

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"weir/internal/storage/disk"
	"weir/internal/storage/seglog"
	"weir/origin/internal/input/paths"
)

// Config says where an origin keeps what it publishes, beside memory, and how much of it.
type Config struct {
	FS  disk.FS // nil: the system's
	Dir string  // made if it is missing; one origin has it for itself
	// Max is how many bytes all files together may have. 0: as many as the file system has
	// room for.
	Max int64
	// KeepFree is how many bytes of the file system are left alone. 0: 1 GiB.
	KeepFree int64
	// AssetsApart makes Max a limit of the channels alone: assets do not count towards it.
	AssetsApart bool
	// Headroom is how many bytes of the file system the channels leave free for videos and assets, as long as that
	// leaves them Assured bytes of Max. 0: only KeepFree holds.
	Headroom, Assured int64
}

const (
	logSuffix = ".weirlog"
	lockFile  = "lock"
)

// A directory is where an origin's files are: live/{channel}/ has the log of a channel, and vod/ is for
// finished programmes. It is locked against other origins.
type directory struct {
	Config
	unlock  func() error
	clean   bool      // the origin before ended in order, and nothing it published is missing
	stopped time.Time // when it did so; zero: that is not known

	limits atomic.Pointer[Config] // has the Max, AssetsApart, Headroom and Assured in force
	free   atomic.Int64           // bytes of the file system, as last seen
	broken atomic.Pointer[error]
}

func openDirectory(c Config) (*directory, error) {
	d := &directory{Config: c}
	d.limits.Store(&c)
	d.KeepFree = cmp.Or(c.KeepFree, 1<<30)
	if d.FS == nil {
		d.FS = disk.OS()
	}
	d.FS = disk.Queued(d.FS, SyncsAtOnce)
	if d.Dir == "" || d.Max < 0 || d.KeepFree < 0 {
		return nil, fmt.Errorf("origin.Store: Dir must be given, Max and KeepFree must not be negative")
	}
	for _, sub := range []string{"live", "vod"} {
		if err := d.FS.MkdirAll(path.Join(d.Dir, sub)); err != nil {
			return nil, fmt.Errorf("store.dir: %w", err)
		}
	}
	var err error
	if d.unlock, err = d.FS.Lock(path.Join(d.Dir, lockFile)); err != nil {
		return nil, fmt.Errorf("store.dir %s: another origin uses it, or it cannot be locked: %w", d.Dir, err)
	}
	if err := d.takeMark(); err != nil {
		return nil, errors.Join(err, d.unlock())
	}
	d.lookForRoom()
	return d, nil
}

// cleanMark is a file that exists while no origin runs and the last one ended in order. It
// is a file of its own because a name can be removed where the disk is full.
const cleanMark = "clean"

// takeMark removes the mark of an orderly end, durably, before anything is published.
func (d *directory) takeMark() error {
	infos, _ := d.FS.ReadDir(d.Dir) // without them the clock is trusted
	if i := slices.IndexFunc(infos, func(i disk.Info) bool { return i.Name == cleanMark }); i >= 0 {
		d.stopped = infos[i].Modified
	}
	switch err := d.FS.Remove(path.Join(d.Dir, cleanMark)); {
	case err == nil:
		d.clean = true
	case !errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("store.dir: %w", err)
	}
	if err := d.FS.SyncDir(d.Dir); err != nil {
		return fmt.Errorf("store.dir: %w", err)
	}
	return nil
}

// setMark marks an orderly end.
func (d *directory) setMark() error {
	f, err := d.FS.Create(path.Join(d.Dir, cleanMark))
	if err != nil {
		return fmt.Errorf("store.dir: %w", err)
	}
	return errors.Join(f.Close(), d.FS.SyncDir(d.Dir))
}

// behindMark is a file that exists while the disk has refused segments that viewers have got.
func (d *directory) behindMark(channel string) string { return d.live(channel) + ".behind" }

// markBehind sets or removes that mark. It is a second name of the lock file, which takes no room on a full disk.
func (d *directory) markBehind(channel string, behind bool) error {
	if behind {
		if err := d.FS.Link(path.Join(d.Dir, lockFile), d.behindMark(channel)); !errors.Is(err, fs.ErrExist) {
			return err
		}
	} else if err := d.FS.Remove(d.behindMark(channel)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

func (d *directory) isBehind(channel string) bool {
	f, err := d.FS.Open(d.behindMark(channel))
	return err == nil && f.Close() == nil
}

// lookForRoom reads how much room there is.
func (d *directory) lookForRoom() {
	free, err := d.FS.Free(d.Dir)
	if err != nil {
		free = -1
		err = fmt.Errorf("store.dir %s: %w", d.Dir, err)
		d.broken.Store(&err)
	} else {
		d.broken.Store(nil)
	}
	d.free.Store(free)
}

// failure returns what is wrong with the directory as a whole.
func (d *directory) failure() error {
	if p := d.broken.Load(); p != nil {
		return *p
	}
	return nil
}

func (d *directory) live(channel string) string { return path.Join(d.Dir, "live", channel) }

// channels returns the names of the channels that have a log.
func (d *directory) channels() ([]string, error) {
	infos, err := d.FS.ReadDir(path.Join(d.Dir, "live"))
	if err != nil {
		return nil, fmt.Errorf("store.dir: %w", err)
	}
	var names []string
	for _, i := range infos {
		if i.Dir && paths.ValidChannel(i.Name) {
			names = append(names, i.Name)
		}
	}
	slices.Sort(names)
	return names, nil
}

// logOptions returns those of a channel's log. Retention removes whole files, so they are small
// beside what may be kept.
func (d *directory) logOptions(c Channel) seglog.Options {
	o := seglog.Options{FS: d.FS, Dir: d.live(c.Name), FileBytes: 64 << 20}
	if least := cmp.Or(c.MaxBytes, d.limits.Load().Max); least > 0 {
		o.FileBytes = max(1<<20, min(o.FileBytes, least/16))
	}
	o.FileAge = max(time.Minute, c.Kept/16)
	return o
}

// newLog opens the log of a channel that begins. Files that are there already could not be read when the
// origin started: they are moved aside, not deleted.
func (d *directory) newLog(c Channel) (*seglog.Log, error) {
	dir := d.live(c.Name)
	if infos, err := d.FS.ReadDir(dir); err == nil && len(infos) > 0 {
		if _, err := d.moveAside(c.Name, "unread"); err != nil {
			return nil, fmt.Errorf("channel %s: move what cannot be read aside: %w", c.Name, err)
		}
	}
	if err := d.markBehind(c.Name, false); err != nil { // that of a former log
		return nil, err
	}
	l, _, err := seglog.Open(d.logOptions(c))
	return l, err
}

// moveAside gives the log of a channel a name that no channel can have, and returns it.
func (d *directory) moveAside(channel, why string) (string, error) {
	aside := d.live(channel) + "." + why + "-" + strconv.FormatInt(time.Now().UnixMilli(), 36)
	return aside, d.FS.Rename(d.live(channel), aside)
}

// removeLog removes the log of a channel.
func (d *directory) removeLog(channel string) error {
	dir := d.live(channel)
	infos, err := d.FS.ReadDir(dir)
	if err != nil {
		return nil // there is none
	}
	for _, i := range infos {
		if !i.Dir && strings.HasSuffix(i.Name, logSuffix) {
			if err := d.FS.Remove(path.Join(dir, i.Name)); err != nil {
				return fmt.Errorf("channel %s: remove its files: %w", channel, err)
			}
		}
	}
	return d.FS.RemoveDir(dir)
}

func (d *directory) close() error {
	unlock := d.unlock
	d.unlock = nil
	if unlock == nil {
		return nil
	}
	return unlock()
}
