package secrets

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/protocol/api"
	"weir/internal/protocol/secret"
	"weir/internal/transport/web"
	"weir/token"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// A service has a weir serve, a second edge in its cluster, and a second origin in its pair.
type service struct {
	*testing.T
	serve, edge, origin *node
	private, public     string
	applying            sync.Mutex
}

// A node has files that never change, as if they were read-only.
type node struct {
	*Keeper
	name    string
	parts   []string
	held    []Held
	file    string
	groups  map[string][]*node
	down    atomic.Bool
	serving atomic.Pointer[Keeper]              // for the requests of other nodes, which go on while this one restarts
	inForce atomic.Pointer[map[string][]string] // by kind
	stop    func()
}

const (
	pull    = "the-first-pull-key"
	cluster = "the-first-cluster-secret"
	content = "the-first-secret-of-content-keys"
	people  = "the-first-secret-of-subscribers"
)

func inService(t *testing.T, f func(*service)) {
	synctest.Test(t, func(t *testing.T) {
		private, public, err := token.GenerateKey(token.ES256, "")
		check(t, err)
		s := &service{T: t, private: string(private), public: string(public)}
		shared := []Held{{Kind: api.SecretPull, Text: pull}, {Kind: api.SecretSubscribers, Text: people}}
		ofEdges, ofOrigins := Held{Kind: api.SecretCluster, Text: cluster}, Held{Kind: api.SecretContent, Text: content}
		s.serve = &node{name: "serve", parts: []string{api.PartOrigin, api.PartEdge}, held: append([]Held{ofEdges, ofOrigins, {Kind: api.SecretLinks, Text: s.private}}, shared...)}
		s.edge = &node{name: "edge", parts: []string{api.PartEdge}, held: append([]Held{ofEdges, {Kind: api.SecretLinks, Text: s.public}}, shared...)}
		s.origin = &node{name: "origin", parts: []string{api.PartOrigin}, held: append([]Held{ofOrigins}, shared...)}
		for _, n := range []*node{s.serve, s.origin} {
			n.held = append(n.held, Held{Kind: api.SecretPair, Text: "the-first-key-of-the-pair"}, Held{Kind: api.SecretFleet, Text: "the-first-secret-of-the-fleet"})
		}
		s.serve.groups = map[string][]*node{"cluster": {s.edge}, "origins": {s.origin}}
		s.edge.groups = map[string][]*node{"cluster": {s.serve}}
		s.origin.groups = map[string][]*node{"origins": {s.serve}}
		for _, n := range s.nodes() {
			n.file = filepath.Join(t.TempDir(), FileName)
			s.start(n)
		}
		f(s)
	})
}

func (s *service) nodes() []*node { return []*node{s.serve, s.edge, s.origin} }

func (s *service) start(n *node) {
	ledger, err := Open(n.file)
	check(s.T, err)
	apply := func() error {
		all := map[string][]string{}
		for _, h := range n.held {
			all[h.Kind] = ledger.Counting(h.Kind, h.Text)
		}
		n.inForce.Store(&all)
		return nil
	}
	o := Options{Ledger: ledger, Name: n.name, Parts: n.parts, Log: slog.New(slog.DiscardHandler),
		Held:     func() []Held { return slices.Clone(n.held) },
		Earliest: func(string) (time.Time, error) { return time.Time{}, nil },
		Apply: func() error {
			s.applying.Lock()
			defer s.applying.Unlock()
			defer s.agree()
			return apply()
		}}
	for name, members := range n.groups {
		o.Groups = append(o.Groups, Group{Name: name, OneWay: name == "admin.origins", Members: func() map[string]Neighbour {
			all := map[string]Neighbour{}
			for _, other := range members {
				all[other.name] = Peer(web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
					if other.down.Load() || n.down.Load() || other.serving.Load() == nil {
						return nil, errors.New("connection refused")
					}
					return other.serving.Load().Serve(ctx, req)
				}))
			}
			return all
		}})
	}
	check(s.T, apply())
	n.Keeper = NewKeeper(o)
	n.serving.Store(n.Keeper)
	ctx, cancel := context.WithCancel(s.Context())
	var running sync.WaitGroup
	running.Go(func() { _ = n.Run(ctx) })
	n.stop = func() { cancel(); running.Wait() }
	s.Cleanup(n.stop)
}

