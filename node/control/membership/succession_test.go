package membership

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"weir/internal/protocol/api"
	"weir/node/config"
	"weir/token"
)

// A successor is the second origin of a service whose first machine was removed.
type successor struct {
	*Member
	t    *testing.T
	file string // its own config
	cfg  *config.Serve
}

const firstConfig = `
ports: {http: 8000}
edge:
  cors: {origins: [https://www.example.com]}
  tokens: {keys_dir: more, keys: [{id: shop, alg: ES256, file: shop.pem}]}
origin:
  channels:
    defaults: {dvr: 1d}
    pushed:
    news: {input: "http://provider.example/news.ts", title: "007", ladder: {720p: 3Mbit/s, 360p: 1Mbit/s}}`

// newSuccessor returns one with a config of its own, and what the first machine has shared.
func newSuccessor(t *testing.T, own string) (*successor, shared) {
	dir := t.TempDir()
	private, _, err := token.GenerateKey(token.ES256, "shop")
	must(t, err)
	must(t, writeFiles(dir, map[string][]byte{"shop.pem": private, "more/app.pem": private, "first.yaml": []byte(firstConfig), "own.yaml": []byte(own)}))
	first := firstMachine(t, filepath.Join(dir, "first.yaml"))
	state := withSecond(t, first, api.PartOrigin).Config.State

	s := &successor{t: t, file: filepath.Join(dir, "own.yaml")}
	load := func() ([]string, error) {
		cfg, _, err := config.CheckServe(s.file, inState(state))
		if err == nil {
			s.cfg = cfg
		}
		return nil, err
	}
	_, err = load()
	must(t, err)
	origin := *first.origin // with the same records
	origin.Config = func() *config.Serve { return s.cfg }
	s.Member, err = New(Options{Dir: state, Transport: transportOf(t, state), Log: first.faults.log, Apply: load, Origin: &origin})
	must(t, err)
	must(t, changing(s.Member, s.SharedConfig.publishShared))
	if s.store.state.Load().Succession != nil {
		t.Fatal("it takes over while the first machine is a member")
	}
	_, err = s.Removals.Remove(t.Context(), first.Service.MachineName(), true)
	must(t, err)
	if warnings := s.Warnings(); len(warnings) > 0 {
		t.Fatal(warnings)
	}
	return s, first.store.state.Load().Shared
}

// edit replaces a text in a file, and reloads.
func (s *successor) edit(file, former, next string) error {
	text, err := os.ReadFile(file)
	must(s.t, err)
	if !strings.Contains(string(text), former) {
		s.t.Fatalf("%q is not in\n%s", former, text)
	}
	must(s.t, os.WriteFile(file, []byte(strings.Replace(string(text), former, next, 1)), 0o600))
	if err := s.SharedConfig.Reload(); err != nil {
		return err
	}
	_, err = s.store.applyLayer()
	must(s.t, err)
	return changing(s.Member, s.SharedConfig.publishShared)
}

func (s *successor) shares(key, want string) {
	s.t.Helper()
	if got := fmt.Sprint(s.store.state.Load().Shared.Keys[key]); got != want {
		s.t.Errorf("the other machines get %s: %s, want %s", key, got, want)
	}
}

// No edge notices the succession, although the second origin has always had keys of its own.
func TestASuccessorPassesOnWhatTheFirstMachineHad(t *testing.T) {
	s, was := newSuccessor(t, "edge: {cors: {origins: [https://test.example.com]}, cache_status: false}")
	now := s.store.state.Load().Shared
	if !reflect.DeepEqual(now.Keys, was.Keys) || len(now.Files) != len(was.Files) {
		t.Errorf("it shares %v, and the first machine has shared %v", now, was)
	}
	if list, _ := s.Service.List(t.Context()); list.Successor != "second" || len(s.cfg.Edge.Tokens.Options().Keys) != 3 {
		t.Errorf("the successor is %q, and has\n%s", list.Successor, s.cfg.Effective())
	}
}

func TestAnOperatorChangesTheServicesConfigOnTheSuccessor(t *testing.T) {
	s, _ := newSuccessor(t, "edge: {cors: {origins: [https://test.example.com]}}")
	inherited := keyPath(s.store.dir, inheritedFile)

	must(t, s.edit(s.file, "test.example", "new.example"))
	s.shares("edge.cors.origins", "[https://new.example.com]")
	must(t, s.edit(s.file, "cors: {origins: [https://new.example.com]}", ""))
	s.shares("edge.cors.origins", "[https://www.example.com]")

	must(t, s.edit(inherited, " news:", " sport:"))
	s.shares("origin.channels.news", "<nil>")
	if _, has := s.cfg.Origin.Channels.Named["sport"]; !has || len(s.cfg.Origin.Channels.Named) != 2 {
		t.Errorf("the successor has\n%s", s.cfg.Effective())
	}

	wantError(t, s.edit(inherited, "dvr:", "dwr:"), inheritedFile)
	must(t, changing(s.Member, s.SharedConfig.publishShared))
	s.shares("origin.channels.defaults.dvr", "1d")

	must(t, s.edit(inherited, "dwr:", "dvr:"))
	wantError(t, s.edit(inherited, inheritedHead, "state: /srv/weir\n"), "only one machine can have state")
	must(t, s.edit(inherited, "state: /srv/weir\n", ""))
	wantError(t, s.edit(inherited, inheritedDir+"/edge.tokens.keys.0.file", s.file), "tokens.keys")
	_, err := s.store.applyLayer() // the next start needs the former key
	must(t, err)
}

// The value of such a key is always the name of its copy.
func TestAKeyThatNamesAnotherFileHasChanged(t *testing.T) {
	naming := func(original string) source {
		return source{config.Layer{certKey: inKeys(sharedDir) + "/" + certKey}, map[string]string{certKey: original}}
	}
	for own, want := range map[string]string{"own.pem": "inherited.pem", "renewed.pem": "renewed.pem"} {
		if got := naming("inherited.pem").below(naming(own), naming("own.pem")).Files[certKey]; got != want {
			t.Errorf("with %s the others get %s", own, got)
		}
	}
}
