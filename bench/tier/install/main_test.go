package install

import (
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"weir/bench/tier/manual"
)

func TestMain(m *testing.M) { os.Exit(manual.Audit(m.Run)) }

// step returns the block of docs/install.md that has hint in it.
func step(t *testing.T, hint string) string {
	t.Helper()
	return stepOf(t, "install", hint)
}

// stepOf returns such a block of another page below docs.
func stepOf(t *testing.T, page, hint string) string {
	t.Helper()
	return manual.Use(t, "docs/"+page+".md", "sh", hint)
}

func archive(t *testing.T, arch string) string {
	t.Helper()
	return packaged(t, "weir_*_linux_"+arch+".tar.gz")
}

func rpm(t *testing.T, arch string) string {
	t.Helper()
	return packaged(t, "weir-*."+map[string]string{"amd64": "x86_64", "arm64": "aarch64"}[arch]+".rpm")
}

// withDeb boots a machine and installs the .deb.
func withDeb(t *testing.T) *Machine {
	t.Helper()
	m := Boot(t)
	m.Copy(Deb(t), "/root/")
	m.Run("dpkg --install weir_*_" + runtime.GOARCH + ".deb")
	return m
}

// says demands that text has all the pieces.
func says(t *testing.T, text string, pieces ...string) {
	t.Helper()
	for _, p := range pieces {
		if !strings.Contains(text, p) {
			t.Errorf("%q is missing in:\n%s", p, text)
		}
	}
}

// refused runs a script that must fail, and returns what it printed.
func refused(m *Machine, script string) string {
	m.t.Helper()
	out, err := m.Try(script)
	if err == nil {
		m.t.Errorf("%s\nshould have failed, and printed:\n%s", script, out)
	}
	return out
}

// mainPID returns the process of a unit; "0" if it has none.
func mainPID(m *Machine, unit string) string {
	m.t.Helper()
	return strings.TrimSpace(m.Run("systemctl show --value --property MainPID " + unit))
}

// viewer returns a client on the machine.
func viewer(m *Machine) *http.Client {
	return &http.Client{Timeout: patience, Transport: &http.Transport{DialContext: m.Dial, DisableKeepAlives: true}}
}

// plays waits until a viewer can follow a playlist down to a segment.
func plays(m *Machine, playlist string) {
	m.t.Helper()
	for deadline := time.Now().Add(patience / 2); ; time.Sleep(200 * time.Millisecond) {
		err := follow(viewer(m), playlist)
		if err == nil {
			return
		}
		if time.Now().After(deadline) {
			m.t.Fatalf("%s does not play: %v", playlist, err)
		}
	}
}

// follow fetches a playlist and its last URI, until that is media.
func follow(c *http.Client, address string) error {
	resp, err := c.Get(address)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	text := string(body)
	switch {
	case err != nil:
		return err
	case resp.StatusCode != http.StatusOK:
		return fmt.Errorf("%s: %s: %s", address, resp.Status, text)
	case strings.Contains(text, "moof") && strings.Contains(text, "mdat"), len(body) > 188 && body[0] == 0x47 && body[188] == 0x47:
		return nil // fragmented MP4, or MPEG-TS
	}
	var last *url.URL
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		if line != "" && line[0] != '#' {
			last, err = resp.Request.URL.Parse(line)
		}
	}
	if !strings.HasPrefix(text, "#EXTM3U") || last == nil || err != nil {
		return fmt.Errorf("%s is neither media nor a playlist with a URI: %.200q", address, text)
	}
	return follow(c, last.String())
}

// sums returns the SHA-256 of each file in a directory.
func sums(t *testing.T, dir string) map[string][32]byte {
	t.Helper()
	all := map[string][32]byte{}
	files, _ := filepath.Glob(dir + "/*")
	for _, f := range files {
		content, err := os.ReadFile(f)
		if err != nil {
			t.Fatal(err)
		}
		all[filepath.Base(f)] = sha256.Sum256(content)
	}
	return all
}
