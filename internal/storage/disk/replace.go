package disk

import (
	"crypto/rand"
	"errors"
	"io"
	"io/fs"
	"path/filepath"
)

// Replace makes data the content of a file, which need not exist. A crash or a power cut leaves the old
// content or the new one, and the new one once Replace has returned nil.
//
// The directory must exist. The file gets the mode of fsys, so pass [Private] for secrets. The data
// are first written to name + ".new": only one call at a time may replace a file.
func Replace(fsys FS, name string, data []byte) error { return ReplaceBy(fsys, name, writing(data)) }

// ReplaceBy is [Replace] for content that is too large for memory. If write fails, the old content stays.
func ReplaceBy(fsys FS, name string, write func(io.Writer) error) error {
	temp := name + ".new"
	if err := fsys.Remove(temp); err != nil && !errors.Is(err, fs.ErrNotExist) { // left by a crash
		return err
	}
	return replace(fsys, name, temp, write)
}

// ReplaceShared is [Replace] for a file that several processes may replace at the same time. Each call has a
// temporary file of its own, whose name ends in ".new". If a crash leaves that file, no later call removes it.
func ReplaceShared(fsys FS, name string, data []byte) error {
	return replace(fsys, name, name+"."+rand.Text()+".new", writing(data))
}

func writing(data []byte) func(io.Writer) error {
	return func(to io.Writer) error {
		_, err := to.Write(data)
		return err
	}
}

func replace(fsys FS, name, temp string, write func(io.Writer) error) error {
	f, err := fsys.Create(temp)
	if err != nil {
		return err
	}
	if err = write(f); err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err == nil {
		err = fsys.Rename(temp, name)
	}
	if err != nil {
		_ = fsys.Remove(temp)
		return err
	}
	return fsys.SyncDir(filepath.Dir(name))
}
