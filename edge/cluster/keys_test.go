package cluster

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/memberlist"

	"weir/bench/tier"
	"weir/edge/cluster/auth"
)

var (
	oldSecret = []byte("the secret that all edges share")
	newSecret = []byte("the secret they are about to share")
)

// rotate gives every node the secrets, one after the other with a pause, and
// checks what each says about keys before the last one has them and after.
func (w *world) rotate(names []string, done func(KeyReport) bool, secrets ...[]byte) {
	w.t.Helper()
	for i, name := range names {
		if err := w.nodes[name].SetSecrets(secrets); err != nil {
			w.t.Fatal(err)
		}
		time.Sleep(2 * time.Second)
		for _, n := range names {
			if r := w.nodes[n].Keys(); done(r) != (i == len(names)-1) && n == names[0] {
				w.t.Errorf("after %d of %d, %s says %+v", i+1, len(names), n, r)
			}
		}
	}
}

// The secret of a cluster is replaced while viewers watch: each of the three
// steps goes from edge to edge, and no edge refuses another at any moment nor
// takes it for dead.
func TestSecretsRotateWithoutARefusal(t *testing.T) {
	tier.Long(t)
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		defer w.end()
		names := []string{"a", "b", "c", "d"}
		for _, n := range names {
			w.start(n, func(o *Options) { o.Secret = oldSecret })
		}
		w.within(joinTime, all(4, names...))
		stop, asked, refused := make(chan struct{}), 0, 0
		var wg sync.WaitGroup
		wg.Go(func() {
			for i := 0; ; i++ {
				from, to := w.nodes[names[i%4]], names[(i/4+i)%4]
				req := ask(fmt.Sprint("/live/", i), "")
				from.signer.Sign(req, to, from.Hash())
				asked++
				if err := w.nodes[to].Verify(req); err != nil {
					refused++
				}
				select {
				case <-stop:
					return
				case <-time.After(25 * time.Millisecond):
				}
			}
		})
		w.rotate(names, func(r KeyReport) bool { return r.MaySwitch }, oldSecret, newSecret)
		w.rotate(names, func(r KeyReport) bool { return r.MayDrop && r.MaySwitch }, newSecret, oldSecret)
		w.rotate(names, func(r KeyReport) bool {
			return !r.MaySwitch && !r.MayDrop && len(r.Keys) == 1 && !slices.ContainsFunc(r.Members, func(m MemberKeys) bool { return len(m.Keys) != 1 || m.Keys[0] != r.Keys[0] })
		}, newSecret)
		time.Sleep(15 * time.Second)
		close(stop)
		wg.Wait()
		if asked < 1500 || refused > 0 {
			t.Errorf("%d of %d requests refused", refused, asked)
		}
		w.within(0, all(4, names...))
		for _, n := range names {
			for _, other := range names {
				if w.nodes[n].saw(Died, other) || w.nodes[n].saw(Left, other) {
					t.Errorf("%s lost %s", n, other)
				}
			}
		}
		late := w.start("late", func(o *Options) { o.Secret = oldSecret })
		time.Sleep(30 * time.Second)
		w.within(0, all(4, names...))
		req := ask("/x", "")
		late.signer.Sign(req, "a", 1)
		if err := w.nodes["a"].Verify(req); !errors.Is(err, auth.ErrBadProof) {
			t.Errorf("a node that has the old secret only: %v", err)
		}
	})
}

// Whatever secrets a node is given, it never decrypts with a key half moved,
// and knows at all times the keys that it had and that it keeps.
func TestKeysOfGossipTurnUnderLoad(t *testing.T) {
	key := func(b byte) []byte { return bytes.Repeat([]byte{b}, 32) }
	f := func(from, to string) {
		t.Helper()
		keysOf := func(s string) (keys [][]byte) {
			for i := range len(s) {
				keys = append(keys, key(s[i]))
			}
			return keys
		}
		ring, err := memberlist.NewKeyring(keysOf(from), key(from[0]))
		if err != nil {
			t.Fatal(err)
		}
		stop := make(chan struct{})
		var wg sync.WaitGroup
		wg.Go(func() { // what memberlist does for each packet
			for {
				select {
				case <-stop:
					return
				default:
				}
				known := ""
				for _, k := range ring.GetKeys() {
					known += string(k[:1])
				}
				for _, k := range from {
					if strings.ContainsRune(to, k) && !strings.ContainsRune(known, k) {
						t.Errorf("from %s to %s: %s does not hold %c", from, to, known, k)
					}
				}
			}
		})
		if err := replaceKeys(ring, keysOf(to)); err != nil {
			t.Error(err)
		}
		close(stop)
		wg.Wait()
		got := ring.GetKeys()
		if len(got) != len(to) || !bytes.Equal(got[0], key(to[0])) {
			t.Errorf("from %s to %s: %d keys, %c first", from, to, len(got), got[0][0])
		}
		for _, k := range keysOf(to) {
			if !slices.ContainsFunc(got, func(g []byte) bool { return bytes.Equal(g, k) }) {
				t.Errorf("from %s to %s: %c is missing", from, to, k[0])
			}
		}
	}
	for range 50 {
		f("a", "ab")
		f("ab", "ba")
		f("ba", "b")
		f("a", "b")
		f("abcd", "ad")
		f("abcd", "dcb")
		f("abcd", "efgh")
		f("abcd", "ac")
	}
}

// A change of secrets that cannot work changes nothing.
func TestSecretsThatCannotWorkAreRefused(t *testing.T) {
	c := newCluster(t, Options{Secret: oldSecret})
	before := c.Keys().Keys
	f := func(want string, secrets ...[]byte) {
		t.Helper()
		if err := c.SetSecrets(secrets); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("error %v does not say %q", err, want)
		}
		if after := c.Keys().Keys; !slices.Equal(after, before) {
			t.Errorf("keys %v, before %v", after, before)
		}
	}
	f("restart")
	f("15 bytes", newSecret, []byte("fifteen bytes.."))
	f("twice", oldSecret, oldSecret)
	f("at most 4", oldSecret, newSecret, []byte("a third one, 16 b"), []byte("a fourth one, 16 b"), []byte("a fifth one, 16 b"))
	if err := newCluster(t, Options{}).SetSecrets([][]byte{newSecret}); err == nil || !strings.Contains(err.Error(), "restart") {
		t.Errorf("a cluster without a secret: %v", err)
	}
	if err := newCluster(t, Options{}).SetSecrets(nil); err != nil {
		t.Error(err)
	}
	if c.Keys().MaySwitch || c.Keys().MayDrop {
		t.Error("with one key there is nothing to switch to")
	}
	for _, o := range []Options{{Accept: [][]byte{newSecret}}, {Secret: oldSecret, Accept: [][]byte{oldSecret}}, {Secret: oldSecret, Accept: [][]byte{{}}}} {
		o.Name, o.Bind, o.PeerAddr, o.Dial = "e1", "127.0.0.1:0", ":1", noDial
		if _, err := New(o); err == nil {
			t.Errorf("%q, %q accepted", o.Secret, o.Accept)
		}
	}
}
