package membership

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"time"

	"weir/node/config"
)

// maxSharedBytes bounds the files of the shared keys. The largest is a database of countries.
const maxSharedBytes = 96 << 20

// shared is what the first machine's config says of the whole service beside its settings, such as its certificate. It is
// no record, because its files are secrets. Each machine has a copy of those in sharedDir, and any origin passes them on.
type shared struct {
	Version int64             `json:"version"`
	Keys    config.Layer      `json:"keys"`
	Files   map[string]string `json:"files"` // by their names, what changes whenever their content does
}

// seenBy returns the part that a machine of a role needs.
func (s shared) seenBy(role string) shared {
	s.Keys, s.Files = maps.Clone(s.Keys), maps.Clone(s.Files)
	maps.DeleteFunc(s.Keys, func(key string, _ any) bool { return !config.Needs(role, key) })
	maps.DeleteFunc(s.Files, func(name, _ string) bool { return !config.Needs(role, name) })
	return s
}

// SharedConfig distributes the keys of the first machine's config, and takes them over when that machine is removed.
type SharedConfig struct {
	faults    *faults
	store     *store
	inquiries *inquiries
	origin    *Origin
	dir       string
	log       *slog.Logger

	inherited *source // of a successor, as it was at the last reload; nil: it is not read yet; guarded by store.changing
}

// keepShared is publishShared with its warning. The caller holds sh.store.changing.
func (sh *SharedConfig) keepShared(ctx context.Context) {
	sh.faults.report(ctx, configUnshared, sh.publishShared())
}

// publishShared has the first machine or its successor pass on a change of its config, or of a file such as a renewed
// certificate. The caller holds sh.store.changing.
func (sh *SharedConfig) publishShared() error {
	s := sh.store.state.Load()
	mayBeStale := s.Succession == nil && len(s.otherOrigins()) > 0 && !sh.inquiries.followed.Load() // another origin may have a later version
	if !s.isFirst() && (!s.isSuccessor() || mayBeStale) {
		return nil
	}
	keys, files, err := sh.origin.Config().ServiceKeys(inKeys(sharedDir))
	if err != nil {
		return err
	}
	own := source{keys, files}
	if s.isFirst() {
		return sh.publish(own, nil)
	}
	inherited, err := sh.inherit(own)
	if err != nil {
		return err
	}
	local := sh.localKeys()
	return sh.publish(inherited.below(own, local), &succession{Inherited: inherited.Keys, Local: local})
}

// publish makes a new version of the shared keys, if they have changed. The caller holds sh.store.changing.
func (sh *SharedConfig) publish(from source, succeeded *succession) error {
	was := sh.store.state.Load()
	files, changed, err := readChanged(from.Files, was.Shared.Files)
	if err != nil {
		return err
	}
	next := shared{Version: was.Shared.Version, Keys: from.Keys, Files: files}
	if !reflect.DeepEqual(next, was.Shared) {
		next.Version = max(next.Version+1, time.Now().UnixMilli())
	} else if reflect.DeepEqual(succeeded, was.Succession) {
		sh.store.useEqualKeys(from.Keys) // they were read from the disk, or the config was reloaded
		return nil
	}
	var former map[string][]byte
	if succeeded != nil { // its own config names these files, and its next start needs some that work
		former, err = readFiles(keyPath(sh.dir, sharedDir), was.Shared.Files)
	}
	if err != nil {
		return err
	}
	err = storeShared(sh.dir, was.Shared, next, changed)
	if err == nil {
		err = sh.store.change(func(s *state) { s.Shared, s.Succession = next, succeeded })
	}
	if err != nil && succeeded != nil {
		err = errors.Join(err, storeShared(sh.dir, next, was.Shared, former))
	}
	return err
}

// readChanged returns [shared.Files] for the originals, and the contents of those that are not as known.
func readChanged(originals, known map[string]string) (files map[string]string, changed map[string][]byte, _ error) {
	files, changed = map[string]string{}, map[string][]byte{}
	var size int64
	for name, original := range originals {
		if original == "" {
			files[name], changed[name] = "", nil
			continue
		}
		info, err := os.Stat(original)
		if err != nil {
			return nil, nil, err
		}
		size += info.Size()
		if size > maxSharedBytes {
			return nil, nil, fmt.Errorf("the files that the config names, such as %s, have more than %d MiB", original, maxSharedBytes>>20)
		}
		files[name] = fmt.Sprint(original, " ", info.Size(), " ", info.ModTime().UnixNano())
		if files[name] == known[name] {
			continue
		}
		changed[name], err = readShared(name, original)
		if err != nil {
			return nil, nil, err
		}
	}
	return files, changed, nil
}

// readShared reads a file for other machines. Of a key that only checks tokens they get the public half.
func readShared(name, original string) ([]byte, error) {
	content, err := os.ReadFile(original)
	if err != nil || !strings.Contains(name, "tokens.keys") {
		return content, err
	}
	key, _ := config.ParseTokenKey("shared", "", content) // the zero key has no halves
	if _, public := key.PEM(); public != nil {
		return public, nil
	}
	if bytes.Contains(content, []byte("PRIVATE KEY")) {
		return nil, fmt.Errorf("%s has a private key, which edges must not get: name a file with its public half", original)
	}
	return content, nil
}

// takeShared puts a later version in force. The caller holds sh.store.changing.
func (sh *SharedConfig) takeShared(next shared, contents map[string][]byte) error {
	if err := storeShared(sh.dir, sh.store.state.Load().Shared, next, contents); err != nil {
		return err
	}
	return sh.store.change(func(s *state) { s.Shared = next })
}

// storeShared writes the files of a later version. It deletes those that are gone from a directory of keys, where they
// would still count. Others stay, since the stored layer names them until the new one is in force.
func storeShared(dir string, was, next shared, contents map[string][]byte) error {
	for name := range was.Files {
		if _, stays := next.Files[name]; stays || filepath.Dir(name) == "." || !filepath.IsLocal(name) {
			continue
		}
		if err := os.Remove(filepath.Join(keyPath(dir, sharedDir), name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return writeFiles(keyPath(dir, sharedDir), contents)
}
