package backup

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weir/internal/storage/records"
)

// Whoever reads the backup gets its media, but neither keys nor records, also where a former run has left them in the clear.
func TestABackupHasItsSecretsEncryptedToTheRecoveryKey(t *testing.T) {
	s, dir := newStore(t, "channels.json", "the password", "live/news/1.weirlog", "the media"), t.TempDir()
	db := must(records.Open(records.Options{File: filepath.Join(s.Dir, recordsFile)}))
	check(db.Write(t.Context(), records.Change{Kind: "subscriber", Key: "ann", Value: []byte(`"the customer"`)}))
	check(db.Close())
	s.State, s.StateDirs = t.TempDir(), []string{"keys"}
	write(s.State, "keys/admin.token", "the token")
	must(Make(t.Context(), s, dir, quiet))
	scratch := t.TempDir()
	t.Setenv("TMPDIR", scratch)
	key, other := must(NewRecoveryKey()), must(NewRecoveryKey())
	for _, s.Key = range []PublicKey{other.Public(), key.Public()} {
		must(Make(t.Context(), s, dir, func(int64, int64) {
			if _, err := os.Stat(filepath.Join(dir, newRecords)); err == nil {
				t.Fatal("the records are at the target in the clear")
			}
		}))
	}
	if left := must(os.ReadDir(scratch)); len(left) > 0 {
		t.Errorf("%v stays", left)
	}
	all := fmt.Sprint(contents(dir))
	for text, shown := range map[string]bool{"the media": true, "the password": false, "the token": false, "the customer": false} {
		if strings.Contains(all, text) != shown {
			t.Errorf("the backup shows %s: %v", text, !shown)
		}
	}

	o, state := strictly(t), t.TempDir()
	must(Check(t.Context(), dir, o))
	to := Store{Dir: filepath.Join(state, "origin"), State: state}
	_, err := Restore(t.Context(), dir, to, o)
	wantError(t, err, "--key FILE")
	o.Key = &other
	_, err = Restore(t.Context(), dir, to, o)
	wantError(t, err, "and not to")
	o.Key = &key
	must(Restore(t.Context(), dir, to, o))
	wantContents(t, state, "origin/channels.json", "the password", "origin/live/news/1.weirlog", "the media", "keys/admin.token", "the token",
		"origin/snapshots/"+RestoredKeyFile, string(key.Public())+"\n")
	db = must(records.Open(records.Options{File: filepath.Join(to.Dir, recordsFile)}))
	defer db.Close()
	if ann := must(db.Get(t.Context(), "subscriber", "ann")); ann.Value == nil {
		t.Error("the subscriber is missing")
	}
}
