package main

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"weir/bench/tier"
	"weir/internal/protocol/api"
	"weir/node"
	"weir/node/config"
)

// A storeOrigin is an origin with a disk, and the commands that an operator runs against it.
type storeOrigin struct {
	*testing.T
	node.Addrs
	token string
	stop  func()
}

func runStoreOrigin(t *testing.T, dir string, peer config.Peer) storeOrigin {
	t.Helper()
	n, err := node.NewOrigin(node.Options[config.Origin]{Config: originConfig(func(c *config.Origin) {
		c.Store.Dir, c.Store.KeepFree, c.Peer = dir, 16*config.MiB, peer
	})})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- n.Run(ctx) }()
	stop := sync.OnceFunc(func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(stop)
	<-n.Up()
	return storeOrigin{t, n.Addrs(), adminTokenFile(t), stop}
}

// says runs a command, and demands its exit code and that its output matches a regular expression.
func (o storeOrigin) says(code int, want string, args ...string) string {
	o.Helper()
	got, out, errs := weir(o.T, "", append(args, "--admin", "http://"+o.Admin, "--admin-token", o.token)...)
	if got != code || !regexp.MustCompile(want).MatchString(out+errs) {
		o.Fatalf("weir %s: exit code %d, want %d and %q:\n%s%s", strings.Join(args, " "), got, code, want, out, errs)
	}
	return out
}

// add adds or replaces a film, and returns its version.
func (o storeOrigin) add(name, title string) (version string) {
	o.Helper()
	dir := o.TempDir()
	for file, text := range map[string]string{
		"index.m3u8": "#EXTM3U\n#EXT-X-STREAM-INF:BANDWIDTH=1000\nvideo.m3u8\n",
		"video.m3u8": "#EXTM3U\n#EXT-X-TARGETDURATION:4\n#EXT-X-KEY:METHOD=AES-128,URI=\"https://keys.example/1\"\n#EXTINF:4,\n0.ts\n#EXT-X-ENDLIST\n",
		"0.ts":       strings.Repeat(title, 16),
		"film.json":  `{"title": "` + title + `"}`,
	} {
		if err := os.WriteFile(filepath.Join(dir, file), []byte(text), 0o600); err != nil {
			o.Fatal(err)
		}
	}
	o.says(0, "is ready", "vod", "add", dir, name, "--replace")
	var f api.Film
	if _, body := fetch(o.T, "http://"+o.Admin+api.AssetsPath+"/"+name); json.Unmarshal([]byte(body), &f) != nil || f.Title != title {
		o.Fatal(body)
	}
	return f.Version
}

// plays waits until viewers get a version of a film.
func (o storeOrigin) plays(name, version, title string) {
	o.Helper()
	awaitAnswer(o.T, "http://"+o.Viewers+"/vod/"+name+"/index.m3u8", 200, version)
	awaitAnswer(o.T, "http://"+o.Viewers+"/vod/"+name+"/"+version+"/0.ts", 200, title)
}

// One start with the wrong store.dir costs neither origin a film, and the operator decides what viewers get.
func TestAForeignStoreIsAdoptedAndItsConflictsAreSettled(t *testing.T) {
	tier.Long(t)
	dirs, addrs := []string{t.TempDir(), t.TempDir()}, []string{unusedAddr(t), unusedAddr(t)}
	paired := func(i int) storeOrigin {
		return runStoreOrigin(t, dirs[i], config.Peer{Listen: addrs[i], Origins: []string{addrs[1-i]}, Keys: []string{strings.Repeat("k", 32)}})
	}
	own, foreign := runStoreOrigin(t, dirs[0], config.Peer{}), runStoreOrigin(t, dirs[1], config.Peer{})
	ours, trailer := own.add("intro", "Ours"), own.add("trailer", "Trailer")
	theirs, extra := foreign.add("intro", "Theirs"), foreign.add("extra", "Extra")
	foreign.add("trailer", "Test")
	foreign.says(0, "is removed", "vod", "remove", "-y", "trailer")
	news := own.add("news", "Today")
	foreign.add("news", "Yesterday")
	own.says(0, "Nothing has changed", "store", "adopt")
	own.stop()
	foreign.stop()

	own, foreign = paired(0), paired(1)
	both := []storeOrigin{own, foreign}
	for _, o := range both {
		awaitAnswer(t, "http://"+o.Admin+"/-/ready", 200, "weir store adopt")
		awaitAnswer(t, "http://"+o.Admin+"/-/ready", 200, `"code": "peer_store_foreign"`)
		hasMetrics(t, o.Addrs, "weir_records_adopted 0", "weir_records_conflicts 0")
		o.says(0, "No conflicts", "store", "conflicts")
	}
	own.plays("intro", ours, "Ours")
	own.plays("trailer", trailer, "Trailer")
	own.says(1, "no video", "vod", "remove", "-y", "extra", "--version", extra)
	foreign.plays("intro", theirs, "Theirs")

	foreign.says(0, `(?s)The store is adopted.*film +intro`, "store", "adopt")
	var kept api.Conflicts
	for _, o := range both {
		o.plays("intro", ours, "Ours")
		o.plays("trailer", trailer, "Trailer")
		o.plays("extra", extra, "Extra")
		awaitAnswer(t, "http://"+o.Admin+"/metrics", 200, "weir_records_conflicts 2\n")
		awaitAnswer(t, "http://"+o.Admin+"/metrics", 200, "weir_records_adopted 1\n")
		o.says(0, `[0-9a-f]{12} +film +intro +20\S+ \S+Z +set +`+theirs+` +"Theirs"`, "store", "conflicts")
		text := o.says(0, `"name": "news"`, "store", "conflicts", "--json")
		if err := json.Unmarshal([]byte(text), &kept); err != nil {
			t.Fatalf("%v\n%s", err, text)
		}
	}
	for _, c := range kept.Conflicts {
		if c.Name == "intro" {
			own.says(0, "The kept change of film intro is in force", "store", "restore", c.ID)
		} else {
			own.says(0, "news is discarded", "store", "discard", c.ID)
		}
		own.says(1, "there is no conflict", "store", "restore", c.ID)
	}
	for _, o := range both {
		o.plays("intro", theirs, "Theirs")
		o.plays("news", news, "Today")
		awaitAnswer(t, "http://"+o.Admin+"/metrics", 200, "weir_records_conflicts 0\n")
	}
}

// A script that removes the version that it has seen never removes a newer one.
func TestARemovalNamesItsVersion(t *testing.T) {
	tier.Long(t)
	o := runStoreOrigin(t, t.TempDir(), config.Peer{})
	old, newer := o.add("film", "Old"), o.add("film", "Newer")
	o.says(1, "changed", "vod", "remove", "-y", "film", "--version", old)
	o.plays("film", newer, "Newer")
	o.says(0, "film is removed", "vod", "remove", "-y", "film", "--version", newer)
	awaitAnswer(t, "http://"+o.Viewers+api.FilmPath("film"), 410, "")
	o.says(1, "film", "vod", "remove", "-y", "film")
}
