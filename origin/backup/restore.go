package backup

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"weir/internal/storage/disk"
)

// ErrDamaged says that files of a backup are damaged or missing.
var ErrDamaged = errors.New("files of the backup are damaged or missing")

// ReadOptions configures [Check] and [Restore].
type ReadOptions struct {
	Progress Progress
	// Damaged is called with what is wrong with each damaged or missing file.
	Damaged func(error)
	// SkipDamaged has a restore succeed without those files.
	SkipDamaged bool
	// Key opens an encrypted snapshot or backup. It may be nil.
	Key *RecoveryKey
	// Trial has a restore make a trial copy. Any other calls Confirm, if that is set, before it writes anything.
	Trial   bool
	Confirm func(Contents) error
}

// A reader reads one backup.
type reader struct {
	copier
	Summary
	opts  ReadOptions
	dir   source
	owner owner
	keyID string           // as in the header
	lost  map[string]bool  // the paths of damaged files
	loose map[string]entry // by their paths: the files that [Contents] may read
}

// openBackup verifies the manifest of a backup. The caller closes r.dir.
func openBackup(ctx context.Context, dir string, o ReadOptions) (r *reader, err error) {
	r = &reader{copier: copier{progress: o.Progress}, opts: o, lost: map[string]bool{}, loose: map[string]entry{}}
	if r.dir, err = openSource(ctx, dir, o.Key); err != nil {
		return nil, err
	}
	h, err := readManifestOf(r.dir, func(e entry) error {
		r.count(e)
		if path.Dir(e.path)+"/" == storePrefix || strings.HasPrefix(e.path, statePrefix) && !isHistory(e.path) {
			r.loose[e.path] = e
		}
		r.progress(0, 0)
		return context.Cause(ctx)
	})
	if errors.Is(err, fs.ErrNotExist) {
		err = fmt.Errorf("%s has no whole backup: weir backup writes %s last, and that is missing", dir, manifestFile)
	}
	if err != nil {
		r.dir.close()
		return nil, err
	}
	r.Made, r.total, r.owner = h.Made, r.Bytes, h.Owner
	r.keyID = h.Key
	return r, nil
}

// Check verifies all files of a backup. The error is [ErrDamaged] if some are not as they were written.
func Check(ctx context.Context, dir string, o ReadOptions) (Summary, error) {
	r, err := openBackup(ctx, dir, o)
	if err != nil {
		return Summary{}, err
	}
	defer r.dir.close()
	if err := r.checkKey(false); err != nil {
		return Summary{}, err
	}
	err = r.each(func(e entry) error { return r.read(ctx, e, io.Discard) })
	return r.Summary, err
}

// each calls do for all entries, and goes on after those that are damaged.
func (r *reader) each(do func(entry) error) error {
	_, err := readManifestOf(r.dir, func(e entry) error {
		var err error = readError{fmt.Errorf("it is a link to %q", e.link)}
		if !r.lost[e.link] {
			err = do(e)
		}
		if _, damaged := errors.AsType[readError](err); !damaged {
			return err
		}
		r.lost[e.path], r.Damaged = true, r.Damaged+1
		r.opts.Damaged(fmt.Errorf("%q: %w", e.path, err))
		return nil
	})
	if err == nil && r.Damaged > 0 && !r.opts.SkipDamaged {
		return fmt.Errorf("%w: %d of %d", ErrDamaged, r.Damaged, r.Files)
	}
	return err
}

// readCopy is [reader.read] for the copy as it is stored.
func (r *reader) readCopy(ctx context.Context, e entry, to io.Writer) error {
	if !e.hasContent() {
		return nil
	}
	name := e.id().name()
	damaged := func(how string) error {
		return readError{fmt.Errorf("its copy %s %s", filepath.Join(r.dir.Name(), name), how)}
	}
	f, size, err := r.dir.open(name)
	if errors.Is(err, fs.ErrNotExist) {
		return damaged("is missing")
	} else if err != nil {
		return damaged("cannot be read: " + err.Error())
	}
	defer f.Close()
	if size != e.size {
		return damaged(fmt.Sprintf("has %d bytes instead of %d", size, e.size))
	}
	sum, err := r.copy(ctx, to, f, e.size)
	if err == nil && sum != e.sum {
		return damaged("has a wrong checksum")
	}
	return err
}

