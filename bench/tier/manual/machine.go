package manual

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/bench/fixture/commandauth"
	"weir/bench/tier"
)

const (
	insideKey = "WEIR_MANUAL_INSIDE" // the test that this process is the machine of

	// Patience is how long a command or a condition is waited for. It only catches a hang.
	Patience = 4 * time.Minute
)

// Main is the TestMain of a package that calls [On]. It runs the tests under [Audit], with the weir
// of [tier.WithBinary]. Short tests get no weir.
func Main(m *testing.M) int {
	if os.Getenv(insideKey) != "" {
		if err := layGround(); err != nil {
			fmt.Fprintln(os.Stderr, "make the machine:", err)
			return 1
		}
		return m.Run()
	}
	// Pages wait more than they compute, so more of them run at once than there are cores.
	if err := flag.Set("test.parallel", "8"); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	flag.Parse()
	if testing.Short() {
		return Audit(m.Run)
	}
	return tier.WithBinary(func(weir string) int {
		if err := os.Setenv(tier.BinaryKey, weir); err != nil {
			fmt.Fprintln(os.Stderr, err)
			return 1
		}
		return Audit(m.Run)
	})
}

// A Machine is where a page's reader types. Its [Shell] is the reader's terminal.
type Machine struct {
	testing.TB
	*Shell
	T    *testing.T
	Page Page

	ran   map[Block]bool
	hosts map[string]*Shell
	files int // how many names scratch has given out
}

// On runs test on a machine of its own, in parallel with other tests. Call it once in a test or
// subtest, and do nothing else there: the code around it runs twice. The test is [tier.Long].
func On(t *testing.T, page string, test func(m *Machine)) {
	t.Helper()
	if os.Getenv(insideKey) == t.Name() {
		test(boot(t, Read(t, page)))
		return
	}
	tier.Long(t)
	t.Parallel()
	ledger, err := os.OpenFile(os.Getenv(ledgerKey), os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		t.Fatalf("this package's TestMain must call manual.Main: %v", err)
	}
	defer ledger.Close()
	only := "^" + strings.ReplaceAll(regexp.QuoteMeta(t.Name()), "/", "$/^") + "$"
	cmd := exec.Command("/proc/self/exe", "-test.run="+only, "-test.timeout=15m", "-test.v")
	cmd.Env = append(os.Environ(), insideKey+"="+t.Name(), ledgerKey+"=/proc/1/fd/3", "TMPDIR=/tmp")
	cmd.ExtraFiles, cmd.SysProcAttr = []*os.File{ledger}, namespaces()
	out, err := cmd.CombinedOutput()
	if cmd.Process == nil {
		t.Fatalf("this test needs the right to make namespaces: %v", err)
	}
	if err != nil || !strings.Contains(string(out), "--- PASS: "+t.Name()+" ") {
		t.Fatalf("on the machine of %s: %v\n%s", page, err, out)
	}
	for _, found := range figure.FindAllSubmatch(out, -1) {
		t.Attr(tier.FigureAttr, string(found[1]))
	}
	t.Logf("\n%s", figure.ReplaceAll(out, nil))
}

// figure is a line that [tier.AtMost] prints on a machine.
var figure = regexp.MustCompile(`(?m)^=== ATTR +\S+ ` + tier.FigureAttr + ` (.*)\n`)

// neighbours are the hosts beside the machine, from 10.0.0.2 on.
func neighbours() []string { return []string{"edge2", "edge3", "origin2"} }

func address(name string) string {
	host, _, _ := strings.Cut(name, ".")
	return fmt.Sprintf("10.0.0.%d", 2+slices.Index(neighbours(), host))
}

var exampleName = regexp.MustCompile(`\b([a-z0-9-]+\.)*example\.(com|net|org)\b|\b([a-z0-9-]+\.)+example\b`)

const sudo = `[ "$1" != -u ] || exec setpriv --reuid "$2" --regid "$(id -g "$2")" --init-groups "${@:3}"
exec env "$@"`

