package web

import (
	"iter"
	"net/http"
	"sync"
)

// A Response is an HTTP response.
//
// Its header has two layers so that a cached response costs no copy: Base is
// shared by every response made from one stored object and is never changed;
// Header has the fields of this response alone and hides those of the same name
// in Base. Content-Length is not a field: the wire derives it from the Body.
type Response struct {
	Status int
	Base   *Header // shared, immutable; nil: none
	Header Header  // this response's own; a field with value "" hides one of Base and is not sent
	Body   Body    // nil: none

	// MinRate is how many bytes/s the client must read on average, if that is more than the listener demands: a
	// slower player could not play what it gets. 0: no more than that.
	MinRate int64

	// MayPause reports whether the node can afford to wait for this client beyond the listener's limit: a player that
	// is paused in a film stops reading in the middle of a segment. It must not block. nil: never.
	MayPause func() bool

	// Endless says that the Body may never end. It is read once and in order, and its bytes are valid until the next are
	// viewed. An HTTP/1.0 client receives it until the connection closes.
	Endless bool

	// Resume returns the request to which another process responds with the rest of an Endless body, from an offset on, or
	// nil if the body is ending. The offset is within the bytes that were last viewed, or at their end. nil: it has none.
	Resume func(off int64) *Request

	// Revoked is closed when the client may receive no more. The listener then cuts a client that it is waiting for; the
	// Body has to end by itself for any other. nil: never.
	Revoked <-chan struct{}

	// Sent gets the bytes of the body added that have gone out, when the response has ended. nil: nobody counts.
	Sent ByteCounter

	answer *answer // that it is a part of; nil: none
}

// NewResponse returns a Response with the given name, value header pairs.
func NewResponse(status int, body Body, pairs ...string) *Response {
	return &Response{Status: status, Header: NewHeader(pairs...), Body: body}
}

// room is how many fields of its own a response of NewAnswer can have without another allocation.
const room = 10

// An answer is a Response with room for its own fields.
type answer struct {
	Response
	room   [room]Field
	stored *StoredHeader // that it began with; nil: none
}

var answers = sync.Pool{New: func() any { return new(answer) }}

// NewAnswer returns a Response that shares base, with room for a few fields of its own. It is for one request: a
// handler that returns it from [AsyncHandler.Start] keeps neither it nor its Header.
func NewAnswer(status int, base *Header) *Response {
	a := answers.Get().(*answer)
	a.Status, a.Base, a.Header.fields, a.answer = status, base, a.room[:0], a
	return &a.Response
}

// Recycle returns r to the pool of NewAnswer, and does nothing for other responses. The caller of
// [AsyncHandler.Start] calls it after sending r, and must not use r again. It does not close the Body.
func (r *Response) Recycle() {
	if a := r.answer; a != nil && r == &a.Response { // and not a copy
		*a = answer{}
		answers.Put(a)
	}
}

// Text returns a Response of plain text that no cache stores, for errors and small status pages.
func Text(status int, text string) *Response {
	return NewResponse(status, String(text), "Content-Type", "text/plain; charset=utf-8",
		"Cache-Control", "no-store", "X-Content-Type-Options", "nosniff")
}

// Get returns the first value of name, as the client will see it, or "".
func (r *Response) Get(name string) string {
	if r.Header.Has(name) {
		return r.Header.Get(name)
	}
	if r.Base != nil {
		return r.Base.Get(name)
	}
	return ""
}

// Joined returns all values of name, as the client will see them, as one list.
func (r *Response) Joined(name string) string {
	if r.Header.Has(name) || r.Base == nil {
		return r.Header.Joined(name)
	}
	return r.Base.Joined(name)
}

// Fields yields the header as the client will see it: the fields of Base that Header does not hide, then Header.
func (r *Response) Fields() iter.Seq[Field] {
	return func(yield func(Field) bool) {
		if r.Base != nil {
			for i := range r.Base.fields {
				if f := r.Base.fields[i]; !r.Header.Has(f.Name) && !yield(f) {
					return
				}
			}
		}
		for i := range r.Header.fields {
			if f := r.Header.fields[i]; f.Value != "" && !yield(f) {
				return
			}
		}
	}
}

// Flatten returns the header as the client will see it, as one new Header.
func (r *Response) Flatten() Header {
	var h Header
	if r.Base != nil {
		h.Grow(r.Base.Len() + r.Header.Len())
	}
	for f := range r.Fields() {
		h.fields = append(h.fields, f)
	}
	return h
}

// Close closes the Body if there is one, for callers that discard a Response.
func (r *Response) Close() {
	if r.Body != nil {
		r.Body.Close()
	}
}

// HasBody reports whether a response with this status to this method carries a
// payload (RFC 9110 section 6.4.1).
func HasBody(method string, status int) bool {
	return method != http.MethodHead && status >= 200 && status != http.StatusNoContent && status != http.StatusNotModified
}

// IsInterim reports whether a response of this status goes ahead of the final one and is passed on: any
// 1xx but those of one connection, 100 and 101 (RFC 9110 section 15.2).
func IsInterim(status int) bool { return status > 101 && status < 200 }

// A ByteCounter adds up bytes, as an atomic.Int64 does. Any goroutine may call it.
type ByteCounter interface {
	Add(n int64) (sum int64)
}
