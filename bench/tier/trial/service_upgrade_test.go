package trial

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"weir/bench/fixture/testport"
)

// Settings, operators, sources, profiles, a match that is on sale and a joined machine hold while a service is upgraded
// one machine at a time, and on the way back.
func TestWhatAnOlderWeirKnewOfItsServiceHolds(t *testing.T) {
	story(t)
	old, _ := released(t)
	s := newService(t)
	s.fill(old)
	s.demand()
	for _, weir := range []string{binary, old} {
		for _, m := range s.machines() {
			m.end(syscall.SIGTERM)
			m.startAs(weir)
			s.demand()
			s.demandChanges()
			s.demandSealedChanges()
		}
	}
}

// Specimens have these values, so they cannot change.
const (
	operatorPassword = "correct-horse-battery"
	partnerPath      = "/list.m3u?password=hunter2"
	householdPIN     = `{"pin": "4711"}`
	childProfile     = `{"name": "Tom", "colour": 3, "age_limit": 12, "unrated": true}`
	profileMemory    = `{
		"history": [
			{"kind": "vod", "name": "sintel", "at": 1700000002000, "position": 312.5, "duration": 888},
			{"kind": "vod", "name": "pilot", "at": 1700000001000, "finished": true, "series": "dragons"}],
		"favourites": [{"kind": "live", "name": "p-news", "at": 1700000000000}],
		"languages": {"audio": "de", "subtitles": "en", "at": 1700000000000}}`
	partnerList = `#EXTM3U
#EXTINF:-1 tvg-chno="7" group-title="TV",News
http://%[1]s/news.ts
#EXTINF:-1 tvg-chno="8" group-title="TV",Sport
http://%[1]s/sport.ts
#EXTINF:-1 group-title="TV",Shop
http://%[1]s/shop.ts
#EXTINF:-1 group-title="Radio",Jazz
http://%[1]s/jazz.ts
`
)

// A service is a first machine, an edge that has joined it, and a partner's server with a list of channels.
type service struct {
	*testing.T
	dir         string // has the machines' state directories
	first, edge *machine
	partnerPort int
	links       viewerLinks
	match       *soldMatch // nil if the release had no events
	changes     int        // counts the calls of demandChanges
}

// viewerLinks are what a household's devices keep.
type viewerLinks struct{ Subscriber, Child string }

func newService(t *testing.T) *service {
	s := &service{T: t, dir: t.TempDir(), partnerPort: servePartner(t)}
	s.first = newMachine(t, filepath.Join(s.dir, "first"))
	s.edge = newMachine(t, filepath.Join(s.dir, "edge"))
	return s
}

func servePartner(t *testing.T) (port int) {
	port = testport.Reserve(t, "127.0.0.1", 1)[0]
	listener, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", port))
	if err != nil {
		t.Fatal(err)
	}
	list := func(w http.ResponseWriter, r *http.Request) {
		if r.RequestURI != partnerPath {
			http.NotFound(w, r)
			return
		}
		fmt.Fprintf(w, partnerList, r.Host)
	}
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: http.HandlerFunc(list)}}
	server.Start()
	t.Cleanup(server.Close)
	return port
}

func (s *service) machines() []*machine { return []*machine{s.first, s.edge} }

// fill starts both machines as a weir, and sets the service up with that weir's commands.
func (s *service) fill(weir string) {
	m := s.first
	m.startAs(weir)
	m.ready()
	m.run(weir, "settings", "set", "brand.name=Valley TV", "channels.defaults.dvr=3h", "store.max=5GiB",
		"catalog.languages=de,en", "channels.defaults.low_latency=false")
	m.run(weir, "operators", "add", "carol")
	m.run(weir, "operators", "add", "dave", "--read-only")
	// The pause is long, since a refresh in a specimen could make up for lost channels.
	m.run(weir, "source", "add", "partner", fmt.Sprint("http://127.0.0.1:", s.partnerPort, partnerPath),
		"--every=10000d", "--prefix=p-", "--group=TV", "--connections=2", "--no-epg")
	m.run(weir, "channel", "remove", "p-shop", "--yes")
	var ann struct{ Link string }
	m.must(json.Unmarshal([]byte(m.run(weir, "subscribers", "add", "ann", "--json")), &ann))
	s.links.Subscriber = ann.Link
	s.fillProfiles()
	s.fillMatch(weir)

	s.edge.join(weir, m)
}

