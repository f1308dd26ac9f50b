// Package backup copies an origin's store into a directory, and back.
//
// It promises that a backup is consistent whether the origin runs, stops or starts meanwhile, that the former backup
// in a directory stays whole until the new one is, and that no byte is restored before its checksum was verified.
// It needs only the origin's files: the origin erases no video while a backup has locked store.dir.
//
// A backup's directory holds:
//
//	weir-backup    marks the directory as a backup's
//	files/XX/ID    the copy of a file; ID is a hash of the file's path, size and time
//	manifest.gz    the path, mode and SHA-256 sum of each file; written last
//	copied         the durable copies of backups that were interrupted
//
// A [Snapshot] is such a directory without media, as one zip file. Its copies are encrypted to a [RecoveryKey].
package backup

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"weir/internal/base/backoff"
	"weir/internal/format/units"
	"weir/internal/storage/disk"
	"weir/internal/storage/records"
)

// Names in a backup's directory.
const (
	markFile     = "weir-backup"
	copiesDir    = "files"
	manifestFile = "manifest.gz"
	journalFile  = "copied"
)

// Names in store.dir.
const (
	recordsFile = "records.db"
	fleetFile   = recordsFile + records.ReplicaSuffix // the copy of a fleet's database
	lockFile    = "lock"
	liveDir     = "live"
	assetsDir   = "vod"
	assetFile   = "asset.json" // in an asset's directory
	// restoringFile exists from the start of a restore until all is durable.
	restoringFile = "restore-incomplete"
	// lostAndFound is in the top directory of many file systems, and does not keep it from being empty.
	lostAndFound = "lost+found"
)

// storePrefix is the prefix of the paths in a manifest that are below store.dir.
const storePrefix = "store.dir/"

// statePrefix is the prefix of the paths in a manifest that are below [Store.State].
const statePrefix = "state/"

// secretPath is that of [Store.SecretFile] in a manifest.
const secretPath = "drm.secret_file"

// A Store is where an origin has its files.
type Store struct {
	Dir          string
	ChannelsFile string    // "": it has none
	SecretFile   string    // of content keys; "": the config names none
	KeepFree     int64     // bytes that a backup on the same file system leaves free
	HasBucket    bool      // its videos are not in Dir
	Key          PublicKey // to which a backup encrypts all but the media; "": it does not
	// State is the state directory of weir serve, of which a backup also takes StateDirs; "": there is none.
	State     string
	StateDirs []string
	// Refresh brings a copy of the origin's copy of its database up to date. nil: it has no database.
	Refresh func(ctx context.Context, file string) error
	// DumpProfiles copies viewers' profiles out of that database.
	DumpProfiles func(ctx context.Context, to records.Table) error
}

// others returns the files outside Dir, by their paths in a manifest.
func (s Store) others() map[string]string {
	files := map[string]string{}
	if s.ChannelsFile != "" && !within(s.ChannelsFile, s.Dir) {
		files["encoder.channels_file"], files["encoder.channels_file.changes"] = s.ChannelsFile, s.ChannelsFile+".changes"
	}
	if s.SecretFile != "" && !within(s.SecretFile, s.Dir) {
		files[secretPath] = s.SecretFile
	}
	return files
}

// stateFiles returns the files in StateDirs but for the history, by their paths in a manifest.
func (s Store) stateFiles() (map[string]string, error) {
	files := map[string]string{}
	for _, dir := range s.StateDirs {
		err := fs.WalkDir(os.DirFS(s.State), dir, func(name string, d fs.DirEntry, err error) error {
			if errors.Is(err, fs.ErrNotExist) {
				return nil
			}
			if err == nil && d.IsDir() && name == dir+"/epg" { // it is large, and a restored edge fetches it again
				return fs.SkipDir
			}
			if err == nil && name == historyDir && d.IsDir() {
				return fs.SkipDir
			}
			if name == dir+"/drained" { // a machine is often drained for its last backup, and its successor is not
				return err
			}
			if err == nil && !d.IsDir() && name != historyDir && filepath.Ext(name) != ".new" { // that is being written
				files[statePrefix+name] = filepath.Join(s.State, name)
			}
			return err
		})
		if err != nil {
			return nil, fmt.Errorf("state directory %s: %w", s.State, err)
		}
	}
	return files, nil
}

// Progress is called often with the number of bytes that are done. total is 0 while the files are counted, and an estimate afterwards.
type Progress func(done, total int64)

// A Summary describes a backup.
type Summary struct {
	Made    time.Time
	Files   int
	Bytes   int64    // hard links count once
	Copied  int64    // of those, what [Make] did not find in the directory
	Damaged int      // files that are damaged or missing
	Notes   []string // for the operator
}

func (s *Summary) count(e entry) {
	if e.hasContent() {
		s.Bytes += e.size
	}
	if !e.mode.IsDir() {
		s.Files++
	}
}

