package main

import (
	"bytes"
	"cmp"
	"embed"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"text/template"
	"time"

	"golang.org/x/sys/unix"

	"weir/bench"
)

//go:embed conf
var conf embed.FS

// A server is a cache before the origin, or a server of its objects, in a process that is measured.
type server struct {
	name   string
	prefix string // before each path
	addr   string
	secure string // where it speaks TLS; empty: nowhere
	admin  string // where a weir has its profiles
	cmd    *exec.Cmd
	said   *bytes.Buffer
}

// A site is what the configuration files are filled with.
type site struct {
	Dir, Host, Port, Origin, OriginHost, OriginPort string
	Secure                                          string // the port for TLS, with cert.pem and key.pem
	Admin                                           string // the port of weir's admin listener
	Overload                                        string // that section of weir's config
	Program, Lib                                    string
	Tokens, Root                                    bool
}

// peers are the servers that weir is measured beside.
var peers = []string{"h2o", "nginx", "varnish", "trafficserver"}

func isPeer(name string) bool { return slices.Contains(peers, name) }

// caches reports whether a server fetches from the origin.
func caches(name string) bool { return name != "h2o" }

// encrypts reports whether a server is set up to speak TLS.
func encrypts(name string) bool { return name != "varnish" && name != "trafficserver" }

// openMark ends the name of a weir that asks nobody for a token.
const openMark = ", no tokens"

// start starts a program on the processors given, with its files in dir.
func start(name, cpus, dir string, env []string, args ...string) (*server, error) {
	s := &server{name: name, said: &bytes.Buffer{}}
	s.cmd = exec.Command("taskset", append([]string{"-c", cpus}, args...)...)
	s.cmd.Dir, s.cmd.Stdout, s.cmd.Stderr = dir, s.said, s.said
	s.cmd.Env = append(os.Environ(), env...)
	s.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGTERM}
	runtime.LockOSThread() // Pdeathsig is sent when the thread ends
	defer runtime.UnlockOSThread()
	return s, s.cmd.Start()
}

// stop ends the server and all that it started.
func (s *server) stop() {
	_ = s.cmd.Process.Signal(syscall.SIGTERM)
	done := make(chan struct{})
	go func() { _ = s.cmd.Wait(); close(done) }()
	select {
	case <-done:
	case <-time.After(5 * time.Second):
	}
	_ = syscall.Kill(-s.cmd.Process.Pid, syscall.SIGKILL)
	<-done
	_ = os.RemoveAll(s.cmd.Dir)
}

// ready waits until the server answers a path.
func (s *server) ready(path string) error {
	var last error
	for end := time.Now().Add(20 * time.Second); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		resp, err := http.Get("http://" + s.addr + s.prefix + path)
		last = err
		if err != nil {
			continue
		}
		_ = resp.Body.Close()
		last = s.speaks()
		if last == nil && resp.StatusCode == http.StatusOK {
			return nil
		}
		last = cmp.Or(last, errors.New(resp.Status))
	}
	return fmt.Errorf("%s does not answer: %w\n%s", s.name, last, tail(s.said.String()))
}

func tail(s string) string { return s[max(0, len(s)-2000):] }

// free returns an address of this machine that nobody listens at.
func free() (host, port string) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		panic(err)
	}
	defer ln.Close()
	host, port, _ = net.SplitHostPort(ln.Addr().String())
	return host, port
}

// write fills in a configuration file.
func (s *site) write(name string) (string, error) {
	t, err := template.ParseFS(conf, "conf/"+name)
	if err != nil {
		return "", err
	}
	path := filepath.Join(s.Dir, name)
	f, err := os.Create(path)
	if err != nil {
		return "", err
	}
	return path, errors.Join(t.Execute(f, s), f.Close())
}

