package cluster

import (
	"bytes"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/edge/cluster/auth"

	"github.com/hashicorp/memberlist"
)

// A node that takes another's name learns of it itself, at once and
// whichever node it joins by, and neither its leaving nor anything that it sends
// harms the one whose name it is.
func TestWhoTakesANameLearnsIt(t *testing.T) {
	f := func(seed string) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			var out lines
			w := newWorld(t)
			defer w.end()
			for _, n := range []string{"a", "b", "c"} {
				w.start(n, nil)
			}
			w.within(joinTime, all(3, "a", "b", "c"))
			time.Sleep(10 * time.Second)
			twin := w.start("twin", func(o *Options) {
				o.Name, o.Join, o.Log = "b", []string{seed}, slog.New(slog.NewTextHandler(&out, nil))
			})
			time.Sleep(3 * time.Second)
			if got := twin.Twin(); got != "10.0.0.2:7946" || !twin.saw(NameTaken, "b") {
				t.Errorf("by %s: taken by %q", seed, got)
			}
			for _, m := range twin.Members() {
				if (m.Why != "") != m.Self {
					t.Errorf("by %s: %+v", seed, m)
				}
			}
			time.Sleep(70 * time.Second)
			if n := strings.Count(out.String(), "level=ERROR"); n < 1 || n > 2 {
				t.Errorf("by %s: told %d times in a minute:\n%s", seed, n, out.String())
			}
			right := w.nodes["b"]
			if right.Twin() != "" || right.saw(NameTaken, "b") || seed == "10.0.0.2:7946" && !right.saw(Conflict, "b") {
				t.Errorf("by %s: the rightful node says it is taken by %q: %+v", seed, right.Twin(), right.events)
			}
			// It goes, as one that is told to stop does.
			if err := twin.Leave(2 * time.Second); err != nil {
				t.Error(err)
			}
			time.Sleep(2 * time.Second)
			twin.kill()
			time.Sleep(20 * time.Second)
			w.within(0, all(3, "a", "b", "c"))
			for _, n := range []string{"a", "c"} {
				if w.nodes[n].saw(Left, "b") || w.nodes[n].saw(Died, "b") || w.nodes[n].Members()[1].State != Alive {
					t.Errorf("by %s: the twin took the rightful node with it, says %s", seed, n)
				}
			}
		})
	}
	f("10.0.0.1:7946")
	f("10.0.0.2:7946") // the one whose name it is
}

// A node that comes back at another address, as containers do, finds its former
// self in the way; when that is known to be dead the name is its own again.
func TestRestartElsewhereGetsItsNameBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		defer w.end()
		w.start("a", nil)
		w.start("b", nil)
		w.within(joinTime, all(2, "a", "b"))
		w.nodes["b"].kill()
		again := w.start("b2", func(o *Options) { o.Name = "b" })
		time.Sleep(3 * time.Second)
		if again.Twin() != "10.0.0.2:7946" {
			t.Errorf("taken by %q", again.Twin())
		}
		w.within(time.Minute, all(2, "a", "b2"))
		time.Sleep(duplicateFor)
		if again.Twin() != "" || again.Members()[1].Why != "" {
			t.Errorf("still taken by %q", again.Twin())
		}
	})
}

// stranger is a node of another weir, or of none: gossip with the cluster's key
// that says of itself what the test wants.
type stranger struct {
	*memberlist.Memberlist
	delegate
	says []byte
}

func (s *stranger) NodeMeta(int) []byte             { return s.says }
func (s *stranger) NotifyMsg([]byte)                {}
func (s *stranger) GetBroadcasts(int, int) [][]byte { return nil }
func (s *stranger) LocalState(bool) []byte          { return nil }
func (s *stranger) MergeRemoteState([]byte, bool)   {}
func (w *world) stranger(name string, says []byte) *stranger {
	w.t.Helper()
	s := &stranger{says: says}
	keys, err := auth.NewKeys([][]byte{secret}, "test")
	if err != nil {
		w.t.Fatal(err)
	}
	cfg := memberlist.DefaultLANConfig()
	cfg.Name, cfg.Label, cfg.SecretKey, cfg.Transport, cfg.Delegate = name, "test", keys.Gossip[0], w.net.Transport(name), s
	cfg.LogOutput = new(bytes.Buffer)
	if s.Memberlist, err = memberlist.Create(cfg); err != nil {
		w.t.Fatal(err)
	}
	_, _ = s.Join([]string{"10.0.0.1:7946"})
	return s
}

