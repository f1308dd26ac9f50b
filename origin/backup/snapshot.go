package backup

import (
	"archive/zip"
	"cmp"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"hash"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/klauspost/compress/flate"

	"weir/internal/storage/records"
)

// SnapshotsDir is the directory in store.dir that has the snapshots. A backup leaves it out.
const SnapshotsDir = "snapshots"

// maxLooseFile is the size above which a file at the top of store.dir is none of the origin's keys or lists.
const maxLooseFile = 64 << 20

// A Snapshot is what a running origin saves of itself: all but its media. It is written as a zip file of a backup's
// directory, so [Check] and [Restore] read it too.
type Snapshot struct {
	Store   Store
	Made    time.Time
	ID      string // the first ID of the records
	InFleet bool   // the records are the copy of a database
	// Records and Profiles write the images of their files. Profiles may write none.
	Records, Profiles func(records.ImageWriter) error
	// LeftOut are the beginnings of the paths below Store.State that it does without.
	LeftOut []string
}

// A zipper writes a snapshot.
type zipper struct {
	zip     *zip.Writer
	made    time.Time
	entries []entry
	sums    []hash.Hash // of the entries
}

// Write writes the snapshot.
func (s Snapshot) Write(to io.Writer) error {
	z := &zipper{zip: zip.NewWriter(to), made: s.Made}
	z.zip.RegisterCompressor(zip.Deflate, func(w io.Writer) (io.WriteCloser, error) { return flate.NewWriter(w, flate.BestSpeed) })
	dir, err := os.Stat(s.Store.Dir)
	if err != nil {
		return fmt.Errorf("store.dir: %w", err)
	}
	name := recordsFile
	if s.InFleet {
		name = fleetFile
	}
	if err := s.Records(z.image(storePrefix + name)); err != nil {
		return err
	}
	if err := s.Profiles(z.image(profilesPath)); err != nil {
		return err
	}
	// The files come after the records, since a lone origin runs the channels of its file, which it writes first.
	files, err := s.files()
	if err != nil {
		return err
	}
	for _, path := range slices.Sorted(maps.Keys(files)) {
		if err := z.addFile(path, files[path]); err != nil {
			return err
		}
	}
	return z.finish(header{Format: format, Made: s.Made, Store: s.ID, Owner: ownerOf(dir)})
}

// files returns what the snapshot has beside the images, by the paths in its manifest.
func (s Snapshot) files() (map[string]string, error) {
	files, err := s.Store.stateFiles()
	if err != nil {
		return nil, err
	}
	for _, prefix := range s.LeftOut {
		maps.DeleteFunc(files, func(path, _ string) bool { return strings.HasPrefix(path, statePrefix+prefix) })
	}
	maps.Copy(files, s.Store.others())
	top, err := os.ReadDir(s.Store.Dir)
	if err != nil {
		return nil, fmt.Errorf("store.dir: %w", err)
	}
	for _, d := range top {
		name := filepath.Join(s.Store.Dir, d.Name())
		ofImage := strings.HasPrefix(d.Name(), recordsFile) || strings.HasPrefix(d.Name(), records.ProfilesFile)
		if ofImage || isLeftOut(d.Name()) || filepath.Ext(name) == ".new" {
			continue
		}
		if info, err := os.Stat(name); err != nil || info.Size() <= maxLooseFile { // addFile has the error too
			files[storePrefix+d.Name()] = name
		}
	}
	return files, nil
}

func (z *zipper) image(path string) records.ImageWriter {
	return func(size int64) (io.Writer, error) {
		return z.create(entry{path: path, mode: 0o600, size: size, modified: z.made.UnixNano()})
	}
}

// create begins the copy of a file.
func (z *zipper) create(e entry) (io.Writer, error) {
	w, err := z.member(e.id().name())
	if err != nil {
		return nil, err
	}
	sum := sha256.New()
	z.entries = append(z.entries, e)
	z.sums = append(z.sums, sum)
	return io.MultiWriter(w, sum), nil
}

func (z *zipper) member(name string) (io.Writer, error) {
	h := &zip.FileHeader{Name: name, Method: zip.Deflate, Modified: z.made}
	h.SetMode(0o600)
	return z.zip.CreateHeader(h)
}

// addFile adds a regular file, if there is one of that name.
func (z *zipper) addFile(path, name string) error {
	info, err := os.Stat(name)
	if errors.Is(err, fs.ErrNotExist) || err == nil && !info.Mode().IsRegular() {
		return nil
	}
	f, err := os.Open(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	defer f.Close()
	if info, err = f.Stat(); err != nil { // it may have been replaced
		return err
	}
	w, err := z.create(entryOf(path, info))
	if err != nil {
		return err
	}
	if _, err = io.CopyN(w, f, info.Size()); errors.Is(err, io.EOF) {
		return fmt.Errorf("%s was cut short while it was read", name)
	}
	return err
}

func (z *zipper) finish(h header) error {
	w, err := z.member(manifestFile)
	if err != nil {
		return err
	}
	manifest := gzip.NewWriter(w)
	err = json.NewEncoder(manifest).Encode(h)
	for i, e := range z.entries {
		e.sum = [sha256.Size]byte(z.sums[i].Sum(nil))
		_, failed := manifest.Write(e.line())
		err = cmp.Or(err, failed)
	}
	return cmp.Or(err, manifest.Close(), z.zip.Close())
}

// Unpack verifies all files of a snapshot, and writes the images of its records and its profiles, if it has any. The error
// is [ErrDamaged] unless the snapshot is intact. After an error the caller discards what was written.
func Unpack(ctx context.Context, file string, toRecords, toProfiles io.Writer) error {
	var first error
	r, err := openBackup(ctx, file, ReadOptions{Progress: func(int64, int64) {}, Damaged: func(err error) { first = cmp.Or(first, err) }})
	if ctx.Err() != nil && err != nil || errors.Is(err, fs.ErrPermission) {
		return err
	} else if err != nil {
		return fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	defer r.dir.close()
	places := map[string]io.Writer{storePrefix + recordsFile: toRecords, storePrefix + fleetFile: toRecords, profilesPath: toProfiles}
	err = r.each(func(e entry) error { return r.read(ctx, e, cmp.Or(places[e.path], io.Discard)) })
	if errors.Is(err, ErrDamaged) {
		return fmt.Errorf("%w: %w", ErrDamaged, first)
	}
	return err
}
