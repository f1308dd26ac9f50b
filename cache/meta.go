package cache

import (
	"encoding/binary"
	"math"
	"slices"
	"time"

	"weir/cache/internal/header"
	"weir/internal/format/varint"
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
		dst = varint.AppendString(dst, name)
	}
	dst = varint.AppendString(dst, variant)
	all := h.header.Full()
	dst = binary.AppendUvarint(dst, uint64(all.Len()))
	for f := range all.All() {
		dst = varint.AppendString(varint.AppendString(dst, f.Name), f.Value)
	}
	return dst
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
	r := varint.NewReader(p)
	form, flags, g := r.Byte(), r.Byte(), r.Byte()
	m := meta{head: &head{hasAge: true, mustRevalidate: flags&metaMustRevalidate != 0, noCache: flags&metaNoCache != 0}, group: group(g)}
	if form == metaForm {
		m.began = r.Uint(math.MaxUint64)
	}
	m.status = uint16(r.Uint(999))
	m.born = time.Unix(0, r.Int())
	for _, d := range [...]*time.Duration{&m.lifetime, &m.whileRevalidate, &m.ifError} {
		*d = time.Duration(r.Int())
		r.Require(*d >= 0)
	}
	for range r.Uint(header.MaxVary) {
		m.vary = append(m.vary, r.Text(math.MaxInt))
	}
	m.variant = r.Text(math.MaxInt)
	n := r.Count(math.MaxInt, 2)
	m.fields.Grow(min(n, 64))
	for range n {
		if name, value := r.Text(math.MaxInt), r.Text(math.MaxInt); !r.Failed() {
			m.fields.Add(name, value)
		}
	}
	ok := r.Done() && (form == metaForm || form == 1) && m.group < groups && m.status >= 100 && slices.IsSorted(m.vary)
	return m, ok
}

// headOf returns the head that was read.
func (c *Cache) headOf(m meta) *head {
	m.has = rareFieldsOf(&m.fields)
	m.header = c.headers.Header(&m.fields)
	return m.head
}
