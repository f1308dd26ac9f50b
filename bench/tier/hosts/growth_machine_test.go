package hosts

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"

	"weir/bench/tier"
	"weir/internal/protocol/api"
)

// adminURL is that of each machine, on the machine itself.
const adminURL = "http://127.0.0.1:9180"

// password is that of all subscribers.
const password = "correct-horse"

// A machine is a host with a name and a state directory of its own, on which weir runs with its defaults.
type machine struct {
	*node
	program, state string
	flags          []string // of weir serve
	names          string   // the file that it has as /etc/hosts; "": that of the tests
}

func (s *service) machine(name string) *machine {
	s.Helper()
	tier.Need(s, "unshare", "hostname", "curl")
	s.hosts++
	m := &machine{node: s.node(name, s.hosts), program: binary, state: filepath.Join(s.dir, name)}
	logs := s.ArtifactDir() // go test -artifacts keeps it
	s.Cleanup(func() { must(s, os.WriteFile(filepath.Join(logs, name+".log"), []byte(m.said()), 0o600)) })
	return m
}

// configure gives a machine a weir.yaml.
func (s *service) configure(m *machine, text string) {
	s.Helper()
	s.file(m.name+".yaml", text)
	m.flags = []string{"--config", filepath.Join(s.dir, m.name+".yaml")}
}

func (m *machine) url(path string) string { return "http://" + m.view + path }

func (m *machine) command(args ...string) *exec.Cmd {
	named := []string{"unshare", "--uts", "sh", "-c", `hostname "$0" && exec "$@"`, m.name, m.program}
	if m.names != "" {
		named = append([]string{"unshare", "--mount", "sh", "-c", `mount --bind "$0" /etc/hosts && exec "$@"`, m.names}, named...)
	}
	cmd := onHost(m.host, append(named, args...)...)
	cmd.Env = append(os.Environ(), "WEIR_STATE="+m.state)
	return cmd
}

// boot starts weir, and waits until it is ready, as a balancer does.
func (m *machine) boot(args ...string) {
	m.Helper()
	const ready = "msg=ready"
	before := m.lines(ready)
	m.launch(m.command(append(args, m.flags...)...))
	eventually(m, m.name+" starts", func() error {
		if m.gone() {
			m.Fatalf("weir %s has stopped on %s", args[0], m.name)
		}
		if m.lines(ready) == before {
			return errors.New("it is not ready")
		}
		return onHost(m.host, "curl", "-sf", "--noproxy", "*", adminURL+"/-/ready").Run()
	})
}

// stop stops weir as systemd does.
func (m *machine) stop() {
	m.Helper()
	must(m, m.cmd.Process.Signal(syscall.SIGTERM))
	eventually(m, m.name+" stops", func() error {
		if !m.gone() {
			return errors.New("it still runs")
		}
		return nil
	})
	if !m.cmd.ProcessState.Success() {
		m.Errorf("%s has stopped with %v", m.name, m.cmd.ProcessState)
	}
}

// try runs a command of weir, and returns its standard output.
func (m *machine) try(args ...string) (string, error) {
	cmd := m.command(args...)
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("weir %s on %s: %w\n%s%s", strings.Join(args, " "), m.name, err, out, &stderr)
	}
	return strings.TrimSpace(string(out)), err
}

func (m *machine) weir(args ...string) string {
	m.Helper()
	out, err := m.try(args...)
	must(m, err)
	return out
}

func (m *machine) invite(args ...string) (invitation string) {
	m.Helper()
	return strings.TrimPrefix(m.weir(append([]string{"invite"}, args...)...), "weir join ")
}

func (m *machine) key(name string) string {
	m.Helper()
	text, err := os.ReadFile(filepath.Join(m.state, "keys", name))
	must(m, err)
	words := strings.Fields(string(text))
	return words[len(words)-1]
}

// call requests the API, which listens only on the machine's own loopback address.
func (m *machine) call(method, path, body string, response any) {
	m.Helper()
	out, err := onHost(m.host, "curl", "-sS", "--noproxy", "*", "--fail-with-body", "-X", method, "-d", body, "-H", "Content-Type: application/json",
		"-H", "Authorization: Bearer "+m.key("admin.token"), adminURL+"/api/v1"+path).CombinedOutput()
	if err != nil {
		m.Fatalf("%s %s on %s: %v: %s", method, path, m.name, err, out)
	}
	must(m, json.Unmarshal(out, response))
}

// subscribe adds a subscriber, and returns the path of their link.
func (m *machine) subscribe(name string) string {
	m.Helper()
	var s api.Subscriber
	m.call("PUT", "/subscribers/"+name, fmt.Sprintf(`{"password": %q, "streams": 0}`, password), &s)
	return m.pathOf(s.Link)
}

// link makes a link to a channel, and returns the path of its playlist.
func (m *machine) link(channel string) string {
	m.Helper()
	var l api.Link
	m.call("POST", "/links", fmt.Sprintf(`{"channel": %q}`, channel), &l)
	return m.pathOf(l.URLs.HLS)
}

func (m *machine) pathOf(link string) string {
	m.Helper()
	u, err := url.Parse(link)
	must(m, err)
	return u.RequestURI()
}
