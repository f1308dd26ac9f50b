package reports

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/base/problem"
	"weir/internal/protocol/api"
	"weir/internal/transport/web"
	"weir/node/config"
	"weir/token"
)

// A node has one setting.
type node struct {
	*Exchange
	player, dead atomic.Bool
}

// problemsOf returns a problem with each text.
func problemsOf(texts ...string) (all problem.List) {
	for _, text := range texts {
		all = append(all, problem.New(problem.SourceFailing, text, text))
	}
	return all
}

func startNode(t *testing.T, name string, o Options, warnings ...string) *node {
	n := new(node)
	o.Log = slog.New(slog.DiscardHandler)
	m := api.Machine{ID: fmt.Sprintf("%p", n), Name: name}
	m.SetProblems(problemsOf(warnings...))
	o.Machine = func() api.Machine { return m }
	o.Traits = func(*Fingerprints) Traits {
		all := Traits{}
		all.set("player.serve", n.player.Load())
		return all
	}
	n.Exchange = New(o)
	go n.Run(t.Context())
	return n
}

func (n *node) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	switch trust := TrustOfEdge(req, []string{"", "shared"}, []config.Secret{{Name: "edges", Secret: "pull"}}); {
	case n.dead.Load():
		return nil, errors.New("connection refused")
	case req.Path == PeerPath:
		return n.Exchange.Serve(ctx, req)
	case trust != Stranger:
		return n.ServeOrigin(req, trust)
	}
	return web.Text(http.StatusNotFound, ""), nil
}

func polling(name string, peer web.Handler) Options {
	return Options{Nodes: func() map[string]web.Handler { return map[string]web.Handler{name: peer} }}
}

func posting(origin web.Handler, secrets ...string) Options {
	return Options{Origins: func() (map[string]web.Handler, []string) { return map[string]web.Handler{"origin": origin}, secrets }}
}

func (n *node) staysQuiet(t *testing.T, seconds int) {
	t.Helper()
	for range seconds {
		time.Sleep(time.Second)
		if got := n.Warnings(); got != nil {
			t.Fatal(got)
		}
	}
}

func TestOnlyADifferenceThatLastsIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := startNode(t, "b", Options{Neighbours: polling("c", startNode(t, "c", Options{})).Nodes})
		time.Sleep(time.Second / 3)
		a := startNode(t, "a", polling("b", b))
		time.Sleep(time.Second / 3)
		for i := range 10 { // a setting spreads, at each phase of the rounds
			a.player.Store(i%2 == 0)
			a.staysQuiet(t, 5)
			b.player.Store(i%2 == 0)
			a.staysQuiet(t, 16)
		}
		b.player.Store(true)
		time.Sleep(20 * time.Second)
		if got := fmt.Sprint(a.Warnings()); !strings.Contains(got, "in player.serve,") || !strings.Contains(got, "false on a, but true on b") {
			t.Fatal(got)
		}
		a.player.Store(true)
		time.Sleep(interval)
		a.staysQuiet(t, 5)
		b.dead.Store(true)
		a.player.Store(false)
		a.staysQuiet(t, 60)
	})
}

func TestNeighboursThatAgreeArePolledLessOften(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var polls atomic.Int32
		c := startNode(t, "c", polling("d", startNode(t, "d", Options{}))) // a node that is alone has no traits
		b := startNode(t, "b", Options{Neighbours: polling("c", c).Nodes})
		counted := web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
			polls.Add(1)
			return b.Serve(ctx, req)
		})
		time.Sleep(time.Second / 3)
		a := startNode(t, "a", Options{Neighbours: polling("b", counted).Nodes})
		time.Sleep(time.Second / 3)
		a.staysQuiet(t, 60)
		if n := polls.Load(); n != 6 {
			t.Errorf("%d polls in a minute, want 6", n)
		}
		b.player.Store(true)
		time.Sleep(15 * time.Second)
		if b.Warnings() == nil {
			t.Error("the edge that has changed does not warn")
		}
		time.Sleep(10 * time.Second)
		if a.Warnings() == nil {
			t.Error("its neighbour does not warn")
		}
	})
}

func TestANodeWithoutTraitsDiffersInNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		earlier := web.HandlerFunc(func(context.Context, *web.Request) (*web.Response, error) {
			return web.Text(http.StatusOK, `{"id": "b", "name": "b"}`), nil
		})
		startNode(t, "a", polling("b", earlier)).staysQuiet(t, 60)
	})
}

func TestAnOriginHearsOnlyNodesThatShareASecret(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		origin := startNode(t, "origin", Options{})
		startNode(t, "a", posting(origin, "wrong", "shared"), slices.Repeat([]string{"its disk is full"}, 10_000)...)
		b := startNode(t, "b", posting(origin, "shared"))
		stranger := startNode(t, "stranger", posting(origin, "wrong", ""))
		time.Sleep(interval)
		got := b.Survey(t.Context())
		if len(got) != 3 || got[1].Name != "a" || !strings.Contains(fmt.Sprint(got[1].Warnings), "is full it has 9838 more") {
			t.Errorf("%.200s", fmt.Sprint(got))
		}
		if got := stranger.Survey(t.Context()); got != nil {
			t.Errorf("a stranger sees %d machines", len(got))
		}
		if r, _, err := fetch(t.Context(), origin, &web.Request{Path: OriginPath, Query: queryAll, Header: credentials([]string{"shared"})}); err != nil || r.Traits != nil {
			t.Errorf("an edge receives traits, or %v", err)
		}
		origin.dead.Store(true)
		time.Sleep(keepFor)
		if got := origin.Survey(t.Context()); got != nil {
			t.Errorf("%d machines stay listed", len(got))
		}
	})
}

