package backup

import (
	"bufio"
	"cmp"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"weir/internal/storage/records"
)

const (
	// journalEvery is how much work a backup loses when it is killed.
	journalEvery = 30 * time.Second

	// Files while a backup is made.
	newManifest = manifestFile + ".new" // in its directory
	newRecords  = recordsFile + ".new"  // in maker.scratch
)

// A maker makes one backup.
type maker struct {
	copier
	Summary
	store, dir directory
	scratch    *os.Root // for the files that are made in the clear: dir, unless the backup is encrypted
	key        PublicKey

	copies    map[copyID]copyState
	linked    map[inode]string // the first path of each file that has several
	manifest  *gzip.Writer
	pending   []byte // entries of the copies that were made since journaled
	journaled time.Time
	titles    titles

	formerProfiles entry // in the former backup; zero: it has none
}

// A copyState is what is known of a whole copy in the directory.
type copyState struct {
	sum    [sha256.Size]byte
	former bool // the former backup has it
	wanted bool // the store had its file when it was measured
	listed bool // the new backup has it
}

// An inode tells files apart. A file system may give the number of a deleted file to a new one.
type inode struct {
	device, number uint64
	size, modified int64
}

// Make backs a store up into dir, which is missing, is empty, or has a former backup of that store. It copies only
// what dir lacks, and at the end deletes what only the former backup had.
func Make(ctx context.Context, s Store, dir string, progress Progress) (_ Summary, err error) {
	m := &maker{copier: copier{progress: progress}, copies: map[copyID]copyState{}, linked: map[inode]string{}, journaled: time.Now(), key: s.Key}
	m.titles = titles{assets: map[[2]string]bool{}, manifests: map[string]bool{}}
	if err := cmp.Or(checkApart(dir, s), CheckWhole(s.Dir), checkNoTrial(s.Dir)); err != nil {
		return Summary{}, err
	}
	if m.store, err = openDirectory(ctx, s.Dir, false); err != nil {
		return Summary{}, fmt.Errorf("store.dir: %w", err)
	}
	defer m.store.close()
	used, err := m.store.Stat(lockFile)
	for _, name := range []string{recordsFile, fleetFile} { // a restored store has no lock yet
		if errors.Is(err, fs.ErrNotExist) {
			used, err = m.store.Stat(name)
		}
	}
	if err != nil {
		return Summary{}, fmt.Errorf("store.dir %s is not the store of an origin: %w", s.Dir, err)
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return Summary{}, err
	}
	if m.dir, err = openDirectory(ctx, dir, true); err != nil {
		return Summary{}, err
	}
	defer m.dir.close()
	if err := m.mark(); err != nil {
		return Summary{}, err
	}
	defer func() { _, _, _ = m.dir.Remove(newManifest), m.dir.Remove(newRecords), m.dir.Remove(newProfiles) }()
	h := header{Format: format, Made: time.Now().UTC().Truncate(time.Second), Owner: ownerOf(used), Key: s.Key.ID()}
	m.scratch = m.dir.Root
	if s.Key != "" {
		h.Format = encryptedFormat
		name, unmade := os.MkdirTemp("", "weir-backup-")
		if unmade != nil {
			return Summary{}, fmt.Errorf("the records need a directory on this machine until they are encrypted: set TMPDIR: %w", unmade)
		}
		defer func() { err = errors.Join(err, os.RemoveAll(name)) }()
		if m.scratch, err = os.OpenRoot(name); err != nil {
			return Summary{}, err
		}
		defer m.scratch.Close()
	}
	if h.Store, err = m.readFormer(ctx); err != nil {
		return Summary{}, err
	}
	if err := m.measure(ctx, s); err != nil {
		return Summary{}, err
	}
	if err := m.prune(func(c copyState) bool { return c.former || c.wanted }); err != nil {
		return Summary{}, err
	}
	if info, err := m.dir.Stat("."); err != nil || statOf(info).Dev != statOf(used).Dev {
		s.KeepFree = 0
	}
	if err := m.dir.checkRoom(m.total, s.KeepFree); err != nil { // the origin would delete DVR to make up for it
		return Summary{}, err
	}
	if err := m.write(ctx, h, s); err != nil {
		_ = m.journal() // else the next backup copies those files again
		return Summary{}, err
	}
	if err := cmp.Or(m.dir.RemoveAll(journalFile), m.prune(func(c copyState) bool { return c.listed })); err != nil {
		m.Notes = append(m.Notes, "what only the former backup had cannot be deleted: "+err.Error())
	}
	m.Notes = append(m.Notes, m.titles.notes(s.HasBucket)...)
	m.Made = h.Made
	return m.Summary, nil
}

