package wire

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"weir/internal/transport/web"
)

// An endlessPart is a body that has some bytes, and then waits for ever.
type endlessPart struct {
	web.Body
	isSent chan struct{} // has a value once all of them were taken
}

func (b endlessPart) Len() int64                 { return -1 }
func (b endlessPart) Watch(int64, func()) func() { return func() {} }

func (b endlessPart) View(off int64) ([]byte, web.State) {
	p, _ := b.Body.View(off)
	if len(p) == 0 {
		select {
		case b.isSent <- struct{}{}:
		default:
		}
	}
	return p, web.Open
}

// A process serves media up to a length, and ends the response there if that is all of them.
type process struct {
	streams *Streams
	server  *Fast
	address string
	isSent  chan struct{}
	resumed chan error
}

// startProcess starts one that inherits streams by their JSON, and responds with some statuses before it admits them.
func startProcess(t *testing.T, media []byte, length int, inherited []Suspended, refusals ...int) *process {
	t.Helper()
	p := &process{isSent: make(chan struct{}, 1), resumed: make(chan error, 1)}
	for i, s := range inherited {
		text, err := json.Marshal(s)
		inherited[i] = Suspended{Socket: s.Socket}
		if err != nil || json.Unmarshal(text, &inherited[i]) != nil {
			t.Fatal(err)
		}
	}
	p.streams = NewStreams(inherited, func(err error) { p.resumed <- err })
	var requests atomic.Int32
	handler := web.HandlerFunc(func(_ context.Context, req *web.Request) (*web.Response, error) {
		n := int(requests.Add(1))
		if n <= len(refusals) {
			return web.Text(refusals[n-1], "no"), nil
		}
		if req.Query != "token=a" || req.Header.Get("User-Agent") != "box" || !req.Remote.Addr().IsLoopback() {
			t.Errorf("the request is %+v", req)
		}
		from, _ := strconv.Atoi(req.Position)
		var body web.Body = endlessPart{web.Bytes(media[from:length]), p.isSent}
		if length == len(media) {
			body = web.Bytes(media[from:])
		}
		return &web.Response{Status: http.StatusOK, Body: body, Endless: true, Resume: func(off int64) *web.Request {
			next := req.Clone()
			next.Position = strconv.Itoa(from + int(off))
			return next
		}}, nil
	})
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	if p.server, err = NewFast(FastOptions{Handler: handler, Streams: p.streams, Loops: 1, WriteStall: time.Minute}); err != nil {
		t.Fatal(err)
	}
	p.address = ln.Addr().String()
	go func() { _ = p.server.Serve(ln) }()
	t.Cleanup(func() {
		ctx, cancel := context.WithCancel(context.Background())
		cancel()
		_ = p.server.Shutdown(ctx)
	})
	return p
}

// stop suspends the one stream, which then must not hold up the server.
func (p *process) stop(t *testing.T) []Suspended {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	all := p.streams.Suspend(ctx)
	if err := p.server.Shutdown(ctx); len(all) != 1 || err != nil || p.server.open.Load() != 0 {
		t.Fatalf("%d streams are suspended, and %d connections left: %v", len(all), p.server.open.Load(), err)
	}
	return all
}

func (p *process) tuneIn(t *testing.T, version string) io.Reader {
	t.Helper()
	c, err := net.Dial("tcp", p.address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	_ = c.SetDeadline(time.Now().Add(time.Minute))
	fmt.Fprintf(c, "GET /index.ts?token=a %s\r\nHost: a\r\nUser-Agent: box\r\n\r\n", version)
	resp, err := http.ReadResponse(bufio.NewReader(c), nil)
	if err != nil {
		t.Fatal(err)
	}
	return resp.Body
}

// A viewer receives each byte once through two restarts, whether they wait for more or have stopped reading.
func TestAStreamGoesOnInTheNextProcess(t *testing.T) {
	media := make([]byte, 40<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(media)
	for _, version := range []string{"HTTP/1.1", "HTTP/1.0", "HTTP/1.1\r\nContent-Length: 0"} { // only the first stays in a loop
		for _, size := range []int{1000, len(media) / 2} { // the second is more than sockets hold
			media := media[:2*size]
			first := startProcess(t, media, size, nil)
			body := first.tuneIn(t, version)
			got := make([]byte, 500)
			if _, err := io.ReadFull(body, got); err != nil {
				t.Fatal(err)
			}
			if size == 1000 {
				<-first.isSent
			}
			suspended := first.stop(t)
			if isInside := suspended[0].Position != strconv.Itoa(size); isInside != (size > 1000) {
				t.Errorf("%q: of %d bytes, it stops at %s", version, size, suspended[0].Position)
			}
			second := startProcess(t, media, size+7, suspended)
			if err := <-second.resumed; err != nil {
				t.Fatal(err)
			}
			if size == 1000 {
				<-second.isSent
			}
			startProcess(t, media, len(media), second.stop(t))
			rest, err := io.ReadAll(body)
			got = append(got, rest...)
			if err != nil || !bytes.Equal(got, media) {
				t.Errorf("%q: %d of %d bytes, %v", version, len(got), len(media), err)
			}
		}
	}
}

// A viewer who may watch no more gets a cut and no refusal within their media. A process that is still starting asks again.
func TestTheNextProcessAdmitsAStreamAgain(t *testing.T) {
	for status, want := range map[int]string{http.StatusForbidden: "ab unexpected EOF", http.StatusServiceUnavailable: "abcd <nil>"} {
		first := startProcess(t, []byte("abcd"), 2, nil)
		body := first.tuneIn(t, "HTTP/1.1")
		<-first.isSent
		second := startProcess(t, []byte("abcd"), 4, first.stop(t), status)
		text, err := io.ReadAll(body)
		if got := fmt.Sprint(string(text), " ", err); got != want || (<-second.resumed == nil) != (err == nil) {
			t.Errorf("after %d: %s", status, got)
		}
	}
}
