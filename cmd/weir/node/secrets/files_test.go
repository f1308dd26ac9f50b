package secrets

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weir/internal/api"
	"weir/token"
)

// replaced returns a ledger in which a secret has just been replaced.
func replaced(t *testing.T, kind, text string) *Ledger {
	r, err := offer(kind, text, time.Now())
	check(t, err)
	r.From, r.Until = r.Made, r.Made.Add(time.Hour)
	l, err := Open()
	check(t, err)
	check(t, l.merge([]replacement{r}))
	return l
}

func TestSavingChangesOnlyTheSecret(t *testing.T) {
	dir, l := t.TempDir(), replaced(t, api.SecretPull, pull)
	file, link := filepath.Join(dir, "pull.keys"), filepath.Join(dir, "link")
	const text = "# who may fetch\ncdn another-pull-key\nedges  " + pull + " # since May\r\n"
	check(t, os.WriteFile(file, []byte(text), 0o600))
	check(t, os.Chmod(file, 0o640))
	check(t, os.Symlink(file, link))
	for _, want := range []int{1, 0} {
		if changed, err := l.Save([]Held{{Kind: api.SecretPull, File: link}}); err != nil || len(changed) != want {
			t.Errorf("%q, %v", changed, err)
		}
	}
	got, err := os.ReadFile(file)
	check(t, err)
	info, err := os.Stat(file)
	check(t, err)
	if string(got) != strings.Replace(text, pull, l.inUse(api.SecretPull, pull), 1) || strings.Contains(string(got), pull) || info.Mode() != 0o640 {
		t.Errorf("%v %q", info.Mode(), got)
	}
}

func TestSavingKeepsEachHalfOfAKeyPairInItsFile(t *testing.T) {
	for _, alg := range []token.Alg{token.ES256, token.EdDSA} {
		private, public, err := token.GenerateKey(alg, "")
		check(t, err)
		dir, l := t.TempDir(), replaced(t, api.SecretLinks, string(private))
		check(t, os.WriteFile(filepath.Join(dir, "links.pem"), private, 0o600))
		check(t, os.WriteFile(filepath.Join(dir, "links.pub.pem"), public, 0o600))
		_, err = l.Save([]Held{{Kind: api.SecretLinks, File: filepath.Join(dir, "links.pem")}})
		check(t, err)
		next := l.inUse(api.SecretLinks, string(private))
		for name, want := range map[string]string{"links.pem": next, "links.pub.pem": publicHalf(next)} {
			if got, _ := os.ReadFile(filepath.Join(dir, name)); string(got) != want || next == string(private) {
				t.Errorf("%s: %s does not have its half of a new key", alg, name)
			}
		}
	}
}

func TestADamagedLedgerIsNotTakenForAnEmptyOne(t *testing.T) {
	file := filepath.Join(t.TempDir(), FileName)
	check(t, os.WriteFile(file, []byte(`[{"kind":"pull"`), 0o600))
	if _, err := Open(file); err == nil || !strings.Contains(err.Error(), file) {
		t.Error(err)
	}
}
