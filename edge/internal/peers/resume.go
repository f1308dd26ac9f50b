package peers

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"time"

	"weir/edge/internal/exchange"
	"weir/edge/internal/request"
	"weir/internal/base/backoff"
	"weir/internal/base/redact"
	"weir/internal/transport/web"
)

// resumableBody is a response body that continues from another upstream if the first one fails. It is a
// [web.Drainer].
type resumableBody struct {
	*exchange.UpstreamBody
	stage       *Stage
	request     *request.Request
	peerRequest *web.Request // as it was sent to an edge
	peer        Peer         // that sends the first response; nil: an origin does
	part        request.ByteRange

	originsOnly bool // the rest from a peer was cut short, too: only origins are asked from now on
	relaying    bool // counted in relayedBodies
	mu          sync.Mutex
}

// resumable wraps the body of an upstream's response. If the upstream cuts it short, the rest is
// requested from another upstream, or from the same one, at the same byte of the same version: a strong
// entity tag identifies the version at all origins. Req is r as it was sent to an edge.
func (p *Stage) resumable(resp *web.Response, r *request.Request, req *web.Request) *web.Response {
	if resp == nil || resp.Body == nil {
		return resp
	}
	h, ok := resp.Body.(*exchange.UpstreamBody)
	if !ok {
		return resp // it is wrapped already
	}
	if _, ok := h.Body.(web.Drainer); !ok {
		_, shared := h.Body.(*web.Shared)
		if b, st := h.View(0); shared || st == web.Complete && int64(len(b)) == h.Len() {
			h.Cancel(nil)
			resp.Body = h.Body // the whole body is in memory
			return resp
		}
	}
	s := &resumableBody{UpstreamBody: h, stage: p, request: r, peerRequest: req, part: request.ByteRange{Last: -1, Total: h.Len()}}
	if tag := resp.Get("ETag"); strings.HasPrefix(tag, `"`) {
		switch {
		case resp.Status == http.StatusOK:
			s.part.ETag = tag
		case resp.Status == http.StatusPartialContent && r.Range != nil && r.Range.Matches(resp):
			s.part = *r.Range
		}
	}
	if resp.Get(request.NodeField) != "" && !req.Header.Has(request.ShieldField) {
		s.setRelaying(true)
	}
	resp.Body = s
	return resp
}

// A body may be resumed any number of times as long as that makes progress: only attempts that together
// bring less than minProgress count, up to maxResumes in a row. The pauses between them grow, so that an
// upstream that restarts is back for the last attempt.
const (
	maxResumes  = 6
	minProgress = 64 << 10
)

// Drain implements [web.Drainer].
func (s *resumableBody) Drain(ctx context.Context, w io.Writer) (int64, error) {
	sink := &exchange.TrackingWriter{Dest: w}
	n, err := s.copy(ctx, sink, s.peer, s.Body, 0)
	if err == nil || ctx.Err() != nil || sink.Err != nil {
		return n, err
	}
	first := err
	if s.OnCut != nil {
		s.OnCut(ctx, first)
	}
	if n == s.part.Length() {
		return n, nil // only the end mark was missing
	}
	for try, brought := 0, int64(0); s.part.ETag != "" && try < maxResumes; try++ {
		if !backoff.Sleep(ctx, pauseBefore(try)) {
			err = context.Cause(ctx)
			break
		}
		var more int64
		more, err = s.resume(ctx, sink, s.part.First+n)
		n += more
		brought += more
		switch {
		case err == nil:
			s.stage.metrics.resumes.WithLabelValues("ok").Inc()
			if ok, before := s.stage.quiet.Allow("resume", time.Second); ok {
				s.stage.opts.Log.Info("upstream cut a response, which was resumed", "path", redact.Path(s.request.Path), "error", first, "suppressed", before)
			}
			return n, nil
		case ctx.Err() != nil || sink.Err != nil:
			return n, err
		case errors.Is(err, errNoResume):
			try = maxResumes
		case brought >= minProgress:
			try, brought = -1, 0
		}
	}
	s.stage.metrics.resumes.WithLabelValues("failed").Inc()
	return n, errors.Join(first, err)
}

func pauseBefore(try int) time.Duration {
	return [...]time.Duration{0, 100 * time.Millisecond, 300 * time.Millisecond, time.Second, 2 * time.Second, 4 * time.Second}[min(try, 5)]
}

