package h2

import "weir/internal/transport/web"

// Repeats reports whether responses to one viewer have the same few values of a field over and over. Those fields
// are two thirds of a header, and a byte each once the client has them in its table.
func Repeats(name string) bool {
	switch name {
	case "Accept-Ranges", "Access-Control-Allow-Credentials", "Access-Control-Allow-Origin", "Access-Control-Expose-Headers",
		"Alt-Svc", "Cache-Control", "Content-Encoding", "Content-Type", "Priority", "Server", "Timing-Allow-Origin",
		"Vary", "Via", "X-Content-Type-Options":
		return true
	}
	return false
}

// repeated lists the newest entries of the dynamic table by which the client decodes responses. The server evicts
// no single entry: it empties a table that is full.
type repeated struct {
	fields []web.Field // oldest first
	size   uint16      // as RFC 7541 section 4.1 counts it
	most   uint16      // that the client allows
	stale  bool        // the next header must empty the table
}

const (
	maxRepeated   = 24 // fields
	entryOverhead = 32 // bytes
)

// limit takes the client's SETTINGS_HEADER_TABLE_SIZE.
func (r *repeated) limit(size uint32) {
	if most := uint16(min(size, tableSize)); most != r.most {
		r.most, r.stale = most, true
	}
}

// forget frees the list. The client need not be told: indexes count from the newest entry, and it evicts the oldest.
func (r *repeated) forget() { r.fields, r.size = nil, 0 }

// begin appends what must stand at the beginning of a header: updates of the table's size (section 4.2).
func (r *repeated) begin(b []byte) []byte {
	if !r.stale {
		return b
	}
	r.stale, r.fields, r.size = false, r.fields[:0], 0
	b = append(b, 0x20)
	if r.most > 0 {
		b = appendInt(b, 0x20, 5, int(r.most))
	}
	return b
}

// append appends the index of a field, or the field for the client to index (sections 6.1 and 6.2.1).
func (r *repeated) append(b []byte, name, value string) []byte {
	for i := range r.fields {
		if f := &r.fields[i]; f.Value == value && f.Name == name {
			return append(b, 0x80|byte(staticEntries+len(r.fields)-i))
		}
	}
	switch size := len(name) + len(value) + entryOverhead; {
	case size > int(r.most)/4:
	case len(r.fields) == maxRepeated || int(r.size)+size > int(r.most):
		r.stale = true
	default:
		r.fields, r.size = append(r.fields, web.Field{Name: name, Value: value}), r.size+uint16(size)
		return appendRaw(appendName(b, 0x40, 6, name), value)
	}
	return AppendField(b, name, value)
}
