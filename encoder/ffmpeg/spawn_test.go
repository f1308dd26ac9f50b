package ffmpeg

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"go.uber.org/goleak"

	"weir/bench/tier"
)

// asParent has the test binary be a weir that runs an FFmpeg.
const asParent = "WEIR_TEST_PARENT"

func TestMain(m *testing.M) {
	if os.Getenv(asParent) == "" {
		os.Exit(m.Run())
	}
	p, err := Start(Options{Program: "ffmpeg", Args: []string{"-nostdin", "-nostats", "-v", "quiet", "-re", "-f", "lavfi", "-i", "color=size=320x180:rate=25", "-f", "null", "-"}})
	if err != nil {
		fmt.Println(err)
		os.Exit(1)
	}
	fmt.Println(p.PID())
	_ = p.Wait()
}

// This FFmpeg neither reads nor writes a pipe that would tell it of weir's end.
func TestNoFFmpegOutlivesAKilledWeir(t *testing.T) {
	parent := exec.Command(os.Args[0])
	parent.Env = append(os.Environ(), asParent+"=1")
	out, err := parent.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := parent.Start(); err != nil {
		t.Fatal(err)
	}
	line, _ := bufio.NewReader(out).ReadString('\n')
	pid, err := strconv.Atoi(strings.TrimSpace(line))
	if err == nil && !runs(pid) {
		t.Errorf("FFmpeg %d does not run", pid)
	}
	_ = parent.Process.Kill()
	_ = parent.Wait()
	if err != nil {
		t.Fatalf("the parent said %q", line)
	}
	for deadline := time.Now().Add(time.Minute); runs(pid); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			_ = syscall.Kill(pid, syscall.SIGKILL)
			t.Fatalf("FFmpeg %d still runs", pid)
		}
	}
}

// runs reports whether a process has not ended. Whether its new parent has reaped it does not matter.
func runs(pid int) bool {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	_, state, _ := strings.Cut(string(stat), ") ")
	return err == nil && !strings.HasPrefix(state, "Z")
}

// An input that is down is opened again for weeks.
func TestStartsLeaveNothingOpen(t *testing.T) {
	tier.Long(t)
	f := func(what, program string, starts bool) {
		t.Helper()
		var before int
		var known goleak.Option
		for i := range 51 {
			if i == 1 { // the first start opens the poller
				before, known = descriptors(t), goleak.IgnoreCurrent()
			}
			p, err := Start(Options{Program: program, Input: true, Pipes: 2})
			if (err == nil) != starts {
				t.Fatalf("%s: %v", what, err)
			}
			if err == nil {
				_ = p.In.Close()
				if err := wait(t, p); err != nil {
					t.Fatalf("%s: %v", what, err)
				}
			}
		}
		if n := descriptors(t); n != before {
			t.Errorf("%s: %d descriptors became %d", what, before, n)
		}
		if err := goleak.Find(known); err != nil {
			t.Errorf("%s: %v", what, err)
		}
	}
	f("a program that ends with its input", "cat", true)
	f("no program", filepath.Join(t.TempDir(), "missing"), false)
	plain := filepath.Join(t.TempDir(), "plain")
	if err := os.WriteFile(plain, []byte("#!/bin/sh\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	f("a program without permission", plain, false)
	broken := filepath.Join(t.TempDir(), "broken") // found, but the kernel cannot load it
	if err := os.WriteFile(broken, []byte("neither ELF nor script"), 0o755); err != nil {
		t.Fatal(err)
	}
	f("no program of this machine", broken, false)
}

func descriptors(t *testing.T) int {
	t.Helper()
	list, err := os.ReadDir("/proc/self/fd")
	if err != nil {
		t.Fatal(err)
	}
	return len(list)
}
