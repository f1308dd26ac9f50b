package secrets

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"weir/cmd/weir/config"
	"weir/internal/api"
	"weir/internal/disk"
)

// Save puts the secrets that are in use into the files that have earlier ones, and returns which files it has changed.
// New machines are set up from those files, and earlier releases know no ledger.
func (l *Ledger) Save(all []Held) (changed []string, _ error) {
	var failures []error
	for _, h := range all {
		files := []string{h.File}
		if base, ok := strings.CutSuffix(h.File, ".pem"); ok && h.Kind == api.SecretLinks {
			files = append(files, base+".pub.pem") // weir serve and weir token keygen make it beside the private half
		}
		for _, file := range files {
			text, outdated, err := l.updated(h.Kind, file)
			if outdated {
				err = rewrite(file, text)
			}
			if err != nil {
				failures = append(failures, fmt.Errorf("put the new secret into %s: %w", file, err))
			} else if outdated {
				changed = append(changed, file)
			}
		}
	}
	return changed, errors.Join(failures...)
}

// updated returns what a file should hold, and whether that is not what it has. Comments and other secrets stay.
func (l *Ledger) updated(kind, file string) (text string, outdated bool, _ error) {
	_, err := os.Stat(file)
	if errors.Is(err, fs.ErrNotExist) || !slices.ContainsFunc(l.list(), func(r replacement) bool { return r.Kind == kind }) {
		return "", false, nil
	}
	content, err := config.ReadFile(file)
	if err != nil {
		return "", false, err
	}
	was := string(content)
	if kind == api.SecretLinks {
		k, _ := keyOf(was) // the zero key has no text
		text = l.inUse(kind, textOf(k))
		return text, text != textOf(k), nil
	}
	for line := range strings.Lines(was) {
		before, _, _ := strings.Cut(line, "#")
		if words := strings.Fields(before); len(words) > 0 {
			old := words[len(words)-1]
			next, at := l.inUse(kind, old), strings.LastIndex(before, old)
			if next != old && strings.Contains(was+text, next) { // a file may not have a secret twice
				continue
			}
			line = line[:at] + next + line[at+len(old):]
		}
		text += line
	}
	return text, text != was, nil
}

// rewrite replaces the content of a file in one step. Its owner and its mode stay, or else it does.
func rewrite(file, text string) error {
	file, err := filepath.EvalSymlinks(file)
	if err != nil {
		return err
	}
	info, err := os.Stat(file)
	if err != nil {
		return err
	}
	temp, err := os.CreateTemp(filepath.Dir(file), "."+filepath.Base(file)+".*.new")
	if err != nil {
		return err
	}
	owner := info.Sys().(*syscall.Stat_t)
	_, err = temp.WriteString(text)
	err = errors.Join(err, temp.Chown(int(owner.Uid), int(owner.Gid)), temp.Chmod(info.Mode().Perm()), temp.Sync(), temp.Close())
	if err == nil {
		err = os.Rename(temp.Name(), file)
	}
	if err != nil {
		return errors.Join(err, os.Remove(temp.Name()))
	}
	return disk.OS().SyncDir(filepath.Dir(file))
}
