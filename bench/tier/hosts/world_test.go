package hosts

import (
	"errors"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weir/bench/fixture/testport"
	"weir/internal/transport/upstream"
)

// A world is an origin and edges that share its work.
type world struct {
	testing.TB
	dir    string
	nth    int
	origin *node
	ingest string // base URL
	token  string // a viewer's, where viewers need one
	edges  []*node
	ports  [5]int // of each edge: viewers, peers, gossip, admin; and of the origin's ingest
}

// A plan is what a world is to be.
type plan struct {
	edges  int
	origin string // base URL of what stands for the origin; "": a weir
	tokens bool   // viewers need some
	zones  int    // a, b, c, ..., of as many edges each, for which a is the shield; 0: there are none
	noRamp bool   // edges have their full share at once: else keys move 30 s after the start, when edges end their ramps
	cuts   bool   // packets between edges get lost, so they keep the default fetch.peer_timeout; else it is long
	more   string // lines of each edge's config
	debug  bool   // edges say more
	// advertise says how others reach an edge's gossip, where that is not where it listens.
	advertise func(w *world, edge *node) string
}

// zone is what an edge's config says of zones.
func (p *plan) zone(n *node) string {
	i, err := strconv.Atoi(n.name[1:])
	if err != nil || p.zones == 0 {
		return ""
	}
	return fmt.Sprintf(", zone: %c, shield: a", 'a'+(i-1)*p.zones/p.edges)
}

// worlds counts worlds, each of which has a network of its own within that of all.
var worlds atomic.Int32

// The secrets of all worlds.
const (
	secret     = "hosts-cluster-secret-0123456789abcdef"
	adminToken = "hosts-admin-token-0123456789abcdef"
	publishKey = "hosts-publisher-key-0123456789abcdef"
)

// build starts a world and returns once its nodes are ready and its edges know each other.
func build(t testing.TB, p plan) *world {
	t.Helper()
	w := &world{TB: t, dir: t.TempDir(), nth: int(worlds.Add(1))}
	w.ports = [5]int(testport.Reserve(t, "", 5))
	w.file("cluster.key", secret+"\n")
	w.file("admin.token", adminToken+"\n")
	w.file("publishers", "hosts "+publishKey+" *\n")
	if p.origin == "" {
		w.origin = w.node("o", 1)
		w.ingest = fmt.Sprintf("http://%s:%d", w.origin.addr, w.ports[4])
		w.file("o.yaml", fmt.Sprintf(`
listen: %s
access: {mode: open}
ingest: {listen: %s, keys_file: publishers}
admin: {listen: %s, token_file: admin.token}
channels: {defaults: {window: 12s}}
log: {level: info, format: json, requests: true}
drain: {delay: 0s, timeout: 2s}
`, w.origin.view, strings.TrimPrefix(w.ingest, "http://"), strings.TrimPrefix(w.origin.admin, "http://")))
		w.origin.args = []string{"origin", "--config", filepath.Join(w.dir, "o.yaml")}
		w.origin.start()
		p.origin = "http://" + w.origin.view
	}
	if p.tokens {
		w.weir("token", "keygen", "--alg", "HS256", "--id", "k1", "--out", filepath.Join(w.dir, "k1"))
		w.token = w.weir("token", "sign", "--alg", "HS256", "--id", "k1", "--key", filepath.Join(w.dir, "k1.secret"), "--path", "/live/", "--ttl", "1h")
	}
	for i := range p.edges {
		w.edge(i, p).start()
	}
	w.settled()
	return w
}

// edge makes edge i, counted from 0, and starts nothing.
func (w *world) edge(i int, p plan) *node {
	w.Helper()
	n := w.node(fmt.Sprintf("e%d", i+1), 11+i)
	advertise := n.gossip
	if p.advertise != nil {
		advertise = p.advertise(w, n)
	}
	n.seed = advertise
	seeds := []string{n.seed}
	for _, e := range w.edges[:min(len(w.edges), 2)] {
		seeds = append(seeds, e.seed)
	}
	w.edges = append(w.edges, n)
	w.file(n.name+".yaml", w.config(n, p, advertise, seeds, "cluster.key"))
	n.args = []string{"edge", "--config", filepath.Join(w.dir, n.name+".yaml")}
	return n
}

