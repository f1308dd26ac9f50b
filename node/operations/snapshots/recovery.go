package snapshots

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"weir/internal/base/problem"
	"weir/internal/protocol/api"
	"weir/internal/storage/disk"
	"weir/internal/storage/records"
	"weir/origin/backup"
)

// The service has one recovery key, of which a record has the public half once an operator has stored the other. Until then
// each origin encrypts to a provisional key in a file of its own, which no snapshot, backup or database gets.
const (
	recoveryKind    = "recovery"
	recoveryRecord  = "key"
	provisionalFile = "recovery.key"
	publicFile      = "recovery.pub" // repeats the record for commands, which cannot open that
)

type storedKey struct {
	Public backup.PublicKey `json:"public"`
}

// A keyring has the keys that copies may be encrypted to.
type keyring struct {
	stored      backup.PublicKey    // "": no operator has confirmed one
	provisional *backup.RecoveryKey // nil: the origin has none
	target      backup.PublicKey    // of new copies; "": they are not encrypted
}

// isProvisional reports whether a copy is encrypted to the provisional key.
func (r keyring) isProvisional(f file) bool {
	return r.provisional != nil && f.key == r.provisional.Public().ID()
}

// outdates reports whether a copy is to be written again. One that the operator can open never goes to a provisional key,
// which would be lost with the machine.
func (r keyring) outdates(f file) bool {
	return f.key != r.target.ID() && (r.isProvisional(f) || r.stored != "" && r.target != "")
}

// storedKey returns the key that an operator has confirmed, or has restored older records with, and the version of the record.
func (k *Keeper) storedKey(ctx context.Context) (backup.PublicKey, int64, error) {
	restored, made, err := readPublic(k.restoredPath())
	if err != nil {
		return "", 0, err
	}
	recorded, version, err := k.recordedKey(ctx)
	if restored != "" && !time.UnixMilli(version).Truncate(time.Second).After(made) {
		return restored, version, err
	}
	return recorded, version, err
}

func (k *Keeper) recordedKey(ctx context.Context) (backup.PublicKey, int64, error) {
	var s storedKey
	r, err := k.o.Records.Get(ctx, recoveryKind, recoveryRecord)
	if err == nil && r.Value != nil {
		err = json.Unmarshal(r.Value, &s)
	}
	return s.Public, r.Version, err
}

// recordKey makes a key that of the service. It ends the time of the one that a restore has noted.
func (k *Keeper) recordKey(ctx context.Context, public backup.PublicKey, replaces int64) error {
	value, _ := json.Marshal(storedKey{public}) // a string cannot fail
	if err := k.o.Records.Write(ctx, records.Change{Kind: recoveryKind, Key: recoveryRecord, Value: value, Replaces: replaces}); err != nil {
		return err
	}
	return os.RemoveAll(k.restoredPath())
}

// recordRestoredKey gives the service the key that has opened a restored copy. The records in that copy may name one
// that was lost, and was replaced for that reason.
func (k *Keeper) recordRestoredKey(ctx context.Context) error {
	stored, version, err := k.storedKey(ctx)
	if err != nil {
		return err
	}
	recorded, _, err := k.recordedKey(ctx)
	if err != nil {
		return err
	}
	if stored != recorded {
		return k.recordKey(ctx, stored, version)
	}
	return os.RemoveAll(k.restoredPath())
}

func (k *Keeper) restoredPath() string { return filepath.Join(k.dir, backup.RestoredKeyFile) }

// keys returns the keys. If encrypt is true and none is stored, it makes the provisional one where that is missing.
func (k *Keeper) keys(ctx context.Context, encrypt bool) (r keyring, err error) {
	k.keying.Lock()
	defer k.keying.Unlock()
	if r.stored, _, err = k.storedKey(ctx); err != nil {
		return r, err
	}
	key, err := backup.ReadRecoveryKey(k.provisionalPath())
	if errors.Is(err, fs.ErrNotExist) && encrypt && r.stored == "" {
		key, err = k.makeProvisional()
	}
	if err == nil {
		r.provisional = &key
	} else if !errors.Is(err, fs.ErrNotExist) {
		return r, fmt.Errorf("the recovery key: %w", err)
	}
	switch {
	case !encrypt:
	case r.stored != "":
		r.target = r.stored
	case r.provisional != nil:
		r.target = key.Public()
	default:
		return r, fmt.Errorf("the recovery key: %w", err)
	}
	return r, nil
}

func (k *Keeper) provisionalPath() string { return filepath.Join(k.dir, provisionalFile) }

func (k *Keeper) makeProvisional() (backup.RecoveryKey, error) {
	key, err := backup.NewRecoveryKey()
	if err == nil {
		err = os.MkdirAll(k.dir, 0o700)
	}
	if err != nil {
		return key, err
	}
	return key, disk.Replace(disk.Private(), k.provisionalPath(), []byte(key.File()))
}

// settleKey notes the confirmed key in publicFile. It deletes the provisional one once the operator has it, or no copy needs it.
func (k *Keeper) settleKey(ctx context.Context) error {
	r, err := k.keys(ctx, false)
	if err != nil || r.stored == "" {
		return err
	}
	if err := k.notePublic(r.stored); err != nil || r.provisional == nil {
		return err
	}
	for _, c := range k.copiers {
		found, on := c.stock()
		needed := on && (!found.listed || slices.ContainsFunc(found.files, r.isProvisional))
		if needed && r.stored != r.provisional.Public() {
			return nil
		}
	}
	return os.RemoveAll(k.provisionalPath())
}

