package backup

import (
	"archive/zip"
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/klauspost/compress/flate"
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

// openSource opens a backup or a snapshot. key may be nil.
func openSource(ctx context.Context, name string, key *RecoveryKey) (source, error) {
	if !IsSnapshot(name) {
		return openDirectory(ctx, name, false)
	}
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	z, err := openZip(f, key)
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return zipSource{z, f}, nil
}

func openZip(f *os.File, key *RecoveryKey) (*zip.Reader, error) {
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	content, size, err := decrypted(f, info.Size(), key)
	if err != nil {
		return nil, err
	}
	z, err := zip.NewReader(content, size)
	if err != nil {
		return nil, fmt.Errorf("%s is damaged, or is no snapshot of weir: %w", f.Name(), err)
	}
	z.RegisterDecompressor(zip.Deflate, flate.NewReader)
	return z, nil
}

func (d directory) open(name string) (io.ReadCloser, int64, error) {
	f, info, err := openFile(d.Root, name)
	if err != nil {
		return nil, 0, err
	}
	return f, info.Size(), nil
}

type zipSource struct {
	zip  *zip.Reader
	file *os.File
}

func (z zipSource) Name() string { return z.file.Name() }

func (z zipSource) close() { _ = z.file.Close() } // it was only read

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
