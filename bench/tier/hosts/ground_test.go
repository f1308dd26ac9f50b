package hosts

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
)

// noGround is how the tests end, without having begun, where no network could be laid.
const noGround = 97

// enter runs the tests once more in namespaces of their own for network, mounts and, without
// root, users. What they make there is gone when they are.
func enter() (code int, err error) {
	for _, program := range []string{"ip", "nft", "nsenter", "mount"} {
		if _, err := exec.LookPath(program); err != nil {
			return 0, fmt.Errorf("%s is not installed (make deps installs it)", program)
		}
	}
	self, err := os.Executable()
	if err != nil {
		return 0, err
	}
	cmd := exec.Command(self, os.Args[1:]...)
	cmd.Env = append(os.Environ(), amongKey+"="+binary)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL, Unshareflags: syscall.CLONE_NEWNET | syscall.CLONE_NEWNS}
	if uid, gid := os.Getuid(), os.Getgid(); uid != 0 {
		cmd.SysProcAttr.Cloneflags = syscall.CLONE_NEWUSER
		cmd.SysProcAttr.UidMappings = []syscall.SysProcIDMap{{HostID: uid, Size: 1}}
		cmd.SysProcAttr.GidMappings = []syscall.SysProcIDMap{{HostID: gid, Size: 1}}
	}
	err = cmd.Run()
	var exit *exec.ExitError
	switch {
	case errors.As(err, &exit) && exit.ExitCode() == noGround:
		return 0, errors.New("this user, or this container, may lay no network")
	case errors.As(err, &exit):
		return max(exit.ExitCode(), 1), nil
	case err != nil:
		return 0, fmt.Errorf("no namespaces: %w", err)
	}
	return 0, nil
}

// among lays the bridge that all hosts are at, with an address for viewers, and runs the tests.
func among(m *testing.M) int {
	err := run("mount", "-t", "tmpfs", "none", "/run")
	if err == nil {
		err = os.MkdirAll("/run/netns", 0o755)
	}
	if err == nil {
		// A bridge without a MAC address takes that of a port, and so changes it as other worlds come and go.
		err = ip("link set lo up", "link add br0 address 02:00:00:00:00:01 type bridge", "addr add "+groundAddr+"/16 dev br0", "link set br0 up",
			"netns add probe", "netns del probe")
	}
	if err == nil {
		err = run("nft", "add table inet probe")
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "hosts:", err)
		return noGround
	}
	return runTests(m)
}

// newHost makes a host with an address.
func newHost(name, addr string) error {
	return ip("netns add "+name, "link add v-"+name+" type veth peer name eth0 netns "+name,
		"link set v-"+name+" master br0 up", "-n "+name+" addr add "+addr+"/16 dev eth0",
		"-n "+name+" link set lo up", "-n "+name+" link set eth0 up", "-n "+name+" route add default via "+groundAddr)
}

func endHost(name string) error { return ip("netns del " + name) }

// onHost is a command that runs there.
func onHost(name string, argv ...string) *exec.Cmd {
	return exec.Command("nsenter", append([]string{"--net=/run/netns/" + name, "--"}, argv...)...)
}

// rules replaces the packet filter of a host: each is one that packets must pass on their way in.
func rules(host string, drops ...string) error {
	text := "add table inet weir\ndelete table inet weir\n"
	if len(drops) > 0 {
		text += "table inet weir {\nchain in {\ntype filter hook input priority 0;\n" + strings.Join(drops, "\n") + "\n}\n}\n"
	}
	cmd := onHost(host, "nft", "-f", "-")
	cmd.Stdin = strings.NewReader(text)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("nft on %s: %w: %s", host, err, out)
	}
	return nil
}

// dropped is how many packets the rules of a host have dropped, of those that count.
func dropped(host string) (sum int, err error) {
	out, err := onHost(host, "nft", "list", "table", "inet", "weir").CombinedOutput()
	if err != nil {
		return 0, fmt.Errorf("nft on %s: %w: %s", host, err, out)
	}
	for _, text := range strings.Split(string(out), "counter packets ")[1:] {
		var n int
		if _, err := fmt.Sscanf(text, "%d", &n); err != nil {
			return 0, err
		}
		sum += n
	}
	return sum, nil
}

func ip(lines ...string) error {
	for _, line := range lines {
		if err := run("ip", strings.Fields(line)...); err != nil {
			return err
		}
	}
	return nil
}

func run(program string, args ...string) error {
	if out, err := exec.Command(program, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s %s: %w: %s", program, strings.Join(args, " "), err, out)
	}
	return nil
}