// While a cluster is upgraded edge by edge its members are of two versions. A
// member that says more than this version knows is one like any other; one that
// speaks to its peers in another way is shown, with why, and asked for nothing;
// and one that says what nobody can read, or goes by a name that is none, does
// no harm.
func TestVersionsMixDuringAnUpgrade(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		defer w.end()
		w.start("a", nil)
		w.start("b", nil)
		later := meta{protocol: peerProtocol, weight: 10, peer: ":8091"}.append(nil)
		other := meta{protocol: peerProtocol + 1, weight: 10, peer: ":8091", zone: "fra"}.append(nil)
		strangers := []*stranger{
			w.stranger("more", append(later, 200, 3, 'a', 'b', 'c', 201, 0)),
			w.stranger("newer", other),
			w.stranger("unread", []byte("\x02 the next version of all this")),
			w.stranger("a b", later),
			w.stranger(strings.Repeat("x", 65), later),
		}
		defer func() {
			for _, s := range strangers {
				_ = s.Shutdown()
			}
		}()
		w.within(joinTime, all(5, "a", "b"))
		time.Sleep(30 * time.Second)
		w.within(0, all(5, "a", "b"))
		got := ""
		for _, m := range w.nodes["b"].Members() {
			got += fmt.Sprintf("%s %s %q %q; ", m.Name, m.State, m.Zone, m.Why)
		}
		want := `a alive "" ""; b alive "" ""; more alive "" ""; newer unroutable "fra" "speaks version 2 to its peers: this weir speaks version 1"; ` +
			`unread unroutable "" "node meta of version 2: this weir reads version 1"; `
		if got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
		for _, k := range keys(300) {
			for _, o := range w.nodes["b"].Owners(k, 8) {
				if o.Name == "newer" || o.Name == "unread" {
					t.Fatalf("%s is asked for %s", o.Name, k)
				}
			}
		}
		if w.nodes["a"].Hash() != w.nodes["b"].Hash() {
			t.Error("a and b disagree")
		}
		// The stranger is upgraded the other way round: it speaks as we do now.
		strangers[1].says = later
		if err := strangers[1].UpdateNode(time.Second); err != nil {
			t.Error(err)
		}
		time.Sleep(2 * time.Second)
		for _, m := range w.nodes["b"].Members() {
			if m.Name == "newer" && m.State != Alive {
				t.Errorf("%+v", m)
			}
		}
		if w.nodes["a"].value("weir_cluster_gossip_refused_total", "member") < 2 {
			t.Error("names that are none are not counted")
		}
	})
}

// A node with the cluster's key and a fault cannot fill the others' memory with
// members, with names or with what it says of itself.
func TestMembersAreBounded(t *testing.T) {
	c := newCluster(t, Options{})
	d := delegate{c}
	f := func(ok bool, name string, meta int) {
		t.Helper()
		if err := d.NotifyAlive(&memberlist.Node{Name: name, Meta: make([]byte, meta)}); (err == nil) != ok {
			t.Errorf("%.40q with %d bytes: %v", name, meta, err)
		}
	}
	f(true, "e1", 512)
	f(false, "e1", 513)
	f(false, "", 10)
	f(false, strings.Repeat("x", 65), 10)
	f(false, "e1\n", 10)
	for i := range maxMembers {
		c.members[fmt.Sprint("n", i)] = &member{}
	}
	f(false, "one-more", 10)
	f(true, "n7", 10)
	for i := range 10 * maxLogged {
		c.shouldLog(fmt.Sprint(i))
	}
	if len(c.logged) > maxLogged {
		t.Errorf("%d conflicts remembered", len(c.logged))
	}
}
