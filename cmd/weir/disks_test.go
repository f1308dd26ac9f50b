package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"weir/bench"
	"weir/bench/tier"
	"weir/internal/transport/upstream"
	"weir/playlist"
)

// A loopDisk is a small ext4 of the test's own, which can be broken in each way that a real one can.
type loopDisk struct {
	*testing.T
	image, dir string
}

func newLoopDisk(t *testing.T) *loopDisk {
	t.Helper()
	tier.Long(t)
	d := &loopDisk{t, filepath.Join(t.TempDir(), "image"), t.TempDir()}
	tier.Need(t, "mkfs.ext4", "mount", "fsfreeze")
	if out, err := exec.Command("mkfs.ext4", "-q", "-m", "0", d.image, "128M").CombinedOutput(); err != nil {
		t.Fatalf("mkfs.ext4: %v: %s", err, out)
	}
	out, err := exec.Command("mount", "-o", "loop,errors=remount-ro", d.image, d.dir).CombinedOutput()
	if err != nil {
		tier.Unsupported(t, "it needs root and a loop device: ", err, string(out))
	}
	t.Cleanup(func() { d.sh(`fsfreeze -u "$1"; umount -l "$1"`) })
	return d
}

// sh runs a script, whose $0 is the image and $1 the mount point.
func (d *loopDisk) sh(script string) {
	d.Helper()
	if out, err := exec.Command("sh", "-c", script, d.image, d.dir).CombinedOutput(); err != nil {
		d.Errorf("%s: %v: %s", script, err, out)
	}
}

func (d *loopDisk) freeze() { d.sh(`fsfreeze -f "$1"`) }
func (d *loopDisk) thaw()   { d.sh(`fsfreeze -u "$1"`) }

// fill ends with small files, since a large write leaves some blocks free.
func (d *loopDisk) fill() {
	d.sh(`cat /dev/zero >>"$1/junk"; for pass in 1 2 3; do sync -f "$1"; while echo x >"$(mktemp "$1/junk.XXXXXX")"; do :; done; done; true`)
}
func (d *loopDisk) empty() { d.sh(`rm "$1"/junk*`) }

// makeReadOnly has the kernel find an error in the file system.
func (d *loopDisk) makeReadOnly() {
	d.sh(`echo test >/sys/fs/ext4/"$(basename "$(findmnt -no SOURCE "$1")")"/trigger_fs_error`)
}

// shutDown makes each further call fail with EIO.
func (d *loopDisk) shutDown() {
	const shutdown, flushLog = 0x8004587d, 1 // EXT4_IOC_SHUTDOWN and EXT4_GOING_FLAGS_LOGFLUSH
	d.sh(`sync -f "$1"`)
	f, err := os.Open(d.dir)
	if err == nil {
		err = errors.Join(unix.IoctlSetPointerInt(int(f.Fd()), shutdown, flushLog), f.Close())
	}
	if err != nil {
		d.Fatal(err)
	}
}

// repair leaves the mount point empty for a while, as a check of the file system does.
func (d *loopDisk) repair() {
	d.sh(`for i in $(seq 100); do umount "$1" && break; sleep 0.1; done; sleep 3; ls -A "$1" | grep . && exit 1
		e2fsck -fy "$0"; mount -o loop "$0" "$1"`)
}

// A nodeOnDisk is the process of a node, with the commands of its operator.
type nodeOnDisk struct {
	*member
	env            []string
	viewers, admin string
}

// startOn starts a node, and does not wait for it. VIEWERS and ADMIN in its arguments become addresses.
func startOn(d *loopDisk, env []string, args ...string) *nodeOnDisk {
	n := &nodeOnDisk{member: &member{T: d.T, log: new(lines), ended: make(chan struct{})}, viewers: unusedAddr(d), admin: unusedAddr(d)}
	n.env = append(append(os.Environ(), asWeir+"=1"), env...)
	program := filepath.Join(d.TempDir(), "weir") // a test may replace it
	self, err := os.Executable()
	n.must(errors.Join(err, os.Symlink(self, program)))
	n.cmd = exec.Command(program, strings.Fields(strings.NewReplacer("VIEWERS", n.viewers, "ADMIN", n.admin).Replace(strings.Join(args, " ")))...)
	n.cmd.Env, n.cmd.Stdout, n.cmd.Stderr = n.env, n.log, n.log
	n.must(n.cmd.Start())
	go func() {
		_ = n.cmd.Wait()
		close(n.ended)
	}()
	d.Cleanup(func() {
		_ = n.cmd.Process.Kill()
		d.sh(`fsfreeze -u "$1"; true`)
		<-n.ended
		if d.Failed() {
			d.Log(n.log)
		}
	})
	return n
}

