package pair

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strings"
	"time"

	"weir/internal/media"
	"weir/internal/transport/web"
	"weir/origin/internal/input/paths"
	"weir/origin/internal/response"
)

const reasonFollows = "follows"

// Conflict returns the error of a request that does not fit the channel's role or session. The peer tries again
// after its next report.
func Conflict(text string) error { return response.Errorf(http.StatusConflict, "conflict", "%s", text) }

// Serve responds to the peer.
func (l *Link) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	if !l.Active() {
		return nil, response.Errorf(http.StatusNotFound, "no_peer", "%w", errAlone)
	}
	if path, ok := strings.CutPrefix(req.Path, viewPath+"/"); ok {
		inner := *req
		inner.Path, inner.Sent = "/"+path, ""
		if req.Header.Has(media.InternalField) {
			ctx = media.Internal(ctx)
		}
		return l.opts.Origin.View(ctx, &inner)
	}
	if rest, ok := strings.CutPrefix(req.Path, sharedPath); ok {
		return l.serveShared(ctx, req, rest)
	}
	out, err := l.answer(ctx, req)
	status := http.StatusOK
	switch {
	case errors.Is(err, ErrFollows):
		status, out = http.StatusConflict, refusal{reasonFollows, err.Error()}
	case err != nil:
		status, out = web.StatusOf(err), refusal{web.ReasonOf(err), err.Error()}
	case out == nil:
		return web.NewResponse(status, nil), nil
	}
	text, err := json.Marshal(out)
	if err != nil {
		return nil, err
	}
	return web.NewResponse(status, web.Bytes(text), "Content-Type", "application/json"), nil
}

// answer returns what goes to the peer as JSON; nil: nothing.
func (l *Link) answer(ctx context.Context, req *web.Request) (any, error) {
	if req.Path == reportPath {
		return l.report(), nil
	}
	if req.Path == startsPath {
		return l.opts.Origin.Starts(), nil
	}
	if req.Method != http.MethodPost || req.Body == nil {
		return nil, errNoPath
	}
	if req.Path == commandPath {
		var cmd Command
		if err := decode(req.Body, &cmd); err != nil {
			return nil, err
		}
		return l.opts.Origin.Execute(cmd)
	}
	if name, ok := strings.CutPrefix(req.Path, updatePath); ok {
		return nil, l.receive(ctx, name, req.Body)
	}
	name, ok := strings.CutPrefix(req.Path, greetPath)
	if !ok || !paths.ValidChannel(name) {
		return nil, errNoPath
	}
	var g Greeting
	if err := decode(req.Body, &g); err != nil {
		return nil, err
	}
	c, err := l.opts.Origin.Adopt(name)
	if err != nil {
		return nil, err
	}
	if h := l.heard.Load(); h.report != nil {
		g.Leader, g.Skew = h.report.Channels[name], h.skew
	}
	return c.Hold(&g)
}

var errNoPath = response.Errorf(http.StatusNotFound, "no_such_path", "this origin does not know the request: the two may be of different releases")

func decode(body io.Reader, v any) error {
	if err := json.NewDecoder(io.LimitReader(body, maxMessage)).Decode(v); err != nil {
		return response.Errorf(http.StatusBadRequest, "bad_request", "the other origin's request: %w", err)
	}
	return nil
}

func (l *Link) report() *report {
	o, now := l.opts.Origin, time.Now()
	r := &report{ID: l.id, Clock: now, Store: l.opts.Owners.ID, Peers: l.opts.Owners.Peers(), Disk: o.Disk(), Lacked: o.LackedRoom(), Full: o.Full(), Deaf: l.noteCall(now),
		Channels: map[string]Standing{}, Shared: map[string]string{}}
	for name, s := range o.Gone() {
		r.Channels[name] = s
	}
	for name, c := range o.Channels() {
		r.Channels[name] = c.Standing(now)
	}
	for _, s := range l.shares {
		r.Shared[s.Name()] = s.Digest()
	}
	return r
}

// receive reads an update and applies it.
func (l *Link) receive(ctx context.Context, name string, body io.Reader) error {
	c := l.opts.Origin.Channel(name)
	if c == nil {
		return Conflict("there is no such channel")
	}
	u, size, err := readHead(body)
	if err != nil {
		return response.Errorf(http.StatusBadRequest, "bad_update", "channel %s: update from the other origin: %w", name, err)
	}
	defer u.Close()
	if h := l.heard.Load(); !u.Current && h.past != nil {
		select {
		case h.past <- struct{}{}:
			defer func() { <-h.past }()
		case <-h.contact.Done():
			return Conflict("the contact was lost")
		}
	}
	if err := c.Announce(ctx, u); err != nil {
		return err
	}
	if u.hasMedia() && !l.opts.Origin.HasRoom(name, size) {
		c.Miss(u)
		return response.Errorf(http.StatusServiceUnavailable, "memory_full", "channel %s: its memory is full (store.memory)", name)
	}
	if err := u.readMedia(body, l.opts.Slab); err != nil {
		c.Miss(u)
		return Conflict("the update was cut: " + err.Error())
	}
	l.opts.Metrics.received.Add(float64(size))
	return c.Apply(u)
}
