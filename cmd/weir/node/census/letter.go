package census

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"weir/edge/audience"
	"weir/edge/cluster"
	"weir/edge/cluster/ledger"
	"weir/internal/web"
)

// Path is where edges ask each other about viewers, on their peer listeners. They use POST: an edge of an earlier
// release refuses that, and would pass a GET on to an origin.
const Path = "/-/viewers"

const (
	askTimeout  = 2 * time.Second // for one answer
	askAtOnce   = 32
	maxQuestion = 64 << 10 // what a peer listener takes
	maxAnswer   = audience.MaxForm
)

var errOlder = errors.New("an edge of a version that does not count viewers")

// A question is a request of another edge, in JSON.
type question struct {
	Snapshot bool `json:"snapshot,omitempty"` // send it
}

// An answer is one line of JSON, and after it the wire form of the snapshot if that was asked for.
type answer struct {
	snapshot *audience.Snapshot
}

// Serve answers another edge whose signature was verified.
func (c *Census) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	body, err := ledger.ReadLetter(req, maxQuestion)
	if err != nil {
		return nil, err
	}
	var q question
	var a *answer
	if err = json.Unmarshal(body, &q); err == nil {
		a, err = c.answer(ctx, &q)
	}
	if err != nil {
		return nil, &web.Error{Status: http.StatusBadRequest, Reason: "form", Err: err}
	}
	text, err := json.Marshal(a)
	if err != nil {
		return nil, err
	}
	if text = append(text, '\n'); a.snapshot != nil {
		text = a.snapshot.Append(text)
	}
	return web.NewResponse(http.StatusOK, web.Bytes(text), "Cache-Control", "no-store"), nil
}

// ask asks one edge.
func ask(ctx context.Context, p cluster.Peer, q *question) (*answer, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, askTimeout, fmt.Errorf("no answer within %v", askTimeout))
	defer cancel()
	text, err := exchange(ctx, p, q)
	if cause := context.Cause(ctx); err != nil && cause != nil {
		err = cause
	}
	if err != nil {
		return nil, err
	}
	line, form, _ := bytes.Cut(text, []byte("\n"))
	var a answer
	if err = json.Unmarshal(line, &a); err == nil && q.Snapshot {
		if a.snapshot, err = audience.ParseSnapshot(form); err == nil {
			a.snapshot.Edge = p.Name()
		}
	}
	if err != nil {
		return nil, fmt.Errorf("its answer is not understood: %w", err)
	}
	return &a, nil
}

func exchange(ctx context.Context, p cluster.Peer, q *question) ([]byte, error) {
	body, err := json.Marshal(q)
	if err != nil {
		return nil, err
	}
	resp, err := p.Serve(ctx, ledger.Letter(Path, body))
	if err != nil {
		return nil, err
	}
	defer resp.Close()
	switch {
	case resp.Status == http.StatusMethodNotAllowed:
		return nil, errOlder
	case resp.Status != http.StatusOK || resp.Body == nil:
		return nil, fmt.Errorf("answered %d", resp.Status)
	}
	return web.ReadAll(ctx, resp.Body, maxAnswer)
}

// each calls f for all peers, askAtOnce at a time, and waits for them.
func each(peers []cluster.Peer, f func(i int, p cluster.Peer)) {
	var asking sync.WaitGroup
	slots := make(chan struct{}, askAtOnce)
	for i, p := range peers {
		slots <- struct{}{}
		asking.Go(func() {
			defer func() { <-slots }()
			f(i, p)
		})
	}
	asking.Wait()
}
