package backup

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"weir/bench/tier"
	"weir/internal/storage/disk"
)

func TestEachDamagedFileIsNamedAndNoneIsRestored(t *testing.T) {
	s, dir := newStore(t, "good", "good", "flipped", "flipped", "cut", "cut", "missing", "missing", "outside", "outside"), t.TempDir()
	check(os.Link(filepath.Join(s.Dir, "flipped"), filepath.Join(s.Dir, "link")))
	must(Make(t.Context(), s, dir, quiet))
	check(os.WriteFile(copyOf(dir, s, "flipped"), []byte("flopped"), 0))
	check(os.Truncate(copyOf(dir, s, "cut"), 1))
	check(os.Remove(copyOf(dir, s, "missing")))
	check(os.Remove(copyOf(dir, s, "outside")))
	check(os.Symlink(filepath.Join(s.Dir, "outside"), copyOf(dir, s, "outside")))

	var named []error
	o := ReadOptions{Progress: quiet, Damaged: func(err error) { named = append(named, err) }}
	if _, err := Check(t.Context(), dir, o); !errors.Is(err, ErrDamaged) || len(named) != 5 {
		t.Fatal(err, named)
	}
	for i, text := range []string{"has 1 bytes instead of 3", `"store.dir/flipped": its copy ` + copyOf(dir, s, "flipped") + " has a wrong checksum",
		`"store.dir/link": it is a link to`, "is missing", "cannot be read"} {
		wantError(t, named[i], text)
	}

	to := Store{Dir: t.TempDir()}
	_, err := Restore(t.Context(), dir, to, o)
	wantError(t, err, "damaged or missing: 5 of 7")
	wantError(t, CheckWhole(to.Dir), "has not finished")
	o.SkipDamaged = true
	must(Restore(t.Context(), dir, to, o))
	wantContents(t, to.Dir, "good", "good")

	check(os.Remove(copyOf(dir, s, "flipped"))) // as the command advises
	must(Make(t.Context(), s, dir, quiet))
	must(Check(t.Context(), dir, strictly(t)))
}

func TestADamagedManifestRestoresNothing(t *testing.T) {
	s, dir, to := newStore(t, "a", "a"), t.TempDir(), t.TempDir()
	must(Make(t.Context(), s, dir, quiet))
	whole := must(os.ReadFile(filepath.Join(dir, manifestFile)))
	const gzipHeader = 10
	for at := gzipHeader; at < len(whole); at++ {
		flipped := bytes.Clone(whole)
		flipped[at] ^= 0xff
		for _, text := range [][]byte{flipped, whole[:at]} {
			check(os.WriteFile(filepath.Join(dir, manifestFile), text, 0o600))
			if _, err := Restore(t.Context(), dir, Store{Dir: to}, strictly(t)); err == nil {
				t.Fatalf("damage at byte %d of %d is not found", at, len(whole))
			}
		}
	}
	wantContents(t, to)
}

// backupOf returns a backup with a manifest of the test's own, and no copies.
func backupOf(t *testing.T, h header, entries ...entry) string {
	var text bytes.Buffer
	z := gzip.NewWriter(&text)
	check(json.NewEncoder(z).Encode(h))
	for _, e := range entries {
		must(z.Write(e.line()))
	}
	check(z.Close())
	dir := t.TempDir()
	write(dir, manifestFile, text.String())
	return dir
}

func TestNoPathOfAManifestLeadsOutOfTheStore(t *testing.T) {
	top := t.TempDir()
	write(top, "private", "private")
	for _, e := range []entry{
		{path: storePrefix + "../made", mode: fs.ModeDir},
		{path: filepath.Join(top, "made"), mode: fs.ModeDir},
		{path: storePrefix + "link", link: storePrefix + "../private"},
		{path: storePrefix + "link", link: filepath.Join(top, "private")},
	} {
		_, err := Restore(t.Context(), backupOf(t, header{Format: format}, e), Store{Dir: filepath.Join(top, "store")}, strictly(t))
		wantError(t, err, "is invalid")
	}
	if names := must(os.ReadDir(top)); len(names) != 1 {
		t.Error(names)
	}
	_, err := Check(t.Context(), backupOf(t, header{Format: encryptedFormat + 1}), strictly(t))
	wantError(t, err, "upgrade weir")
}

