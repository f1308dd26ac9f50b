package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/internal/storage/disk"
	"weir/internal/storage/records"
	"weir/node"
	"weir/node/config"
)

// An operator backs up an origin while films are added and replaced, and restores it elsewhere.
func TestAnOperatorBacksUpAndRestoresAnOrigin(t *testing.T) {
	tier.Long(t)
	token := adminTokenFile(t)
	t.Chdir(t.TempDir())
	write := func(name, text string) {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Error(err)
		}
	}
	says := func(code int, want, args string) {
		t.Helper()
		if got, out, errs := weir(t, "", strings.Fields(args)...); got != code || !regexp.MustCompile("(?s)"+want).MatchString(errs+out) {
			t.Fatalf("weir %s: exit code %d, want %d and %q in\n%s%s", args, got, code, want, errs, out)
		}
	}
	configure := func(name, keepFree string) {
		write(name+".yaml", "listen: 127.0.0.1:0\ningest: {listen: 127.0.0.1:0}\nadmin: {listen: 127.0.0.1:0, token_file: "+token+"}\n"+
			"drain: {delay: 0s}\nstore: {dir: "+name+", memory: 64MiB, keep_free: "+keepFree+"}")
	}
	start := func(name string) (a node.Addrs, admin string) {
		c, _, err := config.LoadOrigin(name + ".yaml")
		if err != nil {
			t.Fatal(err)
		}
		n, err := node.NewOrigin(node.Options[config.Origin]{Config: c})
		a = running(t, n, err)
		return a, " --admin http://" + a.Admin + " --admin-token " + token
	}
	configure("first", "16MiB")
	configure("second", "16TiB") // so that a removal erases a film at once
	_, admin := start("first")
	add := func(name string, edition int) {
		folder := t.TempDir()
		write(folder+"/a.ts", fmt.Sprintf("edition %8d", edition))
		write(folder+"/index.m3u8", "#EXTM3U\n#EXT-X-TARGETDURATION:4\n#EXT-X-KEY:METHOD=AES-128,URI=\"https://keys.example/1\"\n#EXTINF:4,\na.ts\n#EXT-X-ENDLIST\n")
		var errs bytes.Buffer
		if run(t.Context(), env{nil, io.Discard, &errs}, strings.Fields("vod add --replace "+folder+" "+name+admin)) != 0 {
			t.Error(&errs)
		}
	}
	add("film", 0)
	add("other", 0)
	says(0, "cenc", "encryption set cenc --video later"+admin)
	added := make(chan struct{})
	go func() {
		defer close(added)
		add("film", 1)
		add("new", 1)
		add("film", 2)
	}()
	for last := false; !last; {
		select {
		case <-added:
			last = true
		case <-time.After(50 * time.Millisecond):
		}
		says(0, `copying \d+%.*note: the config and the key files.*first is backed up in copy: \d+ files`, "backup copy -c first.yaml")
		says(0, "checking .* is intact", "restore copy --check")
	}

	interrupted, cancel := context.WithCancel(t.Context())
	cancel()
	var errs bytes.Buffer
	if code := run(interrupted, env{nil, io.Discard, &errs}, strings.Fields("backup copy --data first")); code != 1 || !strings.Contains(errs.String(), "interrupted: a former backup in copy is still whole") {
		t.Error(code, &errs)
	}
	says(1, "within each other", "backup first/copy -c first.yaml")
	says(1, "is in use: stop the origin", "restore copy -c first.yaml")
	write("none.yaml", "")
	says(2, "none.yaml has no store.dir", "backup copy -c none.yaml")

	copies, _ := filepath.Glob("copy/files/*/*")
	if err := os.Rename(copies[0], "away"); err != nil {
		t.Fatal(err)
	}
	says(1, `damaged: "store.dir/.*`+copies[0]+" is missing.*--skip-damaged.*no origin starts on", "restore copy -c second.yaml")
	says(1, "weir restore has not finished there", "origin -c second.yaml")
	if err := os.Rename("away", copies[0]); err != nil {
		t.Fatal(err)
	}
	says(0, "restoring .*weir store adopt.*is restored in second", "restore copy --data second")

	a, admin := start("second")
	for name, edition := range map[string]int{"film": 2, "other": 0, "new": 1} {
		base := "http://" + a.Viewers + "/vod/" + name + "/"
		_, list := fetch(t, base+"index.m3u8")
		media := strings.Fields(list)[len(strings.Fields(list))-1]
		if status, got := fetch(t, base+filepath.Dir(media)+"/a.ts"); status != 200 || got != fmt.Sprintf("edition %8d", edition) {
			t.Errorf("film %s: %d %q, by %s", name, status, got, list)
		}
	}

	says(0, "later +cenc", "encryption list"+admin)
	says(0, "", "vod remove other -y"+admin)
	unlock, err := disk.LockDir("second", false) // as a backup does
	if err != nil {
		t.Fatal(err)
	}
	defer unlock()
	says(0, "", "vod remove new -y"+admin)
	if left, _ := filepath.Glob("second/objects/films/*"); fmt.Sprint(left) != "[second/objects/films/film second/objects/films/new]" {
		t.Errorf("the films %v are on the disk", left)
	}
}

// Only a restore that makes production asks. One that is declined leaves nothing behind, and each decides anew what the copy is.
func TestARestoreAsksUnlessItIsATrial(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.Mkdir("first", 0o700); err != nil {
		t.Fatal(err)
	}
	db, err := records.Open(records.Options{File: "first/records.db"})
	if err != nil {
		t.Fatal(err)
	}
	news := records.Change{Kind: "channel", Key: "news", Value: []byte(`{"outputs": ["rtmp://partner.example/live/KEY"]}`)}
	if err := errors.Join(db.Write(t.Context(), news), db.Close()); err != nil {
		t.Fatal(err)
	}
	script := func(want int, text, args string) {
		t.Helper()
		if code, out, errs := weir(t, "", strings.Fields(args)...); code != want || !strings.Contains(errs+out, text) || strings.Contains(errs, "KEY") {
			t.Errorf("weir %s: exit code %d, want %d and %q in\n%s%s", args, code, want, text, errs, out)
		}
	}
	answering := func(answer string, want int, args string) {
		t.Helper()
		if code := run(t.Context(), typing(t, answer), strings.Fields(args)); code != want {
			t.Errorf("weir %s, and %q: exit code %d", args, answer, code)
		}
	}
	script(0, "is backed up", "backup copy --data first")
	script(0, "pushes to the outputs of channels: news", "restore copy --data scripted")
	answering("n", 2, "restore copy --data second")
	if _, err := os.Stat("second"); err == nil {
		t.Error("a restore that was declined has made its directory")
	}
	answering("y", 0, "restore copy --data second")
	answering("n", 0, "restore copy --data third --yes")
	script(1, "is no trial copy", "promote --data third")

	answering("n", 0, "restore copy --data trial --trial")
	answering("n", 2, "promote --data trial")
	script(1, "is a trial copy", "backup copy --data trial")
	script(0, "pushes to the outputs of channels: news", "promote --data trial")
	script(0, "is backed up", "backup copy --data trial")
}
