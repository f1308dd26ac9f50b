package secrets

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weir/internal/protocol/api"
	"weir/node/config"
	"weir/token"
)

func write(t *testing.T, file, text string) string {
	check(t, os.WriteFile(file, []byte(text), 0o600))
	return file
}

func read(t *testing.T, file string) string {
	text, err := os.ReadFile(file)
	check(t, err)
	return string(text)
}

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

// The other key would change at the next start, on this node alone.
func TestAFileThatAnotherKeyNamesIsNotRewritten(t *testing.T) {
	for key, name := range map[string]func(c *config.Edge, file string){
		"cluster.secret_file":        func(c *config.Edge, file string) { c.Cluster.SecretFile = file },
		"subscribers.secret_file":    func(c *config.Edge, file string) { c.Subscribers.SecretFile = file },
		"admin.token_file":           func(c *config.Edge, file string) { c.Admin.TokenFile = file },
		"routes.s3.credentials_file": func(c *config.Edge, file string) { c.Routes[0].S3.CredentialsFile = file },
		"":                           func(c *config.Edge, file string) { c.Routes[0].OriginKeyFile = file }, // is a pull key too
	} {
		file := write(t, filepath.Join(t.TempDir(), "secret"), pull)
		check(t, os.Symlink(file, file+".link"))
		c := &config.Edge{OriginKey: pull, OriginKeyFile: file, Routes: make([]config.Route, 1)}
		name(c, file+".link")
		_, err := replaced(t, api.SecretPull, pull).Save(OfEdge(c, nil))
		if kept := read(t, file) == pull; kept != (key != "") || kept != (err != nil) || kept && !strings.Contains(err.Error(), key+" names") {
			t.Errorf("%q: kept: %t, %v", key, kept, err)
		}
	}
}

func TestBothHalvesInADirectoryOfKeysAreSaved(t *testing.T) {
	private, public, err := token.GenerateKey(token.ES256, "")
	check(t, err)
	k, err := token.ParseKey("k1", token.ES256, public)
	check(t, err)
	dir, l := t.TempDir(), replaced(t, api.SecretLinks, string(private))
	next := l.inUse(api.SecretLinks, string(private))
	want := map[string]string{
		write(t, filepath.Join(dir, "k1.key"), string(private)):     next,
		write(t, filepath.Join(dir, "k1.pub"), string(public)):      publicHalf(next),
		write(t, filepath.Join(dir, "k1.key.bak"), string(private)): string(private),
	}
	_, err = l.Save(OfEdge(&config.Edge{Tokens: config.Tokens{KeysDir: dir, DirKeys: []token.Key{k}}}, nil))
	check(t, err)
	for file, text := range want {
		if read(t, file) != text {
			t.Errorf("%s has the wrong key", file)
		}
	}
}

// A directory that all may write stands for one of the service's user.
func TestRootWritesOnlyWhereTheServiceCannotRedirectIt(t *testing.T) {
	top, l := t.TempDir(), replaced(t, api.SecretPull, pull)
	for dir, mode := range map[string]os.FileMode{".": 0o700, "etc": 0o700, "state": 0o777, "state/keys": 0o700} {
		check(t, os.MkdirAll(filepath.Join(top, dir), mode))
		check(t, os.Chmod(filepath.Join(top, dir), mode))
	}
	at := func(name string) string { return filepath.Join(top, name) }
	l.files = []string{at("state/" + FileName)}
	for _, link := range []string{"state/link", "state/keys/link", "etc/link"} {
		check(t, os.Symlink(at("etc/pull.key"), at(link)))
	}
	check(t, os.Symlink("../state/link", at("etc/detour")))
	for name, saved := range map[string]bool{"etc/pull.key": true, "etc/link": true, "state/link": false, "state/keys/link": false, "etc/detour": false} {
		file := write(t, at("etc/pull.key"), pull)
		_, err := l.SaveAsRoot([]Held{{Kind: api.SecretPull, File: at(name)}})
		if saved != (err == nil) || saved == (read(t, file) == pull) {
			t.Errorf("%s: %v, want it saved: %t", name, err, saved)
		}
	}
}

func TestALedgerCannotAddLinesToAFile(t *testing.T) {
	const lines = "a-new-pull-key\nguest another-pull-key"
	r := replacement{Kind: api.SecretPull, Old: idOf(api.SecretPull, pull), New: idOf(api.SecretPull, lines)}
	e, err := r.seal(pull, lines)
	check(t, err)
	if got := r.open(e, pull, r.New); got != "" {
		t.Errorf("%q is taken for a secret", got)
	}
}
