package main

import (
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"weir/bench/fixture/commandauth"
	"weir/bench/tier"
	"weir/internal/protocol/api"
	"weir/node/system/statedir"
)

// A member is a machine of a service on loopback, with a process of its own.
type member struct {
	*testing.T
	state string
	log   *lines
	cmd   *exec.Cmd
	ended chan struct{}
}

func newMember(t *testing.T) *member { return &member{T: t, state: t.TempDir()} }

func (m *member) flags(args []string) []string {
	const anyPort = "=127.0.0.1:0"
	return slices.Concat(args[:1], []string{"--state", m.state, "--http" + anyPort, "--ingest" + anyPort, "--admin" + anyPort, "--rtmp=none", "--rtmps=none", "--srt=none"}, args[1:])
}

// start runs weir serve or weir join, and waits until it is ready.
func (m *member) start(args ...string) *member {
	m.Helper()
	cmd, log, ended := exec.Command(os.Args[0], m.flags(args)...), new(lines), make(chan struct{})
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), asWeir+"=1"), log, log
	m.must(cmd.Start())
	go func() {
		_ = cmd.Wait()
		close(ended)
	}()
	m.Cleanup(func() {
		_ = cmd.Process.Kill()
		<-ended
		if m.Failed() {
			m.Logf("%s in %s:\n%s", args[0], m.state, log)
		}
	})
	m.cmd, m.log, m.ended = cmd, log, ended
	log.await(m.T, "msg=ready")
	return m
}

func (m *member) must(err error) {
	m.Helper()
	if err != nil {
		m.Fatal(err)
	}
}

func (m *member) kill() {
	m.must(m.cmd.Process.Kill())
	<-m.ended
}

// exitsAsLeft waits for the end of a machine that was removed.
func (m *member) exitsAsLeft() {
	m.Helper()
	m.log.await(m.T, "has left its service")
	<-m.ended
	if code := m.cmd.ProcessState.ExitCode(); code != exitLeft {
		m.Errorf("exit code %d", code)
	}
}

// try runs a command on the machine.
func (m *member) try(args ...string) (code int, out, errs string) {
	m.Setenv(envState, m.state)
	return weir(m.T, "", args...)
}

func (m *member) do(args ...string) string {
	m.Helper()
	code, out, errs := m.try(args...)
	if code != exitOK {
		m.Fatalf("weir %s: %d %s%s", args[0], code, out, errs)
	}
	return out
}

func (m *member) refuses(want string, args ...string) {
	m.Helper()
	if code, out, errs := m.try(args...); code == exitOK || !strings.Contains(errs, want) {
		m.Errorf("weir %s: want %q, got %d %s%s", args[0], want, code, out, errs)
	}
}

func (m *member) cannotJoin(want string, args ...string) {
	m.Helper()
	m.refuses(want, m.flags(append([]string{"join", "--no-start"}, args...))...)
}

func (m *member) invite(args ...string) string {
	m.Helper()
	return m.do(append(append([]string{"invite"}, args...), "--address", "127.0.0.1")...)
}

// until waits for a text to have some words.
func (m *member) until(want string, get func() string) {
	m.Helper()
	for end := time.Now().Add(time.Minute); ; time.Sleep(100 * time.Millisecond) {
		got := get()
		if strings.Contains(got, want) {
			return
		}
		if time.Now().After(end) {
			m.Fatalf("want %q, got %s", want, got)
		}
	}
}

func (m *member) says(want string, args ...string) {
	m.Helper()
	m.until(want, func() string { return fmt.Sprint(m.try(args...)) })
}

func (m *member) address(listener string) string {
	return regexp.MustCompile(`msg=ready.* ` + listener + `=(\S+)`).FindStringSubmatch(m.log.String())[1]
}

