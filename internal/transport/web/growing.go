package web

import (
	"context"
	"math"
	"net/http"
	"time"
)

// Growing selects ranges of bodies that are still growing and whose length is not known yet. A range with both ends
// waits until its last byte has arrived, any other until the body is complete. After Patience, or when ctx is done, the
// response is the whole body, as it grows.
//
// A range from the first byte on, "bytes=0-", does not wait: it is the whole body, and players that request everything
// like this (FFmpeg does) would get each live segment at its end instead of as it arrives.
type Growing struct {
	Patience time.Duration

	// Follow responds to a range up to [OpenEnd] at once and sends the body to its end, with OpenEnd in Content-Range
	// (RFC 8673 section 2): for clients that know what that means.
	Follow bool
}

// Select selects from resp as the function [Select] does, and may wait.
func (g Growing) Select(ctx context.Context, req *Request, resp *Response) *Response {
	resp, ranges := choose(req, resp)
	if ranges == nil {
		return resp
	}
	if resp.Body.Len() < 0 {
		if _, ok := resp.Body.(Drainer); ok {
			return resp // to wait would store it in memory
		}
		if len(ranges) == 1 && ranges[0].First == 0 && (ranges[0].Last < 0 || ranges[0].Last >= OpenEnd) && !g.Follow {
			return resp
		}
		if g.await(ctx, resp.Body, ranges) {
			return follow(resp, ranges[0].First)
		}
	}
	return selectRanges(ranges, resp)
}

// await waits for the bytes that the ranges need. It reports whether to send the body from the first one on as it grows.
func (g Growing) await(ctx context.Context, b Body, ranges []Range) bool {
	ctx, cancel := context.WithTimeout(ctx, g.Patience)
	defer cancel()
	r := ranges[0]
	if open := g.Follow && len(ranges) == 1 && r.First >= 0 && r.Last == OpenEnd; open {
		_, _, _ = Await(ctx, b, r.First) // after an error there is nothing yet
		return b.Len() < 0
	}
	need := r.Last
	if len(ranges) > 1 || r.First < 0 || r.Last < 0 || r.Last >= OpenEnd {
		need = math.MaxInt64
	}
	_, _, _ = Await(ctx, b, need)
	return false
}

// follow makes resp a 206 with everything from off on, of any length.
func follow(resp *Response, off int64) *Response {
	resp.Status = http.StatusPartialContent
	resp.Header.Set("Content-Range", ContentRange(off, OpenEnd, -1))
	resp.Body = &tail{resp.Body, off}
	return resp
}

// A tail is a growing body from off on.
type tail struct {
	Body
	off int64
}

// Len implements [Body].
func (t *tail) Len() int64 {
	if n := t.Body.Len(); n >= 0 {
		return max(0, n-t.off)
	}
	return -1
}

// View implements [Body]. The tail is aborted if the body ends before off: the response has promised at least one byte.
func (t *tail) View(off int64) ([]byte, State) {
	p, st := t.Body.View(t.off + off)
	if len(p) == 0 && st == Complete && t.Body.Len() <= t.off {
		st = Aborted
	}
	return p, st
}

// File implements [Body].
func (t *tail) File(off int64) (fd uintptr, pos, n int64, ok bool) { return t.Body.File(t.off + off) }

// Watch implements [Body].
func (t *tail) Watch(off int64, wake func()) (stop func()) { return t.Body.Watch(t.off+off, wake) }

// Err returns why the body was aborted.
func (t *tail) Err() error { return AbortReason(t.Body) }