// command runs weir as a process, which has to end, and returns its exit code and all that it has printed.
func (n *nodeOnDisk) command(args ...string) string {
	n.Helper()
	cmd := exec.Command(os.Args[0], args...)
	cmd.Env = n.env
	said := make(chan string, 1)
	go func() {
		out, _ := cmd.CombinedOutput()
		said <- fmt.Sprintf("exit %d: %s", cmd.ProcessState.ExitCode(), out)
	}()
	select {
	case text := <-said:
		return text
	case <-time.After(2 * time.Minute):
		n.Fatalf("weir %s hangs", args)
		return ""
	}
}

// prints runs a command once, and wants its output to match a pattern.
func (n *nodeOnDisk) prints(pattern string, args ...string) {
	n.Helper()
	if said := n.command(args...); !regexp.MustCompile("(?s)" + pattern).MatchString(said) {
		n.Fatalf("weir %s: want %s, got %s", args, pattern, said)
	}
}

func (n *nodeOnDisk) statusSays(want string) {
	n.Helper()
	n.until(want, func() string { return n.command("status") })
}

// fetch returns a body, or else the status or the error.
func (n *nodeOnDisk) fetch(path string) string {
	client := http.Client{Timeout: 20 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	resp, err := client.Get("http://" + n.viewers + path)
	if err != nil {
		return err.Error()
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != http.StatusOK {
		return fmt.Sprint(resp.Status, err)
	}
	return string(body)
}

// refusesConnections waits until all ports refuse connections, which they must do before the disk recovers.
func (n *nodeOnDisk) refusesConnections() {
	n.Helper()
	for _, addr := range []string{n.viewers, n.admin} {
		n.until("connection refused", func() string {
			conn, err := net.DialTimeout("tcp", addr, time.Second)
			if err == nil {
				err = conn.Close()
			}
			return fmt.Sprint(err)
		})
	}
}

const newsPlaylist = "/live/news/180p/index.m3u8"

// serveOn runs a weir serve with a channel on a disk. A viewer checks to the test's end that its playlist never goes back.
func serveOn(d *loopDisk, env ...string) *nodeOnDisk {
	ingest := unusedAddr(d)
	n := startOn(d, append(env, envState+"="+filepath.Join(d.dir, "state")),
		"serve --public --http VIEWERS --admin ADMIN --rtmp none --rtmps none --srt none --ingest", ingest)
	n.statusSays("All is well")
	key := regexp.MustCompile(`"(?:key|secret)": "(.+?)"`).FindStringSubmatch(n.command("publisher", "add", "studio", "news", "--json"))
	client, err := upstream.New(upstream.Options{Base: &url.URL{Scheme: "http", Host: ingest}})
	n.must(err)
	encoder, err := bench.NewEncoder(bench.EncoderOptions{Ingest: client, Channel: "news", Key: key[1], Rungs: 1, Continuous: true})
	n.must(err)
	ctx, stop := context.WithCancel(context.Background())
	var running sync.WaitGroup
	d.Cleanup(func() {
		stop()
		running.Wait()
		client.Close()
	})
	running.Go(func() { _ = encoder.Run(ctx) })
	running.Go(func() {
		for was := new(playlist.Media); ctx.Err() == nil; time.Sleep(50 * time.Millisecond) {
			is, err := playlist.ParseMedia([]byte(n.fetch(newsPlaylist)))
			if err != nil {
				continue
			}
			if is.MediaSequence < was.MediaSequence || is.Next() < was.Next() {
				d.Errorf("the playlist went back from %d-%d to %d-%d", was.MediaSequence, was.Next(), is.MediaSequence, is.Next())
			}
			was = is
		}
	})
	n.plays(2)
	return n
}

// plays waits for so many new versions of the playlist.
func (n *nodeOnDisk) plays(versions int) {
	n.Helper()
	seen := map[string]bool{}
	n.until("enough", func() string {
		body := n.fetch(newsPlaylist)
		if strings.HasPrefix(body, "#EXTM3U") {
			seen[body] = true
		}
		if len(seen) > versions {
			return "enough"
		}
		return body
	})
}

// An operator's first reflex at a warning is a restart. Viewers play on through it, or find the ports closed and go
// elsewhere, and the node is back by itself once its disk is.
func TestARestartNeverMakesABadDiskWorse(t *testing.T) {
	for _, fault := range []struct {
		name, words    string
		begins, ceases func(*loopDisk)
	}{
		{"hanging", "hangs", (*loopDisk).freeze, (*loopDisk).thaw},
		{"read-only", "is read-only", (*loopDisk).makeReadOnly, (*loopDisk).repair},
		{"broken", "has failed", (*loopDisk).shutDown, (*loopDisk).repair},
	} {
		t.Run(fault.name, func(t *testing.T) {
			t.Parallel()
			d := newLoopDisk(t)
			n := serveOn(d)
			named := "the disk of " + regexp.QuoteMeta(d.dir) + `/state \(state, origin.store.dir[^)]*\) ` + fault.words
			fault.begins(d)
			n.prints(`exit 1: .*runs on as it is, because `+named+`.*--force`, "restart")
			n.prints(`exit 1: .*`+named+`.*cannot save .*subscribers.*blocks.*Do not restart`, "status")
			n.prints(`exit 1: .*`+named, "check", "--disks", "--kind=serve", os.DevNull)
			n.must(n.cmd.Process.Signal(syscall.SIGUSR2))
			n.until("2", func() string { return fmt.Sprint(strings.Count(n.log.String(), "no restart")) })
			if fault.name == "hanging" {
				n.prints(`exit 1: .*`+named+`: the change is not confirmed`, "subscribers", "add", "ann")
				n.prints(`exit 1: .*`+named, "status")
			}
			n.plays(3)

			n.prints(`exit 1: .*ports are closed, because `+named, "restart", "--force")
			n.refusesConnections()
			n.log.await(t, "ports are closed", d.dir, fault.words)
			n.prints(`exit 1: .*ports are closed, because `+named, "status")
			fault.ceases(d)
			n.plays(2)
			n.prints(`exit 0: .*studio`, "publisher", "list")
		})
	}
	t.Run("full", func(t *testing.T) {
		t.Parallel()
		d := newLoopDisk(t)
		n := serveOn(d)
		d.fill()
		n.statusSays("is full, so the node cannot save")
		d.fill() // also what the node has freed meanwhile
		n.prints(`192.0.2.7`, "blocks", "add", "192.0.2.7")
		n.statusSays("blocks or revocations are in force, but not saved")
		n.plays(5)
		n.prints(`exit 0: .*serves again`, "restart")
		n.plays(2)
		n.prints(`exit 0: .*192.0.2.7`, "blocks", "list")
		d.empty()
		n.until("192.0.2.7", func() string {
			saved, err := os.ReadFile(filepath.Join(d.dir, "state", "edge", "revoked.json"))
			return fmt.Sprint(string(saved), err)
		})
	})
	t.Run("unmounted before the restart", func(t *testing.T) {
		t.Parallel()
		d := newLoopDisk(t)
		n := serveOn(d)
		d.shutDown()
		n.statusSays("has failed")
		d.sh(`umount -l "$1" && mount -t tmpfs -o ro none "$1"`) // the node that runs leaves nothing in it
		n.env = append(n.env, envAdmin+"=http://"+n.admin)
		n.prints(`exit 1: .*runs on as it is, because .*its files are gone`, "restart")
		n.prints(`exit 1: .*ports are closed, because .*its files are gone`, "restart", "--force")
	})
	t.Run("after the check", func(t *testing.T) {
		t.Parallel()
		d := newLoopDisk(t)
		n := serveOn(d)
		n.must(os.Remove(n.cmd.Path))
		script := fmt.Sprintf("#!/bin/sh\ncase $* in *--check-only) exec fsfreeze -f %s; esac\nexec %s \"$@\"\n", d.dir, os.Args[0])
		n.must(os.WriteFile(n.cmd.Path, []byte(script), 0o700))
		n.prints(`exit 1: .*ports are closed, because the disk of .* hangs`, "restart")
		n.refusesConnections()
		d.thaw()
		n.plays(2)
	})
	t.Run("systemctl", func(t *testing.T) {
		t.Parallel()
		d := newLoopDisk(t)
		n := serveOn(d, "NOTIFY_SOCKET="+holdFiles(t))
		d.freeze()
		n.must(n.cmd.Process.Signal(os.Interrupt))
		n.refusesConnections()
		n.log.await(t, "the ports close", d.dir, "hangs")
	})
}

// holdFiles returns a socket that keeps each file that it is sent, as systemd's store does.
func holdFiles(t *testing.T) string {
	name := filepath.Join(t.TempDir(), "notify")
	socket, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Net: "unixgram", Name: name})
	if err != nil {
		t.Fatal(err)
	}
	var holding sync.WaitGroup
	t.Cleanup(func() {
		_ = socket.Close()
		holding.Wait()
	})
	holding.Go(func() {
		for control := make([]byte, 256); ; {
			_, n, _, _, err := socket.ReadMsgUnix(make([]byte, 4096), control)
			if err != nil {
				return
			}
			if messages, _ := unix.ParseSocketControlMessage(control[:n]); len(messages) > 0 {
				fds, _ := unix.ParseUnixRights(&messages[0])
				defer unix.Close(fds[0])
			}
		}
	})
	return name
}