func TestARestoreReplacesNothingButAnUnfinishedOne(t *testing.T) {
	s, dir := newStore(t, "a", "a", "b", "b"), t.TempDir()
	s.ChannelsFile = filepath.Join(t.TempDir(), "channels.json")
	check(os.WriteFile(s.ChannelsFile, []byte("former"), 0o600))
	must(Make(t.Context(), s, dir, quiet))
	_, err := Restore(t.Context(), dir, s, strictly(t))
	wantError(t, err, "is not empty")
	unlock := must(disk.OS().Lock(filepath.Join(s.Dir, lockFile)))
	_, err = Restore(t.Context(), dir, s, strictly(t))
	wantError(t, err, "is in use: stop the origin")
	check(unlock())
	check(CheckWhole(s.Dir))
	_, err = Restore(t.Context(), dir, Store{Dir: filepath.Join(dir, "store")}, strictly(t))
	wantError(t, err, "within each other")

	s.Dir = t.TempDir()
	check(os.WriteFile(s.ChannelsFile, []byte("newer"), 0o600))
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	_, err = Restore(ctx, dir, s, ReadOptions{Progress: func(done, total int64) {
		if done > 0 && done >= total-7 {
			cancel()
		}
	}})
	wantError(t, err, "canceled")
	wantError(t, CheckWhole(s.Dir), "has not finished")
	got := must(Restore(t.Context(), dir, s, strictly(t)))
	wantContents(t, s.Dir, "a", "a", "b", "b")
	if text := string(must(os.ReadFile(s.ChannelsFile))); text != "newer" || !strings.Contains(strings.Join(got.Notes, ""), "stays as it is; a lone origin runs the channels of that file") {
		t.Error(text, got.Notes)
	}
}

// The service starts on what root has restored, also on a machine where its user has another number.
func TestRootRestoresForTheOriginsUser(t *testing.T) {
	if os.Geteuid() != 0 {
		tier.Unsupported(t, "only root can give files away")
	}
	wantOwner := func(top string, uid int) {
		t.Helper()
		check(filepath.Walk(top, func(name string, info fs.FileInfo, err error) error {
			if err == nil && int(statOf(info).Uid) != uid {
				t.Errorf("%s belongs to %d, want %d", name, statOf(info).Uid, uid)
			}
			return err
		}))
	}
	s, dir := newStore(t, "live/news/a", "a"), t.TempDir()
	check(os.Chown(filepath.Join(s.Dir, lockFile), 4321, 4321))
	must(Make(t.Context(), s, dir, quiet))
	wantOwner(filepath.Dir(restored(t, dir)), 4321)

	mounted, prepared := t.TempDir(), t.TempDir()
	check(os.Chown(prepared, 1234, 1234))
	for to, uid := range map[string]int{mounted: 4321, prepared: 1234} {
		must(Restore(t.Context(), dir, Store{Dir: to}, strictly(t)))
		wantOwner(to, uid)
	}

	elsewhere := backupOf(t, header{Format: format, Owner: owner{User: "nobody", UID: 4321}}, entry{path: storePrefix + "live", mode: fs.ModeDir})
	wantOwner(restored(t, elsewhere), must(strconv.Atoi(must(user.Lookup("nobody")).Uid)))
}

// The origin would refuse all encrypted titles, and nothing would say that the restore is why.
func TestARestoreSaysThatTheSecretOfContentKeysHasChangedSince(t *testing.T) {
	s, outside, dir := newStore(t), t.TempDir(), t.TempDir()
	s.SecretFile = filepath.Join(outside, "drm.secret")
	write(outside, "drm.secret", "former")
	must(Make(t.Context(), s, dir, quiet))
	for _, secret := range []string{"former", "new"} {
		write(outside, "drm.secret", secret)
		got := must(Restore(t.Context(), dir, Store{Dir: t.TempDir(), SecretFile: s.SecretFile}, strictly(t)))
		if strings.Contains(strings.Join(got.Notes, "\n"), "secrets.json") != (secret == "new") {
			t.Errorf("with the %s secret: %q", secret, got.Notes)
		}
		wantContents(t, outside, "drm.secret", secret)
	}
}