// newServer starts one of the servers before origin, on the processors given. One that has no
// cache gets the playlist of 2 KiB and the paths given as files.
func newServer(name, cpus string, from *origin, weir string, paths []string) (*server, error) {
	dir, err := os.MkdirTemp("", "peers-"+name)
	if err != nil {
		return nil, err
	}
	c := &site{Dir: dir, Origin: from.addr, Root: os.Geteuid() == 0}
	c.Host, c.Port = free()
	_, c.Secure = free()
	_, c.Admin = free()
	c.OriginHost, c.OriginPort, _ = net.SplitHostPort(from.addr)
	if err := from.identity.write(dir); err != nil {
		return nil, err
	}
	var s *server
	switch name {
	case "h2o":
		if err = from.stock(filepath.Join(dir, "files"), append([]string{"/2048.m3u8"}, paths...)); err == nil {
			s, err = c.h2o(cpus)
		}
	case "nginx":
		s, err = c.nginx(cpus)
	case "varnish":
		s, err = c.varnish(cpus)
	case "trafficserver":
		s, err = c.trafficServer(cpus)
	default:
		s, err = c.weir(name, cpus, weir)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	s.addr, s.admin = c.Host+":"+c.Port, c.Host+":"+c.Admin
	if encrypts(name) {
		s.secure = c.Host + ":" + c.Secure
	}
	return s, nil
}

// h2o runs from wherever its package was unpacked.
func (c *site) h2o(cpus string) (*server, error) {
	program, err := exec.LookPath("h2o")
	if err != nil {
		return nil, err
	}
	if program, err = filepath.Abs(program); err != nil {
		return nil, err
	}
	file, err := c.write("h2o.conf")
	if err != nil {
		return nil, err
	}
	return start("h2o", cpus, c.Dir, []string{"H2O_ROOT=" + filepath.Dir(filepath.Dir(program))}, program, "-c", file)
}

func (c *site) nginx(cpus string) (*server, error) {
	file, err := c.write("nginx.conf")
	if err != nil {
		return nil, err
	}
	user := ""
	if c.Root { // its workers would change to a user without rights here
		user = "user root; "
	}
	return start("nginx", cpus, c.Dir, nil, "nginx", "-e", "stderr", "-p", c.Dir, "-c", file, "-g", user+"daemon off;")
}

func (c *site) varnish(cpus string) (*server, error) {
	file, err := c.write("varnish.vcl")
	if err != nil {
		return nil, err
	}
	args := []string{"varnishd", "-F"}
	if c.Root {
		args = append(args, "-j", "none")
	}
	return start("varnish", cpus, c.Dir, nil, append(args, "-a", c.Host+":"+c.Port, "-f", file, "-n", filepath.Join(c.Dir, "n"),
		"-s", "malloc,2g", "-p", "thread_pool_min=200", "-p", "thread_pool_max=5000", "-p", "timeout_idle=3600")...)
}

// trafficServer runs from wherever its package was unpacked, with the package's own files but for
// those that say what it does.
func (c *site) trafficServer(cpus string) (*server, error) {
	program, err := exec.LookPath("traffic_server")
	if err != nil {
		return nil, err
	}
	if program, err = filepath.Abs(program); err != nil {
		return nil, err
	}
	prefix := filepath.Dir(filepath.Dir(program))
	etc := "/etc/trafficserver"
	if prefix != "/usr" {
		etc = filepath.Join(filepath.Dir(prefix), "etc/trafficserver")
	}
	c.Program, c.Lib = filepath.Dir(program), filepath.Join(prefix, "lib/trafficserver")
	for _, d := range []string{"cache", "run", "log"} {
		if err = os.Mkdir(filepath.Join(c.Dir, d), 0o755); err != nil {
			return nil, err
		}
	}
	if err = os.CopyFS(c.Dir, os.DirFS(etc)); err != nil {
		return nil, err
	}
	for _, f := range []string{"records.config", "remap.config", "storage.config", "runroot.yaml"} {
		if _, err = c.write(f); err != nil {
			return nil, err
		}
	}
	return start("trafficserver", cpus, c.Dir, []string{"LD_LIBRARY_PATH=" + c.Lib}, program, "--run-root="+filepath.Join(c.Dir, "runroot.yaml"))
}

// weir runs as an edge with all that it has: tokens, which are in the path, metrics and the cache.
func (c *site) weir(name, cpus, program string) (*server, error) {
	c.Tokens = !strings.HasSuffix(name, openMark)
	out, err := exec.Command(program, "token", "keygen", "--out", filepath.Join(c.Dir, "k1")).CombinedOutput()
	if err != nil {
		return nil, fmt.Errorf("%w: %s", err, out)
	}
	token, err := exec.Command(program, "token", "sign", "--key", filepath.Join(c.Dir, "k1.pem"), "--path", "/", "--ttl", "24h").Output()
	if err != nil {
		return nil, fmt.Errorf("sign a token: %w", err)
	}
	c.Overload = bench.NoProcessorLimit(program)
	file, err := c.write("weir.yaml")
	if err != nil {
		return nil, err
	}
	s, err := start(name, cpus, c.Dir, nil, program, "edge", "--config", file)
	if err == nil && c.Tokens {
		s.prefix = "/t/" + strings.TrimSpace(string(token))
	}
	return s, err
}

// usage returns the processor time that a server and all that it started took, and the memory
// that is theirs alone, in bytes.
func (s *server) usage() (cpu time.Duration, memory int64) {
	for _, pid := range family(s.cmd.Process.Pid) {
		cpu += cpuOf(pid)
		if b, err := os.ReadFile(fmt.Sprintf("/proc/%d/smaps_rollup", pid)); err == nil {
			for line := range strings.Lines(string(b)) {
				if rest, ok := strings.CutPrefix(line, "Pss:"); ok {
					kib, _ := strconv.ParseInt(strings.Fields(rest)[0], 10, 64)
					memory += kib << 10
				}
			}
		}
	}
	return cpu, memory
}

// cpuOf returns the processor time that processes took, with all their threads. Their clocks count
// nanoseconds, where /proc has hundredths of a second.
func cpuOf(pids ...int) (cpu time.Duration) {
	for _, pid := range pids {
		var at unix.Timespec
		if unix.ClockGettime(int32(^pid<<3|2), &at) == nil { // the clock that clock_getcpuclockid(3) names
			cpu += time.Duration(at.Nano())
		}
	}
	return cpu
}

// family returns a process and all that it started.
func family(pid int) []int {
	parents := map[int][]int{}
	entries, _ := os.ReadDir("/proc")
	for _, e := range entries {
		child, err := strconv.Atoi(e.Name())
		if err != nil {
			continue
		}
		if b, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", child)); err == nil {
			rest := strings.Fields(string(b[bytes.LastIndexByte(b, ')')+1:]))
			parent, _ := strconv.Atoi(rest[1])
			parents[parent] = append(parents[parent], child)
		}
	}
	all := []int{pid}
	for i := 0; i < len(all); i++ {
		all = append(all, parents[all[i]]...)
	}
	return all
}