// Each kind of node waits for the directory that it needs, with its ports closed.
func TestANodeWaitsForItsDiskBeforeItStarts(t *testing.T) {
	for kind, config := range map[string]string{
		"origin": "{listen: VIEWERS, ingest: {listen: '127.0.0.1:0'}, store: {dir: DIR}}",
		"edge":   "{listen: VIEWERS, origins: ['http://127.0.0.1:1'], cluster: {state_dir: DIR}}",
		"encode": "{encoder: {origins: ['http://127.0.0.1:1'], channels_file: DIR/channels.json}}",
	} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			d := newLoopDisk(t)
			file := fileWith(t, t.TempDir(), "node.yaml", strings.NewReplacer("DIR", d.dir, "VIEWERS", "'127.0.0.1:0'").Replace(config))
			d.freeze()
			n := startOn(d, nil, kind, "--admin ADMIN --config", file)
			n.log.await(t, "ports are closed", d.dir, "hangs")
			n.prints(`exit 1: .*`+d.dir+`.* hangs`, "status", "--admin", "http://"+n.admin)
			d.thaw()
			n.log.await(t, "msg=ready")
		})
	}
}

// A cache is only a cache.
func TestAnEdgeServesWithoutTheDiskOfItsCache(t *testing.T) {
	for name, breaks := range map[string]func(*loopDisk){"hanging": (*loopDisk).freeze, "read-only": (*loopDisk).makeReadOnly, "broken": (*loopDisk).shutDown} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newLoopDisk(t)
			origin, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			server := http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "media") })}
			go func() { _ = server.Serve(origin) }()
			defer server.Close()
			edge := func() *nodeOnDisk {
				n := startOn(d, nil, "edge --listen VIEWERS --admin ADMIN --origin http://"+origin.Addr().String(), "--cache-dir", d.dir)
				n.env = append(n.env, envAdmin+"=http://"+n.admin)
				n.until("media", func() string { return n.fetch("/a.ts") })
				return n
			}
			n := edge()
			breaks(d)
			n.statusSays("the disk of " + d.dir + " (cache.disk.dir)")
			if name == "hanging" {
				n.prints(`exit 1: .*runs on as it is`, "restart")
			}
			n.prints(`exit 0: .*serves again.*does without a directory`, "restart", "--force")
			n.until("media", func() string { return n.fetch("/b.ts") })
			edge().log.await(t, "does without a directory", "cache.disk.dir")
			if name == "hanging" {
				d.thaw()
				n.statusSays("restart the node to use it")
			}
		})
	}
}