// config is that of an edge.
func (w *world) config(n *node, p plan, advertise string, seeds []string, key string) string {
	level := "info"
	if p.debug {
		level = "debug"
	}
	cluster := p.zone(n)
	if p.noRamp {
		cluster += ", ramp: 0s"
	}
	peerTimeout := "peer_timeout: 20s, "
	if p.cuts {
		peerTimeout = ""
	}
	p.more += "fetch: {" + peerTimeout + "head_timeout: 1m, stall_timeout: 5m}\n" // no body is given up within patience
	if p.tokens {
		p.more += "tokens: {keys: [{id: k1, alg: HS256, file: k1.secret}]}\n"
	} else {
		p.more += "public: true\n"
	}
	return fmt.Sprintf(`
listen: %s
name: %s
origins: [%s]
cache: {memory: 64MiB}
cluster: {bind: %s, advertise: %s, peers: %s, join: [%s], secret_file: %s%s}
admin: {listen: %s, token_file: admin.token}
log: {level: %s}
drain: {delay: 0s, timeout: 2s}
`, n.view, n.name, p.origin, n.gossip, advertise, n.peers, strings.Join(seeds, ", "), key, cluster, strings.TrimPrefix(n.admin, "http://"), level) + p.more
}

// node makes a node on a host of its own and starts nothing. It ends with the test.
func (w *world) node(name string, last int) *node {
	w.Helper()
	n := &node{TB: w.TB, name: name}
	if why == "" {
		n.host, n.addr = fmt.Sprintf("w%d-%s", w.nth, name), fmt.Sprintf("198.18.%d.%d", w.nth, last)
		if err := newHost(n.host, n.addr); err != nil {
			w.Fatal(err)
		}
		w.Cleanup(func() { _ = endHost(n.host) })
	} else {
		n.addr = fmt.Sprintf("127.0.%d.%d", w.nth, last)
	}
	at := func(port int) string { return fmt.Sprintf("%s:%d", n.addr, port) }
	n.view, n.peers, n.gossip, n.admin = at(w.ports[0]), at(w.ports[1]), at(w.ports[2]), "http://"+at(w.ports[3])
	w.Cleanup(func() {
		n.kill()
		if w.Failed() {
			said := n.said()
			w.Logf("---- %s said last:\n%s", n.name, said[max(0, len(said)-1500):])
		}
	})
	return n
}

// settled waits until all nodes are ready and all edges see all edges.
func (w *world) settled() {
	w.Helper()
	all := w.edges
	if w.origin != nil {
		all = append([]*node{w.origin}, all...)
	}
	for _, n := range all {
		eventually(w, n.name+" ready", n.ready)
	}
	eventually(w, "the edges know each other", w.whole)
}

// whole returns an error unless all edges see all edges.
func (w *world) whole() error {
	var errs []error
	for _, e := range w.edges {
		errs = append(errs, e.sees(len(w.edges)))
	}
	return errors.Join(errs...)
}

// weir runs a command to its end and returns what it says.
func (w *world) weir(args ...string) string {
	w.Helper()
	out, err := exec.Command(binary, args...).Output()
	if err != nil {
		w.Fatalf("weir %s: %v: %s", strings.Join(args, " "), err, out)
	}
	return strings.TrimSpace(string(out))
}

func (w *world) file(name, text string) {
	w.Helper()
	if err := os.WriteFile(filepath.Join(w.dir, name), []byte(text), 0o600); err != nil {
		w.Fatal(err)
	}
}

// client is a way to a listener that goes with the test.
func (w *world) client(addr string) *upstream.Client {
	w.Helper()
	c, err := upstream.New(upstream.Options{Base: &url.URL{Scheme: "http", Host: addr},
		WaitTimeout: patience, HeadTimeout: patience, StallTimeout: patience})
	if err != nil {
		w.Fatal(err)
	}
	w.Cleanup(c.Close)
	return c
}

// patience only catches a hang: the slowest thing, gossip that notices a cut, takes about 15 s.
const patience = 2 * time.Minute

func eventually(t testing.TB, what string, f func() error) (took time.Duration) {
	t.Helper()
	began := time.Now()
	var err error
	for time.Since(began) < patience {
		if err = f(); err == nil {
			return time.Since(began)
		}
		time.Sleep(50 * time.Millisecond)
	}
	t.Fatalf("%s: not within %v: %v", what, patience, err)
	return 0
}
