package backup

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weir/internal/storage/records"
)

// Whoever reads the backup gets its media and nothing else, also where a former run has left them in the clear.
func TestABackupHasItsSecretsEncryptedToTheRecoveryKey(t *testing.T) {
	s, dir := newStore(t, "channels.json", "the password", "live/news/1.weirlog", "the media", "jobs/1.json", "the job", "unknown/a", "the news"), t.TempDir()
	db := must(records.Open(records.Options{File: filepath.Join(s.Dir, recordsFile)}))
	check(db.Write(t.Context(), records.Change{Kind: "subscriber", Key: "ann", Value: []byte(`"the customer"`)}))
	check(db.Close())
	s.State, s.StateDirs = t.TempDir(), []string{"keys", "edge"}
	write(s.State, "keys/admin.token", "the token", historyDir+"/2026-12-31/a.page", "the viewer")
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
	for text, shown := range map[string]bool{"the media": true, "the password": false, "the token": false, "the customer": false,
		"the viewer": false, "the job": false, "the news": false} {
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
		historyDir+"/2026-12-31/a.page", "the viewer", "origin/jobs/1.json", "the job", "origin/unknown/a", "the news",
		"origin/snapshots/"+RestoredKeyFile, string(key.Public())+"\n")
	db = must(records.Open(records.Options{File: filepath.Join(to.Dir, recordsFile)}))
	defer db.Close()
	if ann := must(db.Get(t.Context(), "subscriber", "ann")); ann.Value == nil {
		t.Error("the subscriber is missing")
	}
}

// A run with a new key that is interrupted leaves the former backup whole, and a restored store needs no new copies.
func TestEncryptedCopiesAreKeptForTheirKeyAlone(t *testing.T) {
	large := string(make([]byte, 1<<20))
	s, dir, key, other := newStore(t, "catalog/a", large, "catalog/b", large), t.TempDir(), must(NewRecoveryKey()), must(NewRecoveryKey())
	s.Key = key.Public()
	must(Make(t.Context(), s, dir, quiet))
	s.Key = other.Public()
	ctx, interrupt := context.WithCancel(t.Context())
	_, err := Make(ctx, s, dir, func(done, _ int64) {
		if done > 3<<19 {
			interrupt()
		}
	})
	wantError(t, err, "canceled")
	o := strictly(t)
	o.Key, s.Dir, s.Key = &key, filepath.Join(t.TempDir(), "origin"), key.Public()
	must(Restore(t.Context(), dir, s, o))
	if again := must(Make(t.Context(), s, dir, quiet)); again.Copied >= 1<<20 {
		t.Errorf("it has copied %d bytes", again.Copied)
	}
	must(Check(t.Context(), dir, o))
}
