package trial

import (
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"weir/bench/fixture/s3server"
)

// Videos outlive their records, on the disk or in the bucket. Whichever of store.dir's files is older or gone, no viewer
// receives a video in the clear that was encrypted.
func TestVideosStayEncryptedWhateverIsLost(t *testing.T) {
	story(t)
	for name, bucket := range map[string]bool{"on a disk": false, "in a bucket": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var store string
			if bucket {
				store = "store: {s3: " + s3server.Start(t).Config() + "}\n"
			}
			n := &operated{node: newOperable(t, store)}
			n.start()
			n.ready()
			n.addEpisode("e1", "Dragons")
			n.addEpisode("free", "Trailers")
			n.addEpisode("reset", "Dragons")
			n.command("encryption", "set", "aes-128", "--series", "Dragons")
			n.command("encryption", "set", "none", "--video", "reset")
			first := n.copyOfStore()
			n.finish(n.upload("pay", 2))
			n.command("encryption", "set", "aes-128", "--video", "pay")
			n.command("encryption", "reset", "--video", "reset")
			second := n.copyOfStore()
			n.addEpisode("e2", "Dragons") // no setting changes
			last := n.copyOfStore()
			protects := func(after string) {
				t.Helper()
				for _, video := range []string{"e1", "e2", "pay", "reset"} {
					if !n.isEncrypted(video) {
						t.Errorf("after %s, the video %s is served in the clear", after, video)
					}
				}
				if n.isEncrypted("free") {
					t.Errorf("after %s, the free video is encrypted", after)
				}
			}
			protects("a restart")

			if bucket {
				n.restartWith(second)
				protects("an older store.dir")
				n.command("store", "adopt")
				protects("its adoption")

				file := filepath.Join(n.dir, "origin.yaml")
				config := n.must(os.ReadFile(file))
				n.must(nil, os.WriteFile(file, []byte(strings.Replace(string(config), store, "", 1)), 0o600))
				n.restartWith(t.TempDir())
				n.must(nil, os.WriteFile(file, config, 0o600))
				n.copyOfStore()
				protects("a new machine's start without store.s3")
				return
			}
			for after, older := range map[string]string{"records without the last episode": second, "records without the last settings": first} {
				n.restartWith(last, filepath.Join(older, "records.db"))
				protects(after)
			}
			n.restartWith(last, "records.db", "encryption.json")
			if status, _, body, err := n.get(n.view + "/vod/free/index.m3u8"); status != http.StatusServiceUnavailable {
				t.Errorf("without records and their copy: %d %s, %v", status, body, err)
			}
			n.restartWith(n.copyOfStore(), filepath.Join(last, "records.db"))
			protects("the return of the records")
		})
	}
}

func (n *operated) must(text []byte, err error) []byte {
	n.Helper()
	if err != nil {
		n.Fatal(err)
	}
	return text
}

func (n *operated) addEpisode(video, series string) {
	n.Helper()
	n.finish(n.upload(video, 2))
	n.call("PATCH", "/catalog/films/"+video, `{"series": "`+series+`", "season": 1, "episode": 1}`, nil)
}

// isEncrypted waits until a video is served, and reports whether it has a key then.
func (n *operated) isEncrypted(video string) (hasKey bool) {
	n.Helper()
	n.until("the playlist of "+video, func() bool {
		base := n.view + "/vod/" + video + "/"
		variant := regexp.MustCompile(`(?m)^[^#].*\.m3u8.*`).FindString(n.text(base + "index.m3u8"))
		text := n.text(base + variant)
		hasKey = strings.Contains(text, "#EXT-X-KEY")
		return strings.Contains(text, "#EXTINF")
	})
	return hasKey
}

// copyOfStore restarts the origin, and returns a copy of store.dir from between the stop and the start.
func (n *operated) copyOfStore() (dir string) {
	n.Helper()
	n.end(syscall.SIGTERM)
	dir = n.TempDir()
	n.must(nil, os.CopyFS(dir, os.DirFS(n.data())))
	n.start()
	n.ready()
	return dir
}

// restartWith restarts the origin with a copy of a store.dir. A file with a path replaces that of its name in it, and one
// without a path is deleted.
func (n *operated) restartWith(dir string, files ...string) {
	n.Helper()
	n.end(syscall.SIGTERM)
	n.must(nil, os.RemoveAll(n.data()))
	n.must(nil, os.CopyFS(n.data(), os.DirFS(dir)))
	if _, err := os.Stat(filepath.Join(dir, "drm.secret")); err == nil {
		n.must(nil, os.Chmod(filepath.Join(n.data(), "drm.secret"), 0o600))
	}
	for _, file := range files {
		target := filepath.Join(n.data(), filepath.Base(file))
		n.must(nil, os.Remove(target))
		if filepath.IsAbs(file) {
			n.must(nil, os.WriteFile(target, n.must(os.ReadFile(file)), 0o600))
		}
	}
	n.start()
	n.ready()
}
