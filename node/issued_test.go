package node

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"weir/bench/fixture/testport"
	"weir/internal/protocol/api"
	"weir/node/config"
	"weir/node/system/statedir"
)

const shopToken = "shop-token-0123456789"

// A tokenedServe is a weir serve whose tokens a test changes.
type tokenedServe struct {
	*testing.T
	*running
	dir string
}

func startTokened(t *testing.T, dir, tokens string) tokenedServe {
	t.Helper()
	s := tokenedServe{T: t, dir: dir}
	_, join, _ := strings.Cut(testport.Loopback(t, 1)(), ":")
	s.write("admin.keys", "ann "+annSecret+" invite\n"+tokens)
	s.write("weir.yaml", `
state: .
ports: {http: '127.0.0.1:0', rtmp: none, srt: none, ingest: '127.0.0.1:0', admin: '127.0.0.1:0', join: `+join+`}
origin: {store: {keep_free: 16MiB}, encoder: {hardware: 'off'}}
edge: {drain: {delay: 0s}, overload: {processor_percent: 0}, admin: {tokens_file: admin.keys}}
`)
	load := func() (*config.Serve, error) {
		c, _, err := config.LoadServe(filepath.Join(dir, "weir.yaml"))
		return c, err
	}
	state, err := statedir.Open(dir)
	s.must(err)
	s.must(state.Close())
	c, err := load()
	s.must(err)
	log, reg := new(record), prometheus.NewRegistry()
	n, err := NewServe(Options[config.Serve]{Config: c, Reread: load, Log: log.logger(), Registry: reg})
	s.must(err)
	s.running = start(t, n, log, reg)
	return s
}

func (s tokenedServe) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s tokenedServe) write(name, text string) {
	s.must(os.WriteFile(filepath.Join(s.dir, name), []byte(text), 0o600))
}

// as sends a request such as "POST links {}", and fails unless its response has a status and all of want.
func (s tokenedServe) as(token, request string, status int, want ...string) string {
	s.Helper()
	method, rest, _ := strings.Cut(request, " ")
	path, body, _ := strings.Cut(rest, " ")
	if path[0] != '/' {
		path = "/api/v1/" + path
	}
	got := visit(s.T, method, "http://"+s.Addrs().Admin+path, body, "Authorization", "Bearer "+token, "Content-Type", "application/json")
	if !strings.HasPrefix(got, fmt.Sprint(status)) || slices.ContainsFunc(want, func(w string) bool { return !strings.Contains(got, w) }) {
		s.Fatalf("%s: %s, want %d with %q", request, got, status, want)
	}
	return got
}

func (s tokenedServe) logIn(name, password string) string {
	s.Helper()
	_, token, _ := strings.Cut(s.as("", fmt.Sprintf(`POST login {"name": %q, "password": %q}`, name, password), 200), `"token": "`)
	token, _, _ = strings.Cut(token, `"`)
	return token
}

func (s tokenedServe) invitations() int {
	return len(called[api.Membership](s.T, s.running, 200, "GET", api.MembershipPath, "").Invitations)
}

const inviteEdge = `POST invitations {"role": "edge", "address": "127.0.0.1"}`

// A billing system's token cannot let anybody in, and its operator learns what is left of it when it ends.
func TestWhatAScriptsTokenHasIssuedEndsOrIsListed(t *testing.T) {
	t.Parallel()
	s := startTokened(t, t.TempDir(), "shop "+shopToken)
	s.as(annSecret, `POST operators {"name": "carol", "password": "a walk by the river"}`, 201)
	for _, request := range []string{inviteEdge, `POST operators {"name": "eve", "password": "a walk by the river"}`,
		`PATCH operators/carol {"password": "a walk in the woods"}`, `POST store/move {}`, "POST " + api.RecoveryKeyPath + " {}"} {
		s.as(shopToken, request, 403, "no_right", "word invite")
	}
	s.as(shopToken, `POST links {"all": true}`, 201)
	s.as(shopToken, `POST publishers {"name": "studio", "channels": ["*"]}`, 201)

	reload := func(tokens string, want ...string) {
		t.Helper()
		s.write("admin.keys", "ann "+annSecret+" invite\n"+tokens)
		s.as(annSecret, "POST /-/reload", 200, want...)
	}
	for _, next := range []string{"shop " + shopToken, "shop " + shopToken + " read-only", "shop x" + shopToken + " invite", ""} {
		reload("shop " + shopToken + " invite")
		s.as(shopToken, inviteEdge, 201)
		if s.invitations() != 1 {
			t.Fatal("the invitation is not listed")
		}
		if next == "shop "+shopToken {
			reload(next)
		} else {
			reload(next, `"link_count": 1`, "stream keys studio")
		}
		if s.invitations() != 0 {
			t.Fatalf("the invitation outlasts %q", next)
		}
		eventually(t, "its record is gone", func() bool {
			return strings.Count(s.log.String(), "invitation is withdrawn") == strings.Count(s.log.String(), "path=/api/v1/invitations")
		})
	}
	s.as(annSecret, "GET /-/ready", 200, "the token shop has ended", "stream keys studio")
}

func TestATokenThatEndsWhileTheNodeIsStoppedIsReported(t *testing.T) {
	t.Parallel()
	s := startTokened(t, t.TempDir(), "shop "+shopToken)
	s.as(shopToken, `POST publishers {"name": "studio", "channels": ["*"]}`, 201)
	s.as(annSecret, "POST /-/reload", 200) // it returns after a check of the tokens
	s.stop()
	s.must(s.wait(t))
	s = startTokened(t, s.dir, "")
	eventually(t, "the warning", func() bool { return strings.Contains(s.as(annSecret, "GET machines", 200), "stream keys studio") })
}

