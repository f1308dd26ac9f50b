package tier

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"sync"
	"syscall"
	"testing"
	"time"
)

// A Process is a program that a test has started. It ends with the test, together with its children.
type Process struct {
	// Kill ends it at once, and waits for that.
	Kill func()

	ended chan struct{}
	err   error // set before ended is closed
}

// Launch starts a program.
func Launch(t testing.TB, cmd *exec.Cmd) *Process {
	t.Helper()
	cmd.SysProcAttr = Leash()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	p := &Process{ended: make(chan struct{})}
	go func() {
		p.err = cmd.Wait()
		close(p.ended)
	}()
	p.Kill = sync.OnceFunc(func() {
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) // it may have ended
		<-p.ended
	})
	t.Cleanup(p.Kill)
	return p
}

// Ended reports whether the process has ended, and with which error.
func (p *Process) Ended() (bool, error) {
	select {
	case <-p.ended:
		return true, p.err
	default:
		return false, nil
	}
}

// Await waits until f returns nil. Its bound of two minutes only catches a hang.
func Await(t testing.TB, what string, f func() error) {
	t.Helper()
	for end := time.Now().Add(2 * time.Minute); ; time.Sleep(250 * time.Millisecond) {
		if err := f(); err == nil {
			return
		} else if time.Now().After(end) {
			t.Fatalf("%s: %v", what, err)
		}
	}
}

// offlineKey names the variable of the environment that is set once the tests run in their namespace.
const offlineKey = "WEIR_TEST_OFFLINE"

// Offline runs a package's tests in a network namespace that has only loopback, so that the programs of others
// reach no other machine. It is for TestMain. The tests find the weir under test by [BinaryKey].
func Offline(m *testing.M) int {
	flag.Parse()
	if testing.Short() || os.Getenv(offlineKey) != "" {
		return m.Run()
	}
	return WithBinary(func(weir string) int {
		cmd := exec.Command("unshare", append([]string{"--net", "--map-root-user", "sh", "-c", `ip link set lo up && exec "$@"`, "sh"}, os.Args...)...)
		cmd.Env = append(os.Environ(), offlineKey+"=1", BinaryKey+"="+weir)
		cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = os.Stdout, os.Stderr, Leash()
		if err := cmd.Run(); err != nil {
			fmt.Fprintln(os.Stderr, "the tests in a network namespace:", err)
			return 1
		}
		return 0
	})
}

// Leash returns the attributes for a process that a test starts. The process leads a group of its
// own, so the test can end it with its children. It is also killed when the test binary
// dies, as by Ctrl-C.
func Leash() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}
