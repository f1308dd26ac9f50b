package backup

import (
	"archive/zip"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
)

// A source has the files of a backup: it is a directory, or a snapshot.
type source interface {
	Name() string
	open(name string) (_ io.ReadCloser, size int64, _ error)
	close()
}

// IsSnapshot reports whether name is a file, as a snapshot is, and not a backup's directory.
func IsSnapshot(name string) bool {
	info, err := os.Stat(name)
	return err == nil && info.Mode().IsRegular()
}

func openSource(ctx context.Context, name string) (source, error) {
	if !IsSnapshot(name) {
		return openDirectory(ctx, name, false)
	}
	z, err := zip.OpenReader(name)
	if errors.Is(err, fs.ErrPermission) || errors.Is(err, fs.ErrNotExist) {
		return nil, err
	} else if err != nil {
		return nil, fmt.Errorf("%s is damaged, or is no snapshot of weir: %w", name, err)
	}
	return zipSource{z, name}, nil
}

func (d directory) open(name string) (io.ReadCloser, int64, error) {
	f, info, err := openFile(d.Root, name)
	if err != nil {
		return nil, 0, err
	}
	return f, info.Size(), nil
}

type zipSource struct {
	zip  *zip.ReadCloser
	name string
}

func (z zipSource) Name() string { return z.name }

func (z zipSource) close() { _ = z.zip.Close() } // it was only read

func (z zipSource) open(name string) (io.ReadCloser, int64, error) {
	f, err := z.zip.Open(name)
	if err != nil {
		return nil, 0, err
	}
	info, err := f.Stat()
	if err != nil {
		return nil, 0, errors.Join(err, f.Close())
	}
	return f, info.Size(), nil
}
