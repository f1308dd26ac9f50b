package wire

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/web"
	"weir/internal/wire/adapter"
)

// outgoing returns a connection as net/http writes to it, and its client's end. ended is closed
// when the connection is.
func outgoing(until context.Context, spare *gatherings) (c *h2Conn, client net.Conn, ended chan struct{}) {
	server, client := net.Pipe()
	ended = make(chan struct{})
	l := newLine(server, 1, time.Hour, spare, func() { close(ended) })
	return newH2Conn(l, l, newTLSMetrics(nil, ""), adapter.NewAccount(nil, false, nil, "", nil), &tails{until: until}), client, ended
}

// frames are n different ones, as net/http writes them.
func frames(n int) (all [][]byte) {
	for i := range n {
		all = append(all, bytes.Repeat([]byte{byte(i)}, frameHead+16<<10))
	}
	return all
}

// A viewer who takes the end of a segment slowly gets all of it, although net/http has closed the
// connection meanwhile, and a node that stops waits for that. It is the same where no buffer is left.
func TestWhatWasWrittenLeavesBeforeTheEnd(t *testing.T) {
	f := func(name string, spare *gatherings) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			c, client, ended := outgoing(t.Context(), spare)
			all := frames(20)
			go func() {
				for _, p := range all {
					if n, err := c.Write(p); n != len(p) || err != nil {
						t.Errorf("%s: wrote %d bytes of %d: %v", name, n, len(p), err)
					}
				}
				_ = c.Close()
			}()
			want := bytes.Join(all, nil)
			got := make([]byte, len(want)-100) // more than the outbox holds
			if _, err := io.ReadFull(client, got); err != nil {
				t.Fatalf("%s: %v", name, err)
			}
			synctest.Wait()
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			if err := c.tails.wait(ctx); spare.left() > 0 && !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("%s: it ended 100 bytes early: %v", name, err)
			}
			rest, err := io.ReadAll(client)
			if got = append(got, rest...); err != nil || !bytes.Equal(got, want) {
				t.Errorf("%s: %d bytes of %d, %v", name, len(got), len(want), err)
			}
			if err := c.tails.wait(t.Context()); err != nil {
				t.Errorf("%s: %v", name, err)
			}
			<-ended
		})
	}
	f("gathered", new(gatherings))
	none := new(gatherings)
	none.used.Store(maxGatherings)
	f("no buffer", none)
}

// A client who takes nothing does not keep a node from ending, nor its buffers from others.
func TestTailsAreCutInTheEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		until, cut := context.WithCancel(t.Context())
		spare := new(gatherings)
		c, client, ended := outgoing(until, spare)
		defer client.Close()
		if _, err := c.Write(frames(1)[0]); err != nil {
			t.Fatal(err)
		}
		_ = c.Close()
		synctest.Wait()
		select {
		case <-ended:
			t.Error("it was closed over what was still to be sent")
		default:
		}
		cut()
		c.tails.all.Wait()
		<-ended
		if _, err := c.Write(frames(1)[0]); err == nil {
			t.Error("it can be written to")
		}
		if n := spare.left(); n != maxGatherings {
			t.Errorf("%d buffers are missing", maxGatherings-n)
		}
	})
}

// Connections end, however closely their last bytes and their end follow each other.
func TestEveryConnectionOfHTTP2Ends(t *testing.T) {
	spare, all := new(gatherings), &tails{until: t.Context()}
	for range 5000 {
		c, client, _ := outgoing(t.Context(), spare)
		c.tails = all
		go func() { _, _ = io.Copy(io.Discard, client) }()
		if _, err := c.Write([]byte("frame")); err != nil {
			t.Fatal(err)
		}
		_ = c.Close()
	}
	ctx, cancel := context.WithTimeout(t.Context(), soon)
	defer cancel()
	if err := all.wait(ctx); err != nil {
		t.Error("some are open for ever: ", err)
	}
}

// slowly is a connection that brings 2 MB a second.
type slowly struct{ net.Conn }

func (c slowly) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p[:min(len(p), 20<<10)])
	time.Sleep(time.Duration(n) * time.Second / 2e6)
	return n, err
}

// A viewer over HTTP/2 who is in the middle of a segment when the node stops gets the rest of it.
func TestAStopCutsNobodyWhoTakesHisSegmentSlowly(t *testing.T) {
	t.Parallel()
	want := bytes.Repeat([]byte("0123456789abcdef"), 6<<20/16)
	addr, stop := run(t, newTLSFor(t, TLSOptions{FastOptions: FastOptions{Handler: immediateHandler(func(*web.Request) *web.Response {
		return web.NewResponse(200, web.Bytes(want))
	})}}))
	tr := &http.Transport{TLSClientConfig: insecure(), Protocols: new(http.Protocols), DialContext: func(ctx context.Context, network, addr string) (net.Conn, error) {
		c, err := (&net.Dialer{}).DialContext(ctx, network, addr)
		if err == nil {
			_ = c.(*net.TCPConn).SetReadBuffer(64 << 10)
		}
		return slowly{c}, err
	}}
	tr.Protocols.SetHTTP2(true)
	resp, err := (&http.Client{Transport: tr}).Get("https://" + addr + "/a")
	if err != nil || resp.ProtoMajor != 2 {
		t.Fatal(err, resp)
	}
	stopped := make(chan struct{})
	go func() { defer close(stopped); stop() }()
	if got, err := io.ReadAll(resp.Body); err != nil || !bytes.Equal(got, want) {
		t.Errorf("%d bytes of %d, %v", len(got), len(want), err)
	}
	tr.CloseIdleConnections()
	<-stopped
}
