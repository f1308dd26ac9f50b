package vod

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"weir/internal/seglog"
	"weir/internal/web"
	"weir/origin/internal/response"
)

// Shared is a Library as a collection that both origins of a pair have. It answers the other origin, and pulls
// from it.
type Shared struct {
	l *Library

	// Of Pull alone.
	run      string // of the other origin's journal, and up to where that is read
	position uint64
	readAt   time.Time
	wanted   map[string]change  // by name: programmes of the other origin that are still to be copied
	failures map[string]failure // by name: of those
}

// Shared returns the Library as a collection of a pair. It is called once, and needs [Options.Paired].
func (l *Library) Shared() *Shared {
	return &Shared{l: l, run: "none", wanted: map[string]change{}, failures: map[string]failure{}}
}

// clashRemedy ends the warning about two programmes of one name that both stay.
const clashRemedy = "each origin serves its own, since one is from before they were a pair; run weir vod remove against the origin " +
	"whose asset is not wanted, which removes only that one and then copies the other, and purge the name on the edges"

// Warnings returns what operators have to settle: names under which the origins of a pair keep different programmes.
func (l *Library) Warnings() []string {
	const most = 5
	l.mu.Lock()
	names := slices.Collect(maps.Keys(l.clashes))
	l.mu.Unlock()
	if len(names) == 0 {
		return nil
	}
	slices.Sort(names)
	list := strings.Join(names[:min(len(names), most)], ", ")
	if len(names) > most {
		list += fmt.Sprintf(" and %d more in the log", len(names)-most)
	}
	return []string{"the origins have different assets named " + list + ": " + clashRemedy}
}

// Name returns the name of the collection.
func (*Shared) Name() string { return "assets" }

// Digest returns what changes whenever there is something new for the other origin to pull.
func (s *Shared) Digest() string {
	return s.l.journal.run + "-" + strconv.FormatUint(s.l.journal.last.Load(), 10)
}

// Serve answers a request of the other origin's Pull.
func (s *Shared) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	parts := strings.SplitN(strings.TrimPrefix(req.Path, "/"), "/", 6)
	switch {
	case req.Method != http.MethodGet:
	case len(parts) == 3 && parts[0] == "changes":
		if position, err := strconv.ParseUint(parts[2], 10, 64); err == nil {
			return sendJSON(s.l.changesAfter(parts[1], position))
		}
	case (len(parts) == 3 || len(parts) == 6) && parts[0] == "asset":
		p := s.l.get(parts[1])
		if p == nil || p.is.ID != parts[2] {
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

// serveCopy answers a request for the manifest, or for {rendition}/{what}/{which}.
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
			resp, err := p.serveSegment(ctx, &web.Request{Method: http.MethodGet}, is, r, s.Name())
			if err == nil && resp.Status == http.StatusNotFound { // it is a gap here, since it was listed
				resp.Close()
				resp = web.NewResponse(http.StatusNoContent, nil)
			}
			return resp, err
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
