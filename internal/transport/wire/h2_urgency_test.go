package wire

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/net/http2"

	"weir/bench/tier"
	"weir/internal/transport/web"
)

// A slowPlayer asks over a line of 2 MB a second for what is named by its urgency and its size.
type slowPlayer struct {
	*h2Client
	line  *slowly
	query string         // of its requests
	got   map[uint32]int // bytes, by stream
}

func newSlowPlayer(t *testing.T, sizes map[string]int, window uint32, rate int64) *slowPlayer {
	stall := time.Hour // only a test that demands a rate is about who is cut
	if rate > 0 {
		stall = 3 * time.Second
	}
	_, addr := startTLS(t, TLSOptions{FastOptions: FastOptions{MinSendRate: rate, WriteStall: stall, Handler: web.HandlerFunc(func(_ context.Context, r *web.Request) (*web.Response, error) {
		resp := web.NewResponse(200, web.Bytes(make([]byte, sizes[r.Path])), "Priority", "u="+r.Path[1:])
		if r.Query == "growing" {
			resp.Body = lengthless{resp.Body}
			resp.Header.Set(web.GrowingField, "1")
		}
		return resp, nil
	})}})
	raw, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	_ = raw.(*net.TCPConn).SetReadBuffer(64 << 10)
	p := &slowPlayer{line: &slowly{Conn: raw}, got: map[uint32]int{}}
	p.h2Client = speakH2(t, tls.Client(p.line, insecure("h2")), http2.Setting{ID: http2.SettingInitialWindowSize, Val: window})
	if err := p.do(func(fr *http2.Framer) error { return fr.WriteWindowUpdate(0, 1<<30) }); err != nil {
		t.Fatal(err)
	}
	return p
}

// A lengthless body does not tell its length.
type lengthless struct{ web.Body }

func (lengthless) Len() int64 { return -1 }

// ask asks for a path on each of the streams.
func (p *slowPlayer) ask(path string, streams ...uint32) {
	p.t.Helper()
	for _, s := range streams {
		if err := p.get(s, path+p.query); err != nil {
			p.t.Fatal(err)
		}
	}
}

// until reads until this much came on the streams, and returns how much that is.
func (p *slowPlayer) until(bytes int, streams ...uint32) (sum int) {
	p.t.Helper()
	for p.sum(streams...) < bytes { // all of it takes a slow line long, and a busy machine longer
		s := p.await("more", func(seen) bool { return true })
		if s.Type == http2.FrameRSTStream {
			p.t.Fatalf("stream %d was cut; bytes by stream: %v", s.StreamID, p.got)
		}
		p.got[s.StreamID] += s.data
	}
	return p.sum(streams...)
}

func (p *slowPlayer) sum(streams ...uint32) (n int) {
	for _, s := range streams {
		n += p.got[s]
	}
	return n
}

// On a slow line sound overtakes the pictures that are on their way, and these come all the same.
func TestSoundOvertakesPictures(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	const sound, picture = 256 << 10, 2 << 20
	p := newSlowPlayer(t, map[string]int{"/3": picture, "/2": sound}, 4<<20, 0)
	p.query = blockingReload
	pictures := []uint32{1, 3, 5, 7}
	p.ask("/3", pictures...)
	asked := p.until(1<<20, pictures...)
	p.ask("/2", 9)
	p.until(1, 9)
	first := p.sum(pictures...)
	p.until(sound, 9)
	if before, beside := first-asked, p.sum(pictures...)-first; before > 1<<20 || beside > sound {
		t.Errorf("%d bytes of pictures came before the first of sound, and %d beside %d of it", before, beside, sound)
	}
	p.until(len(pictures)*picture, pictures...)
}

// A client that reads enough for one stream keeps no others, with all that they hold.
func TestStreamsThatShareTooLittleAreCut(t *testing.T) {
	tier.Long(t)
	inBothForms(t, func(t *testing.T, query string) {
		p := newSlowPlayer(t, map[string]int{"/3": 8 << 20}, 16<<20, 1<<20)
		p.query = query
		for i := range uint32(16) {
			p.ask("/3", 1+2*i)
		}
		p.await("a reset", func(s seen) bool { return s.Type == http2.FrameRSTStream })
	})
}