func (m *member) get(listener, path string) string {
	resp, err := commandauth.Get(http.DefaultClient, "http://"+m.address(listener)+path)
	if err != nil {
		return err.Error()
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	return fmt.Sprint(resp.Status, " ", string(body), " ", err)
}

func (m *member) serves(path, want string) {
	m.Helper()
	m.until(want, func() string { return m.get("viewers", path) })
}

// ask requests a path of the API with a token.
func (m *member) ask(path, token string) (status, body string) {
	m.Helper()
	req, err := http.NewRequest(http.MethodGet, "http://"+m.address("admin")+path, nil)
	m.must(err)
	req.Header.Set("Authorization", "Bearer "+token)
	resp, err := http.DefaultClient.Do(req)
	m.must(err)
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	m.must(err)
	return resp.Status, string(text)
}

func (m *member) countLinks() string {
	_, body := m.ask("/api/v1/links", m.secret("admin.token"))
	var list api.Links
	m.must(json.Unmarshal([]byte(body), &list))
	return fmt.Sprint(max(list.Total, len(list.Links)), " links")
}

// link makes a link, and returns the path of its list of channels.
func (m *member) link() string {
	m.Helper()
	n, err := statedir.Find(m.state)
	m.must(err)
	client, err := (&clientFlags{Admin: n.URL, AdminToken: n.TokenFile}).clientFor("edge")
	m.must(err)
	made, err := client.MakeLink(m.Context(), api.LinkRequest{All: true})
	m.must(err)
	return "/t/" + regexp.MustCompile(`ey[\w.-]+`).FindString(made.URLs.M3U) + "/playlist.m3u"
}

// subscribe adds a subscriber, and returns the path at which their app logs in.
func (m *member) subscribe(name string) string {
	m.Helper()
	var made struct{ Password string }
	m.must(json.Unmarshal([]byte(m.do("subscribers", "add", name, "--json")), &made))
	return "/player_api.php?username=" + name + "&password=" + made.Password
}

// secret returns the longest word of a file of keys.
func (m *member) secret(name string) string {
	text, err := os.ReadFile(filepath.Join(m.state, "keys", name))
	m.must(err)
	return slices.MaxFunc(strings.Fields(string(text)), func(a, b string) int { return len(a) - len(b) })
}

// lacks fails if the machine's log or any of its files has one of these secrets of another machine.
func (m *member) lacks(of *member, names ...string) {
	m.Helper()
	all := m.log.String()
	m.must(filepath.WalkDir(m.state, func(name string, _ fs.DirEntry, _ error) error {
		text, _ := os.ReadFile(name)
		all += string(text)
		return nil
	}))
	for _, name := range names {
		if strings.Contains(all, of.secret(name)) || strings.Contains(all, "service_key") {
			m.Errorf("it has %s, or the service's key", name)
		}
	}
}

const loggedIn = `"auth":1`

// Apps and links work on a new edge as on the first machine, also after a reboot and after a leak of secrets.
func TestAnEdgeJoinsServesAndLeaves(t *testing.T) {
	tier.Long(t)
	tier.In(t, tier.Timing)
	first := newMember(t).start("serve")
	ann, old := first.subscribe("ann"), first.link()
	first.do("secret", "replace", "links", "--yes")
	invitation := first.invite("edge")

	began := time.Now()
	edge := newMember(t).start("join", invitation, "--name", "edge2")
	edge.until("200 OK", func() string { return edge.get("admin", "/-/ready") })
	if got := edge.get("viewers", ann); !strings.Contains(got, loggedIn) {
		t.Errorf("a load balancer sends subscribers too early: %s", got)
	}
	tier.AtMost(t, "from weir join to a subscriber's login", time.Since(began), 10*time.Second)
	edge.serves(old, "#EXTM3U")
	edge.serves("/playlist.m3u", "token_missing")
	edge.lacks(first, "links.pem", "admin.token", "peer.key")
	edge.refuses("only origins", "invite", "edge")
	first.says("edge2", "cluster", "status")
	first.says("All is well", "status")

	for _, kind := range []string{"links", "pull", "subscribers", "cluster"} {
		first.do("secret", "replace", kind, "--yes")
	}
	edge.until("true", func() string { return fmt.Sprint(edge.secret("pull.key") == first.secret("pull.key")) })
	edge.serves(first.link(), "#EXTM3U")

	first.kill()
	edge.kill()
	edge.start("join", invitation)
	first.start("serve")
	edge.serves(first.subscribe("bob"), loggedIn)

	edge.do("leave")
	edge.exitsAsLeft()
	edge.lacks(first, "pull.key", "cluster.key", "subscribers.secret")
	if _, err := os.Stat(filepath.Join(edge.state, "edge", "subscribers.gz")); !os.IsNotExist(err) {
		t.Errorf("the edge has kept its copy of the subscribers (%v)", err)
	}
	edge.cannotJoin("has left", invitation)
	if list := first.do("machines"); strings.Contains(list, "edge2") {
		t.Error(list)
	}
	edge.start("join", first.invite("edge"), "--name", "edge2").serves(ann, loggedIn)
}

// With the first machine gone, the operator makes links, subscribers and machines on the second origin.
func TestTheSecondOriginRunsTheServiceAlone(t *testing.T) {
	tier.Long(t)
	first := newMember(t).start("serve")
	ann, old := first.subscribe("ann"), first.link()
	edge := newMember(t).start("join", first.invite("edge"))
	first.refuses("only origin", "leave")
	late := first.invite("origin")
	second := newMember(t).start("join", first.invite("origin"), "--name", "origin2")
	second.until("in_sync", func() string { return second.get("admin", "/-/ready") })
	first.says("All is well", "status")
	second.refuses("weir store move --database", "invite", "origin")
	newMember(t).cannotJoin("needs PostgreSQL", late)
	many := first.invite("edge", "--reusable")
	second.says("many times", "invite", "list")
	edge.says("origin2", "machines")
	var listed api.Membership
	first.must(json.Unmarshal([]byte(first.do("machines", "--json")), &listed))

	second.until("1 links", second.countLinks) // and not once for each origin

	first.kill()
	second.serves(old, "#EXTM3U")
	second.until("1 links", second.countLinks)
	edge.serves(second.link(), "#EXTM3U")
	edge.serves(second.subscribe("bob"), loggedIn)
	for range 2 {
		newMember(t).start("join", many).serves(ann, loggedIn)
	}

	second.kill()
	second.start("serve")
	second.until("away", func() string { return second.get("admin", "/-/ready") })
	second.refuses("not in sync", "leave", listed.Self)
	second.do("leave", listed.Self, "--force")
	edge.until("1", func() string { return fmt.Sprint(strings.Count(edge.do("machines"), " origin ")) })
	first.refuses("has left", first.flags([]string{"serve"})...)
	third := newMember(t).start("join", second.invite("origin"), "--name", "origin3")
	third.until("in_sync", func() string { return third.get("admin", "/-/ready") })
	second.says("origin2 has left", "leave") // once the new origin has the records too
	second.exitsAsLeft()
	edge.serves(third.subscribe("cy"), loggedIn)
	third.serves(ann, loggedIn)
	third.until("false", func() string { return fmt.Sprint(strings.Contains(third.get("admin", "/-/ready"), `"peer"`)) })
}

// A channel of an encoder machine reaches both origins, and its key goes with the machine.
func TestAnEncoderJoinsAndFollowsTheOrigins(t *testing.T) {
	tier.Long(t)
	tier.Need(t, "ffmpeg")
	first := newMember(t).start("serve", "--public")
	encoder := newMember(t).start("join", first.invite("encoder"), "--name", "gpu1")
	encoder.lacks(first, "links.pem", "admin.token", "peer.key", "pull.key", "cluster.key", "subscribers.secret")
	encoder.do("channel", "add", "news", "--input", "test:160x90", "--set", "preset=ultrafast")
	first.serves("/live/news/index.m3u8", "#EXT-X-STREAM-INF")

	second := newMember(t).start("join", first.invite("origin"))
	encoder.until("2", func() string { return fmt.Sprint(strings.Count(encoder.log.String(), "msg=ready")) })
	second.says("gpu1", "publisher", "list")
	first.kill()
	encoder.do("channel", "add", "sport", "--input", "test:160x90", "--set", "preset=ultrafast")
	second.serves("/live/sport/index.m3u8", "#EXT-X-STREAM-INF")

	second.refuses("off the air", "leave", "gpu1")
	second.do("leave", "gpu1", "--force")
	encoder.exitsAsLeft()
	if list := second.do("publisher", "list"); strings.Contains(list, "gpu1") {
		t.Error(list)
	}
}

// Viewers get the service's certificate and its rules from a joined edge, also after the first machine has changed them.
func TestAJoinedEdgeFollowsTheConfigOfTheFirstMachine(t *testing.T) {
	tier.Long(t)
	tier.Need(t, "openssl")
	first, dir := newMember(t), t.TempDir()
	file := filepath.Join(dir, "weir.yaml")
	configure := func(certificate string, public bool) {
		first.must(exec.Command("openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN="+certificate,
			"-addext", "subjectAltName=DNS:tv.example.com", "-keyout", dir+"/tls.key", "-out", dir+"/tls.pem").Run())
		first.must(os.WriteFile(file, fmt.Append(nil, "edge: {tls: {cert_file: tls.pem, key_file: tls.key}}\npublic: ", public), 0o600))
	}
	configure("former", true)
	first.start("serve", "--config", file, "--domain", "tv.example.com", "--https", "127.0.0.1:0")
	edge := newMember(t).start("join", first.invite("edge"), "--https", "127.0.0.1:0")
	edge.until("former", edge.certificate)
	if strings.Contains(edge.log.String(), servesPlainHTTP) {
		t.Error("an edge with a certificate warns that it has none")
	}
	edge.serves("/playlist.m3u", "#EXTM3U")

	configure("renewed", false)
	first.must(first.cmd.Process.Signal(syscall.SIGHUP))
	edge.until("renewed", edge.certificate)
	edge.serves("/playlist.m3u", "token_missing")
	edge.serves(first.link(), "#EXTM3U")
}

const servesPlainHTTP = "has no certificate, and serves plain HTTP"

// An operator who added such a machine to their DNS name would send viewers to a closed port.
func TestAJoinWarnsIfOnlyAProxyHasTheCertificate(t *testing.T) {
	tier.Long(t)
	f := func(first *member, role string, want bool) {
		t.Helper()
		m := newMember(t)
		code, _, errs := m.try(m.flags([]string{"join", "--no-start", first.invite(role)})...)
		if code != exitOK || strings.Contains(errs, servesPlainHTTP) != want || !want && errs != "" {
			t.Errorf("an %s, which should warn (%t): %d %s", role, want, code, errs)
		}
	}
	first := newMember(t).start("serve")
	f(first, "edge", false)
	first.do("settings", "set", "public_url=https://tv.example.com")
	f(first, "edge", true)
	f(first, "origin", true)

	file := filepath.Join(t.TempDir(), "weir.yaml")
	first.must(os.WriteFile(file, []byte("edge: {public_url: https://tv.example.com}"), 0o600))
	f(newMember(t).start("serve", "--config", file), "edge", true)
}

// The name that weir status shows is the one that weir leave takes.
func TestStatusAndMachinesAgreeOnNames(t *testing.T) {
	tier.Long(t)
	first := newMember(t).start("serve")
	edge := newMember(t).start("join", first.invite("edge"), "--name", "edge2")
	first.says("edge2", "cluster", "status")
	names := func(m *member, command string) string {
		var listed struct{ Machines []struct{ Name string } }
		_, out, _ := m.try(command, "--json")
		m.must(json.Unmarshal([]byte(out), &listed))
		var all []string
		for _, one := range listed.Machines {
			all = append(all, one.Name)
		}
		slices.Sort(all)
		return fmt.Sprint(all)
	}
	for _, m := range []*member{first, edge} {
		m.until(names(first, "machines"), func() string { return names(m, "status") })
	}
}

// Each mistake is named, and leaves the machine and the invitation as they were.
func TestAJoinThatFailsLosesNothing(t *testing.T) {
	tier.Long(t)
	first, other, m := newMember(t).start("serve"), newMember(t).start("serve"), newMember(t)
	brief, good, withdrawn := first.invite("edge", "--expires", "1s"), first.invite("origin"), first.invite("edge")
	first.do("invite", "withdraw", withdrawn)
	first.until("false", func() string { return fmt.Sprint(strings.Contains(first.do("invite", "list"), "edge")) })
	other.cannotJoin("already has a state", good)
	first.cannotJoin("first machine", good)
	foreign := other.invite("edge")
	other.kill()

	m.cannotJoin("expired", brief)
	m.cannotJoin("withdrawn", withdrawn)
	m.cannotJoin("cut off", good[:len(good)-9])
	m.cannotJoin("is closed", foreign)
	m.cannotJoin("cannot be the name", good, "--name", "a b")
	if left, _ := filepath.Glob(m.state + "/*/*"); len(left) > 0 {
		t.Errorf("refused joins have left %v", left)
	}

	// This join ends after it has used the invitation.
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	m.must(err)
	defer taken.Close()
	m.cannotJoin("--http PORT", good, "--http", taken.Addr().String())
	m.refuses("was interrupted", m.flags([]string{"serve"})...)
	if ready := first.get("admin", "/-/ready"); strings.Contains(ready, `"peer"`) || !strings.Contains(first.do("machines"), "joining") {
		t.Errorf("the first machine relies on one that has not joined: %s", ready)
	}
	newMember(t).cannotJoin("used up", good)
	m.start("join", good).serves(first.link(), "#EXTM3U")
	m.cannotJoin("for another service", foreign)
	if strings.Contains(first.log.String()+m.log.String(), "weir1-") {
		t.Error("a log has an invitation")
	}
}

// The node is an edge that was set up by hand.
func TestCommandsForGrowingSayWhatTheNodeIsNot(t *testing.T) {
	edge := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(http.StatusNotFound)
		_ = json.NewEncoder(w).Encode(api.Error{Text: "that is not in this node's API", Reason: "no_such_path"})
	}))
	defer edge.Close()
	for _, command := range []string{"invite edge", "invite list", "machines", "leave", "store move --database postgres://db.example/weir"} {
		newMember(t).refuses("this node is no ", append(strings.Fields(command), "--admin", edge.URL)...)
	}
}

// Under systemd, weir join runs these arguments as the service's user, and reports success if they succeed.
func TestAJoinWithoutAStartSucceedsOnlyForItsOwnInvitation(t *testing.T) {
	tier.Long(t)
	first, edge := newMember(t).start("serve"), newMember(t)
	invitation := first.invite("edge")
	join := func() {
		t.Helper()
		if code, _, errs := weir(t, invitation, edge.flags([]string{"join", "-", "--no-start", "--name=", "--address="})...); code != exitOK {
			t.Fatal(errs)
		}
	}
	join()
	edge.start("serve")
	join()
	edge.cannotJoin("runs as the edge", first.invite("origin"))
}
