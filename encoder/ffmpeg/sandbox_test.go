package ffmpeg

import (
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	kernel "github.com/landlock-lsm/go-landlock/landlock/syscall"

	"weir/bench/tier"
)

func needLandlock(t *testing.T, version int) {
	t.Helper()
	if has, _ := kernel.LandlockGetABIVersion(); has < version {
		tier.Unsupported(t, fmt.Sprint("the kernel has no Landlock of version ", version))
	}
}

// tree makes files that contain their names, and returns their directory.
func tree(t *testing.T, names ...string) string {
	t.Helper()
	dir := t.TempDir()
	for _, name := range names {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(name), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// copied returns what FFmpeg reads of a source, or its error.
func copied(t *testing.T, o Options, source string) string {
	t.Helper()
	o.Args = []string{"-nostdin", "-loglevel", "level+error", "-f", "data", "-i", source, "-map", "0", "-c", "copy", "-f", "data", "pipe:1"}
	p, err := Start(o)
	if err != nil {
		t.Fatal(err)
	}
	text, _ := io.ReadAll(p.Out)
	if err := p.Wait(); err != nil {
		return err.Error()
	}
	return string(text)
}

// A stranger whose media take over FFmpeg gets neither the admin token nor the subscribers.
func TestFFmpegReadsItsInputAndNothingOfWeir(t *testing.T) {
	needLandlock(t, 1)
	dir := tree(t, "etc/slate.png", "etc/other.png", "etc/admin.token", "media/a.ts", "opt/lib/libx.so", "opt/lib/state/records.db")
	t.Setenv("LD_LIBRARY_PATH", dir+"/opt/lib")
	if err := os.Symlink(dir+"/etc/admin.token", dir+"/media/link.ts"); err != nil {
		t.Fatal(err)
	}
	o := Options{Program: "ffmpeg", Sandbox: Sandbox{Withheld: []string{dir + "/etc/admin.token", dir + "/opt/lib/state"}},
		Access: Access{Files: []string{dir + "/etc/slate.png", dir + "/etc", dir + "/media", dir + "/media/link.ts", dir + "/opt/lib/state/records.db"}}}
	for _, name := range []string{"etc/slate.png", "media/a.ts", "opt/lib/libx.so"} {
		if got := copied(t, o, dir+"/"+name); got != name {
			t.Errorf("%s: %s", name, got)
		}
	}
	for _, path := range []string{dir + "/etc/admin.token", dir + "/etc/other.png", dir + "/media/link.ts", dir + "/opt/lib/state/records.db",
		fmt.Sprintf("/proc/%d/environ", os.Getpid())} {
		if got := copied(t, o, path); !strings.Contains(got, "Permission denied") || !strings.Contains(got, "encoder.confine") {
			t.Errorf("%s: %.40q", path, got)
		}
	}
	o.Sandbox.Off = true
	if got := copied(t, o, dir+"/etc/admin.token"); got != "etc/admin.token" {
		t.Errorf("without the sandbox: %s", got)
	}
	if _, err := os.ReadFile(dir + "/etc/admin.token"); err != nil {
		t.Errorf("weir itself is confined: %v", err)
	}
}

// An FFmpeg that reads a pipe or a gateway cannot reach the admin listener.
func TestFFmpegConnectsOnlyToItsPort(t *testing.T) {
	needLandlock(t, 4)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			fmt.Fprint(c, "media")
			_ = c.Close()
		}
	}()
	port := l.Addr().(*net.TCPAddr).AddrPort().Port()
	for own, want := range map[uint16]string{port: "media", port - 1: "Permission denied"} {
		if got := copied(t, Options{Program: "ffmpeg", Access: Access{Port: own}}, "tcp://"+l.Addr().String()); !strings.Contains(got, want) {
			t.Errorf("%s, want %s", got, want)
		}
	}
}

// FFmpeg runs from a home directory, behind a script, without getting the rest of that directory.
func TestAWrapperRunsAnFFmpegWithItsOwnLibraries(t *testing.T) {
	needLandlock(t, 1)
	home := tree(t, "bin/ffmpeg", "lib/libx.so", ".ssh/key")
	installed, err := exec.LookPath("ffmpeg")
	if err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command("cp", installed, home+"/bin/ffmpeg").CombinedOutput(); err != nil {
		t.Fatal(err, string(out))
	}
	libraries := filepath.Join(resolve(installed), "../../lib") // conda's FFmpeg looks for them beside itself
	o := Options{Program: script(t, `LD_LIBRARY_PATH="`+libraries+`" exec "`+home+`/bin/ffmpeg" "$@"`)}
	for name, want := range map[string]string{"lib/libx.so": "lib/libx.so", ".ssh/key": "Permission denied"} {
		if got := copied(t, o, home+"/"+name); !strings.Contains(got, want) {
			t.Errorf("%s: %s", name, got)
		}
	}
}
