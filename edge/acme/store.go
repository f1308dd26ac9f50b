package acme

import (
	"encoding/json"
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
	text, err := s.read(name + ".pem")
	if text == nil {
		return nil, err
	}
	c, err := parseCertificate(name, text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", filepath.Join(s.dir, name+".pem"), err)
	}
	return c, nil
}

func (s store) putCertificate(name string, c *certificate) error { return s.write(name+".pem", c.text) }

func (s store) removeCertificate(name string) error {
	if s.dir == "" {
		return nil
	}
	err := os.Remove(filepath.Join(s.dir, name+".pem"))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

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
func (s store) account() (a *account, err error) {
	text, err := s.read(accountFile)
	if text == nil {
		return nil, err
	}
	if err := json.Unmarshal(text, &a); err != nil {
		return nil, fmt.Errorf("%s: %w", filepath.Join(s.dir, accountFile), err)
	}
	return a, nil
}

func (s store) putAccount(a *account) error {
	text, err := json.Marshal(a)
	if err != nil {
		return err
	}
	return s.write(accountFile, text)
}

func (s store) read(file string) ([]byte, error) {
	if s.dir == "" {
		return nil, nil
	}
	text, err := os.ReadFile(filepath.Join(s.dir, file))
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, nil
	case err != nil:
		return nil, err
	}
	return text, nil
}

func (s store) write(file string, text []byte) error {
	if s.dir == "" {
		return nil
	}
	fsys := disk.Private()
	if err := fsys.MkdirAll(s.dir); err != nil {
		return err
	}
	return disk.ReplaceShared(fsys, filepath.Join(s.dir, file), text)
}
