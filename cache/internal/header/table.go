package header

import (
	"encoding/binary"
	"net/http"
	"slices"
	"strings"
	"sync"

	"weir/internal/transport/web"
)

// A Table keeps one copy of what many headers, lists of Vary and variants have in common.
// Its zero value is empty and ready for use.
type Table struct {
	mu       sync.Mutex // guards the rest
	layouts  map[string]*layout
	varies   map[string][]string
	variants map[string]string
}

// maxEntries bounds how many of each a Table knows. A full map is emptied; what headers
// still use stays valid.
const maxEntries = 2048

// sharedNames are the fields whose values repeat from response to response. A field
// that is not among them costs each response its value and nothing else.
var sharedNames = bothCases(
	"accept-ranges", "access-control-allow-credentials", "access-control-allow-headers",
	"access-control-allow-methods", "access-control-allow-origin", "access-control-expose-headers",
	"access-control-max-age", "alt-svc", "cache-control", "cache-status", "cdn-cache-control",
	"content-encoding", "content-language", "content-security-policy", "content-type",
	"cross-origin-resource-policy", "pragma", "server", "strict-transport-security", "surrogate-control",
	"timing-allow-origin", "vary", "via", "x-content-type-options",
)

// bothCases returns the set of names as they are usually written, and in lower case.
// Other spellings are rare, and are looked up more slowly.
func bothCases(names ...string) map[string]bool {
	set := map[string]bool{}
	for _, n := range names {
		set[n], set[http.CanonicalHeaderKey(n)] = true, true
	}
	return set
}

// sharing returns which fields of h belong to its layout. Fields with an empty value
// always do: among a response's own fields they would hide others. All fields of one
// name are on the same side.
func sharing(h *web.Header) func(name string) bool {
	var empty []string
	for f := range h.All() {
		if f.Value == "" {
			empty = append(empty, f.Name)
		}
	}
	return func(name string) bool {
		return sharedNames[name] || sharedNames[strings.ToLower(name)] ||
			slices.ContainsFunc(empty, func(e string) bool { return strings.EqualFold(e, name) })
	}
}

// Header returns h as it is stored.
func (t *Table) Header(h *web.Header) Header {
	var own strings.Builder
	id := make([]byte, 0, 512)
	shared := sharing(h)
	for f := range h.All() {
		if shared(f.Name) {
			id = append(append(append(append(id, f.Name...), ':'), f.Value...), '\n')
		} else {
			own.WriteString(f.Value)
			id = append(binary.AppendUvarint(append(append(id, f.Name...), 0), uint64(own.Len())), '\n')
		}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if known := t.layouts[string(id)]; known != nil {
		return Header{known, strings.Clone(own.String())}
	}
	l, end := &layout{}, uint32(0)
	for f := range h.All() {
		if shared(f.Name) {
			l.shared.Add(strings.Clone(f.Name), strings.Clone(f.Value))
		} else {
			end += uint32(len(f.Value))
			l.names, l.ends = append(l.names, strings.Clone(f.Name)), append(l.ends, end)
		}
	}
	add(&t.layouts, string(id), l)
	return Header{l, strings.Clone(own.String())}
}

// Vary returns the one copy of a list of field names.
func (t *Table) Vary(names []string) []string {
	if len(names) == 0 {
		return nil
	}
	id := strings.Join(names, "\n")
	t.mu.Lock()
	defer t.mu.Unlock()
	if known, ok := t.varies[id]; ok {
		return known
	}
	names = slices.Clone(names)
	add(&t.varies, id, names)
	return names
}

// Variant returns the one copy of what [AppendVariant] made, unless it is long.
func (t *Table) Variant(text []byte) string {
	if len(text) > 64 {
		return string(text)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if known, ok := t.variants[string(text)]; ok {
		return known
	}
	own := string(text)
	add(&t.variants, own, own)
	return own
}

func add[V any](m *map[string]V, id string, v V) {
	if *m == nil || len(*m) >= maxEntries {
		*m = map[string]V{}
	}
	(*m)[id] = v
}
