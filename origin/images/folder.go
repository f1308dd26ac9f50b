package images

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"weir/internal/storage/disk"
)

const (
	diskBytes  = 1 << 30
	blockBytes = 4096 // what a small file takes
)

// A folder keeps the fetched images. When it is full it drops the oldest, which are fetched again if they are still used.
type folder struct {
	fs              disk.FS
	dir             string // "": it keeps nothing
	limit, keepFree int64

	mu   sync.Mutex // is held while a file is written, and guards room
	room int64      // the bytes that may be written before the files are counted again
}

// read returns an image, or nil.
func (f *folder) read(id string) ([]byte, error) {
	if f.dir == "" {
		return nil, nil
	}
	file, err := os.ReadFile(filepath.Join(f.dir, id))
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, nil
	case err != nil:
		return nil, err
	}
	return file, nil
}

func (f *folder) write(id string, file []byte) error {
	if f.dir == "" {
		return nil
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if err := f.fs.MkdirAll(f.dir); err != nil {
		return err
	}
	size := max(int64(len(file)), blockBytes)
	if size > f.room {
		if err := f.makeRoom(); err != nil {
			return err
		}
	}
	free, err := f.fs.Free(f.dir)
	if err != nil {
		return err
	}
	if free-size < f.keepFree {
		return errors.New("the disk has no more than store.keep_free left")
	}
	f.room -= size
	return disk.Replace(f.fs, filepath.Join(f.dir, id), file)
}

// makeRoom removes the oldest files until a tenth of the limit is free.
func (f *folder) makeRoom() error {
	entries, err := os.ReadDir(f.dir)
	if err != nil {
		return err
	}
	var files []fs.FileInfo
	room := f.limit
	for _, e := range entries {
		if e.IsDir() {
			continue
		}
		info, err := e.Info()
		if err != nil {
			return err
		}
		files = append(files, info)
		room -= max(info.Size(), blockBytes)
	}
	slices.SortStableFunc(files, func(a, b fs.FileInfo) int { return a.ModTime().Compare(b.ModTime()) })
	for ; room < f.limit/10; files = files[1:] {
		if err := f.fs.Remove(filepath.Join(f.dir, files[0].Name())); err != nil {
			return err
		}
		room += max(files[0].Size(), blockBytes)
	}
	f.room = room
	return nil
}
