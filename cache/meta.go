package cache

import (
	"encoding/binary"
	"math"
	"slices"
	"time"

	"weir/cache/internal/header"
	"weir/internal/transport/web"
)

// The form of what is stored on disk with each body, so that a restart changes nothing: wall-clock
// date, age and lifetime of the response, its header, and which requests it answers.
const metaForm = 2 // 1 had no number of the last purge

// Flags of an object on disk.
const (
	metaMustRevalidate = 1 << iota
	metaNoCache
)

// appendMeta appends a response's head and variant.
func appendMeta(dst []byte, h *head, g group, vary []string, variant string, began uint64) []byte {
	flags := byte(0)
	if h.mustRevalidate {
		flags |= metaMustRevalidate
	}
	if h.noCache {
		flags |= metaNoCache
	}
	dst = append(dst, metaForm, flags, byte(g))
	dst = binary.AppendUvarint(dst, began)
	dst = binary.AppendUvarint(dst, uint64(h.status))
	for _, n := range [...]int64{h.born.UnixNano(), int64(h.lifetime), int64(h.whileRevalidate), int64(h.ifError)} {
		dst = binary.AppendVarint(dst, n)
	}
	dst = binary.AppendUvarint(dst, uint64(len(vary)))
	for _, name := range vary {
		dst = appendText(dst, name)
	}
	dst = appendText(dst, variant)
	all := h.header.Full()
	dst = binary.AppendUvarint(dst, uint64(all.Len()))
	for f := range all.All() {
		dst = appendText(appendText(dst, f.Name), f.Value)
	}
	return dst
}

func appendText(dst []byte, s string) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(s))), s...)
}

// meta is the result of parseMeta.
type meta struct {
	*head   // without its header
	fields  web.Header
	group   group
	vary    []string
	variant string
	began   uint64
}

// answers reports whether the response answers a request with header h (RFC 9111 section 4.1).
func (m *meta) answers(h *web.Header) bool {
	return len(m.vary) == 0 || string(header.AppendVariant(nil, m.vary, h)) == m.variant
}

// parseMeta reads what appendMeta wrote. Responses from disk have been stored, so that all requests
// get an Age.
func parseMeta(p []byte) (meta, bool) {
	r := metaReader{p: p}
	form, flags, g := r.byte(), r.byte(), r.byte()
	m := meta{head: &head{hasAge: true, mustRevalidate: flags&metaMustRevalidate != 0, noCache: flags&metaNoCache != 0}, group: group(g)}
	if form == metaForm {
		m.began = r.uint(math.MaxUint64)
	}
	m.status = uint16(r.uint(999))
	m.born = time.Unix(0, r.int())
	for _, d := range [...]*time.Duration{&m.lifetime, &m.whileRevalidate, &m.ifError} {
		*d = time.Duration(r.int())
		r.bad = r.bad || *d < 0
	}
	for range r.uint(header.MaxVary) {
		m.vary = append(m.vary, r.text())
	}
	m.variant = r.text()
	n := r.uint(uint64(len(p)))
	m.fields.Grow(int(min(n, 64)))
	for range n {
		if name, value := r.text(), r.text(); !r.bad {
			m.fields.Add(name, value)
		}
	}
	ok := !r.bad && len(r.p) == 0 && (form == metaForm || form == 1) && m.group < groups && m.status >= 100 && slices.IsSorted(m.vary)
	return m, ok
}

// headOf returns the head that was read.
func (c *Cache) headOf(m meta) *head {
	m.has = rareFieldsOf(&m.fields)
	m.header = c.headers.Header(&m.fields)
	return m.head
}

// A metaReader reads numbers and text, and remembers errors.
type metaReader struct {
	p   []byte
	bad bool
}

func (r *metaReader) skip(n int) {
	if n <= 0 {
		r.bad, r.p = true, nil
		return
	}
	r.p = r.p[n:]
}

func (r *metaReader) byte() byte {
	if len(r.p) == 0 {
		r.bad = true
		return 0
	}
	b := r.p[0]
	r.p = r.p[1:]
	return b
}

func (r *metaReader) uint(most uint64) uint64 {
	v, n := binary.Uvarint(r.p)
	r.skip(n)
	if v > most || r.bad {
		r.bad = true
		return 0
	}
	return v
}

func (r *metaReader) int() int64 {
	v, n := binary.Varint(r.p)
	r.skip(n)
	return v
}

func (r *metaReader) text() string {
	n := r.uint(uint64(len(r.p)))
	if r.bad || n > uint64(len(r.p)) {
		r.bad = true
		return ""
	}
	s := string(r.p[:n])
	r.p = r.p[n:]
	return s
}
