package membership

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weir/internal/protocol/api"
	"weir/internal/storage/records"
	"weir/internal/transport/tunnel"
	"weir/node/config"
	"weir/node/system/statedir"
	"weir/token"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// changing takes a step under the machine's lock, since its server changes the state too.
func changing(m *Member, step func() error) error {
	m.store.changing.Lock()
	defer m.store.changing.Unlock()
	return step()
}

func changeState(m *Member, edit func(*state)) error {
	return changing(m, func() error { return m.store.change(edit) })
}

func followRecords(t *testing.T, m *Member) error {
	return changing(m, func() error { return m.recorder.followRecords(t.Context()) })
}

func inState(dir string) config.Flag {
	return config.Flag{Name: "--state", Key: "state", Values: []string{dir}}
}

func transportOf(t *testing.T, state string) *Transport {
	transport, err := NewTransport(state, nil, slog.New(slog.DiscardHandler), nil)
	must(t, err)
	t.Cleanup(transport.StopAccepting)
	return transport
}

// firstMachine returns the member of an origin with a config file, which may be "".
func firstMachine(t *testing.T, file string) *Member {
	state := t.TempDir()
	dir, err := statedir.Open(state)
	must(t, err)
	must(t, dir.Close())
	cfg, _, err := config.LoadServe(file, inState(state))
	must(t, err)
	db, err := records.Open(records.Options{})
	must(t, err)
	t.Cleanup(func() { db.Close() })
	m, err := New(Options{Dir: state, Transport: transportOf(t, state), Log: slog.New(slog.DiscardHandler), Apply: func() ([]string, error) { return nil, nil },
		Origin: &Origin{Records: db, SeesFetches: true, Sync: func(context.Context) error { return nil },
			LacksHistoryOf: func(context.Context, string) bool { return false },
			Config:         func() *config.Serve { return cfg },
			Files:          func(string) (map[string][]byte, error) { return map[string][]byte{}, nil }}})
	must(t, err)
	t.Cleanup(m.server.closePorts)
	return m
}

// invited returns the options with which a new machine joins.
func invited(t *testing.T, m *Member, r api.InvitationRequest) JoinOptions {
	r.Address = "127.0.0.1"
	made, err := m.Invitations.Invite(t.Context(), "token admin", r)
	must(t, err)
	o := JoinOptions{Config: emptyMachine(t), Check: func(context.Context) error { return nil }}
	o.Invitation, err = ParseInvitation(made.Command)
	must(t, err)
	return o
}

func emptyMachine(t *testing.T) *config.Serve {
	cfg, err := config.OwnServe("", inState(t.TempDir()))
	must(t, err)
	return cfg
}

// loaded joins, and returns the config that the machine starts with.
func loaded(t *testing.T, o JoinOptions) *config.Serve {
	t.Helper()
	_, err := Join(t.Context(), o)
	must(t, err)
	must(t, Resume(t.Context(), o.Config))
	cfg, _, err := config.CheckServe("", inState(o.Config.State))
	must(t, err)
	return cfg
}

func TestAnInvitationIsReadAsItWasPasted(t *testing.T) {
	want := Invitation{invitationHead{Secret: [16]byte{1}, Expires: 2}, []string{"[2001:db8::1]:8084", "origin2:8084"}}
	text := want.Text()
	for _, pasted := range []string{"\ufeff" + text + "\r\n", "$ sudo weir join “" + text + "”", strings.ToUpper(text), text[:40] + "\n \u200b" + text[40:]} {
		if got, err := ParseInvitation(pasted); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%q: %v, %v", pasted, got, err)
		}
	}
	for end := range len(text) {
		if _, err := ParseInvitation(text[:end]); err == nil {
			t.Errorf("%d characters are accepted", end)
		}
	}
	if _, err := ParseInvitation("weir2" + text[5:]); !strings.Contains(fmt.Sprint(err), "later release") {
		t.Error(err)
	}
}

