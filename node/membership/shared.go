package membership

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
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

// publishShared has the first machine pass on a change of its config, or of a file such as a renewed certificate.
// The caller holds m.changing.
func (m *Member) publishShared() error {
	was := m.state.Load()
	if !was.isFirst() {
		return nil
	}
	keys, sources, err := m.o.Origin.Config().ServiceKeys(inKeys(sharedDir))
	if err != nil {
		return err
	}
	next := shared{Version: was.Shared.Version, Keys: keys, Files: map[string]string{}}
	changed := map[string][]byte{}
	var size int64
	for name, source := range sources {
		if source == "" {
			next.Files[name], changed[name] = "", nil
			continue
		}
		info, err := os.Stat(source)
		if err != nil {
			return err
		}
		size += info.Size()
		if size > maxSharedBytes {
			return fmt.Errorf("the files that the config names, such as %s, have more than %d MiB", source, maxSharedBytes>>20)
		}
		next.Files[name] = fmt.Sprint(source, " ", info.Size(), " ", info.ModTime().UnixNano())
		if next.Files[name] == was.Shared.Files[name] {
			continue
		}
		changed[name], err = readShared(name, source)
		if err != nil {
			return err
		}
	}
	if reflect.DeepEqual(next, was.Shared) {
		return nil
	}
	next.Version = max(next.Version+1, time.Now().UnixMilli())
	return m.takeShared(next, changed)
}

// readShared reads a file for other machines. Of a key that only checks tokens they get the public half.
func readShared(name, source string) ([]byte, error) {
	content, err := os.ReadFile(source)
	if err != nil || !strings.Contains(name, "tokens.keys") {
		return content, err
	}
	key, _ := config.ParseTokenKey("shared", "", content) // the zero key has no halves
	if _, public := key.PEM(); public != nil {
		return public, nil
	}
	if bytes.Contains(content, []byte("PRIVATE KEY")) {
		return nil, fmt.Errorf("%s has a private key, which edges must not get: name a file with its public half", source)
	}
	return content, nil
}

// takeShared puts a later version in force. The caller holds m.changing.
func (m *Member) takeShared(next shared, contents map[string][]byte) error {
	if err := storeShared(m.o.Dir, m.state.Load().Shared, next, contents); err != nil {
		return err
	}
	return m.change(func(s *state) { s.Shared = next })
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
