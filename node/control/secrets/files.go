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

	"github.com/google/renameio/v2"

	"weir/internal/protocol/api"
	"weir/internal/storage/disk"
	"weir/node/config"
)

// Save puts the secrets that are in use into the files that have earlier ones, and returns which files it has changed.
// New machines are set up from those files. A file stays as it is if it is also
// named for something else, which would change with it at the next start. nearby is what other nodes of the machine name.
func (l *Ledger) Save(own []Held, nearby ...Held) (changed []string, _ error) {
	return l.save(own, nearby, rewrite)
}

func (l *Ledger) save(own, nearby []Held, write func(file, text string) error) (changed []string, _ error) {
	var failures []error
	all := slices.Concat(own, nearby)
	seen := map[[2]string]bool{} // by kind and file, so that each failure is reported once
	for _, h := range own {
		files := []string{h.File}
		if base, ok := strings.CutSuffix(h.File, ".pem"); ok && h.Kind == api.SecretLinks {
			files = append(files, base+".pub.pem") // weir serve and weir token keygen make it beside the private half
		}
		for _, file := range files {
			if seen[[2]string{h.Kind, file}] {
				continue
			}
			seen[[2]string{h.Kind, file}] = true
			text, outdated, err := l.updated(h.Kind, file)
			if outdated {
				err = checkUnshared(h, file, all)
			}
			if outdated && err == nil {
				err = write(file, text)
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

// checkUnshared returns an error if the file of a secret is also named for something else.
func checkUnshared(h Held, file string, all []Held) error {
	if key := sharedWith(h.Kind, file, all); key != "" {
		return fmt.Errorf("%s names that file too, and would change with it: give %s a copy of its own", key, h.Key)
	}
	return nil
}

// sharedWith returns the key that names a file for something else than secrets of a kind; "": none does.
func sharedWith(kind, file string, all []Held) string {
	info, err := os.Stat(file)
	if err != nil {
		return ""
	}
	for _, h := range all {
		if other, err := os.Stat(h.File); h.Kind != kind && err == nil && os.SameFile(info, other) {
			return h.Key
		}
	}
	return ""
}

// updated returns what a file should hold, and whether that is not what it has. Comments and other secrets stay,
// except in the file of a key pair, which has nothing but the key afterwards.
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
	temp, err := renameio.TempFile(filepath.Dir(file), file)
	if err != nil {
		return err
	}
	owner := info.Sys().(*syscall.Stat_t)
	_, err = temp.WriteString(text)
	err = errors.Join(err, temp.Chown(int(owner.Uid), int(owner.Gid)), temp.Chmod(info.Mode().Perm()))
	if err == nil {
		err = temp.CloseAtomicallyReplace()
	}
	if err != nil {
		return errors.Join(err, temp.Cleanup())
	}
	return disk.OS().SyncDir(filepath.Dir(file))
}