// The first machine was set up anew at the same address.
func TestAnInvitationGoesOnlyToItsService(t *testing.T) {
	r := api.InvitationRequest{Role: api.PartEdge}
	o := invited(t, firstMachine(t, ""), r)
	o.Invitation.addresses = invited(t, firstMachine(t, ""), r).Invitation.addresses
	if _, err := Join(t.Context(), o); !errors.Is(err, errOtherService) {
		t.Error(err)
	}
}

func TestAMachineThatHasNotJoinedLearnsNothing(t *testing.T) {
	i := invited(t, firstMachine(t, ""), api.InvitationRequest{Role: api.PartEdge}).Invitation
	c, err := newClient(&state{Service: i.service(), OwnKey: tunnel.NewKey()})
	must(t, err)
	defer c.close()
	for _, path := range []string{previewPath, admitPath, followPath, removePath, ledgerPath, identityPath} {
		if err := c.call(t.Context(), i.addresses, path, struct{}{}, new(any)); !hasReason(err, reasonUnknown) {
			t.Errorf("%s: %v", path, err)
		}
	}
}

func TestOfMachinesThatJoinAtOnceOnlyOneUsesAnInvitation(t *testing.T) {
	o := invited(t, firstMachine(t, ""), api.InvitationRequest{Role: api.PartEdge})
	var admitted atomic.Int32
	var joins sync.WaitGroup
	for range 4 {
		own := o
		own.Config = emptyMachine(t)
		joins.Go(func() {
			if _, err := Join(t.Context(), own); err == nil {
				admitted.Add(1)
			}
		})
	}
	joins.Wait()
	if admitted.Load() != 1 {
		t.Errorf("%d machines have the secrets", admitted.Load())
	}
}

func TestAJoinIsNotCompleteWhileTheOriginCannotOpenItsPorts(t *testing.T) {
	m := firstMachine(t, "")
	var free atomic.Bool
	m.store.applyLayer = func() ([]string, error) {
		if free.Load() {
			return nil, nil
		}
		return nil, errors.New("peer.listen is in use")
	}
	o := invited(t, m, api.InvitationRequest{Role: api.PartOrigin})
	_, err := Join(t.Context(), o)
	must(t, err)
	failure := Resume(t.Context(), o.Config)
	stored, err := config.ReadMembership(m.store.dir)
	must(t, err)
	if !strings.Contains(fmt.Sprint(failure), "peer.listen") || len(stored.Layer) > 0 || m.registry.view().Grown {
		t.Errorf("%v; the origin would restart with %v", failure, stored.Layer)
	}
	free.Store(true)
	must(t, Resume(t.Context(), o.Config))
}

func TestAWithdrawnInvitationCompletesNoJoin(t *testing.T) {
	m := firstMachine(t, "")
	o := invited(t, m, api.InvitationRequest{Role: api.PartEdge})
	_, err := Join(t.Context(), o)
	must(t, err)
	_, err = m.Invitations.Withdraw(t.Context(), o.Invitation.id())
	must(t, err)
	if err := Resume(t.Context(), o.Config); !strings.Contains(fmt.Sprint(err), "withdrawn") {
		t.Error(err)
	}
	o.Invitation = invited(t, m, api.InvitationRequest{Role: api.PartEdge}).Invitation
	loaded(t, o)
}

func TestAnEdgeOfAnAutoscalerIsForgottenAndReturns(t *testing.T) {
	m := firstMachine(t, "")
	o := invited(t, m, api.InvitationRequest{Role: api.PartEdge, Reusable: true, ExpiresIn: api.Seconds(maxLife)})
	loaded(t, o)
	loaded(t, invited(t, m, api.InvitationRequest{Role: api.PartEdge}))
	must(t, m.registry.prune(t.Context(), time.Now().Add(2*forgetAfter)))
	without := len(joined(m.registry.machines()))
	loaded(t, o)
	if with := len(joined(m.registry.machines())); without != 2 || with != 3 {
		t.Errorf("%d machines, and then %d", without, with)
	}
}