// Restore puts a backup or a snapshot into a store.dir that is missing, is empty, or has an unfinished restore. Until it has
// succeeded, [CheckWhole] fails for that directory.
func Restore(ctx context.Context, dir string, s Store, o ReadOptions) (Summary, error) {
	if err := checkApart(dir, s); err != nil {
		return Summary{}, err
	}
	if IsSnapshot(dir) && !o.SkipDamaged { // it is small enough to be read twice
		if found, err := Check(ctx, dir, o); err != nil {
			return found, err
		}
	}
	r, err := openBackup(ctx, dir, o)
	if err != nil {
		return Summary{}, err
	}
	defer r.dir.close()
	if err := r.checkKey(true); err != nil {
		return Summary{}, err
	}
	if !o.Trial && o.Confirm != nil {
		if err := o.Confirm(r); err != nil {
			return Summary{}, err
		}
	}
	r.owner = r.owner.in(s.Dir)
	if err := r.owner.makeDirs(filepath.Clean(s.Dir)); err != nil {
		return Summary{}, fmt.Errorf("store.dir: %w", err)
	}
	store, err := openDirectory(ctx, s.Dir, true)
	if err != nil {
		return Summary{}, fmt.Errorf("store.dir: %w", err)
	}
	defer store.close()
	if err := r.begin(store); err != nil {
		return Summary{}, err
	}
	err = r.each(func(e entry) error {
		if name, ok := strings.CutPrefix(e.path, storePrefix); ok {
			return r.put(ctx, e, store.Root, name)
		}
		if name, ok := strings.CutPrefix(e.path, statePrefix); ok {
			return r.putState(ctx, e, s.State, name)
		}
		return r.putOther(ctx, e, s.others()[e.path])
	})
	if err == nil && o.Trial {
		err = cmp.Or(store.WriteFile(trialFile, []byte(trialText), 0o640), r.owner.give(store.Lchown, trialFile))
	}
	if err == nil && o.Key != nil {
		err = r.noteKey(store)
	}
	if err == nil && s.State != "" {
		err = syncHistory(s.State)
	}
	if err == nil {
		err = store.sync()
	}
	if err == nil {
		err = cmp.Or(store.Remove(restoringFile), store.sync())
	}
	return r.Summary, err
}

// RestoredKeyFile is in the [SnapshotsDir] of a restored store. It has the public half of the key that the restore was given,
// and the time of the backup.
const RestoredKeyFile = "restored.pub"

func (r *reader) noteKey(store directory) error {
	name := filepath.Join(SnapshotsDir, RestoredKeyFile)
	return cmp.Or(store.MkdirAll(SnapshotsDir, 0o700), r.owner.give(store.Lchown, SnapshotsDir),
		store.WriteFile(name, []byte(r.opts.Key.Public()+"\n"), 0o600), store.Chtimes(name, time.Time{}, r.Made), r.owner.give(store.Lchown, name))
}

// begin leaves nothing in the store but restoringFile.
func (r *reader) begin(store directory) error {
	names, err := store.list(".")
	if err != nil {
		return fmt.Errorf("store.dir %s: %w", store.Name(), err)
	}
	if slices.Contains(names, lockFile) {
		if unlock, err := disk.OS().Lock(filepath.Join(store.Name(), lockFile)); err == nil {
			_ = unlock()
		} else if errors.Is(err, disk.ErrLocked) {
			return fmt.Errorf("store.dir %s is in use: stop the origin, and move the directory away", store.Name())
		}
	}
	unfinished := slices.Contains(names, restoringFile)
	for _, name := range names {
		switch {
		case name == lostAndFound || name == restoringFile:
		case !unfinished:
			return fmt.Errorf("store.dir %s is not empty (it has %q), and a restore replaces nothing: move the directory or its content away", store.Name(), name)
		default:
			if err := store.RemoveAll(name); err != nil {
				return fmt.Errorf("store.dir %s: %w", store.Name(), err)
			}
		}
	}
	if err := store.checkRoom(r.Bytes, 0); err != nil {
		return err
	}
	if err := cmp.Or(store.WriteFile(restoringFile, nil, 0o600), r.owner.give(store.Lchown, "."), store.sync()); err != nil {
		return fmt.Errorf("store.dir %s: %w", store.Name(), err)
	}
	return nil
}

