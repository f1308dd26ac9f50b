// Package header stores the headers of many cached responses in little memory, and tells
// which requests a stored response answers (Vary, RFC 9111 section 4.1).
package header

import (
	"iter"
	"strings"

	"weir/internal/transport/web"
)

// A Header is the header of one stored response. It never changes. A [Table] makes it.
type Header struct {
	*layout
	values string // of the fields that only this response has, one after the other
}

// A layout is what the headers of many responses have in common: fields with the same
// value, and the names of the others, with where their values end.
type layout struct {
	shared web.StoredHeader
	names  []string
	ends   []uint32
}

var emptyLayout layout

// Empty returns a header without fields.
func Empty() Header { return Header{layout: &emptyLayout} }

// Bytes returns how much memory the header takes beside its layout.
func (h *Header) Bytes() int { return len(h.values) }

// Shared returns the fields that other responses have, too. They must not be changed.
func (h *Header) Shared() *web.StoredHeader { return &h.shared }

// Own yields the other fields.
func (h *Header) Own(yield func(name, value string) bool) {
	from := uint32(0)
	for i, name := range h.names {
		if end := h.ends[i]; !yield(name, h.values[from:end]) {
			return
		}
		from = h.ends[i]
	}
}

// Get returns the first value of a field, or "".
func (h *Header) Get(name string) string {
	if h.shared.Has(name) {
		return h.shared.Get(name)
	}
	for n, v := range h.Own {
		if strings.EqualFold(n, name) {
			return v
		}
	}
	return ""
}

// Values yields the values of all fields called name.
func (h *Header) Values(name string) iter.Seq[string] {
	if h.shared.Has(name) {
		return h.shared.Values(name)
	}
	return func(yield func(string) bool) {
		for n, v := range h.Own {
			if strings.EqualFold(n, name) && !yield(v) {
				return
			}
		}
	}
}

// Full returns a copy of the whole header (RFC 9111 section 3.1).
func (h *Header) Full() web.Header {
	all := h.shared.Clone()
	all.Grow(len(h.names))
	for n, v := range h.Own {
		all.Add(n, v)
	}
	return all
}
