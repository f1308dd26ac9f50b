package jobs

import (
	"archive/tar"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"
	"time"
)

const maxLink = 4096 // bytes of the target of a symbolic link

var errBadArchive = errors.New("the tar archive cannot be used")

// isArchive reports whether a file starts like a tar archive (POSIX.1-2017, pax: "ustar Interchange Format").
func isArchive(f io.ReaderAt) bool {
	magic := make([]byte, 6)
	_, err := f.ReadAt(magic, 257)
	return err == nil && (string(magic) == "ustar\x00" || string(magic) == "ustar ")
}

// An archive is a tar archive as a file system. Nothing is unpacked, so it takes no room and its names reach no disk.
// It does not follow symbolic links: the library does, as in any folder, and refuses those that lead out.
type archive struct {
	from    io.ReaderAt
	entries map[string]*entry // by path
}

// An entry is a file or directory of an archive.
type entry struct {
	name         string
	dir          bool
	link         string // the target of a symbolic link
	offset, size int64
	children     []fs.DirEntry
}

// openArchive reads the names in an archive. If all of them are in one directory, it returns that.
func openArchive(f interface {
	io.ReadSeeker
	io.ReaderAt
}) (fs.FS, error) {
	a := &archive{f, map[string]*entry{".": {name: ".", dir: true}}}
	for r := tar.NewReader(f); ; {
		h, err := r.Next()
		if err == io.EOF {
			break
		}
		if _, ofDisk := errors.AsType[*fs.PathError](err); ofDisk {
			return nil, err
		} else if err != nil {
			return nil, fmt.Errorf("%w: it is damaged or cut short: %w", errBadArchive, err)
		}
		offset, err := f.Seek(0, io.SeekCurrent) // the reader has no buffer
		if err != nil {
			return nil, err
		}
		if err := a.add(h, offset); err != nil {
			return nil, fmt.Errorf("%w: %.200q %w", errBadArchive, h.Name, err)
		}
	}
	if top := a.entries["."].children; len(top) == 1 && top[0].IsDir() {
		return fs.Sub(a, top[0].Name())
	}
	return a, nil
}

func (a *archive) add(h *tar.Header, offset int64) error {
	name := path.Clean(h.Name)
	e := &entry{name: path.Base(name), offset: offset, size: h.Size}
	switch {
	case h.Typeflag == tar.TypeDir || h.Typeflag == tar.TypeXGlobalHeader:
		return nil
	case !fs.ValidPath(name) || len(name) > 1024:
		return errors.New("is no name within a folder")
	case strings.Contains("/"+name, "/."): // hidden, as the ._ files of macOS
		return nil
	case h.Typeflag == tar.TypeLink && a.entries[path.Clean(h.Linkname)] != nil:
		target := a.entries[path.Clean(h.Linkname)]
		e.offset, e.size, e.link = target.offset, target.size, target.link
	case h.Typeflag == tar.TypeSymlink && h.Linkname != "" && len(h.Linkname) <= maxLink:
		e.link, e.size = h.Linkname, 0
	case h.Typeflag != tar.TypeReg || h.PAXRecords["GNU.sparse.major"] != "" || h.PAXRecords["GNU.sparse.size"] != "":
		return errors.New("is neither a plain file nor a link within the archive: leave it out, and make the archive without --sparse")
	}
	return a.insert(name, e)
}

// insert adds an entry, and the directories above it.
func (a *archive) insert(name string, e *entry) error {
	if a.entries[name] != nil {
		return errors.New("is there twice")
	}
	if len(a.entries) > maxFiles {
		return fmt.Errorf("is beyond the %d files that a folder may have", maxFiles)
	}
	dir := path.Dir(name)
	if parent := a.entries[dir]; parent == nil || !parent.dir {
		if err := a.insert(dir, &entry{name: path.Base(dir), dir: true}); err != nil {
			return err
		}
	}
	a.entries[name] = e
	a.entries[dir].children = append(a.entries[dir].children, fs.FileInfoToDirEntry(e))
	return nil
}

// Open implements [fs.FS].
func (a *archive) Open(name string) (fs.File, error) {
	e := a.entries[name]
	if e == nil {
		return nil, &fs.PathError{Op: "open", Path: name, Err: fs.ErrNotExist}
	}
	return &openEntry{io.NewSectionReader(a.from, e.offset, e.size), e, e.children}, nil
}

// Lstat implements [fs.ReadLinkFS].
func (a *archive) Lstat(name string) (fs.FileInfo, error) { return fs.Stat(a, name) }

// ReadLink implements [fs.ReadLinkFS].
func (a *archive) ReadLink(name string) (string, error) {
	if e := a.entries[name]; e != nil && e.link != "" {
		return e.link, nil
	}
	return "", &fs.PathError{Op: "readlink", Path: name, Err: fs.ErrInvalid}
}

// Name implements [fs.FileInfo].
func (e *entry) Name() string { return e.name }

// Size implements [fs.FileInfo].
func (e *entry) Size() int64 { return e.size }

// ModTime implements [fs.FileInfo].
func (e *entry) ModTime() time.Time { return time.Time{} }

// IsDir implements [fs.FileInfo].
func (e *entry) IsDir() bool { return e.dir }

// Sys implements [fs.FileInfo].
func (e *entry) Sys() any { return nil }

// Mode implements [fs.FileInfo].
func (e *entry) Mode() fs.FileMode {
	switch {
	case e.dir:
		return fs.ModeDir | 0o555
	case e.link != "":
		return fs.ModeSymlink | 0o777
	}
	return 0o444
}

type openEntry struct {
	*io.SectionReader
	entry    *entry
	unlisted []fs.DirEntry
}

// Stat implements [fs.File].
func (f *openEntry) Stat() (fs.FileInfo, error) { return f.entry, nil }

// Close implements [fs.File].
func (f *openEntry) Close() error { return nil }

// ReadDir implements [fs.ReadDirFile].
func (f *openEntry) ReadDir(n int) ([]fs.DirEntry, error) {
	if n > 0 && len(f.unlisted) == 0 {
		return nil, io.EOF
	}
	if n <= 0 || n > len(f.unlisted) {
		n = len(f.unlisted)
	}
	list := slices.Clone(f.unlisted[:n])
	f.unlisted = f.unlisted[n:]
	return list, nil
}
