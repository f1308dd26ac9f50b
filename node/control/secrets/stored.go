package secrets

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"weir/internal/storage/disk"
)

// KeyFileName is the file beside a ledger that has the random key of its envelopes.
const KeyFileName = "secrets.key"

// A stored is a replacement as a ledger's file has it. A former secret opens an envelope, so the file has those only
// encrypted with the node's own key.
type stored struct {
	replacement
	Locked []byte `json:"locked,omitempty"` // nil: an earlier release has written it
}

type envelopes struct{ Forward, Backward *envelope }

func ledgerFile(name string) *disk.StateFile[[]stored] {
	return &disk.StateFile[[]stored]{Name: name, Shared: true}
}

func keyFileOf(ledger string) string { return filepath.Join(filepath.Dir(ledger), KeyFileName) }

// lockOf returns the cipher of a ledger's file.
func lockOf(ledger string) (cipher.AEAD, error) {
	text, err := os.ReadFile(keyFileOf(ledger))
	if err != nil {
		return nil, err
	}
	secret := strings.TrimSpace(string(text))
	if secret == "" {
		return nil, fmt.Errorf("%s is empty: %w", keyFileOf(ledger), fs.ErrNotExist)
	}
	key := sha256.Sum256([]byte(secret))
	block, _ := aes.NewCipher(key[:]) // this size cannot fail
	return cipher.NewGCMWithRandomNonce(block)
}

// readLedger returns the replacements in a file, and whether some have envelopes that are not locked.
func readLedger(name string) (all []replacement, unlocked bool, _ error) {
	var saved []stored
	if found, err := ledgerFile(name).Load(&saved); !found || err != nil {
		return nil, false, err
	}
	lock, noLock := lockOf(name)
	for _, s := range saved {
		if s.Locked == nil {
			unlocked = true
		} else if noLock != nil {
			return nil, false, noLock
		} else if err := s.unlock(lock); err != nil {
			return nil, false, fmt.Errorf("%s does not open it: %w", keyFileOf(name), err)
		}
		all = append(all, s.replacement)
	}
	return all, unlocked, nil
}

func (s *stored) unlock(lock cipher.AEAD) error {
	text, err := lock.Open(nil, nil, s.Locked, []byte(s.name()))
	if err != nil {
		return err
	}
	var e envelopes
	err = json.Unmarshal(text, &e)
	s.Forward, s.Backward = e.Forward, e.Backward
	return err
}

// writeLedger replaces a file. It first makes the key if that is missing.
func writeLedger(name string, all []replacement) error {
	if err := disk.OS().MkdirAll(filepath.Dir(name)); err != nil {
		return err
	}
	lock, err := lockOf(name)
	if errors.Is(err, fs.ErrNotExist) {
		if err = disk.ReplaceShared(disk.Private(), keyFileOf(name), []byte(rand.Text()+rand.Text()+"\n")); err == nil {
			lock, err = lockOf(name)
		}
	}
	if err != nil {
		return err
	}
	saved := []stored{}
	for _, r := range all {
		text, err := json.Marshal(envelopes{r.Forward, r.Backward})
		if err != nil {
			return err
		}
		r.Forward, r.Backward = nil, nil
		saved = append(saved, stored{r, lock.Seal(nil, nil, text, []byte(r.name()))})
	}
	if err := ledgerFile(name).Save(saved); err != nil {
		return err
	}
	if now, err := lockOf(name); err != nil || len(saved) == 0 || saved[0].unlock(now) == nil {
		return err
	}
	return writeLedger(name, all) // another node with this directory has made the key at the same time
}