// mark takes an empty directory for backups, and refuses one that has other files.
func (m *maker) mark() error {
	names, err := m.dir.list(".")
	if err != nil || slices.Contains(names, markFile) {
		return err
	}
	if slices.ContainsFunc(names, func(name string) bool { return name != lostAndFound }) {
		return fmt.Errorf("%s is neither empty nor a backup of weir: name a new directory", m.dir.Name())
	}
	return m.dir.WriteFile(markFile, []byte("weir backup wrote this directory. weir restore verifies and restores it.\n"), 0o600)
}

// readFormer reads which copies the directory has, and returns the store's ID. It refuses the backup of another
// store: a nightly run after the loss of a disk must not replace the backup by one of an empty store.
func (m *maker) readFormer(ctx context.Context) (id string, err error) {
	var ids []string // a store that was moved into a database has two
	for _, name := range []string{recordsFile, fleetFile} {
		if found, err := m.storeID(ctx, name); err == nil {
			id, ids = found, append(ids, found)
		} else if !errors.Is(err, fs.ErrNotExist) { // the store of an earlier release has none
			return "", err
		}
	}
	if f, _, err := openFile(m.dir.Root, journalFile); err == nil {
		defer f.Close()
		for lines := bufio.NewScanner(f); lines.Scan(); {
			if e, err := parseEntry(lines.Text()); err == nil { // a full disk may have cut a line
				m.copies[e.id()] = copyState{sum: e.sum}
			}
		}
	}
	former, err := readManifest(m.dir.Root, func(e entry) error {
		if e.hasContent() {
			m.copies[e.id()] = copyState{sum: e.sum, former: true}
		}
		if e.path == profilesPath {
			m.formerProfiles = e
		}
		return context.Cause(ctx)
	})
	if former.Key != m.key.ID() { // one key opens all of a backup
		m.formerProfiles = entry{}
	}
	switch {
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return "", fmt.Errorf("%w; name a new directory", err)
	case former.Store != "" && !slices.Contains(ids, former.Store):
		return "", fmt.Errorf("%s has the backup of another store than %s, made at %s: restore that, or name a new directory",
			m.dir.Name(), m.store.Name(), former.Made.Format(time.RFC3339))
	}
	return id, nil
}

// storeID returns the first ID of a file of records.
func (m *maker) storeID(ctx context.Context, name string) (string, error) {
	id, err := records.ServedID(ctx, filepath.Join(m.store.Name(), name))
	if errors.Is(err, records.ErrNotServed) {
		id, _, err = m.copyRecords(ctx, name)
	}
	return id, err
}

// copyRecords makes newRecords. The sum is nil unless a running origin has handed the copy out.
func (m *maker) copyRecords(ctx context.Context, name string) (id string, sum []byte, err error) {
	if err := m.scratch.RemoveAll(newRecords); err != nil {
		return "", nil, err
	}
	return records.CopyAndSum(ctx, filepath.Join(m.store.Name(), name), filepath.Join(m.scratch.Name(), newRecords), meter{&m.copier})
}

// A meter counts what is written to it as progress.
type meter struct{ *copier }

func (m meter) Write(p []byte) (int, error) {
	m.done += int64(len(p))
	m.progress(m.done, max(m.done, m.total))
	return len(p), nil
}

// addMade adds a file that was made in m.scratch. With its sum, it becomes the copy, and is not read again.
func (m *maker) addMade(ctx context.Context, listedAs, name string, sum []byte) error {
	info, err := m.scratch.Stat(name)
	if err != nil {
		return err
	}
	if sum == nil || m.encrypts(listedAs) {
		return m.add(ctx, listedAs, info, m.scratch, name)
	}
	e := entryOf(listedAs, info)
	e.sum = [sha256.Size]byte(sum)
	if _, taken := m.copies[e.id()]; taken { // a coarse clock has given the former backup's copy the same time
		e.modified = time.Now().UnixNano()
	}
	if err := m.dir.MkdirAll(path.Dir(e.id().name()), 0o700); err != nil {
		return fmt.Errorf("%s: %w", m.dir.Name(), err)
	}
	if err := m.dir.Rename(name, e.id().name()); err != nil {
		return fmt.Errorf("%s: %w", m.dir.Name(), err)
	}
	m.Copied += e.size
	m.pending = append(m.pending, e.line()...)
	return m.list(e)
}