func boot(t *testing.T, page Page) *Machine {
	m := &Machine{TB: t, T: t, Page: page, ran: map[Block]bool{}, hosts: map[string]*Shell{}}
	m.Must(errors.Join(os.Mkdir("/run/scratch", 0o755), os.Mkdir("/run/desk", 0o755)))
	m.Program("sudo", sudo)
	t.Chdir("/run/desk")
	t.Setenv("HOME", "/run/desk")
	t.Setenv("PATH", "/run/bin:"+os.Getenv("PATH")+":/usr/sbin:"+Root()+"/bin/debian/usr/bin:"+Root()+"/bin/debian/usr/sbin")
	for _, v := range os.Environ() {
		if name, _, _ := strings.Cut(v, "="); strings.HasSuffix(strings.ToLower(name), "_proxy") {
			m.Must(os.Unsetenv(name))
		}
	}

	hosts := "127.0.0.1 localhost\n"
	for _, name := range slices.Concat(exampleName.FindAllString(page.Text, -1), neighbours(), []string{"origin", "origin1", "edge", "edge1"}) {
		if line := address(name) + " " + name + "\n"; !strings.Contains(hosts, line) {
			hosts += line
		}
	}
	// No name server listens here, so that other names fail at once.
	for name, text := range map[string]string{"/etc/hosts": hosts, "/etc/resolv.conf": "nameserver 127.0.0.1\n"} {
		m.Must(os.RemoveAll(name))
		m.Write(name, text)
	}
	tier.Need(t, "ip", "nsenter", "curl")
	m.Shell = m.newShell("bash")
	m.Sh(`ip -batch - <<END
link set lo up
link add eth0 up type bridge mcast_snooping 0
link add plug up master eth0 type veth peer name socket
link set socket up
addr add 10.0.0.1/24 dev eth0
route add 224.0.0.0/4 dev eth0
END`)
	return m
}

// Host returns a shell on edge2, edge3 or origin2; for any other name, the machine's own.
func (m *Machine) Host(name string) *Shell {
	m.Helper()
	if !slices.Contains(neighbours(), name) {
		return m.Shell
	}
	if m.hosts[name] == nil {
		m.Sh(fmt.Sprintf("ip netns add %s && ip link add %[1]s up master eth0 type veth peer name eth0 netns %[1]s", name))
		m.hosts[name] = m.newShell("nsenter", "--net=/run/netns/"+name, "unshare", "--uts", "bash")
		m.hosts[name].Sh(fmt.Sprintf("hostname %s && ip link set lo up && ip link set eth0 up && ip addr add %s/24 dev eth0", name, address(name)))
	}
	return m.hosts[name]
}

// Block returns the one block of the page that matches as for [Page.All].
func (m *Machine) Block(language, hint string) Block {
	m.Helper()
	return m.Page.Block(m.T, language, hint)
}

// RunAll runs the page's sh blocks that have not run yet and that no other package lists, in their
// order. It returns what they print.
func (m *Machine) RunAll() (out string) {
	m.Helper()
	owed, err := debts(os.DirFS(Root()))
	m.Must(err)
	for _, b := range m.Page.All("sh", "") {
		if !m.ran[b] && slices.Contains(owed[home], b) {
			out += m.Run(b)
		}
	}
	return out
}

func (m *Machine) credit(b Block) {
	m.ran[b] = true
	credit(m.T, b)
}

// Save writes a block to a file. The test fails unless something has read the file by its end.
func (m *Machine) Save(b Block, name string) {
	m.Helper()
	m.Write(name, b.Text)
	m.Must(os.Chtimes(name, time.Unix(1, 0), time.Time{}))
	f, err := os.Open(name) // the file may be renamed or replaced meanwhile
	m.Must(err)
	m.credit(b)
	m.Cleanup(func() {
		defer f.Close()
		if info, err := f.Stat(); !m.Failed() && (err != nil || !wasRead(info)) {
			m.Errorf("%s: nothing has read %s", b, name)
		}
	})
}

// Write writes a file, and makes its directory.
func (m *Machine) Write(name, text string) {
	m.Helper()
	m.Must(errors.Join(os.MkdirAll(filepath.Dir(name), 0o755), os.WriteFile(name, []byte(text), 0o644)))
}

