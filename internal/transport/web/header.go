package web

import (
	"iter"
	"slices"
	"strings"
)

// A Field is one header line.
type Field struct{ Name, Value string }

// Valid reports whether a field may be put into a message: a value with a line break in it would become
// two fields.
func (f Field) Valid() bool {
	if f.Name == "" {
		return false
	}
	for i := 0; i < len(f.Name); i++ {
		if c := f.Name[i]; c <= ' ' || c == ':' || c >= 0x7f {
			return false
		}
	}
	rest := f.Value
	for ; len(rest) >= 8; rest = rest[8:] { // eight at a time, for as long as none may be a control character
		const each = 0x0101010101010101
		x := uint64(rest[0]) | uint64(rest[1])<<8 | uint64(rest[2])<<16 | uint64(rest[3])<<24 |
			uint64(rest[4])<<32 | uint64(rest[5])<<40 | uint64(rest[6])<<48 | uint64(rest[7])<<56
		del := x ^ 0x7f*each
		if ((x-' '*each)&^x|(del-each)&^del)&(0x80*each) != 0 {
			break
		}
	}
	for i := 0; i < len(rest); i++ {
		if c := rest[i]; (c < ' ' && c != '\t') || c == 0x7f {
			return false
		}
	}
	return true
}

// A Header is a list of fields in the order they were added. Names compare
// without regard to case (RFC 9110 section 5.1). The zero Header is empty and
// ready to use. It is meant for the few dozen fields of an HTTP message, which
// a linear search finds faster than a map does.
type Header struct{ fields []Field }

// NewHeader returns a Header of the given name, value pairs.
func NewHeader(pairs ...string) Header {
	if len(pairs)%2 != 0 {
		panic("BUG: web.NewHeader: odd number of strings")
	}
	h := Header{fields: make([]Field, 0, len(pairs)/2)}
	for i := 0; i < len(pairs); i += 2 {
		h.Add(pairs[i], pairs[i+1])
	}
	return h
}

// index returns the index of the first field called name, or -1.
func (h *Header) index(name string) int {
	fields := h.fields
	for i := range fields {
		if mayEqualFold(fields[i].Name, name) {
			return indexFrom(fields, i, name) // the loop has no call, so a name that is absent costs little
		}
	}
	return -1
}

func indexFrom(fields []Field, first int, name string) int {
	for i := first; i < len(fields); i++ {
		if equalFold(fields[i].Name, name) {
			return i
		}
	}
	return -1
}

// Get returns the value of the first field called name, or "".
func (h *Header) Get(name string) string {
	if i := h.index(name); i >= 0 {
		return h.fields[i].Value
	}
	return ""
}

// Has reports whether there is a field called name.
func (h *Header) Has(name string) bool { return h.index(name) >= 0 }

// Values yields the values of all fields called name, in order.
func (h *Header) Values(name string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for i := range h.fields {
			if equalFold(h.fields[i].Name, name) && !yield(h.fields[i].Value) {
				return
			}
		}
	}
}

// Joined returns all values of name as one comma-separated list, which is what
// several lines of one name mean (RFC 9110 section 5.3).
func (h *Header) Joined(name string) string {
	i := h.index(name)
	if i < 0 {
		return ""
	}
	rest := Header{fields: h.fields[i+1:]}
	if rest.index(name) < 0 {
		return h.fields[i].Value
	}
	return strings.Join(slices.Collect(h.Values(name)), ", ")
}

// Add appends a field.
func (h *Header) Add(name, value string) {
	if h.fields == nil {
		h.fields = make([]Field, 0, 4) // most responses have as many fields of their own: one allocation instead of three
	}
	h.fields = append(h.fields, Field{name, value})
}

// Set makes value the only value of name, keeping the place of the first.
func (h *Header) Set(name, value string) {
	for i := range h.fields {
		if equalFold(h.fields[i].Name, name) {
			h.fields[i].Value = value
			h.fields = append(h.fields[:i+1], slices.DeleteFunc(h.fields[i+1:], func(f Field) bool {
				return equalFold(f.Name, name)
			})...)
			return
		}
	}
	h.Add(name, value)
}

// Del removes every field called name.
func (h *Header) Del(name string) {
	h.fields = slices.DeleteFunc(h.fields, func(f Field) bool { return equalFold(f.Name, name) })
}

// Len returns how many fields there are.
func (h *Header) Len() int { return len(h.fields) }

// All yields every field in order.
func (h *Header) All() iter.Seq[Field] { return slices.Values(h.fields) }

// Bytes returns the size of the fields as header lines, in bytes.
func (h *Header) Bytes() int {
	n := 0
	for _, f := range h.fields {
		n += len(f.Name) + len(f.Value) + len(": \r\n")
	}
	return n
}

// Clone returns an independent copy with room for a few more fields.
func (h *Header) Clone() Header {
	c := make([]Field, len(h.fields), len(h.fields)+4)
	copy(c, h.fields)
	return Header{c}
}

// Grow makes room for n more fields.
func (h *Header) Grow(n int) { h.fields = slices.Grow(h.fields, n) }

// Clip makes the next Add allocate, so that copies of h can be handed out which share its fields.
func (h *Header) Clip() { h.fields = slices.Clip(h.fields) }

// equalFold is strings.EqualFold for header names: equal strings and unequal
// lengths, by far the most frequent cases, are decided at once.
func equalFold(a, b string) bool { return len(a) == len(b) && (a == b || strings.EqualFold(a, b)) }

// mayEqualFold compares the lengths and the first letters of two names, in which most differ.
func mayEqualFold(a, b string) bool {
	const lower = 0x20
	return len(a) == len(b) && (a == "" || a[0]|lower == b[0]|lower)
}

// IsToken reports whether s is a field's name (RFC 9110 section 5.6.2).
func IsToken(s string) bool {
	for i := 0; i < len(s); i++ {
		c := s[i]
		switch {
		case 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z', '0' <= c && c <= '9', c == '-':
		case strings.IndexByte("!#$%&'*+.^_`|~", c) < 0:
			return false
		}
	}
	return s != ""
}

// IsHopByHop reports whether a field of this name belongs to one connection only: it never reaches a
// handler and never leaves one (RFC 9110 section 7.6.1).
func IsHopByHop(name string) bool {
	switch len(name) {
	case len("TE"):
		return strings.EqualFold(name, "TE")
	case len("Upgrade"):
		return strings.EqualFold(name, "Upgrade") || strings.EqualFold(name, "Trailer")
	case len("Connection"):
		return strings.EqualFold(name, "Connection") || strings.EqualFold(name, "Keep-Alive")
	case len("Proxy-Connection"):
		return strings.EqualFold(name, "Proxy-Connection")
	case len("Transfer-Encoding"):
		return strings.EqualFold(name, "Transfer-Encoding")
	case len("Proxy-Authenticate"):
		return strings.EqualFold(name, "Proxy-Authenticate")
	case len("Proxy-Authorization"):
		return strings.EqualFold(name, "Proxy-Authorization")
	}
	return false
}

// HasToken reports whether a comma-separated list, as the value of Connection is one, has a token in it.
func HasToken(list, token string) bool {
	for list != "" {
		var member string
		member, list, _ = strings.Cut(list, ",")
		if strings.EqualFold(strings.Trim(member, " \t"), token) {
			return true
		}
	}
	return false
}
