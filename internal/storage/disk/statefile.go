package disk

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"path/filepath"
)

// A StateFile keeps one value over a restart: as JSON, or as it is if T is []byte. A crash leaves the old value or the
// new one. It is for one goroutine at a time, and blocks while the disk hangs; a [Saver] lifts both limits.
type StateFile[T any] struct {
	Name    string      // "": nothing is kept, and no call fails
	FS      FS          // gives the file its mode; nil: [Private]
	DirMode fs.FileMode // of the directories that Save makes; 0: it makes none
	Shared  bool        // several processes may save at once, as in an upgrade; see [ReplaceShared]
	Indent  bool        // people read the file
	MaxSize int64       // in bytes, for Load and Save; 0: there is no limit

	digest [sha256.Size]byte // of the file's content; zero: that is not known
}

// Load decodes the file into v. A missing file is no error, and leaves v as it is. If found comes with an error, the
// file is damaged, and v may have a part of it. Each error names the file.
func (f *StateFile[T]) Load(v *T) (found bool, _ error) {
	f.digest = [sha256.Size]byte{}
	data, err := f.read()
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	} else if err != nil {
		return false, err
	}
	if err := f.decode(data, v); err != nil {
		return true, &fs.PathError{Op: "decode", Path: f.Name, Err: err}
	}
	f.digest = sha256.Sum256(data)
	return true, nil
}

// Save replaces the file by v, unless the last call has found or left v there. So a caller retries by calling it again.
func (f *StateFile[T]) Save(v T) error {
	if f.Name == "" {
		return nil
	}
	data, err := f.encode(v)
	if err != nil {
		return &fs.PathError{Op: "encode", Path: f.Name, Err: err}
	}
	digest := sha256.Sum256(data)
	if digest == f.digest {
		return nil
	}
	f.digest = [sha256.Size]byte{} // a write may fail after it has replaced the file
	if err := f.write(data); err != nil {
		return err
	}
	f.digest = digest
	return nil
}

// Assume takes v for the content of the file, so that Save leaves a missing or damaged one alone until there is news.
func (f *StateFile[T]) Assume(v T) {
	if data, err := f.encode(v); err == nil { // else Save reports it
		f.digest = sha256.Sum256(data)
	}
}

// Remove removes the file durably, if there is one.
func (f *StateFile[T]) Remove() error {
	if f.Name == "" {
		return nil
	}
	f.digest = [sha256.Size]byte{}
	fsys := f.fileSystem()
	if err := fsys.Remove(f.Name); errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	return fsys.SyncDir(filepath.Dir(f.Name))
}

func (f *StateFile[T]) fileSystem() FS {
	if f.FS == nil {
		return Private()
	}
	return f.FS
}

// read returns at most one byte more than MaxSize.
func (f *StateFile[T]) read() ([]byte, error) {
	if f.Name == "" {
		return nil, fs.ErrNotExist
	}
	file, err := f.fileSystem().Open(f.Name)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	return io.ReadAll(io.NewSectionReader(file, 0, cmp.Or(f.MaxSize, math.MaxInt64-1)+1))
}

func (f *StateFile[T]) write(data []byte) error {
	fsys := f.fileSystem()
	if s, ok := fsys.(system); ok {
		s.dir = f.DirMode
		fsys = s
	}
	if f.DirMode != 0 {
		if err := fsys.MkdirAll(filepath.Dir(f.Name)); err != nil {
			return err
		}
	}
	if f.Shared {
		return ReplaceShared(fsys, f.Name, data)
	}
	return Replace(fsys, f.Name, data)
}

func (f *StateFile[T]) decode(data []byte, v *T) error {
	if err := f.checkSize(data); err != nil {
		return err
	}
	if raw, ok := any(v).(*[]byte); ok {
		*raw = data
		return nil
	}
	return json.Unmarshal(data, v)
}

func (f *StateFile[T]) encode(v T) (data []byte, err error) {
	switch raw, ok := any(&v).(*[]byte); {
	case ok:
		data = *raw
	case f.Indent:
		data, err = json.MarshalIndent(v, "", "  ")
	default:
		data, err = json.Marshal(v)
	}
	return data, cmp.Or(err, f.checkSize(data))
}

func (f *StateFile[T]) checkSize(data []byte) error {
	if f.MaxSize > 0 && int64(len(data)) > f.MaxSize {
		return fmt.Errorf("larger than %d bytes", f.MaxSize)
	}
	return nil
}