func (n *node) has(kind string) []string { return (*n.inForce.Load())[kind] }

// agree fails unless each node accepts the secrets that the others show it. It is called after every change on any node.
func (s *service) agree() {
	for _, kind := range []string{api.SecretPull, api.SecretCluster, api.SecretSubscribers, api.SecretPair, api.SecretFleet} {
		for _, a := range s.nodes() {
			for _, b := range s.nodes() {
				if !a.down.Load() && !b.down.Load() && a.has(kind) != nil && b.has(kind) != nil && !slices.Contains(b.has(kind), a.has(kind)[0]) {
					s.Errorf("%s refuses the secret %s of %s", b.name, kind, a.name)
				}
			}
		}
	}
}

func within(d time.Duration) api.SecretRequest { return api.SecretRequest{Grace: new(api.Seconds(d))} }

// counts fails unless the nodes that have a secret use the same one, and accept so many.
func (s *service) counts(kind string, n int) (inUse string) {
	s.Helper()
	inUse = s.serve.has(kind)[0]
	for _, node := range s.nodes() {
		if all := node.has(kind); all != nil && (len(all) != n || idOf(kind, all[0]) != idOf(kind, inUse)) {
			s.Errorf("%s has %d secrets %s, want %d, or uses another than serve", node.name, len(all), kind, n)
		}
	}
	return inUse
}

func TestOneRequestReplacesASecretOnAllNodes(t *testing.T) {
	for _, kind := range secret.Names() {
		if secret.Named(kind).Replacement.Fixed { // it has no grace
			continue
		}
		inService(t, func(s *service) {
			at := s.edge // it reaches the second origin only through the first
			if s.edge.has(kind) == nil || kind == api.SecretLinks {
				at = s.serve
			}
			seen := []string{s.counts(kind, 1)}
			for range 2 {
				out, err := at.Replace(s.Context(), kind, within(time.Hour))
				if err != nil || len(out.Nodes) != 3 || len(out.Warnings) > 0 {
					s.Fatalf("%s: %+v, %v", kind, out, err)
				}
				time.Sleep(time.Hour - 2*time.Second)
				next := s.counts(kind, 2)
				time.Sleep(4 * time.Second)
				if s.counts(kind, 1) != next || slices.Contains(seen, next) {
					s.Errorf("%s: the secret has not changed, or not for good", kind)
				}
				seen = append(seen, next)
			}
			s.edge.stop()
			s.start(s.edge) // its file has the first secret
			s.counts(kind, 1)
			saved, err := os.ReadFile(s.origin.file)
			check(s.T, err)
			if slices.ContainsFunc(seen, func(text string) bool { return strings.Contains(string(saved), text[len(text)/2:][:9]) }) && kind != api.SecretLinks {
				s.Errorf("the ledger shows a secret %s", kind)
			}
			if strings.Contains(string(saved), "PRIVATE") || strings.Contains(s.edge.has(api.SecretLinks)[0], "PRIVATE") {
				s.Error("a node that had no private key has one")
			}
		})
	}
}

func TestANodeThatIsAwayStopsAReplacementOrCatchesUp(t *testing.T) {
	inService(t, func(s *service) {
		s.origin.down.Store(true)
		req := within(time.Hour)
		if _, err := s.edge.Replace(s.Context(), api.SecretPull, req); web.ReasonOf(err) != "not_replaced" || !strings.Contains(err.Error(), "origin: it does not respond") {
			s.Fatal(err)
		}
		s.counts(api.SecretPull, 1)
		req.Force = true
		if out, err := s.edge.Replace(s.Context(), api.SecretPull, req); err != nil || len(out.Warnings) != 1 {
			s.Fatal(out.Warnings, err)
		}
		s.origin.down.Store(false)
		time.Sleep(catchUpEvery + time.Second)
		s.counts(api.SecretPull, 2)
	})
}

// separate makes the service an edge with two lone origins in admin.origins, which reach nobody.
func (s *service) separate() {
	s.edge.groups = map[string][]*node{"admin.origins": {s.serve, s.origin}}
	s.serve.groups, s.origin.groups = nil, nil
	s.serve.parts = []string{api.PartOrigin}
	for _, n := range s.nodes() {
		n.stop()
		s.start(n)
	}
}

