package statedir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"weir/node/config"
)

func open(t *testing.T, path string) *Dir {
	t.Helper()
	d, err := Open(path)
	must(t, err)
	return d
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func keysIn(t *testing.T, path string) map[string]string {
	t.Helper()
	all := map[string]string{}
	must(t, filepath.Walk(filepath.Join(path, config.KeysDir), func(name string, info fs.FileInfo, err error) error {
		must(t, err)
		if info.Mode().Perm()&0o077 != 0 {
			t.Errorf("%s has mode %v", name, info.Mode())
		}
		if !info.IsDir() {
			text, err := os.ReadFile(name)
			all[info.Name()] = string(text)
			return err
		}
		return nil
	}))
	return all
}

// A restart must not end viewers' links. Deleting a key replaces that one, with its public half.
func TestKeysAreMadeOnce(t *testing.T) {
	path := filepath.Join(t.TempDir(), "new", "weir")
	must(t, open(t, path).Close())
	first := keysIn(t, path)
	must(t, os.Remove(filepath.Join(path, config.KeysDir, config.SigningKeyFile)))
	must(t, open(t, path).Close())
	second := keysIn(t, path)
	if len(first) != 5 || len(second) != 5 {
		t.Fatalf("%d and %d keys", len(first), len(second))
	}
	for name, text := range first {
		if changed := second[name] != text; changed != strings.HasPrefix(name, "links") {
			t.Errorf("%s: changed is %v", name, changed)
		}
	}
}

func TestOneProcessHasTheDirectoryAndIsFoundWhileItRuns(t *testing.T) {
	path := t.TempDir()
	d := open(t, path)
	if _, err := Open(path); err == nil || !strings.Contains(err.Error(), "another weir serve uses the state directory "+path) {
		t.Errorf("a second process: %v", err)
	}
	must(t, d.Announce(Node{URL: "http://127.0.0.1:1", TokenFile: filepath.Join(path, config.KeysDir, config.AdminTokenFile)}))
	n, err := Find(path)
	must(t, err)
	if token, err := n.Token(); n.URL != "http://127.0.0.1:1" || err != nil || token+"\n" != keysIn(t, path)[config.AdminTokenFile] {
		t.Errorf("%+v: %v", n, err)
	}

	// A node that names a file of another user and group does not get its content.
	n.by = &syscall.Stat_t{Uid: uint32(os.Geteuid()) + 1, Gid: uint32(os.Getegid()) + 12345}
	if token, err := n.Token(); token != "" || err == nil {
		t.Errorf("the token of another user is read: %v", err)
	}

	must(t, d.announced.Close()) // as when the process is killed
	if n, err := Find(path); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a dead node is found: %+v, %v", n, err)
	}
	must(t, d.unlock())
	must(t, open(t, path).Close())
}

// Commands find a node that started on a full disk as soon as there is room.
func TestAnAnnouncementThatFailsIsRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path := t.TempDir()
		d := open(t, path)
		obstacle := filepath.Join(path, nodeFile)
		must(t, os.Mkdir(obstacle, 0o700))
		err := d.Announce(Node{URL: "http://127.0.0.1:1"})
		if err == nil || len(d.Warnings()) != 1 {
			t.Errorf("%v, with the warnings %q", err, d.Warnings())
		}
		must(t, os.Remove(obstacle))
		time.Sleep(2 * time.Second)
		if n, err := Find(path); n.URL != "http://127.0.0.1:1" || len(d.Warnings()) > 0 {
			t.Errorf("%+v, %v, with the warnings %q", n, err, d.Warnings())
		}
		must(t, d.Close())
		if n, err := Find(path); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("a stopped node is found: %+v, %v", n, err)
		}
	})
}

func TestTheRefusalOfAFullDiskNamesTheDirectoryAndTheRemedy(t *testing.T) {
	for _, cause := range []error{syscall.ENOSPC, syscall.EDQUOT} {
		err := unusable("/srv/tv", "be made", cause)
		for _, want := range []string{"/srv/tv is full", "free 1 MiB", "--state"} {
			if !errors.Is(err, cause) || !strings.Contains(err.Error(), want) {
				t.Errorf("%q lacks %q or its cause", err, want)
			}
		}
	}
}