func TestAPullKeyAloneShowsOnlyADifference(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		origin := startNode(t, "origin", Options{})
		start := func(name, secret string) *Exchange {
			o := posting(origin, secret)
			o.Log = slog.New(slog.DiscardHandler)
			o.Machine = func() api.Machine {
				return api.Machine{ID: "same", Name: name, Problems: problemsOf(name)}
			}
			o.Traits = func(*Fingerprints) Traits {
				all := Traits{}
				for _, key := range []string{"subscribers.secret_file", "tokens", "cors.origins"} {
					all.set(key, name)
				}
				return all
			}
			x := New(o)
			go x.Run(t.Context())
			return x
		}
		own, cdn := start("own", "shared"), start("CDN", "pull")
		time.Sleep(20 * time.Second)
		if got := cdn.Survey(t.Context()); got != nil {
			t.Errorf("it reads %v", got)
		}
		if got := own.Survey(t.Context()); len(got) != 2 {
			t.Errorf("the machines are %v", got)
		}
		if got := origin.Warnings().Texts(); len(got) != 1 || !strings.Contains(got[0], "subscribers.secret_file") || strings.Contains(got[0], "CDN") {
			t.Errorf("the warnings are %q", got)
		}
	})
}

// Also at an origin without subscribers, a CDN neither reads the nodes' warnings nor adds any.
func TestOnlyThePullKeyOfAnEdgeMakesAMember(t *testing.T) {
	f := func(name, from string, want Trust) {
		t.Helper()
		req := &web.Request{Header: credentials([]string{"pull"}), Remote: netip.MustParseAddrPort(from)}
		if got := TrustOfEdge(req, nil, []config.Secret{{Name: "edges", Secret: "other"}, {Name: name, Secret: "pull"}}); got != want {
			t.Errorf("%s from %s: trust %d, want %d", name, from, got, want)
		}
	}
	f("edges-paris", "11.0.0.1:1", Member)
	f("paris", "10.0.0.1:1", Member)
	f("akamai", "11.0.0.1:1", Cache)
	f("our-CDN", "10.0.0.1:1", Cache)
}

func TestARestartedEdgeIsListedOnce(t *testing.T) {
	x := New(Options{Log: slog.New(slog.DiscardHandler)})
	for _, step := range []struct {
		id   string
		want int
	}{{"first", 1}, {"second", 1}, {"first", 2}, {"second", 2}} { // they turn out to be two of one name
		body := strings.NewReader(fmt.Sprintf(`{"id": %q, "name": "edge"}`, step.id))
		if err := x.take(&web.Request{Body: body}, Member); err != nil {
			t.Fatal(err)
		}
		if got := x.Survey(t.Context()); len(got) != step.want {
			t.Errorf("after a post of the %s: %v", step.id, got)
		}
	}
}

func TestSecretsAgreeWhileTheyAreReplaced(t *testing.T) {
	var prints Fingerprints
	f := func(a, b []string, agree bool) {
		t.Helper()
		all := []*report{{Traits: Traits{}}, {Traits: Traits{}}}
		all[0].Traits.secret(&prints, "key", a...)
		all[1].Traits.secret(&prints, "key", b...)
		if got := unaccepted(all, "key"); (len(got) == 0) != agree {
			t.Errorf("%v and %v: %v", a, b, got)
		}
	}
	f([]string{"old"}, []string{"old", "new"}, true)
	f([]string{"old", "new"}, []string{"new", "old"}, true)
	f([]string{"new"}, []string{"new", "old"}, true)
	f([]string{"old"}, []string{"new", "old"}, false)
}

// Nodes of different releases compare these.
func TestFingerprintsStayTheSame(t *testing.T) {
	var f Fingerprints
	if got := f.of("key", "secret")[0]; got != "890977" {
		t.Error(got)
	}
	k, err := token.ParseKey("shop", token.HS256, []byte("raw:"+strings.Repeat("k", 32)))
	if got := f.ofKey(k); err != nil || got != "358e1d" || got == f.of("tokens.keys", "")[0] {
		t.Error(got, err)
	}
}

func TestTheRingHasTwoNeighbours(t *testing.T) {
	for self, want := range map[string]string{"a": "[d b]", "b": "[a c]", "d": "[c a]"} {
		if got := fmt.Sprint(Ring(self, []string{"a", "b", "c", "d"})); got != want {
			t.Errorf("%s has %s, want %s", self, got, want)
		}
	}
}

func TestEachKeyMayDifferOnPurpose(t *testing.T) {
	var keys []string
	for _, r := range rules() {
		keys = append(keys, r.key)
	}
	if field, _ := reflect.TypeFor[config.Admin]().FieldByName("MayDiffer"); field.Tag.Get("enum") != strings.Join(keys, ",") {
		t.Errorf("admin.may_differ must allow %v", keys)
	}
}