// It would refuse the edge for good.
func TestAnOriginThatCannotAskIsToldWhatItHasMissed(t *testing.T) {
	for away, soon := range map[time.Duration]time.Duration{time.Minute: catchUpFirst, 2 * time.Hour: catchUpEvery} {
		inService(t, func(s *service) {
			s.separate()
			s.origin.down.Store(true)
			req := within(time.Hour)
			req.Force = true
			_, err := s.edge.Replace(s.Context(), api.SecretPull, req)
			check(s.T, err)
			time.Sleep(away)
			s.origin.down.Store(false)
			time.Sleep(soon + time.Millisecond)
			if got := s.origin.has(api.SecretPull)[0]; got == pull || got != s.edge.has(api.SecretPull)[0] {
				s.Errorf("after %v away, the origin lacks the new key", away)
			}
		})
	}
}

// Its edges would be refused when the grace is over.
func TestAnOriginThatReachesNoEdgeKeepsItsPullKeyUnlessForced(t *testing.T) {
	inService(t, func(s *service) {
		s.separate()
		if _, err := s.origin.Replace(s.Context(), api.SecretPull, api.SecretRequest{}); err == nil || !strings.Contains(err.Error(), "reaches no edge") {
			s.Error(err)
		}
		s.origin.down.Store(true) // only a CDN fetches from it
		_, err := s.origin.Replace(s.Context(), api.SecretPull, api.SecretRequest{Force: true})
		check(s.T, err)
	})
}

// The edge's requests would be refused.
func TestAnEdgeThatReachesNoOriginKeepsItsPullKey(t *testing.T) {
	inService(t, func(s *service) {
		s.edge.stop()
		s.edge.groups = nil
		s.start(s.edge)
		if _, err := s.edge.Replace(s.Context(), api.SecretPull, api.SecretRequest{}); err == nil || !strings.Contains(err.Error(), "admin.origins") {
			s.Error(err)
		}
	})
}

func TestAnOfferThatANodeCannotStoreIsNeverUsed(t *testing.T) {
	inService(t, func(s *service) {
		check(s.T, os.Mkdir(s.origin.file, 0o700))
		if _, err := s.serve.Replace(s.Context(), api.SecretPull, api.SecretRequest{}); err == nil || !strings.Contains(err.Error(), "origin: store which") {
			s.Error(err)
		}
		time.Sleep(offerLife + 2*time.Second)
		if s.counts(api.SecretPull, 1) != pull {
			s.Error("the key has changed")
		}
	})
}

func TestTheTimeOfFormerSecretsCanBeEnded(t *testing.T) {
	for _, kind := range []string{api.SecretSubscribers, api.SecretCluster} {
		inService(t, func(s *service) {
			first := s.counts(kind, 1)
			_, err := s.serve.Replace(s.Context(), kind, api.SecretRequest{})
			check(s.T, err)
			_, err = s.edge.End(s.Context(), kind, api.SecretRequest{})
			check(s.T, err)
			time.Sleep(10 * time.Second)
			if s.counts(kind, 1) == first {
				s.Errorf("%s is the first one", kind)
			}
		})
	}
}

func TestNoSecretOutlastsItsSuccessor(t *testing.T) {
	inService(t, func(s *service) {
		for _, grace := range []time.Duration{24 * time.Hour, time.Minute} {
			_, err := s.serve.Replace(s.Context(), api.SecretLinks, within(grace))
			check(s.T, err)
		}
		s.counts(api.SecretLinks, 3)
		if _, err := s.serve.Replace(s.Context(), api.SecretLinks, within(24*time.Hour)); err == nil || !strings.Contains(err.Error(), "weir secret end links") {
			s.Error(err)
		}
		time.Sleep(time.Minute + time.Second)
		s.counts(api.SecretLinks, 1)
		l := s.edge.o.Ledger
		if n := l.formers(api.SecretLinks, time.Now()); n != 0 {
			s.Errorf("the metric has %d former keys", n)
		}
		for _, id := range []string{idOf(api.SecretLinks, s.public), ""} { // an earlier release has not noted the key
			if end := l.EndOfLink(id, time.Now().Add(-time.Hour)); end.IsZero() || end.After(time.Now()) {
				s.Errorf("a link of the key %q ends at %v", id, end)
			}
		}
	})
}