// Program puts a bash script on the PATH.
func (m *Machine) Program(name, script string) {
	m.Helper()
	m.Must(os.WriteFile("/run/bin/"+name, []byte("#!/bin/bash\n"+script+"\n"), 0o755))
}

// scratch writes text to a new file outside the working directory, and returns its name.
func (m *Machine) scratch(text string) string {
	m.files++
	name := fmt.Sprintf("/run/scratch/%d", m.files)
	m.Write(name, text)
	return name
}

// Must ends the test if err is not nil.
func (m *Machine) Must(err error) {
	m.Helper()
	if err != nil {
		m.Fatal(err)
	}
}

// Contains fails the test unless got has each of want in it.
func (m *Machine) Contains(got string, want ...string) {
	m.Helper()
	for _, w := range want {
		if !strings.Contains(got, w) {
			m.Errorf("%q is not in:\n%s", w, got)
		}
	}
}

// Eventually waits until try returns nil, for [Patience] at most.
func (m *Machine) Eventually(what string, try func() error) {
	m.Helper()
	for end := time.Now().Add(Patience); ; time.Sleep(50 * time.Millisecond) {
		err := try()
		if err == nil {
			return
		}
		if time.Now().After(end) {
			m.Fatalf("waited %s for %s: %v", Patience, what, err)
		}
	}
}

// Fetch returns the status and body of a GET, which shows an admin listener the commands' local credential. If there is no answer, 0 and the error.
func (m *Machine) Fetch(url string) (status int, body string) {
	client := http.Client{Timeout: Patience, Transport: &http.Transport{DisableKeepAlives: true}}
	resp, err := commandauth.Get(&client, url)
	if err != nil {
		return 0, err.Error()
	}
	defer resp.Body.Close()
	p, err := io.ReadAll(resp.Body)
	if err != nil {
		return 0, err.Error()
	}
	return resp.StatusCode, string(p)
}

// Get waits until a URL answers 200 with each of want in its body, and returns the body.
func (m *Machine) Get(url string, want ...string) (body string) {
	m.Helper()
	m.Eventually(url, func() error {
		var status int
		status, body = m.Fetch(url)
		if status != http.StatusOK || slices.ContainsFunc(want, func(w string) bool { return !strings.Contains(body, w) }) {
			return fmt.Errorf("want 200 with %q, got %d: %.2000s", want, status, body)
		}
		return nil
	})
	return body
}

// Like fails the test unless a real answer has each field of a json block, with a value of the same type.
// The block may be an object's fields without its braces.
func (m *Machine) Like(b Block, answer string) {
	m.Helper()
	sample, err := decodeSample(b.Text)
	if err != nil {
		m.Fatalf("%s: %v", b, err)
	}
	var got any
	if err := json.Unmarshal([]byte(answer), &got); err != nil {
		m.Fatalf("%s: the answer is no JSON: %v\n%s", b, err, answer)
	}
	if missing := unlike("", sample, got); len(missing) > 0 {
		m.Errorf("%s: the answer lacks %s:\n%s", b, strings.Join(missing, ", "), answer)
	}
	m.credit(b)
}

func decodeSample(text string) (sample any, err error) {
	if strings.HasPrefix(text, `"`) {
		text = "{" + text + "}"
	}
	err = json.Unmarshal([]byte(text), &sample)
	return sample, err
}

// unlike returns the fields of sample that got lacks. An element of a list may be like any of got's.
func unlike(at string, sample, got any) (missing []string) {
	if fmt.Sprintf("%T", sample) != fmt.Sprintf("%T", got) {
		return []string{fmt.Sprintf("%s (%T)", at, sample)}
	}
	switch sample := sample.(type) {
	case map[string]any:
		for key, value := range sample {
			missing = append(missing, unlike(at+"."+key, value, got.(map[string]any)[key])...)
		}
	case []any:
		for _, value := range sample {
			best := []string{at + "[]"}
			for i, other := range got.([]any) {
				if lacks := unlike(at+"[]", value, other); i == 0 || len(lacks) < len(best) {
					best = lacks
				}
			}
			missing = append(missing, best...)
		}
	}
	return missing
}
