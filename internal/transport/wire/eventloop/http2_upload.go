package eventloop

import (
	"bytes"
	"net/http"
	"strings"

	"weir/internal/transport/web"
	"weir/internal/transport/wire/adapter"
	"weir/internal/transport/wire/h2"
)

// An upload is the body of a request of HTTP/2. As over HTTP/1.1 it is read whole before the handler is asked.
type upload struct {
	req  web.Request
	data []byte
}

// uploadsOfOne is how many bodies of the largest size one connection may have held at once.
const uploadsOfOne = 16

// expect has the exchange wait for the body of l.req, which has length bytes unless that is -1.
func (h *http2) expect(t *exchange, length int64) {
	l := h.loop
	if length > l.HTTP2.MaxBody {
		h.refuse(t, adapter.BodyTooLarge(l.HTTP2.MaxBody))
		return
	}
	t.upload = &upload{req: *l.req}
	t.hold(receiving)
	if strings.EqualFold(l.req.Header.Get("expect"), "100-continue") {
		h.inform(t, http.StatusContinue, &web.Header{})
	}
}

// Data implements [h2.Handler].
func (h *http2) Data(s *h2.Stream, p []byte, last bool) {
	l, t, n := h.loop, s.Owner.(*exchange), int64(len(p))
	switch {
	case t.stage != receiving: // it was refused
		return
	case int64(len(t.upload.data))+n > l.HTTP2.MaxBody:
		h.refuse(t, adapter.BodyTooLarge(l.HTTP2.MaxBody))
		return
	case (h.uploads+n)/uploadsOfOne > l.HTTP2.MaxBody || l.uploads.Load()+n > l.HTTP2.MaxUploads:
		h.refuse(t, adapter.NoRoomForBody("as many bytes of requests' bodies are held as may be: %d of a connection, %d in all",
			uploadsOfOne*l.HTTP2.MaxBody, l.HTTP2.MaxUploads))
		return
	}
	t.upload.data = append(t.upload.data, p...)
	h.uploads += n
	l.uploads.Add(n)
	if !last {
		return
	}
	*l.req = t.upload.req
	l.req.Came = l.now
	if len(t.upload.data) > 0 {
		l.req.Body = bytes.NewReader(t.upload.data)
	}
	l.start(t)
}

// dropUpload gives back what the body of a request was charged.
func (h *http2) dropUpload(t *exchange) {
	if t.upload != nil {
		h.uploads -= int64(len(t.upload.data))
		h.loop.uploads.Add(-int64(len(t.upload.data)))
		t.upload = nil
	}
}