// Its files are copies of those that have the new secrets.
func TestANewEdgeAcceptsTheFormerSecretsToo(t *testing.T) {
	inService(t, func(s *service) {
		for _, kind := range []string{api.SecretLinks, api.SecretSubscribers} {
			_, err := s.serve.Replace(s.Context(), kind, within(time.Hour))
			check(s.T, err)
		}
		s.edge.stop()
		check(s.T, os.Remove(s.edge.file))
		s.edge.held = []Held{{Kind: api.SecretLinks, Text: s.edge.has(api.SecretLinks)[0]}, {Kind: api.SecretSubscribers, Text: s.edge.has(api.SecretSubscribers)[0]}}
		s.start(s.edge)
		time.Sleep(2 * catchUpFirst)
		if !slices.Contains(s.edge.has(api.SecretLinks), s.public) || !slices.Contains(s.edge.has(api.SecretSubscribers), people) {
			s.Error("it refuses the links of before")
		}
	})
}

func TestTwoReplacementsAtOnceEndWithOneSecret(t *testing.T) {
	inService(t, func(s *service) {
		var operators sync.WaitGroup
		for _, n := range []*node{s.edge, s.origin} {
			operators.Go(func() { _, _ = n.Replace(s.Context(), api.SecretPull, within(time.Minute)) }) // one may be refused
		}
		operators.Wait()
		time.Sleep(offerLife + time.Minute)
		if s.counts(api.SecretPull, 1) == pull {
			s.Error("the key has not changed")
		}
	})
}

// An edge that only checks links must not be able to have its own key accepted, and no node to bring an ended secret back.
func TestOnlyWhoHasASecretCanNameItsSuccessor(t *testing.T) {
	inService(t, func(s *service) {
		own, _, err := token.GenerateKey(token.ES256, "")
		check(s.T, err)
		forged := replacement{Kind: api.SecretLinks, Old: idOf(api.SecretLinks, s.public), New: idOf(api.SecretLinks, string(own)), Made: time.Now(), From: time.Now(), Until: time.Now()}
		forged.Forward, err = forged.seal(string(own), string(own))
		check(s.T, err)
		sealed := forged
		sealed.Forward = &envelope{Sealed: forged.cipher(s.public).Seal(nil, nil, own, nil)}
		for _, r := range []replacement{forged, sealed} {
			l, _ := Open()
			check(s.T, l.merge([]replacement{r}))
			if l.inUse(api.SecretLinks, s.public) != s.public || l.inUse(api.SecretLinks, s.private) != s.private {
				s.Error("a forged key is accepted")
			}
		}

		_, err = s.serve.Replace(s.Context(), api.SecretPull, within(time.Minute))
		check(s.T, err)
		back := s.serve.o.Ledger.list()[0]
		time.Sleep(2 * time.Minute)
		back.Old, back.New, back.Forward, back.Backward = back.New, back.Old, back.Backward, back.Forward
		back.Made, back.From, back.Until = time.Now(), time.Now(), time.Now().Add(time.Hour)
		s.edge.tell(s.Context(), back)
		back.Old, back.Made = "00000000", time.Now().Add(-time.Hour)
		s.edge.tell(s.Context(), back)
		if s.counts(api.SecretPull, 1) == pull {
			s.Error("the former key is back")
		}
	})
}

func TestWrongRequestsAreRefused(t *testing.T) {
	inService(t, func(s *service) {
		for want, c := range map[string]struct {
			name string
			req  api.SecretRequest
		}{
			"there are links": {"root", api.SecretRequest{}},
			"has none":        {api.SecretAdmin, within(time.Minute)},
			"366 days":        {api.SecretPull, within(-time.Second)},
			"issue.key":       {api.SecretLinks, api.SecretRequest{}},
			"use an origin":   {api.SecretContent, api.SecretRequest{}},
		} {
			if _, err := s.edge.Replace(s.Context(), c.name, c.req); err == nil || !strings.Contains(err.Error(), want) {
				s.Errorf("%s: %v, want %q", c.name, err, want)
			}
		}
	})
}
