package assets

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"strconv"
	"strings"
	"sync/atomic"

	"weir/internal/storage/seglog"
	"weir/internal/transport/web"
	"weir/origin/internal/response"
)

// Shared is the media of a Library, as a collection that both origins of a pair have. It responds to the other origin, and
// copies from it what the records name and this origin lacks.
type Shared struct {
	l         *Library
	added     atomic.Uint64          // directories, since the start
	peer      atomic.Pointer[remote] // nil: it has not been heard
	wake      chan struct{}
	failing   atomic.Pointer[error]
	again     atomic.Bool // the next round also requests the assets that no origin has offered
	lacksRoom atomic.Bool // a copy does not fit
}

// Shared returns the Library as a collection of a pair or a fleet. It needs [Library.Run].
func (l *Library) Shared() *Shared { return &l.shared }

// Name returns the name of the collection.
func (*Shared) Name() string { return "assets" }

// Digest changes whenever the other origin can copy more.
func (s *Shared) Digest() string { return strconv.FormatUint(s.added.Load(), 10) }

// Serve responds to a request of the other origin.
func (s *Shared) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	parts := strings.SplitN(strings.TrimPrefix(req.Path, "/"), "/", 6)
	switch {
	case req.Method != http.MethodGet:
	case (len(parts) == 3 || len(parts) == 6) && parts[0] == "asset":
		p := s.l.find(parts[1], parts[2])
		if p == nil {
			return web.NewResponse(http.StatusGone, nil), nil
		}
		resp, err := p.serveCopy(ctx, parts[3:])
		if errors.Is(err, seglog.ErrClosed) { // it was unloaded meanwhile
			return p.serveCopy(ctx, parts[3:])
		}
		return resp, err
	}
	return nil, errNoSuchPath
}

var errNoSuchPath = response.Errorf(http.StatusNotFound, "no_such_path", "the assets of a pair have no such path")

// serveCopy responds to a request for the manifest, or for {rendition}/{what}/{which}.
func (p *programme) serveCopy(ctx context.Context, parts []string) (*web.Response, error) {
	is, err := p.load(ctx)
	if err == nil && is.unread { // the copy would lack for ever what the disk may have another time
		p.unload()
		err = errors.New("the disk returned errors")
	}
	if err != nil {
		return nil, p.unreadable(err)
	}
	if len(parts) == 0 {
		return sendJSON(p.manifest(is))
	}
	r, what, which := is.renditions[parts[0]], parts[1], parts[2]
	number, err := strconv.ParseUint(which, 10, 64)
	switch {
	case r == nil:
	case what == "init":
		if i := r.index.Init(which); i != nil {
			return send(i.Raw), nil
		}
	case what == "list" && err == nil:
		return r.serveList(number)
	case what == "media" && err == nil:
		if s, ok := r.index.Find(number); ok {
			f, err := p.openSegment(ctx, is, r, s.Name())
			if web.StatusOf(err) == http.StatusNotFound { // it is a gap here, since it was listed
				return web.NewResponse(http.StatusNoContent, nil), nil
			} else if err != nil {
				return nil, err
			}
			return response.Media(&web.Request{Method: http.MethodGet}, f.Body, f.Header, f.Left), nil
		}
	}
	return nil, errNoSuchPath
}

func (p *programme) manifest(is *load) *manifest {
	m := &manifest{description: p.is}
	m.Files, m.Copied = nil, false
	for _, r := range is.renditions {
		for s, ok := r.index.From(0); ok; s, ok = r.index.From(s.Number + 1) {
			m.Segments, m.Bytes = m.Segments+1, m.Bytes+s.Body.Size
		}
	}
	return m
}

// listBytes is the size at which a list of segments ends.
const listBytes = 64 << 10

// serveList responds with the next segments from a number on.
func (r *rendition) serveList(from uint64) (*web.Response, error) {
	var list []json.RawMessage
	size := 0
	for s, ok := r.index.From(from); ok && size < listBytes; s, ok = r.index.From(s.Number + 1) {
		text, err := json.Marshal(listed(&s))
		if err != nil {
			return nil, err
		}
		list, size = append(list, text), size+len(text)
	}
	return sendJSON(list)
}

func sendJSON(v any) (*web.Response, error) {
	text, err := json.Marshal(v)
	if err != nil {
		return nil, err
	}
	return send(text), nil
}

func send(p []byte) *web.Response {
	return web.NewResponse(http.StatusOK, web.Bytes(p), checksumField, checksum(p))
}
