package history

import (
	"cmp"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"

	"weir/internal/storage/disk"
)

const (
	keySize   = 32
	keySuffix = ".key"
)

// A key encrypts the files of pages.
type key struct {
	id     string // is in the names of those files, and tells nothing of the key
	secret []byte
	block  cipher.Block
}

func newKey(secret []byte) *key {
	block, _ := aes.NewCipher(secret) // this size cannot fail
	return &key{fmt.Sprintf("%.8x", sha256.Sum256(secret)), secret, block}
}

func deriveKey(secret string) *key {
	derived, _ := hkdf.Key(sha256.New, []byte(secret), nil, "weir history", keySize) // this size cannot fail
	return newKey(derived)
}

func randomKey() *key {
	secret := make([]byte, keySize)
	rand.Read(secret)
	return newKey(secret)
}

// A keyring has the keys of the service's secrets, and each key that the edge has ever written a page with. It stores the
// latter, so no change of a secret makes a page unreadable. Each has a file of its own, since processes may share dir.
//
// Only get may be called beside other methods.
type keyring struct {
	fs      disk.FS
	dir     string
	secrets func() []string

	all    atomic.Pointer[map[string]*key] // by ID
	stored map[string]bool
	inUse  *key // nil before the first refresh
}

func newKeyring(o *Options) *keyring {
	k := &keyring{fs: cmp.Or(o.FS, disk.Private()), dir: cmp.Or(o.KeysDir, o.Dir+"-keys"), secrets: o.Secrets, stored: map[string]bool{}}
	if k.secrets == nil {
		k.secrets = func() []string { return nil }
	}
	k.all.Store(&map[string]*key{})
	return k
}

// get returns the key with an ID, or nil.
func (k *keyring) get(id string) *key { return (*k.all.Load())[id] }

// refresh reads the stored keys and chooses the one for new files. It chooses one also if it returns an error.
func (k *keyring) refresh() error {
	all := maps.Clone(*k.all.Load())
	err := k.readStored(all)
	var derived *key
	for _, secret := range slices.Backward(k.secrets()) {
		derived = deriveKey(secret)
		all[derived.id] = derived
	}
	switch {
	case derived != nil:
		k.inUse = derived
	case len(k.stored) > 0: // processes that share the directory choose the same
		k.inUse = all[slices.Min(slices.Collect(maps.Keys(k.stored)))]
	case k.inUse == nil:
		k.inUse = randomKey()
		all[k.inUse.id] = k.inUse
	}
	k.all.Store(&all)
	return err
}

// readStored adds the keys in the directory. It passes over a damaged file, whose pages then count as locked.
func (k *keyring) readStored(to map[string]*key) (failed error) {
	files, err := k.fs.ReadDir(k.dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("read the history's keys: %w", err)
	}
	known := k.stored
	k.stored = map[string]bool{}
	for _, f := range files {
		id, isKey := strings.CutSuffix(f.Name, keySuffix)
		if known[id] {
			k.stored[id] = true
		}
		if !isKey || known[id] {
			continue
		}
		found, err := k.read(f.Name)
		if err != nil {
			failed = cmp.Or(failed, fmt.Errorf("read the history's keys: %w", err))
		} else if found != nil && found.id == id {
			to[id], k.stored[id] = found, true
		}
	}
	return failed
}

// read returns the key in a file, or nil if it has none.
func (k *keyring) read(name string) (*key, error) {
	f, err := k.fs.Open(filepath.Join(k.dir, name))
	if err != nil {
		return nil, err
	}
	defer f.Close() // it was only read
	text, err := io.ReadAll(io.NewSectionReader(f, 0, 2*keySize))
	if secret, _ := hex.DecodeString(string(text)); err == nil && len(secret) == keySize {
		return newKey(secret), nil
	}
	return nil, err
}

// forWriting returns the key for new files, once that is durable.
func (k *keyring) forWriting() (*key, error) {
	if k.inUse == nil {
		if err := k.refresh(); err != nil {
			return nil, err
		}
	}
	if k.stored[k.inUse.id] {
		return k.inUse, nil
	}
	err := k.fs.MkdirAll(k.dir)
	if err == nil {
		err = disk.ReplaceShared(k.fs, filepath.Join(k.dir, k.inUse.id+keySuffix), fmt.Appendf(nil, "%x\n", k.inUse.secret))
	}
	if err != nil {
		return nil, fmt.Errorf("store the history's key: %w", err)
	}
	k.stored[k.inUse.id] = true
	return k.inUse, nil
}