// resume writes the representation from position at on, from the first upstream that has the same
// version. It returns the number of bytes written.
func (s *resumableBody) resume(ctx context.Context, w *exchange.TrackingWriter, at int64) (int64, error) {
	p := s.stage
	if !s.request.NoPeer && !s.originsOnly {
		s.setRelaying(true) // before the request is sent: if two edges ask each other, at least one of them must notice
		if n, err := s.resumeFromPeer(ctx, p.opts.Cluster, "peer", w, at); err != errNoUpstream {
			return n, err
		}
	}
	s.setRelaying(false)
	if p.opts.Shield != nil && !s.originsOnly && !p.shieldSkipped(s.request.OwnerKey()) && p.checkShield(ctx, s.request.OwnerKey()) {
		if n, err := s.resumeFromPeer(ctx, p.opts.Shield, "shield", w, at); err != errNoUpstream {
			return n, err
		}
	}
	if err := p.mayFallBack(ctx, s.request); err != nil {
		return 0, errors.Join(errNoUpstream, err)
	}
	req, from := s.rangeRequest(at, "origin")
	var n int64
	verdict := errNoUpstream
	err := p.opts.Next.TryEach(ctx, req, func(resp *web.Response) (done bool, cut error) {
		skip, ok := s.continues(resp, from, at)
		if !ok {
			if resp.Status < 500 && resp.Status != http.StatusTooManyRequests {
				verdict = errNoResume
			}
			resp.Close()
			return false, nil
		}
		n, verdict = s.copyRest(ctx, w, nil, resp, skip, at)
		if verdict != nil && w.Err == nil && ctx.Err() == nil {
			cut = verdict
		}
		return true, cut
	})
	if err != nil {
		return 0, err
	}
	return n, verdict
}

var (
	// errNoResume says that no upstream has the rest of this version, and that a retry is useless.
	errNoResume = errors.New("no upstream has the rest of the body")
	// errNoUpstream says that no upstream can be reached at the moment.
	errNoUpstream = errors.New("no upstream is reachable")
)

// resumeFromPeer is resume from the edge of a ring that owns the key now. The error errNoUpstream means
// that the next upstream is to be asked.
func (s *resumableBody) resumeFromPeer(ctx context.Context, of Ring, who string, w *exchange.TrackingWriter, at int64) (int64, error) {
	p := s.stage
	req, from := s.rangeRequest(at, who)
	for range 2 {
		peer, self := of.Owner(s.request.OwnerKey())
		if self || peer == nil {
			break
		}
		rctx, cancel := context.WithCancelCause(ctx)
		resp, err := p.send(rctx, cancel, peer, who, req, 2*p.opts.HopTimeout)
		switch {
		case ctx.Err() != nil:
			if err == nil {
				resp.Close()
			}
			return 0, context.Cause(ctx)
		case err != nil || resp.Get(request.NodeField) == "":
			if err == nil {
				resp.Close()
			}
			if !notPeersFault(err) {
				p.opts.Cluster.Failed(peer.Name())
			}
			p.opts.Sender.Failover(who)
			continue
		}
		skip, ok := s.continues(resp, from, at)
		if !ok || resp.Get(request.RefusedField) != "" {
			resp.Close() // an origin may still have the rest
			break
		}
		n, err := s.copyRest(ctx, w, peer, resp, skip, at)
		if err != nil && w.Err == nil && ctx.Err() == nil {
			s.originsOnly = true
			p.bodyCut(ctx, peer, err)
		}
		return n, err
	}
	return 0, errNoUpstream
}

