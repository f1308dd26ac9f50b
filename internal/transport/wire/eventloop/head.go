package eventloop

import (
	"net/http"
	"slices"
	"strconv"
	"time"

	"weir/internal/transport/web"
	"weir/internal/transport/wire/adapter"
	"weir/internal/transport/wire/h2"
)

// appendHead appends the status line and the header of a response of HTTP/1.1.
func (l *loop) appendHead(b []byte, t *exchange, resp *web.Response) []byte {
	b = append(b, "HTTP/1.1 "...)
	b = strconv.AppendInt(b, int64(resp.Status), 10)
	b = append(b, ' ')
	b = append(b, http.StatusText(resp.Status)...)
	b = append(b, "\r\n"...)
	common, own, closes := l.fieldsOf(t, resp)
	b = append(b, common.text...)
	dated := common.dated
	for i := range own {
		b, dated = appendField(b, own[i].Name, own[i].Value), dated || own[i].date
	}
	t.closes = t.closes || closes
	if !dated {
		b = appendField(b, "Date", l.dateOf(t))
	}
	if t.tellsLength() {
		b = strconv.AppendInt(append(b, "Content-Length: "...), t.want, 10)
		b = append(b, "\r\n"...)
	} else if t.chunked {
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

// appendFields appends the fields of a response as HTTP/2 has them. It ignores a wish to close the connection:
// the other requests on it have nothing to do with this one.
func (l *loop) appendFields(b []byte, c *h2.Conn, t *exchange, resp *web.Response) []byte {
	common, own, _ := l.fieldsOf(t, resp)
	common.encode()
	for _, f := range common.repeated {
		b = c.AppendRepeated(b, f.Name, f.Value)
	}
	b = append(b, common.block...)
	dated := common.dated
	for i := range own {
		if f := &own[i]; f.repeats {
			b = c.AppendRepeated(b, f.Name, f.Value)
		} else {
			b, dated = h2.AppendField(b, f.Name, f.Value), dated || f.date
		}
	}
	if !dated {
		b = h2.AppendField(b, "Date", l.dateOf(t))
	}
	if t.tellsLength() {
		var digits [20]byte
		b = h2.AppendField(b, "Content-Length", string(strconv.AppendInt(digits[:0], t.want, 10)))
	}
	return b
}

// An ownField is a field of a response that goes on the wire and is not among those rendered before.
type ownField struct {
	web.Field
	date, repeats bool
}

// ownFields are those of the last response with a shared header. The next one has the same names as a rule, and
// most of the values.
type ownFields struct {
	list  []ownField
	valid bool // there was such a response
}

// fieldsOf returns the fields that resp shares with others as they were rendered before, and the rest, which is valid
// until the next call. Closes says that the handler wants the connection closed.
func (l *loop) fieldsOf(t *exchange, resp *web.Response) (common *commonHead, own []ownField, closes bool) {
	common = l.common.of(resp.Base)
	if common != nil && common.own.valid && common.own.update(&resp.Header, l.Account.AltSvc != "") {
		return common, common.own.list, false
	}
	rest := resp
	if common == nil || common.meets(&resp.Header) {
		common = &l.common.none
	} else {
		rest = &web.Response{Header: resp.Header}
	}
	o := &common.own
	o.list, o.valid = slices.Grow(o.list[:0], resp.Header.Len()+1), true
	closes = adapter.AnswerFields(&t.Record, rest, func(name, value string) {
		o.list = append(o.list, ownField{web.Field{Name: name, Value: value}, adapter.IsDate(name), h2.Repeats(name)})
	})
	return common, o.list, closes
}

// update takes the values of h, if it has the names of the list and no value that is not to be sent. The
// listener's Alt-Svc follows these in the list.
func (o *ownFields) update(h *web.Header, altSvc bool) bool {
	list := o.list
	if altSvc {
		list = list[:len(list)-1]
	}
	if h.Len() != len(list) {
		return false
	}
	for f := range h.All() {
		last := &list[0]
		list = list[1:]
		if f.Name != last.Name {
			return false
		}
		if f.Value != last.Value {
			if f.Value == "" || !f.Valid() {
				return false
			}
			last.Value = f.Value
		}
	}
	return true
}

// dateOf returns "the date and time at which the message was originated" (RFC 9110 section 6.6.1).
func (l *loop) dateOf(t *exchange) string {
	if t.known { // it may have waited
		return l.date.Text(time.Now())
	}
	return l.date.Text(t.Start)
}

// commonHeads remember how the headers that many answers share (web.Response.Base) look on the wire.
type commonHeads struct {
	known map[*web.Header]*commonHead
	last  *web.Header
	is    *commonHead // what last looks like
	none  commonHead  // has no fields: its own ones are all of the last response, and are never updated
}

// A commonHead is a shared header as text.
type commonHead struct {
	of      *web.Header
	text    string // of HTTP/1.1
	lengths uint64 // a bit for the length of each name, modulo 64
	dated   bool
	own     ownFields

	// Of HTTP/2, once it was asked for.
	encoded  bool
	repeated []web.Field // those that clients keep in their tables
	block    []byte      // the others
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
		c = renderCommon(h)
		if m.known == nil || len(m.known) >= maxCommonHeads {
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

// encode renders the fields for HTTP/2.
func (c *commonHead) encode() {
	if c.encoded || c.of == nil {
		return
	}
	c.encoded = true
	for f := range c.of.All() {
		switch {
		case h2.Repeats(f.Name):
			c.repeated = append(c.repeated, f)
		case !web.IsHopByHop(f.Name) && !adapter.IsLength(f.Name):
			c.block = h2.AppendCompressedField(c.block, f.Name, f.Value)
		}
	}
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
