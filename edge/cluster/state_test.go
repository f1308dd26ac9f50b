package cluster

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench/tier"
)

// An edge that is started anew while none of its seeds lives finds the others
// where they were when it was stopped, within five seconds or so.
func TestRestartFindsPeersWithoutSeeds(t *testing.T) {
	f := func(dir string, whole bool) {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t)
			defer w.end()
			keep := func(o *Options) { o.StateDir = dir }
			for _, n := range []string{"seed", "b", "c"} {
				w.start(n, keep)
			}
			w.within(joinTime, all(3, "seed", "b", "c"))
			time.Sleep(10 * time.Second) // what is known is written down each round
			if err := w.nodes["c"].Leave(time.Second); err != nil {
				t.Error(err)
			}
			w.nodes["c"].kill()
			w.nodes["seed"].kill()
			time.Sleep(time.Minute)
			w.within(0, all(1, "b"))
			w.start("c2", func(o *Options) { o.Name, o.StateDir = "c", dir }) // at another address
			if whole {
				t.Logf("found after %v", w.within(7*time.Second, all(2, "b", "c2")))
				return
			}
			time.Sleep(time.Minute)
			w.within(0, all(1, "b", "c2"))
		})
	}
	f(t.TempDir(), true)
	f("", false) // why there is such a file
}

// An edge that has left, or an autoscaled one that has vanished, is not missed after a restart.
func TestARestartMissesOnlyLastingEdgesThatDied(t *testing.T) {
	for end, isMissed := range map[string]bool{"dies": true, "leaves": false, "is scaled in": false} {
		dir := t.TempDir()
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t)
			defer w.end()
			other := w.start("seed", func(*Options) {})
			other.SetAutoscaled(end == "is scaled in")
			b := w.start("b", func(o *Options) { o.StateDir = dir })
			w.within(joinTime, all(2, "seed", "b"))
			time.Sleep(20 * time.Second)
			if end == "leaves" {
				if err := other.Leave(time.Second); err != nil {
					t.Error(err)
				}
			}
			other.kill()
			time.Sleep(time.Minute)
			b.kill()
			b = w.start("b2", func(o *Options) { o.Name, o.StateDir = "b", dir })
			time.Sleep(10 * time.Second)
			if l, isLost := b.lostPeers()["seed"]; isMissed != (isLost && !l.autoscaled) {
				t.Errorf("the other edge %s: lost are %+v", end, b.lostPeers())
			}
		})
	}
}

// The disk of state_dir hangs (a pipe that nobody writes to hangs like it): a node begins all the same,
// finds the others, and ends.
func TestADiskThatHangsHoldsUpNoNode(t *testing.T) {
	tier.Long(t)
	dir := t.TempDir()
	file := filepath.Join(dir, "peers-b")
	if err := syscall.Mkfifo(file, 0o600); err != nil {
		t.Fatal(err)
	}
	a := newCluster(t, Options{Name: "a", Secret: secret})
	b := newCluster(t, Options{Name: "b", Secret: secret, StateDir: dir})
	ended := make(chan error, 2)
	go func() { ended <- a.Run(t.Context()) }()
	<-a.Up()
	b.SetSeeds([]string{a.Addr()})
	go func() { ended <- b.Run(t.Context()) }()
	late := time.After(2 * time.Minute)
	for met := false; !met; {
		select {
		case <-b.Up():
			time.Sleep(5 * time.Millisecond)
			met = b.Alive() == 2
		case <-late:
			t.Fatal("it waits for the disk")
		}
	}
	go func() { ended <- errors.Join(a.Close(), b.Close()) }()
	for range 3 {
		select {
		case err := <-ended:
			if err != nil {
				t.Error(err)
			}
		case <-late:
			t.Fatal("it does not end")
		}
	}
	disk, err := os.OpenFile(file, os.O_RDWR, 0) // answers
	if err != nil {
		t.Fatal(err)
	}
	_ = disk.Close()
}

