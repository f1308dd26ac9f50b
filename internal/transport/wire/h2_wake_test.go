package wire

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"

	"golang.org/x/net/http2"

	"weir/internal/transport/web"
)

// A waitingRoom holds requests until the test wakes them, and notes in which order the loop comes back to them.
type waitingRoom struct {
	web.Handler
	arrived chan func()   // the wake of each request
	resume  chan struct{} // ends the request for /hold, which keeps the loop busy
	late    chan struct{} // ends the request for /playlist/1, which a goroutine has to wait for

	mu    sync.Mutex
	tried []string // guarded by mu
}

func (w *waitingRoom) Start(req *web.Request, wake func()) (*web.Response, web.PendingRequest) {
	w.arrived <- wake
	if req.Path == "/hold" {
		<-w.resume
		return web.NewResponse(204, nil), nil
	}
	return nil, heldRequest{w, req.Path}
}

type heldRequest struct {
	room *waitingRoom
	path string
}

func (h heldRequest) TryAnswer() (*web.Response, bool) {
	h.room.mu.Lock()
	defer h.room.mu.Unlock()
	h.room.tried = append(h.room.tried, h.path)
	if h.path == "/playlist/1" {
		return nil, false
	}
	return web.NewResponse(200, web.Bytes([]byte(h.path))), true
}

func (h heldRequest) Answer(context.Context) (*web.Response, error) {
	<-h.room.late
	return web.NewResponse(200, web.Bytes([]byte(h.path))), nil
}

func (heldRequest) Cancel() {}

// A part wakes all players, and its playlist a moment later. The first player gets both before the last gets
// the part, and every request is answered once, also one that has to go on waiting in a goroutine.
func TestAPlayerGetsPartAndPlaylistTogether(t *testing.T) {
	const players = 100 // more than a loop answers in one round
	room := &waitingRoom{arrived: make(chan func()), resume: make(chan struct{}), late: make(chan struct{})}
	_, addr := startTLS(t, TLSOptions{FastOptions: FastOptions{Handler: room, Loops: 1}})
	ask := func(c *h2Client, stream uint32, path string) (wake func()) {
		t.Helper()
		if err := c.get(stream, path); err != nil {
			t.Fatal(err)
		}
		return <-room.arrived
	}
	var clients []*h2Client
	var parts, playlists []func()
	for i := range players {
		c := dialH2(t, addr)
		clients = append(clients, c)
		parts = append(parts, ask(c, 1, fmt.Sprint("/part/", i)))
		playlists = append(playlists, ask(c, 3, fmt.Sprint("/playlist/", i)))
	}
	ask(dialH2(t, addr), 1, "/hold")
	for _, wake := range slices.Concat(parts, playlists) {
		wake()
	}
	close(room.resume)
	for i, c := range slices.Backward(clients) {
		if i == 1 {
			ask(c, 5, "/hold") // the loop has worked off its mail by then
			close(room.late)
		}
		for range 2 {
			s := c.await("a response", func(s seen) bool { return s.Type == http2.FrameData && s.Flags.Has(http2.FlagDataEndStream) })
			if want := fmt.Sprint(map[uint32]string{1: "/part/", 3: "/playlist/"}[s.StreamID], i); s.data != len(want) {
				t.Errorf("%s: a body of %d bytes", want, s.data)
			}
		}
	}
	room.mu.Lock()
	defer room.mu.Unlock()
	if len(room.tried) != 2*players || slices.Index(room.tried, "/playlist/0") > slices.Index(room.tried, fmt.Sprint("/part/", players-1)) {
		t.Errorf("the loop answered %q", room.tried)
	}
}
