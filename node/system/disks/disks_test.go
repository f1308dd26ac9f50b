package disks

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/base/problem"
	"weir/internal/storage/disk"
	"weir/internal/storage/disk/disktest"
	"weir/node/config"
)

func dirsOf(t *testing.T, kind, text string, flags ...config.Flag) []config.Dir {
	t.Helper()
	file := filepath.Join(t.TempDir(), "node.yaml")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	o, err := config.ReadOutline(kind, file, flags...)
	if err != nil {
		t.Fatal(err)
	}
	return o.Dirs
}

// with returns the faults of a node if the disk at /bad is in some condition.
func with(dirs []config.Dir, c disk.Condition) Faults {
	results := make([]Result, len(dirs))
	for i, dir := range dirs {
		if isWithin(dir.Path, "/bad") {
			results[i].Condition = c
		}
	}
	return Judge(dirs, results)
}

// This is the table of the manual. A restart is refused whenever the status warns against one.
func TestEachKindOfNodeNeedsItsDirectories(t *testing.T) {
	f := func(kind, text, want string) {
		t.Helper()
		dirs := dirsOf(t, kind, text)
		var got []string
		for c := disk.Full; c <= disk.Hanging; c++ {
			faults, verdict := with(dirs, c), "starts"
			if len(faults.Blocking()) > 0 {
				verdict = "waits"
			} else if len(faults.LeftOut()) > 0 {
				verdict = "without"
			}
			got = append(got, verdict)
			refused, warning := faults.Refusal() != nil, strings.Join(faults.Warnings(nil).Texts(), "\n")
			if refused != (verdict == "waits" || c == disk.Hanging) || refused != strings.Contains(warning, "Do not restart") || !strings.Contains(warning, "/bad") {
				t.Errorf("%s on a %v disk: refused %v, and the status says %q", text, c, refused, warning)
			}
			if rest := with(dirsOf(t, kind, text, faults.Flags()...), c); verdict == "without" && len(rest.LeftOut())+len(rest.Blocking()) > 0 {
				t.Errorf("%s still has %s", text, rest)
			}
		}
		if got := strings.Join(got, " "); got != want {
			t.Errorf("%s: on a full, read-only, broken and hanging disk it %s, want %s", text, got, want)
		}
	}
	const writes, reads, cache = "starts waits waits waits", "starts starts waits waits", "starts without without without"
	f(config.KindServe, "state: /bad", writes)
	f(config.KindServe, "{state: /good, origin: {store: {dir: /bad}}}", writes)
	f(config.KindServe, "{state: /good, edge: {cluster: {state_dir: /bad}}}", reads)
	f(config.KindServe, "{state: /good, edge: {cache: {disk: {dir: /bad}}}}", cache)
	f(config.KindServe, "{state: /good, edge: {viewers: {dir: /bad}}}", "starts starts starts without")
	f(config.KindOrigin, "store: {dir: /bad}", writes)
	f(config.KindOrigin, "encoder: {channels_file: /bad/channels.json}", writes)
	f(config.KindOrigin, "tls: {acme: {dir: /bad}}", reads)
	f("encoder", "encoder: {channels_file: /bad/channels.json}", reads)
	f("encoder", "{database_file: url, encoder: {channels_file: /bad/channels.json}}", writes)
	f(config.KindEdge, "viewers: {dir: /bad}", reads)
	f(config.KindEdge, "tokens: {revoked_file: /bad/revoked.json}", reads)
	f(config.KindEdge, "cache: {disk: {dir: /bad}}", cache)
	f(config.KindEdge, "{cache: {disk: {dir: /bad}}, tokens: {keys_dir: keys}}", "starts without waits waits") // it has the revocations
	f(config.KindEdge, "{cache: {disk: {dir: /bad}}, tokens: {keys_dir: keys}, cluster: {state_dir: /good}}", cache)
}

// The status follows the disk within ten seconds, and a disk that hangs for an hour blocks one thread and no caller.
func TestAMonitorFollowsADiskThatHangsAndRecovers(t *testing.T) {
	dirs := dirsOf(t, config.KindOrigin, "store: {dir: /data}")
	synctest.Test(t, func(t *testing.T) {
		d := disktest.NewFake()
		m := NewMonitor(d.FS())
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		go m.Watch(ctx, dirs, func(Faults) {})
		d.Stall()
		time.Sleep(10 * time.Second)
		if w := m.Last(dirs).Warnings(nil); len(w) != 1 || w[0].Code != problem.DiskUnwritable || w[0].Subject != "hanging" {
			t.Errorf("the status says %v", w)
		}
		time.Sleep(time.Hour)
		began := time.Now()
		if m.Check(dirs).Refusal() == nil || time.Since(began) > 0 || d.Blocked(disktest.Create) != 1 {
			t.Errorf("a check took %v, and %d calls hang", time.Since(began), d.Blocked(disktest.Create))
		}
		d.Resume()
		time.Sleep(10 * time.Second)
		if faults := m.Last(dirs); len(faults) > 0 {
			t.Errorf("after the recovery: %s", faults)
		}
	})
}

// slowSyncs is a busy disk.
type slowSyncs struct {
	disk.FS
	takes time.Duration
}

type slowFile struct {
	disk.File
	takes time.Duration
}

func (s slowSyncs) Create(name string) (disk.File, error) {
	f, err := s.FS.Create(name)
	return slowFile{f, s.takes}, err
}

func (f slowFile) Sync() error {
	time.Sleep(f.takes)
	return f.File.Sync()
}

// A backup or an upload keeps a disk busy. Its node has no problem then, may restart, and starts without delay.
func TestABusyDiskDoesNotCountAsHanging(t *testing.T) {
	dirs := dirsOf(t, config.KindOrigin, "store: {dir: /data}")
	f := func(takes time.Duration, want disk.Condition) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			m, began := NewMonitor(slowSyncs{disktest.NewFake().FS(), takes}), time.Now()
			if faults := m.Glance(dirs); len(faults) > 0 || time.Since(began) > 0 {
				t.Errorf("syncs take %v: a start has waited for %v, and found: %s", takes, time.Since(began), faults)
			}
			ctx, stop := context.WithCancel(t.Context())
			go m.Watch(ctx, dirs, func(Faults) {})
			for range 10 {
				time.Sleep(7 * time.Second)
				if got := max(m.Check(dirs).Worst(), m.Last(dirs).Worst(), m.Glance(dirs).Worst()); got != want {
					t.Errorf("syncs take %v: the disk is %v, want %v", takes, got, want)
				}
			}
			stop()
			time.Sleep(10 * takes) // for the last probes
		})
	}
	f(12*time.Second, disk.Sound)
	f(time.Hour, disk.Hanging)
}

// A node that began anew there would hand out new keys, and have no subscribers.
func TestAnEmptyMountPointIsNoRecovery(t *testing.T) {
	dirs := dirsOf(t, config.KindOrigin, "store: {dir: /data}")
	synctest.Test(t, func(t *testing.T) {
		d := disktest.NewFake()
		m := NewMonitor(d.FS())
		d.Fail(disktest.Create, syscall.EIO)
		awaited := m.Check(dirs).Blocking()
		if len(m.StillMissing(awaited, dirs)) != 1 {
			t.Error("the node would start while its directory is missing")
		}
		if len(m.StillMissing(awaited, nil)) != 0 {
			t.Error("the node waits for a directory that its config no longer has")
		}
		if err := d.FS().MkdirAll("/data/live"); err != nil || len(m.StillMissing(awaited, dirs)) != 0 {
			t.Error("the node waits although its files are back", err)
		}
	})
}