// Tokens of the operator's shop play on a joined edge, which can sign none and has no password of a provider.
func TestEachRoleTakesItsPartOfTheFirstMachinesFile(t *testing.T) {
	dir := t.TempDir()
	private, _, err := token.GenerateKey(token.ES256, "shop")
	must(t, err)
	must(t, writeFiles(dir, map[string][]byte{"shop.pem": private, "more/app.pem": private, "a.mp4": nil, "content": []byte(strings.Repeat("4f1c2b9a", 8)), "weir.yaml": []byte(`
edge:
  cache: {memory: 512MiB}
  cors: {origins: [https://www.example.com]}
  tokens: {keys_dir: more, keys: [&shop {id: shop, alg: ES256, file: shop.pem}]}
  issue: {key: *shop}
origin:
  drm: {secret_file: content}
  channels:
    defaults: {dvr: 1d}
    pushed:
    local: {input: a.mp4}
    news: {input: "http://provider.example/hunter2.ts", title: "007", ladder: {720p: 3Mbit/s, 360p: 1Mbit/s}}`)}))
	m := firstMachine(t, filepath.Join(dir, "weir.yaml"))
	second := loaded(t, invited(t, m, api.InvitationRequest{Role: api.PartOrigin}))
	got, want := second.Origin.Channels.Named, m.origin.Config().Origin.Channels.Named
	if len(got) != 2 || !reflect.DeepEqual(got["news"], want["news"]) || second.Edge.Issue.Key.ID != "shop" || second.Origin.DRM.SecretFile == "" {
		t.Errorf("the second origin has\n%s", second.Effective())
	}

	must(t, m.Service.SetDatabase(t.Context(), "postgres://weir:hunter2@db.example/weir"))
	edge := loaded(t, invited(t, m, api.InvitationRequest{Role: api.PartEdge}))
	keys := edge.Edge.Tokens.Options().Keys
	if len(keys) != 3 || len(edge.Edge.CORS.Origins) != 1 || len(edge.Edge.Origins) != 2 || edge.Edge.Cache.Memory == 512*config.MiB {
		t.Errorf("the edge has\n%s", edge.Effective())
	}
	must(t, filepath.WalkDir(edge.State, func(name string, _ os.DirEntry, err error) error {
		text, _ := os.ReadFile(name)
		if strings.Contains(string(text), "hunter2") || strings.Contains(string(text), "PRIVATE") || strings.Contains(string(text), "4f1c2b9a") {
			t.Errorf("%s has a secret of origins", name)
		}
		return err
	}))
}

// Both origins check their state each second, and load their config for each setting. Thousands of channels in the first
// one's file would keep them busy.
func TestTheChannelsOfTheFileCostAnIdleServiceNothing(t *testing.T) {
	costs := func(channels int) map[string]float64 {
		text := "origin:\n  channels:\n"
		for i := range channels {
			text += fmt.Sprintf("    c%d: {input: 'http://a.example/%[1]d'}\n", i)
		}
		file := filepath.Join(t.TempDir(), "weir.yaml")
		must(t, os.WriteFile(file, []byte(text), 0o600))
		m := firstMachine(t, file)
		cfg := loaded(t, invited(t, m, api.InvitationRequest{Role: api.PartOrigin}))
		stored, err := readState(cfg.State)
		must(t, err)
		second := &store{faults: m.faults, dir: cfg.State, transport: transportOf(t, cfg.State), applyLayer: m.store.applyLayer}
		second.state.Store(stored)
		restarted, err := readState(m.store.dir)
		must(t, err)
		m.store.changing.Lock()
		defer m.store.changing.Unlock()
		m.store.state.Store(restarted)
		cost := func(step func() error) float64 {
			must(t, step())
			return testing.AllocsPerRun(3, func() { must(t, step()) })
		}
		return map[string]float64{
			"passing the keys on":          cost(m.SharedConfig.publishShared),
			"a check of the second origin": cost(func() error { return second.change(func(*state) {}) }),
			"a setting there": cost(func() error {
				_, err := config.With(cfg, config.Service{Settings: config.Values{"channels.defaults.linger": "1m"}})
				return err
			}),
		}
	}
	const channels = 400
	few := costs(1)
	for what, n := range costs(channels) {
		if n-few[what] > channels/2 {
			t.Errorf("%s takes %v allocations, and %v with one channel", what, n, few[what])
		}
	}
}