// A colleague leaves, or their password has leaked.
func TestWhatAnOperatorHasIssuedEndsOrIsListed(t *testing.T) {
	t.Parallel()
	s := startTokened(t, t.TempDir(), "")
	const password = "a walk by the river"
	s.as(annSecret, `POST operators {"name": "carol", "password": "`+password+`"}`, 201)
	carol := s.logIn("carol", password)
	s.as(carol, `PATCH operators/carol {"read_only": true}`, 400, "the only operator")
	s.as(carol, `POST operators {"name": "dave", "password": "`+password+`"}`, 201)
	s.as(carol, `POST links {"all": true}`, 201)
	s.as(carol, `POST publishers {"name": "studio", "channels": ["*"]}`, 201)
	s.as(annSecret, `POST links {"all": true}`, 201)
	s.as(annSecret, inviteEdge, 201)
	for _, end := range []string{`PATCH operators/carol {"read_only": true}`, `PATCH operators/carol {"password": "` + password + `"}`, `DELETE operators/carol`} {
		s.as(annSecret, `PATCH operators/carol {"read_only": false}`, 200)
		s.as(s.logIn("carol", password), inviteEdge, 201)
		s.as(annSecret, end, 200, `"link_count": 1`, "stream keys studio; operators dave.")
		if n := s.invitations(); n != 1 {
			t.Errorf("%d invitations are left after %s, want only ann's", n, end)
		}
	}
}

// The ticket for one match does not open the next channel that gets its name.
func TestTheLinksOfARemovedChannelEnd(t *testing.T) {
	t.Parallel()
	s := startTokened(t, t.TempDir(), "")
	for _, name := range []string{"one", "two", "kept"} {
		s.as(annSecret, `PUT channels/`+name+`/encoder {"input": ["test"], "on_air": false}`, 200)
		s.as(annSecret, `POST links {"channel": "`+name+`"}`, 201)
	}
	s.as(annSecret, `POST links {"channel": "gone"}`, 201)
	s.as(annSecret, "DELETE channels/gone", 404, "are now revoked")
	s.as(annSecret, "DELETE channels/one", 200)
	s.as(annSecret, `POST channels-batch {"channels": ["two"], "remove": true}`, 200, `"done": 1`)
	s.as(annSecret, `POST channels-batch {"channels": ["kept"], "hidden": true}`, 200, `"done": 1`)
	for _, l := range called[api.Links](t, s.running, 200, "GET", api.LinksPath, "").Links {
		if l.Revoked == (l.Channel == "kept") {
			t.Errorf("the link to %s is revoked: %v", l.Channel, l.Revoked)
		}
	}
}

// A separate origin does not know the links, so its edges learn of a removal from its directory.
func TestAnEdgeEndsTheLinksOfAChannelThatItsOriginHasRemoved(t *testing.T) {
	t.Parallel()
	c := originConfig()
	c.Admin.Token = adminToken
	o := startOrigin(t, c)
	e := startEdge(t, issuing(t, "http://"+o.Addrs().Viewers))
	atOrigin, atEdge := walker{t, o, adminToken}, walker{t, e, adminToken}
	link := func(channel string) string {
		return fmt.Sprint(atEdge.call(`POST links {"channel": %q}`, channel)["id"])
	}
	isRevoked := func(id string) bool {
		var all api.Links
		say(t, "GET", "http://"+e.Addrs().Admin+api.LinksPath, adminToken, "", &all)
		return slices.ContainsFunc(all.Links, func(l api.Link) bool { return l.ID == id && l.Revoked })
	}
	pushClip(t, o.Addrs().Ingest, "", "match")
	pushClip(t, o.Addrs().Ingest, "", "news")
	// An edge reads the directory of a single origin once that has served a viewer.
	plays(t, e, signs(t, e, shopKey, `{"path": ["/live/news/"]}`).Token, "/live/news/main/index.m3u8", 200)

	former, other := link("match"), link("news")
	atOrigin.call("DELETE channels/match")
	later := link("match")
	eventually(t, "the link is revoked", func() bool { return isRevoked(former) })
	if isRevoked(other) {
		t.Error("the link to another channel is revoked")
	}

	atEdge.call(`POST revocations {"token": %q, "lift": true}`, former)
	atOrigin.call("DELETE channels/news")
	eventually(t, "the next removal", func() bool { return isRevoked(other) })
	if isRevoked(former) || isRevoked(later) {
		t.Errorf("the lifted link is revoked: %v; the later link: %v", isRevoked(former), isRevoked(later))
	}
}

// Whoever has stolen the admin token cannot join a machine after it is replaced.
func TestReplacingTheAdminTokenEndsItsInvitations(t *testing.T) {
	t.Parallel()
	s := startTokened(t, t.TempDir(), "")
	c, _, err := config.LoadServe(filepath.Join(s.dir, "weir.yaml"))
	s.must(err)
	s.as(c.Edge.Admin.Token, inviteEdge, 201)
	s.as(annSecret, inviteEdge, 201)
	s.as(annSecret, "POST secrets/admin/replace {}", 200)
	eventually(t, "only ann's invitation is left", func() bool {
		list := s.as(annSecret, "GET "+api.MembershipPath, 200)
		return strings.Contains(list, "token ann") && !strings.Contains(list, "token admin")
	})
}
