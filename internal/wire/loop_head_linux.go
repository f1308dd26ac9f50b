package wire

import (
	"net/http"
	"strconv"
	"time"

	"weir/internal/web"
	"weir/internal/wire/adapter"
)

// appendHead appends the status line and the header of an answer.
func (l *loop) appendHead(b []byte, t *exchange, resp *web.Response) []byte {
	b = append(b, "HTTP/1.1 "...)
	b = strconv.AppendInt(b, int64(resp.Status), 10)
	b = append(b, ' ')
	b = append(b, http.StatusText(resp.Status)...)
	b = append(b, "\r\n"...)
	dated := false
	if c := l.common.of(resp.Base); c != nil && !c.meets(&resp.Header) {
		b, dated = append(b, c.text...), c.dated
		l.own.Header = resp.Header
		resp = &l.own
	}
	if adapter.AnswerFields(&t.Record, resp, func(name, value string) {
		dated = dated || adapter.IsDate(name)
		b = appendField(b, name, value)
	}) {
		t.closes = true
	}
	if !dated {
		made := t.Start
		if t.c.exchange == t { // it may have waited: "the date and time at which the message was originated"
			made = time.Now()
		}
		b = appendField(b, "Date", l.f.date.Text(made))
	}
	switch {
	case t.Status == http.StatusNoContent || t.Status == http.StatusNotModified:
	case t.want >= 0 && (t.body != nil || t.Method != http.MethodHead):
		b = strconv.AppendInt(append(b, "Content-Length: "...), t.want, 10)
		b = append(b, "\r\n"...)
	case t.chunked:
		b = append(b, "Transfer-Encoding: chunked\r\n"...)
	}
	if t.closes {
		b = append(b, "Connection: close\r\n"...)
	}
	return append(b, "\r\n"...)
}

func appendField(b []byte, name, value string) []byte {
	return append(append(append(append(b, name...), ": "...), value...), "\r\n"...)
}

// commonHeads remember how the headers that many answers share (web.Response.Base) look on the wire.
type commonHeads struct {
	known map[*web.Header]*commonHead
	last  *web.Header
	is    *commonHead // what last looks like
}

// A commonHead is a shared header as text.
type commonHead struct {
	of      *web.Header
	text    string
	lengths uint64 // a bit for the length of each name, modulo 64
	dated   bool
}

// maxCommonHeads bounds how many are remembered.
const maxCommonHeads = 512

// of returns what h looks like; nil: it has to be looked at each time.
func (m *commonHeads) of(h *web.Header) *commonHead {
	switch h {
	case nil:
		return nil
	case m.last:
		return m.is
	}
	c, ok := m.known[h]
	if !ok {
		if c = renderCommon(h); m.known == nil || len(m.known) >= maxCommonHeads {
			m.known = make(map[*web.Header]*commonHead)
		}
		m.known[h] = c
	}
	m.last, m.is = h, c
	return c
}

func renderCommon(h *web.Header) *commonHead {
	c := &commonHead{of: h}
	var text []byte
	for f := range h.All() {
		switch {
		case len(f.Name) == len("Connection") && web.IsHopByHop(f.Name), !f.Valid():
			return nil // it says what becomes of others, or is a mistake to be told of
		case web.IsHopByHop(f.Name) || adapter.IsLength(f.Name):
			continue
		}
		text = appendField(text, f.Name, f.Value)
		c.lengths |= 1 << (len(f.Name) % 64)
		c.dated = c.dated || adapter.IsDate(f.Name)
	}
	c.text = string(text)
	return c
}

// meets reports whether an answer's own fields have a say in the shared ones: they hide those of
// their name, and Connection may name any.
func (c *commonHead) meets(own *web.Header) bool {
	for f := range own.All() {
		if len(f.Name) == len("Connection") && web.IsHopByHop(f.Name) || c.lengths&(1<<(len(f.Name)%64)) != 0 && c.of.Has(f.Name) {
			return true
		}
	}
	return false
}
