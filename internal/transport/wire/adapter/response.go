package adapter

import (
	"context"
	"errors"
	"net/http"
	"strconv"

	"weir/internal/transport/web"
)

// Sane turns what a handler returned into a Response that can be sent.
func Sane(r *Record, resp *web.Response, err error) *web.Response {
	switch {
	case err != nil && isGone(r.Err):
		return web.Text(statusGone, "") // nobody reads it; it is counted
	case err != nil:
		r.Reason = web.ReasonOf(err)
		if web.StatusOf(err) == http.StatusInternalServerError {
			r.failed(err)
		}
		return web.ErrorResponse(err)
	case resp == nil:
		r.failed(errors.New("BUG: the handler returned neither a response nor an error"))
		return web.ErrorResponse(ErrPanic)
	case resp.Status < 200 || resp.Status > 599:
		r.failed(errors.New("BUG: the handler answered with status " + strconv.Itoa(resp.Status)))
		resp.Close()
		return web.ErrorResponse(ErrPanic)
	}
	return resp
}

// statusGone is what an exchange counts as whose client did not wait for the
// answer. No client sees it.
const statusGone = 499

// Settle looks at a body before the answer's header is sent. One that was
// aborted before its first byte is answered as an error while that is still
// possible. For an HTTP/1.0 client, who knows no chunks, a body of unknown
// length is waited for: it could not tell a cut from the end otherwise.
func Settle(r *Record, ctx func() context.Context, http10 bool, resp *web.Response) *web.Response {
	r.sent = resp.Sent
	if resp.Body == nil || r.Method == http.MethodHead { // it is there for its length
		return resp
	}
	http10 = http10 && !resp.Endless
	if d, ok := resp.Body.(web.Drainer); ok {
		if !http10 || d.Len() >= 0 {
			return resp
		}
		whole, err := gather(ctx(), d, &r.Acc.gathered)
		switch {
		case errors.Is(err, errGathering):
			resp.Body.Close()
			return web.ErrorResponse(err)
		case errors.Is(err, web.ErrTooLarge):
			return cutOff(resp, "the answer has no length and more than 64 MiB, which HTTP/1.0 cannot carry: ask by HTTP/1.1")
		case err != nil:
			return cutOff(resp, cutEarly)
		}
		resp.Body.Close()
		resp.Body = whole
		return resp
	}
	p, st := resp.Body.View(0)
	if http10 && resp.Body.Len() < 0 {
		for off := int64(len(p)); st == web.Open || len(p) > 0; off += int64(len(p)) {
			var err error
			if p, st, err = web.Await(ctx(), resp.Body, off); err != nil {
				st = web.Aborted
				break
			}
		}
		if st != web.Aborted {
			return resp
		}
		p = nil
	}
	if len(p) > 0 || st != web.Aborted {
		return resp
	}
	r.BodyFailed(resp.Body.Len(), web.AbortReason(resp.Body))
	return cutOff(resp, cutEarly)
}

const cutEarly = "the answer was cut off before its first byte"

func cutOff(resp *web.Response, why string) *web.Response {
	err := web.Errorf(http.StatusBadGateway, "%s", why)
	err.Reason = "upstream_aborted"
	resp.Body.Close()
	return web.ErrorResponse(err)
}
