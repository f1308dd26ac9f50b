package acme

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"weir/internal/storage/disk"
)

// A store keeps a file for each name, and one for the account, that only their owner can read. Files are replaced
// as a whole, so that several processes can use one directory. Without a directory it keeps nothing.
type store struct{ dir string }

const accountFile = "account.json"

// probe makes the directory, and finds out whether files can be written there.
func (s store) probe() error {
	if s.dir == "" {
		return nil
	}
	if err := disk.Private().MkdirAll(s.dir); err != nil {
		return err
	}
	f, err := os.CreateTemp(s.dir, ".new-*")
	if err != nil {
		return err
	}
	return errors.Join(f.Close(), os.Remove(f.Name()))
}

// certificate returns nil if there is none.
func (s store) certificate(name string) (*certificate, error) {
	var text []byte
	if found, err := s.pemFile(name).Load(&text); !found || err != nil {
		return nil, err
	}
	c, err := parseCertificate(name, text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", s.pemFile(name).Name, err)
	}
	return c, nil
}

func (s store) putCertificate(name string, c *certificate) error { return s.pemFile(name).Save(c.text) }

func (s store) removeCertificate(name string) error { return s.pemFile(name).Remove() }

func (s store) pemFile(name string) *disk.StateFile[[]byte] { return fileIn[[]byte](s, name+".pem") }

// names returns those that have a certificate.
func (s store) names() (all []string, err error) {
	if s.dir == "" {
		return nil, nil
	}
	files, err := os.ReadDir(s.dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, f := range files {
		if name, ok := strings.CutSuffix(f.Name(), ".pem"); ok {
			all = append(all, name)
		}
	}
	return all, err
}

// spares returns the store for the certificates of other edges' hosts.
func (s store) spares() store {
	if s.dir == "" {
		return s
	}
	return store{filepath.Join(s.dir, "spares")}
}

// account returns nil if there is none.
func (s store) account() (a *account, _ error) {
	if _, err := fileIn[*account](s, accountFile).Load(&a); err != nil {
		return nil, err
	}
	return a, nil
}

func (s store) putAccount(a *account) error { return fileIn[*account](s, accountFile).Save(a) }

func fileIn[T any](s store, name string) *disk.StateFile[T] {
	f := &disk.StateFile[T]{DirMode: 0o700, Shared: true}
	if s.dir != "" {
		f.Name = filepath.Join(s.dir, name)
	}
	return f
}