// The file of peers is read as it was written; garbage in it is told, keeps
// nobody from starting, and is replaced as soon as others are known.
func TestGarbageInTheStateFileIsToldAndIgnored(t *testing.T) {
	dir := t.TempDir()
	s := newPeerFile(dir, "a")
	if peers, err := s.load(); peers != nil || err != nil {
		t.Errorf("no file: %v, %v", peers, err)
	}
	want := map[string]string{"b": "10.0.0.2:7946", "c": "[2001:db8::1]:1"}
	if err := s.save(want); err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(dir, "peers-a")
	whole, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if got, err := s.load(); err != nil || !maps.Equal(got, want) {
		t.Errorf("%v, %v", got, err)
	}
	many := peerFileHeader
	for i := range maxLost + 1 {
		many += fmt.Sprintf("n%d 10.0.0.1:1\n", i)
	}
	for _, text := range []string{"", "weir peers v2\nb 10.0.0.2:1\n", string(whole[:len(whole)-1]), string(whole[:len(whole)-8]), string(whole) + "\x00\xff\n",
		peerFileHeader + "b\n", peerFileHeader + "b name.example:1\n", peerFileHeader + "b 10.0.0.2\n", peerFileHeader + "b 10.0.0.2:1 x\n", peerFileHeader + "a b 10.0.0.2:1\n",
		peerFileHeader + "\n", peerFileHeader + strings.Repeat("n", 65) + " 10.0.0.2:1\n", many, peerFileHeader + strings.Repeat("b 10.0.0.2:1\n", maxPeerFile/10)} {
		if peers, err := parsePeers([]byte(text)); err == nil || peers != nil {
			t.Errorf("%.100q read as %v", text, peers)
		}
	}
	synctest.Test(t, func(t *testing.T) {
		if err := os.WriteFile(file, []byte("garbage\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		var out lines
		w := newWorld(t)
		defer w.end()
		w.start("a", func(o *Options) { o.StateDir, o.Log = dir, slog.New(slog.NewTextHandler(&out, nil)) })
		w.start("b", nil)
		w.within(joinTime, all(2, "a", "b"))
		time.Sleep(10 * time.Second)
		w.nodes["a"].kill()
		if !strings.Contains(out.String(), "level=WARN") || !strings.Contains(out.String(), file) {
			t.Errorf("log:\n%s", out.String())
		}
		s := newPeerFile(dir, "a")
		if got, err := s.load(); err != nil || len(got) != 1 || got["b"] != "10.0.0.2:7946" {
			t.Errorf("%v, %v", got, err)
		}
	})
}

// A directory that cannot be written costs one line in the log, and not the
// edge; what is known is written once, not at each round.
func TestStateIsWrittenWhenItChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := filepath.Join(t.TempDir(), "state")
		if err := os.WriteFile(dir, nil, 0o600); err != nil { // a file where a directory should be
			t.Fatal(err)
		}
		var out lines
		w := newWorld(t)
		defer w.end()
		w.start("a", func(o *Options) { o.StateDir, o.Log = dir, slog.New(slog.NewTextHandler(&out, nil)) })
		w.start("b", nil)
		w.within(joinTime, all(2, "a", "b"))
		time.Sleep(time.Minute)
		synctest.Wait()
		if n := strings.Count(out.String(), "cannot save the addresses"); n != 1 {
			t.Errorf("told %d times:\n%s", n, out.String())
		}
		if err := os.Remove(dir); err != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Second)
		file := filepath.Join(dir, "peers-a")
		if err := os.Remove(file); err != nil {
			t.Error("not written once it could be:", err)
		}
		time.Sleep(time.Minute)
		if _, err := os.Stat(file); err == nil {
			t.Error("written again though nothing changed")
		}
	})
}

// Whatever is in the file of peers, reading it does no harm, and what is
// accepted is written as it was.
func FuzzState(f *testing.F) {
	f.Add([]byte(peerFileHeader + "b 10.0.0.2:7946\nc [2001:db8::1]:1\n"))
	f.Add([]byte(peerFileHeader))
	f.Fuzz(func(t *testing.T, text []byte) {
		peers, err := parsePeers(text)
		if err != nil {
			return
		}
		s := newPeerFile(t.TempDir(), "a")
		if err := s.save(peers); err != nil {
			t.Fatal(err)
		}
		if again, err := s.load(); err != nil || !maps.Equal(again, peers) {
			t.Fatalf("%q: %v, then %v, %v", text, peers, again, err)
		}
	})
}
