package secrets

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
)

// SaveAsRoot is [Ledger.Save] for root. A ledger of the service's user says what to write, so that user must not also
// decide where: it leaves out each file whose name another user could point elsewhere.
func (l *Ledger) SaveAsRoot(own []Held, nearby ...Held) (changed []string, _ error) {
	if !slices.ContainsFunc(l.files, func(file string) bool { return CheckTrusted(file) != nil }) {
		return l.Save(own, nearby...)
	}
	return l.save(own, nearby, func(file, text string) error {
		file, err := trustedPlace(file)
		if err != nil {
			return fmt.Errorf("%w, so root does not write it: run weir secret save as the node's user", err)
		}
		return rewrite(file, text)
	})
}

// CheckTrusted returns an error if others than root and this process's user can change a file, or what its name leads to.
func CheckTrusted(file string) error {
	resolved, err := trustedPlace(file)
	if err != nil {
		return err
	}
	info, err := os.Stat(resolved)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil && !trusted(info) {
		err = fmt.Errorf("another user may change %s", resolved)
	}
	return err
}

// trustedPlace returns a name without symbolic links, or an error if others can change what it leads to.
func trustedPlace(name string) (string, error) {
	name, err := filepath.Abs(name)
	if err != nil || name == filepath.Dir(name) {
		return name, err
	}
	dir, err := trustedPlace(filepath.Dir(name))
	if err != nil {
		return "", err
	}
	name = filepath.Join(dir, filepath.Base(name))
	parent, err := os.Stat(dir)
	if errors.Is(err, fs.ErrNotExist) { // and no other user can make it
		return name, nil
	}
	if err != nil {
		return "", err
	}
	entry, err := os.Lstat(name)
	sticks := err == nil && parent.Mode()&fs.ModeSticky != 0 && ours(parent) && ours(entry) // as in /tmp
	if !trusted(parent) && !sticks {
		return "", fmt.Errorf("another user may change the directory %s", dir)
	}
	if errors.Is(err, fs.ErrNotExist) {
		return name, nil
	}
	if err != nil || entry.Mode()&fs.ModeSymlink == 0 {
		return name, err
	}
	return trustedTarget(name)
}

// trustedTarget is trustedPlace for what a symbolic link names.
func trustedTarget(link string) (string, error) {
	if _, err := os.Stat(link); err != nil { // such as a loop
		return "", err
	}
	target, err := os.Readlink(link)
	if err != nil {
		return "", err
	}
	if !filepath.IsAbs(target) {
		target = filepath.Join(filepath.Dir(link), target)
	}
	return trustedPlace(target)
}

func trusted(info fs.FileInfo) bool { return ours(info) && info.Mode().Perm()&0o022 == 0 }

func ours(info fs.FileInfo) bool {
	owner := int(info.Sys().(*syscall.Stat_t).Uid)
	return owner == 0 || owner == os.Geteuid()
}