// measure finds how many bytes are to be copied, and which copies are still of use.
func (m *maker) measure(ctx context.Context, s Store) error {
	note := func(listedAs string, info fs.FileInfo, _ *os.Root, _ string) error {
		m.progress(0, 0)
		e := m.entryOf(listedAs, info)
		if !e.hasContent() {
			return nil
		}
		m.noteLinks(e, info)
		e = m.asCopied(e)
		if c, ok := m.copyOf(e); ok {
			c.wanted = true
			m.copies[e.id()] = c
		} else {
			m.total += e.size
		}
		return nil
	}
	err := walk(ctx, m.store, ".", func(name string, info fs.FileInfo) error { return note(storePrefix+name, info, nil, name) })
	return cmp.Or(err, walkHistory(ctx, s, note))
}

func inodeOf(info fs.FileInfo) inode {
	return inode{uint64(statOf(info).Dev), statOf(info).Ino, info.Size(), info.ModTime().UnixNano()}
}

func statOf(info fs.FileInfo) *syscall.Stat_t { return info.Sys().(*syscall.Stat_t) }

func (m *maker) entryOf(path string, info fs.FileInfo) entry {
	e := entryOf(path, info)
	e.link = m.linked[inodeOf(info)]
	return e
}

// noteLinks has the other names of a file become links to e.
func (m *maker) noteLinks(e entry, info fs.FileInfo) {
	if e.hasContent() && statOf(info).Nlink > 1 {
		m.linked[inodeOf(info)] = e.path
	}
}

// copyOf returns the copy that the directory has of a file.
func (m *maker) copyOf(e entry) (c copyState, ok bool) {
	id := e.id()
	if c, ok = m.copies[id]; ok {
		info, err := m.dir.Lstat(id.name())
		ok = err == nil && info.Mode().IsRegular() && info.Size() == e.size
	}
	return c, ok
}

// write copies the files, and then puts the manifest in place.
func (m *maker) write(ctx context.Context, h header, s Store) error {
	f, err := m.create(newManifest)
	if err != nil {
		return err
	}
	defer f.Close()
	buffered := bufio.NewWriter(f)
	m.manifest = gzip.NewWriter(buffered)
	if err := json.NewEncoder(m.manifest).Encode(h); err != nil {
		return err
	}
	// An asset's files go when it is removed. They are copied ahead, so that they are listed just before and after the records.
	clear(m.linked)
	err = walk(ctx, m.store, assetsDir, func(name string, info fs.FileInfo) error {
		_, err := m.take(ctx, storePrefix+name, info, m.store.Root, name)
		return err
	})
	if err != nil {
		return err
	}
	clear(m.linked)
	assets := map[string]bool{}
	add := func(name string, info fs.FileInfo) error {
		if path.Dir(name) == assetsDir {
			// A directory without a description is unfinished or removed, and the origin would erase it.
			if _, err := m.store.Lstat(path.Join(name, assetFile)); assets[name] || errors.Is(err, fs.ErrNotExist) {
				return errSkip
			}
			assets[name] = true
		}
		m.noteTitle(name)
		return m.add(ctx, storePrefix+name, info, m.store.Root, name)
	}
	fresh := false // the database has responded
	err = walk(ctx, m.store, ".", func(name string, info fs.FileInfo) error {
		if name == records.ProfilesFile {
			return errSkip // it is written in place, so addProfiles copies it
		}
		if name != recordsFile && name != fleetFile {
			return add(name, info)
		}
		_, sum, err := m.copyRecords(ctx, name)
		if err != nil {
			return err
		}
		if name == fleetFile && s.Refresh != nil {
			sum = nil // the copy changes
			if err := s.Refresh(ctx, filepath.Join(m.scratch.Name(), newRecords)); err != nil {
				m.Notes = append(m.Notes, "the backup has the records as this origin last saw them: "+err.Error())
			} else {
				fresh = true
			}
		}
		m.readNamed() // those of a fleet come last, and count
		if err := m.addMade(ctx, storePrefix+name, newRecords, sum); err != nil {
			return err
		}
		return walk(ctx, m.store, assetsDir, add)
	})
	if err != nil {
		return err
	}
	if err := m.addProfiles(ctx, s, fresh); err != nil {
		return fmt.Errorf("viewers' profiles: %w", err)
	}
	for path, name := range s.others() {
		if err := m.addOther(ctx, path, name); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("%s: %w", path, err)
		}
	}
	state, err := s.stateFiles()
	if err != nil {
		return err
	}
	for path, name := range state {
		if err := m.addOther(ctx, path, name); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	err = walkHistory(ctx, s, func(listedAs string, info fs.FileInfo, from *os.Root, name string) error {
		clear(m.linked) // a link cannot leave the store
		return m.add(ctx, listedAs, info, from, name)
	})
	if err != nil {
		return fmt.Errorf("the history of viewers: %w", err)
	}
	if err := cmp.Or(m.manifest.Close(), buffered.Flush(), f.Close(), m.dir.sync()); err != nil {
		return err
	}
	return cmp.Or(m.dir.Rename(newManifest, manifestFile), m.dir.sync())
}

