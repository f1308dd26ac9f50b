package tree

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
)

// MaxFiles bounds the files and folders of a tree.
const MaxFiles = 1_000_000

// A Walk lists the files in a directory. It opens no file other than lists of what to ignore.
type Walk struct {
	Dir      string
	Flat     bool // it lists the folders in Dir, and nothing within them
	Confined bool // it follows no symbolic link that leads out of Dir
}

// A Listing is what a [Walk] has found.
type Listing struct {
	Files   []File
	Ignored []Ignored
	Unread  []string // folders and files that could not be read, so that sidecars may be missing
}

type walker struct {
	Walk
	Listing
	real    string            // Dir without links
	entered map[string]string // the paths of folders, by those without links
	linked  []folder          // they come last, so that a folder is listed under its own name
}

type folder struct {
	path, real string
	rules      []rule
}

// List returns the files, in the same order each time.
func (o Walk) List(ctx context.Context) (Listing, error) {
	real, err := filepath.Abs(o.Dir)
	if err == nil {
		real, err = filepath.EvalSymlinks(real)
	}
	if err != nil {
		return Listing{}, err
	}
	w := &walker{Walk: o, real: real, entered: map[string]string{}, linked: []folder{{path: ".", real: real}}}
	for i := 0; i < len(w.linked) && err == nil; i++ {
		err = w.enter(ctx, w.linked[i])
	}
	return w.Listing, err
}

func (w *walker) enter(ctx context.Context, d folder) error {
	if first, again := w.entered[d.real]; again {
		w.Ignored = append(w.Ignored, Ignored{d.path, "it is a link to the folder " + first + ", which is read already", true})
		return nil
	}
	w.entered[d.real] = d.path
	entries, err := os.ReadDir(d.real)
	if err == nil && !w.Flat {
		d.rules, err = rulesOf(d, entries)
	}
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case err != nil && d.path == ".":
		return err
	case err != nil:
		w.unread(d.path, err)
		return nil
	case len(w.Files)+len(w.Ignored)+len(w.entered)+len(entries) > MaxFiles:
		return fmt.Errorf("it has more than %d files and folders", MaxFiles)
	}
	for _, e := range entries {
		below := folder{path.Join(d.path, e.Name()), filepath.Join(d.real, e.Name()), d.rules}
		if why := excluded(below); why != "" {
			w.Ignored = append(w.Ignored, Ignored{Path: below.path, Reason: why})
		} else if !e.IsDir() || w.Flat {
			w.add(below, e.Type() == fs.ModeSymlink)
		} else if err := w.enter(ctx, below); err != nil {
			return err
		}
	}
	return nil
}

// add lists a file, or what a link leads to.
func (w *walker) add(f folder, link bool) {
	info, err := os.Stat(f.real)
	if err == nil && link {
		f.real, err = filepath.EvalSymlinks(f.real)
	}
	refuse := func(why string) { w.Ignored = append(w.Ignored, Ignored{f.path, why, true}) }
	switch {
	case errors.Is(err, fs.ErrNotExist) && !link: // it was just deleted
	case err != nil:
		w.unread(f.path, err)
	case link && w.Confined && w.Flat && !within(w.real, f.real):
		refuse(errOutside.Error() + ", or set vod.watch_links")
	case link && w.Confined && !within(w.real, f.real):
		refuse(errOutside.Error())
	case info.Mode().IsRegular(), info.IsDir() && w.Flat:
		w.Files = append(w.Files, File{f.path, info.Size(), info.ModTime().UnixNano(), info.IsDir()})
	case !info.IsDir():
		refuse("it is neither a file nor a folder")
	case within(f.real, w.real):
		refuse("it is a link to a folder that contains it, which makes a loop")
	default:
		w.linked = append(w.linked, f)
	}
}

func (w *walker) unread(path string, err error) {
	w.Ignored, w.Unread = append(w.Ignored, Ignored{path, Unreadable(err), true}), append(w.Unread, path)
}

// Unreadable returns an error of the file system as the reason for ignoring its file.
func Unreadable(err error) string {
	if e, ok := errors.AsType[*fs.PathError](err); ok {
		err = e.Err
	}
	return "it cannot be read: " + err.Error()
}

var errOutside = errors.New("it is a link that leads out of the folder: mount or move its target there")

// Confine returns an error if the links in a path lead out of dir. A file may have become a link since it was listed.
func Confine(dir, name string) error {
	dir, err := filepath.EvalSymlinks(dir)
	if err == nil {
		name, err = filepath.EvalSymlinks(name)
	}
	if err == nil && !within(dir, name) {
		return errOutside
	}
	return err
}

func within(dir, name string) bool {
	rel, err := filepath.Rel(dir, name)
	return err == nil && filepath.IsLocal(rel)
}

// ErrTooLarge says that a file has more bytes than one of its kind may have.
var ErrTooLarge = errors.New("it is too large")

// ReadFile reads a regular file of at most limit bytes.
func ReadFile(name string, limit int64) ([]byte, error) {
	if info, err := os.Stat(name); err == nil && !info.Mode().IsRegular() { // opening a pipe would block
		return nil, errors.New("it is no regular file")
	}
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	data, err := io.ReadAll(io.LimitReader(f, limit+1))
	if int64(len(data)) > limit {
		return nil, ErrTooLarge
	}
	return data, err
}