// put makes a directory, a link or a file. It leaves no file that is not intact.
func (r *reader) put(ctx context.Context, e entry, into *os.Root, name string) error {
	if e.link != "" {
		if err := into.Link(strings.TrimPrefix(e.link, storePrefix), name); err != nil {
			return fmt.Errorf("%s: recordings need a file system with hard links: %w", into.Name(), err)
		}
		return nil
	}
	if e.mode.IsDir() {
		return cmp.Or(into.Mkdir(name, e.mode.Perm()|0o700), r.owner.give(into.Lchown, name))
	}
	f, err := into.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, e.mode.Perm())
	if err != nil {
		return fmt.Errorf("%s: %w", into.Name(), err)
	}
	if err := cmp.Or(r.read(ctx, e, f), f.Close()); err != nil {
		return cmp.Or(into.Remove(name), err)
	}
	// With its former time the next backup finds the file's copy.
	return cmp.Or(into.Chtimes(name, time.Time{}, time.Unix(0, r.timeOf(e))), r.owner.give(into.Lchown, name))
}

// putState makes a file in the state directory of weir serve, unless it exists. state is "" if there is none.
func (r *reader) putState(ctx context.Context, e entry, state, name string) error {
	note := "the keys, revocations and certificates of weir serve are not restored: to restore them too, give --state DIR or its weir.yaml"
	if state != "" {
		if _, err := os.Lstat(filepath.Join(state, name)); err != nil {
			return r.putOther(ctx, e, filepath.Join(state, name))
		}
		top, _, _ := strings.Cut(name, "/")
		note = "the files that " + filepath.Join(state, top) + " has stay as they are: for those of the backup, move it away too, and restore again"
	}
	if !slices.Contains(r.Notes, note) {
		r.Notes = append(r.Notes, note)
	}
	return r.read(ctx, e, io.Discard)
}

// putOther makes a file outside the store, unless it exists. name is "" if the config has no place for it.
func (r *reader) putOther(ctx context.Context, e entry, name string) error {
	if _, err := os.Lstat(name); name == "" || err == nil {
		why := name + " exists, and stays as it is; a lone origin runs the channels of that file, so for those of the backup move it away too, and restore again"
		if name == "" {
			why = "the config names no such file outside store.dir"
		} else if e.path == secretPath {
			return r.keepSecret(ctx, e, name)
		}
		r.Notes = append(r.Notes, fmt.Sprintf("%q is not restored: %s", e.path, why))
		return r.read(ctx, e, io.Discard)
	}
	if err := r.owner.makeDirs(filepath.Dir(name)); err != nil {
		return err
	}
	root, err := os.OpenRoot(filepath.Dir(name))
	if err != nil {
		return err
	}
	defer root.Close()
	if err := r.put(ctx, e, root, filepath.Base(name)); err != nil || isHistory(e.path) {
		return err
	}
	return directory{Root: root}.sync()
}

// keepSecret leaves the file of the secret of content keys as it is, and warns if the backup has another.
func (r *reader) keepSecret(ctx context.Context, e entry, name string) error {
	var saved bytes.Buffer
	if err := r.read(ctx, e, &saved); err != nil {
		return err
	}
	note := fmt.Sprintf("%q is not restored: %s exists, and stays as it is", e.path, name)
	if now, err := os.ReadFile(name); err == nil && !bytes.Equal(now, saved.Bytes()) {
		note += "; it differs from the backup's, so encrypted titles may be refused: if weir secret replace content has changed it, " +
			"copy secrets.json and secrets.key from the former store.dir or another node into the restored one, or else set drm.replaces_secret as weir check says"
	}
	r.Notes = append(r.Notes, note)
	return nil
}
