package transcode

import (
	"errors"
	"io"
	"os"
	"path/filepath"
)

// A folder is a directory that is being filled. Its files are on the disk when they are closed.
type folder struct {
	dir  string
	room func(bytes int64) error
}

// A file is being written.
type file struct {
	f    *os.File
	room func(bytes int64) error
}

func (d folder) create(name string) (*file, error) {
	f, err := os.Create(filepath.Join(d.dir, name))
	if err != nil {
		return nil, err
	}
	return &file{f, d.room}, nil
}

func (f *file) Write(p []byte) (int, error) {
	if f.room != nil {
		if err := f.room(int64(len(p))); err != nil {
			return 0, err
		}
	}
	return f.f.Write(p)
}

// finish closes the file, and returns the error of writing it, if there was one.
func (f *file) finish(written error) error {
	if written != nil {
		_ = f.f.Close()
		return written
	}
	return errors.Join(f.f.Sync(), f.f.Close())
}

func (d folder) write(name string, content []byte) error {
	f, err := d.create(name)
	if err != nil {
		return err
	}
	_, err = f.Write(content)
	return f.finish(err)
}

// link gives a file a name in the folder. It copies the file where the file system cannot do that.
func (d folder) link(name, path string) error {
	if os.Link(path, filepath.Join(d.dir, name)) == nil {
		return nil
	}
	from, err := os.Open(path)
	if err != nil {
		return err
	}
	defer from.Close()
	f, err := d.create(name)
	if err != nil {
		return err
	}
	_, err = io.Copy(f, from)
	return f.finish(err)
}

// sub makes a folder in the folder.
func (d folder) sub(name string) (folder, error) {
	d.dir = filepath.Join(d.dir, name)
	return d, os.Mkdir(d.dir, 0o755)
}

// sync puts the names of its files on the disk.
func (d folder) sync() error {
	f, err := os.Open(d.dir)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}