// Three segments that a player fetches at once come one after the other, and no one waits for so long
// that he is cut for it: each has to come at 256 KiB a second, and all share 2 MB.
func TestWhoWaitsForHisTurnIsNotCut(t *testing.T) {
	tier.Long(t)
	inBothForms(t, func(t *testing.T, query string) {
		const size = 8 << 20
		p := newSlowPlayer(t, map[string]int{"/3": size}, 16<<20, 256<<10)
		p.query = query
		p.ask("/3", 1, 3, 5)
		p.until(3*size, 1, 3, 5)
	})
}

// A player that takes no more of what is urgent gets the rest.
func TestAStreamWithoutWindowHoldsUpNobody(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	const picture = 1 << 20
	p := newSlowPlayer(t, map[string]int{"/1": 3 * picture, "/3": picture}, picture, 0)
	urgent, pictures := []uint32{1, 3, 5}, []uint32{7, 9, 11}
	p.ask("/1", urgent...)
	p.ask("/3", pictures...)
	p.until((len(urgent)+len(pictures))*picture, append(urgent, pictures...)...)
}

// A phone that loses its slow line in the middle of a segment loses its connection after WriteStall, as it would
// on a fast line. Until then the server holds little for it.
func TestASlowReaderThatStopsLosesItsConnection(t *testing.T) {
	tier.Long(t)
	inBothForms(t, func(t *testing.T, query string) {
		const read = 3 << 20
		var sent atomic.Int64
		s, addr := startTLS(t, TLSOptions{FastOptions: FastOptions{WriteStall: 2 * time.Second, IdleTimeout: time.Hour, Handler: immediateHandler(func(*web.Request) *web.Response {
			return &web.Response{Status: 200, Body: web.Bytes(make([]byte, 32<<20)), Sent: &sent}
		})}})
		raw, err := net.Dial("tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		_ = raw.(*net.TCPConn).SetReadBuffer(64 << 10)
		c := speakH2(t, tls.Client(&tunnel{&slowly{Conn: raw}, read, t.Context()}, insecure("h2")), http2.Setting{ID: http2.SettingInitialWindowSize, Val: 1 << 30})
		if err := errors.Join(c.do(func(fr *http2.Framer) error { return fr.WriteWindowUpdate(0, 1<<30) }), c.get(1, "/"+query)); err != nil {
			t.Fatal(err)
		}
		eventually(t, "the end of the connection", func() bool { return sent.Load() > 0 && s.fast.open.Load() == 0 })
		if held := sent.Load() - read; held > 7<<18 {
			t.Errorf("%d bytes were encrypted beyond what the client read", held)
		}
	})
}

// A tunnel is a connection that brings some bytes, and then nothing until the test ends.
type tunnel struct {
	net.Conn
	left int
	test context.Context
}

func (c *tunnel) Read(p []byte) (int, error) {
	if c.left <= 0 {
		<-c.test.Done()
		return 0, io.EOF
	}
	n, err := c.Conn.Read(p)
	c.left -= n
	return n, err
}

// slowly is a connection that brings 2 MB a second. It makes up for waking late, as it does on a busy machine.
type slowly struct {
	net.Conn
	due  time.Time    // when the line has carried all that was read
	rate atomic.Int64 // bytes a second, if it has changed
}

func (c *slowly) Read(p []byte) (int, error) {
	const maxLate = 200 * time.Millisecond // so that a pause is not followed by a long burst
	n, err := c.Conn.Read(p[:min(len(p), 20<<10)])
	if c.due.IsZero() {
		c.due = time.Now()
	} else if time.Since(c.due) > maxLate {
		c.due = time.Now().Add(-maxLate)
	}
	c.due = c.due.Add(time.Duration(n) * time.Second / time.Duration(cmp.Or(c.rate.Load(), 2e6)))
	time.Sleep(time.Until(c.due))
	return n, err
}

// A viewer over HTTP/2 who is in the middle of a segment when the node stops gets the rest of it.
func TestAStopCutsNobodyWhoTakesHisSegmentSlowly(t *testing.T) {
	tier.Long(t)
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
		return &slowly{Conn: c}, err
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