// CheckWhole returns an error if a restore into a store.dir has started and not finished.
func CheckWhole(storeDir string) error {
	if _, err := os.Lstat(filepath.Join(storeDir, restoringFile)); err == nil {
		return fmt.Errorf("store.dir %s: weir restore has not finished there: run it again, or empty the directory", storeDir)
	}
	return nil
}

// checkApart returns an error if one of the two directories is in the other.
func checkApart(dir string, s Store) error {
	if within(dir, s.Dir) || within(s.Dir, dir) {
		return fmt.Errorf("%s and store.dir %s must not lie within each other: keep backups elsewhere, best on another disk", dir, s.Dir)
	}
	return nil
}

// within reports whether name, which need not exist, is dir or below it.
func within(name, dir string) bool {
	top, err := os.Stat(dir)
	if err != nil {
		return false
	}
	for name, _ = filepath.Abs(name); ; name = filepath.Dir(name) {
		if real, err := filepath.EvalSymlinks(name); err == nil {
			name = real
		}
		if info, err := os.Stat(name); err == nil && os.SameFile(info, top) {
			return true
		}
		if name == filepath.Dir(name) {
			return false
		}
	}
}

// A directory is locked, and no path or link leads out of it.
type directory struct {
	*os.Root
	unlock func() error
}

func openDirectory(ctx context.Context, name string, exclusive bool) (d directory, err error) {
	d.unlock, err = disk.LockDir(name, exclusive)
	for try := 0; try < 20 && errors.Is(err, disk.ErrLocked); try++ { // the origin's disk.Held locks it for a moment
		backoff.Sleep(ctx, 50*time.Millisecond)
		d.unlock, err = disk.LockDir(name, exclusive)
	}
	if errors.Is(err, disk.ErrLocked) {
		return d, fmt.Errorf("%s is in use by another weir backup or weir restore", name)
	} else if err != nil {
		return d, err
	}
	if d.Root, err = os.OpenRoot(name); err != nil {
		return d, errors.Join(err, d.unlock())
	}
	return d, nil
}

func (d directory) close() { _, _ = d.Close(), d.unlock() } // what counts is synced

// list returns the names in a directory below d.
func (d directory) list(dir string) ([]string, error) {
	f, err := d.OpenFile(dir, os.O_RDONLY|syscall.O_DIRECTORY, 0)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return f.Readdirnames(0)
}

// sync makes all durable that was written below d. A sync of each file would take hours for millions of segments.
func (d directory) sync() error {
	f, err := d.Open(".")
	if err != nil {
		return err
	}
	return errors.Join(syncFileSystem(f), f.Close())
}

// checkRoom returns an error if d has no room for so many bytes beside those that must stay free.
func (d directory) checkRoom(bytes, keepFree int64) error {
	// Some network file systems always report 0. A full disk is noticed by the first write.
	if free, err := disk.OS().Free(d.Name()); err == nil && (free > 0 || keepFree > 0) && free-keepFree < bytes {
		err := fmt.Errorf("%w: %s needs %s and has %s", syscall.ENOSPC, d.Name(), units.Size(bytes), units.Size(max(0, free-keepFree)))
		if keepFree > 0 {
			err = fmt.Errorf("%w beside store.keep_free", err)
		}
		return err
	}
	return nil
}

// openFile opens a regular file, and does not wait for a writer if it is a named pipe.
func openFile(dir *os.Root, name string) (*os.File, fs.FileInfo, error) {
	f, err := dir.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil, nil, err
	}
	info, err := f.Stat()
	if err == nil && !info.Mode().IsRegular() {
		err = fmt.Errorf("%s is not a regular file", f.Name())
	}
	if err != nil {
		return nil, nil, errors.Join(err, f.Close())
	}
	return f, info, nil
}

// A copier copies files, and reports its progress.
type copier struct {
	progress    Progress
	done, total int64
	buffer      [256 << 10]byte
}

// A readError is a failure of what is copied, as opposed to where it goes.
type readError struct{ error }

func (e readError) Unwrap() error { return e.error }

// copy copies size bytes, and returns their sum.
func (c *copier) copy(ctx context.Context, to io.Writer, from io.Reader, size int64) (sum [sha256.Size]byte, _ error) {
	hash := sha256.New()
	for size > 0 && ctx.Err() == nil {
		p := c.buffer[:min(size, int64(len(c.buffer)))]
		if _, err := io.ReadFull(from, p); err != nil {
			return sum, readError{err}
		}
		if _, err := io.MultiWriter(to, hash).Write(p); err != nil {
			return sum, err
		}
		size, c.done = size-int64(len(p)), c.done+int64(len(p))
		c.progress(c.done, max(c.done, c.total))
	}
	return [sha256.Size]byte(hash.Sum(nil)), context.Cause(ctx)
}

func syncFileSystem(f *os.File) error { return os.NewSyscallError("syncfs", unix.Syncfs(int(f.Fd()))) }