// join starts the machine as an edge of another.
func (m *machine) join(weir string, first *machine) {
	invitation := first.run(weir, "invite", "edge", "--address=127.0.0.1")
	join := []string{"join", invitation, "--name=joined-edge", "--no-start"}
	m.run(weir, append(join, m.args[1:]...)...)
	m.startAs(weir)
}

func (s *service) fillProfiles() {
	ann := s.first.asViewer(s.links.Subscriber)
	ann.await("GET /profiles", `{"has_pin": false}`)
	ann.expect("POST /pin", householdPIN, `{}`)
	var added struct{ Profiles []struct{ Link string } }
	ann.must(json.Unmarshal(ann.expect("POST /profiles", childProfile, `{"profiles": [{}, {}]}`), &added))
	s.links.Child = added.Profiles[1].Link
	ann.expect("POST /profiles/main/memory", profileMemory, `{}`)
}

// demand fails unless the machines have all that fill has set up.
func (s *service) demand() {
	for _, m := range s.machines() {
		m.ready()
	}
	carol := s.first.logIn("carol", false)
	demandSettings(carol)
	demandSource(carol)
	demandMembers(carol)
	demandMembers(s.edge.logIn("dave", true)) // the origin checks passwords only for its members
	for _, m := range s.machines() {
		s.demandApp(m)
		s.demandProfiles(m)
	}
	if s.match != nil {
		s.demandMatch(carol)
	}
}

func (m *machine) logIn(name string, readOnly bool) apiClient {
	m.Helper()
	request := fmt.Sprintf(`{"name": %q, "password": %q}`, name, operatorPassword)
	want := fmt.Sprintf(`{"caller": {"name": %q, "read_only": %t}}`, name, readOnly)
	var login struct{ Token string }
	m.must(json.Unmarshal(m.asOperator("").expect("POST /login", request, want), &login))
	return m.asOperator(login.Token)
}

// settingsOf returns the values of all settings by their keys.
func settingsOf(c apiClient) map[string]string {
	var list struct {
		Settings []struct {
			Key   string
			Value any
		}
	}
	c.must(json.Unmarshal(c.expect("GET /settings", "", `{}`), &list))
	got := map[string]string{}
	for _, setting := range list.Settings {
		got[setting.Key] = fmt.Sprint(setting.Value)
	}
	return got
}

// demandSettings checks a setting of each type.
func demandSettings(c apiClient) {
	got := settingsOf(c)
	for key, want := range map[string]string{"brand.name": "Valley TV", "channels.defaults.dvr": "3h",
		"store.max": "5GiB", "catalog.languages": "[de en]", "channels.defaults.low_latency": "false"} {
		if got[key] != want {
			c.Fatalf("the setting %s is %q, want %q", key, got[key], want)
		}
	}
}

func demandSource(c apiClient) {
	c.await("GET /sources", `{"sources": [{"name": "partner", "kind": "url", "prefix": "p-", "groups": ["TV"],
		"every": 864000000, "connections": 2, "epg": false, "listed": 2, "deleted": 1}]}`)
	c.expect("GET /sources/partner/channels", "", `{"channels": [
		{"channel": "p-news", "title": "News", "state": "listed", "own_input": null},
		{"channel": "p-sport", "title": "Sport", "state": "listed", "own_input": null},
		{"channel": "p-shop", "title": "Shop", "state": "deleted"}]}`)
	c.await("GET /channels?q=p-", `{"channels": [
		{"channel": "p-news", "encoder": {"on_demand": true}},
		{"channel": "p-sport", "encoder": {"on_demand": true}}]}`)
	// The stored URL still has its password, and the list's entries still match their channels.
	c.expect("POST /sources/partner/refresh", `{"dry_run": true}`,
		`{"entries": [{"result": "unchanged"}, {"result": "unchanged"}, {"result": "skipped"}]}`)
}