// addOther adds a file that is outside the store.
func (m *maker) addOther(ctx context.Context, path, name string) error {
	name, err := filepath.EvalSymlinks(name)
	if err != nil {
		return err
	}
	dir, err := os.OpenRoot(filepath.Dir(name))
	if err != nil {
		return err
	}
	defer dir.Close()
	info, err := os.Stat(name)
	if err != nil {
		return err
	}
	clear(m.linked) // a link cannot leave the store
	return m.add(ctx, path, info, dir, filepath.Base(name))
}

// add lists a file or directory in the manifest, and copies it unless that is done.
func (m *maker) add(ctx context.Context, path string, info fs.FileInfo, from *os.Root, name string) error {
	e, err := m.take(ctx, path, info, from, name)
	if err != nil {
		return err
	}
	return m.list(e)
}

// list writes an entry into the manifest.
func (m *maker) list(e entry) error {
	m.count(e)
	if e.hasContent() {
		m.copies[e.id()] = copyState{sum: e.sum, listed: true}
	}
	_, err := m.manifest.Write(e.line())
	return err
}

// take returns the entry of a file or directory, and copies its content unless that is done.
func (m *maker) take(ctx context.Context, path string, info fs.FileInfo, from *os.Root, name string) (e entry, err error) {
	e = m.entryOf(path, info)
	if !e.hasContent() {
		return e, nil
	}
	e = m.asCopied(e)
	if c, ok := m.copyOf(e); ok {
		e.sum = c.sum
	} else if e, info, err = m.copyFile(ctx, path, from, name); err != nil {
		return e, err
	}
	m.noteLinks(e, info)
	if time.Since(m.journaled) > journalEvery {
		err = m.journal()
	}
	return e, err
}

// copyFile copies what a file has when it is opened. The origin only appends to a file, or replaces it by another.
func (m *maker) copyFile(ctx context.Context, path string, from *os.Root, name string) (e entry, info fs.FileInfo, err error) {
	in, info, err := openFile(from, name)
	if errors.Is(err, fs.ErrNotExist) {
		return e, nil, errGone
	} else if err != nil {
		return e, nil, fmt.Errorf("%s: %w", from.Name(), err)
	}
	defer in.Close()
	e, content, err := m.content(entryOf(path, info), in)
	if err != nil {
		return e, nil, err
	}
	out, err := m.create(e.id().name())
	if err != nil {
		return e, nil, err
	}
	e.sum, err = m.copy(ctx, out, content, e.size)
	if err = cmp.Or(err, out.Close()); err != nil {
		_ = m.dir.Remove(e.id().name())
		if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			err = errGone
		}
		return e, nil, err
	}
	m.copies[e.id()] = copyState{sum: e.sum}
	m.Copied, m.pending = m.Copied+e.size, append(m.pending, e.line()...)
	return e, info, nil
}

// create makes a private file in the backup's directory, in place of one that an interrupted backup has left.
func (m *maker) create(name string) (*os.File, error) {
	const flags = os.O_WRONLY | os.O_CREATE | os.O_EXCL
	f, err := m.dir.OpenFile(name, flags, 0o600)
	if err != nil {
		if err = cmp.Or(m.dir.MkdirAll(path.Dir(name), 0o700), m.dir.RemoveAll(name)); err == nil {
			f, err = m.dir.OpenFile(name, flags, 0o600)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", m.dir.Name(), err)
	}
	return f, nil
}

// journal makes the new copies durable, and then notes them for the next backup.
func (m *maker) journal() error {
	if err := m.dir.sync(); err != nil {
		return err
	}
	f, err := m.dir.OpenFile(journalFile, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(m.pending)
	m.pending, m.journaled = nil, time.Now()
	return cmp.Or(err, f.Close())
}

// prune deletes all copies but those to keep.
func (m *maker) prune(keep func(copyState) bool) error {
	for first := range 256 {
		names, err := m.dir.list(path.Dir(copyID{byte(first)}.name()))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("%s: %w", m.dir.Name(), err)
		}
		for _, name := range names {
			if id, _ := hex.DecodeString(name); len(id) == len(copyID{}) && !keep(m.copies[copyID(id)]) {
				if err := m.dir.RemoveAll(copyID(id).name()); err != nil {
					return fmt.Errorf("%s: %w", m.dir.Name(), err)
				}
			}
		}
	}
	return nil
}