func (k *Keeper) notePublic(stored backup.PublicKey) error {
	k.keying.Lock()
	defer k.keying.Unlock()
	name, text := filepath.Join(k.dir, publicFile), string(stored)+"\n"
	if noted, err := os.ReadFile(name); err == nil && string(noted) == text {
		return nil
	}
	return cmp.Or(os.MkdirAll(k.dir, 0o700), disk.Replace(disk.Private(), name, []byte(text)))
}

// StoredKey returns the key that an operator has confirmed for the origin with a store.dir; "": there is none.
func StoredKey(storeDir string) (backup.PublicKey, error) {
	dir := filepath.Join(storeDir, backup.SnapshotsDir)
	public, _, err := readPublic(filepath.Join(dir, publicFile))
	if err == nil && public == "" {
		public, _, err = readPublic(filepath.Join(dir, backup.RestoredKeyFile))
	}
	return public, err
}

// readPublic returns the key in a file, and the file's time; "": there is no file.
func readPublic(name string) (_ backup.PublicKey, modified time.Time, _ error) {
	info, unknown := os.Stat(name)
	text, err := os.ReadFile(name)
	if err = cmp.Or(unknown, err); errors.Is(err, fs.ErrNotExist) {
		return "", modified, nil
	} else if err != nil {
		return "", modified, err
	}
	public, err := backup.ParsePublicKey(strings.TrimSpace(string(text)))
	if err != nil {
		return "", modified, fmt.Errorf("%s: %w: confirm the recovery key again", name, err)
	}
	return public, info.ModTime(), nil
}

// ShowKey returns the provisional key, or a new one that the origin does not keep.
func (k *Keeper) ShowKey(ctx context.Context, req api.RecoveryKeyRequest) (api.RecoveryKey, error) {
	if k.dir == "" {
		return api.RecoveryKey{}, errNoStore
	}
	if req.New {
		key, err := backup.NewRecoveryKey()
		if err != nil {
			return api.RecoveryKey{}, err
		}
		return shown(key), nil
	}
	r, err := k.keys(ctx, true)
	if err != nil {
		return api.RecoveryKey{}, failure("no key can be made", err)
	}
	if r.stored != "" {
		return api.RecoveryKey{}, api.Errorf(http.StatusConflict, "key_stored",
			"you have stored the recovery key %s, and weir keeps only its public half: if it is lost, make another by weir snapshots key new", r.stored.ID())
	}
	return shown(*r.provisional), nil
}

func shown(key backup.RecoveryKey) api.RecoveryKey {
	return api.RecoveryKey{ID: key.Public().ID(), Public: string(key.Public()), File: key.File()}
}

// ConfirmKey makes a key that the operator has stored that of the service.
func (k *Keeper) ConfirmKey(ctx context.Context, req api.RecoveryConfirmation) (api.Recovery, error) {
	if k.dir == "" {
		return api.Recovery{}, errNoStore
	}
	public, err := backup.ParsePublicKey(req.Public)
	if err != nil {
		return api.Recovery{}, api.Invalid("public", "%v", err)
	}
	_, version, err := k.recordedKey(ctx)
	if err != nil {
		return api.Recovery{}, err
	}
	if err := k.recordKey(ctx, public, version); err != nil {
		return api.Recovery{}, err
	}
	if err := k.settleKey(ctx); err != nil {
		return api.Recovery{}, failure("the key is confirmed, but the provisional one cannot be deleted", err)
	}
	return k.recovery(ctx)
}

func (k *Keeper) recovery(ctx context.Context) (api.Recovery, error) {
	stored, _, err := k.storedKey(ctx)
	return api.Recovery{Encrypt: k.o.Config().Backups.Encrypt, ID: stored.ID(), Public: string(stored)}, err
}

// followKey has the copies written again when an operator confirms a key at any origin, until ctx is done.
func (k *Keeper) followKey(ctx context.Context) {
	for ctx.Err() == nil {
		changed := k.o.Records.Changed(recoveryKind)
		k.keyWork.end(cmp.Or(k.settleKey(ctx), k.recordRestoredKey(ctx)))
		select {
		case <-changed:
			k.Wake()
		case <-time.After(retryAfter): // also without a failure, since weir backup goes by publicFile, which may be deleted
		case <-ctx.Done():
		}
	}
}

// keyWarnings says that the copies could not be opened if the machine were lost now.
func (k *Keeper) keyWarnings() problem.List {
	b := &k.o.Config().Backups
	if !b.Encrypt || b.Dir == "" && k.o.Bucket == nil {
		return nil
	}
	if stored, _, err := k.storedKey(context.Background()); err != nil || stored != "" { // the copiers warn of that error
		return nil
	}
	text := "the recovery key is not confirmed as stored, and no copy of a snapshot can be restored without it"
	if slices.ContainsFunc(k.copiers, (*copier).hasClearCopies) {
		text = "the recovery key is not confirmed as stored, so new copies of snapshots could not be restored, and earlier ones are not encrypted yet"
	}
	return problem.List{problem.New(problem.RecoveryKeyUnconfirmed, "", text+": "+
		"keep what weir snapshots key show prints off this machine, and run weir snapshots key confirm FILE (or set backups.encrypt: false)")}
}
