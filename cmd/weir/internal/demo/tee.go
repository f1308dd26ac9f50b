package demo

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"
	"sync"

	"weir/internal/transport/upstream"
	"weir/internal/transport/web"
)

// A tee sends each upload of the clip to every origin that runs. It logs failures and goes on, as
// an encoder does.
type tee struct {
	log      *slog.Logger
	branches []*branch

	mu    sync.Mutex // guards heads, and life of the branches
	heads []head
}

// A branch leads to one origin.
type branch struct {
	origin *origin
	client *upstream.Client
	life   int64 // of the origin, in which it has got the heads
}

// A head is a file that the clip sends only at its start, and that a restarted origin needs again:
// an init segment or the multivariant playlist.
type head struct {
	req  *web.Request
	body []byte
}

func newTee(origins []*origin, log *slog.Logger) (*tee, error) {
	t := &tee{log: log}
	for _, x := range origins {
		c, err := upstream.New(upstream.Options{Base: &url.URL{Scheme: "http", Host: x.config.Ingest.Listen}, Log: log, Name: x.name})
		if err != nil {
			t.close()
			return nil, err
		}
		t.branches = append(t.branches, &branch{origin: x, client: c, life: x.starts.Load()})
	}
	return t, nil
}

// Serve implements [web.Handler].
func (t *tee) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	var sent sync.WaitGroup
	var pipes []*io.PipeWriter
	var copies []io.Writer
	for _, b := range t.branches {
		if !b.origin.running.Load() {
			t.skip(b)
			continue
		}
		r, w := io.Pipe()
		pipes, copies = append(pipes, w), append(copies, w)
		sent.Go(func() {
			for _, h := range t.missing(b) {
				t.send(ctx, b, h.req, bytes.NewReader(h.body))
			}
			t.send(ctx, b, req, r)
			_, _ = io.Copy(io.Discard, r) // what a failed upload has left would hold up the other
		})
	}
	var kept bytes.Buffer
	name := path.Base(req.Path)
	isHead := strings.HasPrefix(name, "init") || name == "master.m3u8"
	if isHead {
		copies = append(copies, &kept)
	}
	_, err := io.Copy(io.MultiWriter(copies...), req.Body)
	for _, w := range pipes {
		w.CloseWithError(err)
	}
	sent.Wait()
	if err != nil {
		return nil, err
	}
	if isHead {
		t.mu.Lock()
		t.heads = append(t.heads, head{req, kept.Bytes()})
		t.mu.Unlock()
	}
	return web.Text(http.StatusOK, ""), nil
}

// skip notes that an origin may have missed a head.
func (t *tee) skip(b *branch) {
	t.mu.Lock()
	defer t.mu.Unlock()
	b.life = -1
}

// missing returns the heads if the origin has restarted or was skipped since the last call.
func (t *tee) missing(b *branch) []head {
	life := b.origin.starts.Load()
	t.mu.Lock()
	defer t.mu.Unlock()
	if b.life == life {
		return nil
	}
	b.life = life
	return slices.Clone(t.heads)
}

func (t *tee) send(ctx context.Context, b *branch, req *web.Request, body io.Reader) {
	req = req.Clone()
	req.Body = io.NopCloser(body) // the client must not close the pipe
	resp, err := b.client.Serve(ctx, req)
	if err == nil {
		defer resp.Close()
		if resp.Status >= http.StatusMultipleChoices {
			err = fmt.Errorf("status %d", resp.Status)
		}
	}
	if err != nil && ctx.Err() == nil {
		t.log.Warn("pushing the clip", "origin", b.origin.name, "path", req.Path, "error", err)
	}
}

func (t *tee) close() {
	for _, b := range t.branches {
		b.client.Close()
	}
}