func demandMembers(c apiClient) {
	var list struct{ Machines []any }
	text := c.expect("GET /membership", "", `{"machines": [{"state": "joined"}, {"state": "joined"}]}`)
	c.must(json.Unmarshal(text, &list))
	isEdge := func(m any) bool { return includes(m, map[string]any{"name": "joined-edge", "role": "edge"}) }
	if !slices.ContainsFunc(list.Machines, isEdge) {
		c.Fatalf("the machines are %v", list.Machines)
	}
	c.await("GET /cluster", `{"members": [{"state": "alive"}, {"state": "alive"}]}`)
}

// demandApp checks what an edge serves from its own copies of the settings, the subscribers and the catalogue.
func (s *service) demandApp(m *machine) {
	m.asViewer("").await("GET /service", `{"name": "Valley TV"}`)
	m.asViewer(s.links.Subscriber).await("GET /channels?group=TV", `{"titles": [
		{"name": "p-news", "title": "News", "number": 7}, {"name": "p-sport", "title": "Sport", "number": 8}]}`)
}

func (s *service) demandProfiles(m *machine) {
	ann := m.asViewer(s.links.Subscriber)
	ann.await("GET /profiles", `{"has_pin": true, "profiles": [{"name": "ann"}, `+childProfile+`]}`)
	ann.await("GET /profiles/main/memory", profileMemory)
	tom := m.asViewer(s.links.Child)
	tom.expect("GET /profiles", "", `{"child": true, "profiles": [`+childProfile+`]}`)
	if _, err := tom.send("POST /leave", `{"pin": "0000"}`); err == nil || !strings.Contains(err.Error(), "wrong_pin") {
		s.Fatalf("a wrong PIN gets the error %v", err)
	}
	tom.expect("POST /leave", householdPIN, fmt.Sprintf(`{"link": %q}`, s.links.Subscriber))
}

// demandChanges fails unless a new setting and a new subscriber reach the joined edge.
func (s *service) demandChanges() {
	s.changes++
	name := fmt.Sprint("bob", s.changes)
	s.first.run(binary, "settings", "set", "brand.contact="+name)
	var bob struct{ Link string }
	s.first.must(json.Unmarshal([]byte(s.first.run(binary, "subscribers", "add", name, "--json")), &bob))
	s.edge.asViewer("").await("GET /service", fmt.Sprintf(`{"contact": %q}`, name))
	s.edge.asViewer(bob.Link).await("GET /profiles", fmt.Sprintf(`{"profiles": [{"name": %q}]}`, name))
}

// demandSealedChanges fails unless a new secret setting of each envelope reaches the joined edge.
func (s *service) demandSealedChanges() {
	heartbeat := fmt.Sprintf("http://127.0.0.1:%d/beat%d", s.partnerPort, s.changes)
	host := fmt.Sprintf("cdn%d.invalid", s.changes)
	s.first.run(binary, "settings", "set", "alerts.heartbeat="+heartbeat)
	s.first.run(binary, "cdn", "set", "spare", "--kind=weir", "--host="+host, "--use=off")
	s.edge.until("the sealed settings", func() bool {
		saved, err := os.ReadFile(filepath.Join(s.edge.state, "edge", "edge-settings.json"))
		s.edge.must(err)
		return strings.Contains(string(saved), heartbeat) && strings.Contains(string(saved), host)
	})
	s.first.run(binary, "cdn", "remove", "spare")
}