// rangeRequest returns the request for the rest of the body from position at on, and the first position
// that it asks for. If the length of the whole is unknown there may be no more bytes: then the request
// includes the last byte received, so that the response names the version and the length.
func (s *resumableBody) rangeRequest(at int64, who string) (*web.Request, int64) {
	req, peer := s.peerRequest.Clone(), who != "origin"
	for _, name := range [...]string{"If-None-Match", "If-Modified-Since", request.SliceField, request.ListedField, request.HintedField, request.MarkField, request.NodeField, request.ShieldField,
		request.InsistField, request.TreeField} {
		req.Header.Del(name)
	}
	from := at
	if s.part.Length() < 0 {
		from = max(0, at-1)
	}
	last := ""
	switch {
	case s.part.Last >= 0:
		last = fmt.Sprint(s.part.Last)
	case peer:
		last = fmt.Sprint(int64(web.OpenEnd)) // also if the body is still growing (RFC 8673)
	}
	if !peer {
		req.Header.Set("CDN-Loop", s.stage.opts.Loop.Add(s.request.CDNLoop))
	}
	req.Header.Set("Range", fmt.Sprintf("bytes=%d-%s", from, last))
	req.Header.Set("If-Range", s.part.ETag)
	if peer {
		req.Header.Set(request.TreeField, treeField(depthDirect, s.stage.opts.Node))
		req.Header.Set(request.ResumeField, "1")
		if s.stage.opts.Shield != nil {
			req.Header.Set(request.ResumeField, resumeWithShield)
		}
		if who == "shield" {
			req.Header.Set(request.ShieldField, "1")
		}
		if s.request.Range != nil {
			req.Header.Set(request.SliceField, s.request.Range.ContentRange())
		}
	}
	return req, from
}

// resumeWithShield is the value of [request.ResumeField] from an edge that has a shield.
const resumeWithShield = "2"

// continues reports whether the response to a range request from position from on contains the rest of
// this body from at on, and how many bytes to skip. Version and lengths have to match what is known.
func (s *resumableBody) continues(resp *web.Response, from, at int64) (skip int64, ok bool) {
	if resp.Body == nil || resp.Get("ETag") != s.part.ETag {
		return 0, false
	}
	length := resp.Body.Len()
	switch resp.Status {
	case http.StatusPartialContent:
		r, total, ok := web.ParseContentRange(resp.Get("Content-Range"))
		if !ok || r.First != from || total >= 0 && s.part.Total >= 0 && total != s.part.Total {
			return 0, false
		}
		if total < 0 && r.Last == web.OpenEnd && s.part.Last < 0 {
			return at - from, true // the body is still growing, and its end unknown
		}
		end := s.part.Last
		if end < 0 {
			end = max(total, s.part.Total) - 1
		}
		if r.Last != end || length >= 0 && length != r.Last-r.First+1 {
			return 0, false
		}
		if s.part.Total < 0 {
			s.part.Total = total
		}
		return at - from, true
	case http.StatusOK: // the upstream supports no ranges, or does not know the length yet
		if s.part.Last >= 0 || length >= 0 && (s.part.Total >= 0 && length != s.part.Total || length < at) {
			return 0, false
		}
		if s.part.Total < 0 {
			s.part.Total = length
		}
		return at, true
	}
	return 0, false
}

// copyRest writes the body of a response without its first skip bytes. That is what follows from
// position at on. Peer is nil if the response is an origin's.
func (s *resumableBody) copyRest(ctx context.Context, w *exchange.TrackingWriter, peer Peer, resp *web.Response, skip, at int64) (int64, error) {
	defer resp.Close()
	n, err := s.copy(ctx, w, peer, resp.Body.(*exchange.UpstreamBody).Body, skip) // streamed, not buffered first
	if length := s.part.Length(); err == nil && length >= 0 && at-s.part.First+n != length {
		err = fmt.Errorf("%w: at %d bytes of %d", web.ErrAborted, at-s.part.First+n, length)
	}
	return n, err
}

// copy writes body from off on. It gives a silent peer up only if the rest can be had elsewhere.
func (s *resumableBody) copy(ctx context.Context, w *exchange.TrackingWriter, peer Peer, body web.Body, off int64) (int64, error) {
	if peer == nil || s.part.ETag == "" {
		return web.Copy(ctx, w, body, off)
	}
	return s.stage.copyWhileAlive(ctx, w, peer, body, off)
}

// setRelaying records whether the rest of the body comes from a peer.
func (s *resumableBody) setRelaying(on bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if on == s.relaying {
		return
	}
	s.relaying = on
	if on {
		s.stage.relays.add(s.request.Key)
	} else {
		s.stage.relays.remove(s.request.Key)
	}
}

// Err returns why the body was aborted, if it says.
func (s *resumableBody) Err() error { return web.AbortReason(s.Body) }

// Close implements [web.Body].
func (s *resumableBody) Close() {
	s.setRelaying(false)
	s.UpstreamBody.Close()
}
