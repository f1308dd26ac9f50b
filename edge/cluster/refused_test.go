package cluster

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"log/slog"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/edge/cluster/internal/gossiplog"

	"github.com/prometheus/client_golang/prometheus/testutil"
)

func labelled(b ...byte) []byte { return append([]byte("\xf4\x04test"), b...) } // memberlist's label header

// A sender that lacks the cluster's key, or is of another cluster, can throw at a
// node what it likes: that is refused, counted by reason, and logged in one line a
// minute that says how many more there were.
func TestStrangersAreCountedAndToldOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out lines
		w := newWorld(t)
		defer w.end()
		w.start("a", func(o *Options) { o.Log = slog.New(slog.NewTextHandler(&out, nil)) })
		w.start("b", nil)
		w.within(joinTime, all(2, "a", "b"))
		attacker := w.net.Transport("attacker")
		const a = "10.0.0.1:7946"
		throw := func(b []byte) {
			t.Helper()
			if _, err := attacker.WriteTo(b, a); err != nil {
				t.Error(err)
			}
			synctest.Wait()
		}
		say := func(b []byte) error {
			t.Helper()
			conn, err := attacker.DialTimeout(a, time.Second)
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			go func() { _, _ = io.Copy(io.Discard, conn) }()
			_, err = conn.Write(b)
			time.Sleep(10 * time.Millisecond)
			return err
		}
		counted := func(reason string, want float64, do func()) {
			t.Helper()
			before := w.nodes["a"].value("weir_cluster_gossip_refused_total", reason)
			do()
			synctest.Wait()
			if got := w.nodes["a"].value("weir_cluster_gossip_refused_total", reason) - before; got != want {
				t.Errorf("%v refused because of %s, want %v", got, reason, want)
			}
		}
		counted("key", 1003, func() {
			for i := range 1000 {
				throw(labelled(append([]byte{1}, bytes.Repeat([]byte{byte(i)}, 100)...)...))
			}
			throw(labelled(1, 2, 3))
			throw(labelled(0, 1, 2)) // a ping as it is
			throw(labelled())
		})
		counted("key", 2, func() {
			_ = say(labelled(6, 0x80))                                                   // a whole state in plain text
			_ = say(append(labelled(10, 0, 0, 0, 100), bytes.Repeat([]byte{1}, 100)...)) // or encrypted with something
		})
		counted("label", 4, func() {
			throw([]byte("no label"))
			throw([]byte("\xf4\x0aproduction and more"))
			throw([]byte("\xf4\xffcut"))
			_ = say([]byte("\xf4\x0aproduction\x0a"))
		})
		counted("size", 2, func() {
			_ = say(labelled(10, 0x7f, 0xff, 0xff, 0xff))
			if err := say(append(labelled(10, 0, 0x60, 0, 0), make([]byte, 5<<20)...)); err == nil {
				t.Error("five megabytes were read of who is not known")
			}
		})
		for _, reason := range []string{"with an unknown key", "from another cluster", "too large"} {
			if n := strings.Count(out.String(), reason); n != 1 {
				t.Errorf("%s: told %d times:\n%s", reason, n, out.String())
			}
		}
		time.Sleep(logEvery)
		throw(labelled(1, 2, 3))
		if !strings.Contains(out.String(), "suppressed=1004") || !strings.Contains(out.String(), "address=10.0.0.3:7946") {
			t.Errorf("log:\n%s", out.String())
		}
		w.within(0, all(2, "a", "b"))
	})
}

// Somebody who opens connections to the gossip port and says nothing holds a
// bounded number of them, each for some seconds; the others get through.
func TestSilentStreamsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		defer w.end()
		w.start("a", nil)
		attacker := w.net.Transport("attacker")
		closed := make(chan struct{}, 1000)
		const more = 40
		for range maxStreams + more {
			conn, err := attacker.DialTimeout("10.0.0.1:7946", time.Second)
			if err != nil {
				t.Fatal(err)
			}
			go func() {
				_, _ = io.Copy(io.Discard, conn)
				closed <- struct{}{}
			}()
		}
		synctest.Wait()
		if got := w.nodes["a"].value("weir_cluster_gossip_refused_total", "size"); got != more || len(closed) != more {
			t.Errorf("%v refused, %d closed, want %d", got, len(closed), more)
		}
		w.start("b", nil) // is refused at first, and tries again
		time.Sleep(2 * streamTimeout)
		w.within(0, all(2, "a", "b"))
		if len(closed) != maxStreams+more {
			t.Errorf("%d streams are still open", maxStreams+more-len(closed))
		}
	})
}

// Over sockets a node refuses the same. What arrives there need not be gossip
// at all, and is counted as what it is.
func TestGarbageOverSocketsIsRefused(t *testing.T) {
	n := &node{ended: make(chan error, 1)}
	n.Cluster = newCluster(t, Options{Bind: "127.0.0.1:0"})
	go func() { n.ended <- n.Run(t.Context()) }()
	select {
	case <-n.Up():
	case err := <-n.ended:
		t.Fatal(err)
	}
	udp, err := net.Dial("udp", n.Addr())
	if err != nil {
		t.Fatal(err)
	}
	defer udp.Close()
	cut := binary.BigEndian.AppendUint32([]byte{12}, 7) // a checksum that is wrong
	for _, b := range []string{"\xff", "c anybody", string(cut) + "x", "\x00\xc1", "\x01\xc1", "\x02\xc1", "\x03\xc1", "\x04\xc1", "\x05\xc1", "\x07\x05\x00\x01", "\x07", "\x09\xc1"} {
		if _, err := udp.Write([]byte(b)); err != nil {
			t.Error(err)
		}
	}
	tcp, err := net.Dial("tcp", n.Addr())
	if err != nil {
		t.Fatal(err)
	}
	defer tcp.Close()
	fmt.Fprintf(tcp, "GET / HTTP/1.1\r\n\r\n")
	if err := tcp.SetReadDeadline(time.Now().Add(time.Minute)); err != nil {
		t.Fatal(err)
	}
	if _, err := io.ReadAll(tcp); err != nil {
		t.Error("the stream stays open:", err)
	}
	refused := func() float64 {
		total := 0.0
		for why := range gossiplog.Refusals {
			total += testutil.ToFloat64(n.metrics.gossipRefusals[why])
		}
		return total
	}
	const want = 13
	for end := time.Now().Add(time.Minute); refused() < want && time.Now().Before(end); time.Sleep(time.Millisecond) {
	}
	if got := refused(); got != want || testutil.ToFloat64(n.metrics.gossipRefusals[gossiplog.Malformed]) != want {
		t.Errorf("%v refused, of them %v as malformed, want %d", got, testutil.ToFloat64(n.metrics.gossipRefusals[gossiplog.Malformed]), want)
	}
	if err := n.Close(); err != nil {
		t.Error(err)
	}
	if err := <-n.ended; err != nil {
		t.Error(err)
	}
}
