package header

import (
	"slices"
	"strings"

	"weir/internal/transport/web"
)

// MaxVary is the largest number of request fields that a stored response may depend on.
const MaxVary = 16

var noHeader web.Header // never changed

// VaryNames returns the request fields that a response with header h depends on, in
// lower case and sorted. False means that it answers no other request.
func VaryNames(h *web.Header) ([]string, bool) {
	var names []string
	for line := range h.Values("Vary") {
		for name := range strings.SplitSeq(line, ",") {
			name = strings.ToLower(strings.Trim(name, " \t"))
			if name == "*" {
				return nil, false
			}
			if name != "" && !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
	}
	slices.Sort(names)
	return names, len(names) <= MaxVary
}

// Union returns the sorted union of two sorted lists, a itself if b adds nothing.
func Union(a, b []string) []string {
	var all []string
	for _, name := range b {
		if _, ok := slices.BinarySearch(a, name); !ok {
			if all == nil {
				all = slices.Clone(a)
			}
			all = append(all, name)
		}
	}
	if all == nil {
		return a
	}
	slices.Sort(all)
	return all
}

// AppendVariant appends the values that a request with header h has in the named
// fields, normalised so that equivalent requests get equal text (RFC 9111 section 4.1):
// Accept-Encoding is gzip or not, lists lose their optional blanks and line breaks, and
// an absent field matches only an absent one. H may be nil.
func AppendVariant(dst []byte, names []string, h *web.Header) []byte {
	if h == nil {
		h = &noHeader
	}
	for _, name := range names {
		switch {
		case name == "accept-encoding":
			if web.AcceptsGzip(h) {
				dst = append(dst, 'g')
			} else {
				dst = append(dst, 'i')
			}
		case !h.Has(name):
			dst = append(dst, '-')
		default:
			from := len(dst)
			dst = appendList(append(dst, '='), name, h)
			if name == "accept-language" {
				lower(dst[from:]) // "Language tags are case-insensitive" (RFC 5646 section 2.1.1)
			}
		}
		dst = append(dst, 0) // cannot be part of a field value
	}
	return dst
}

// appendList appends the members of a field, without the blanks around commas. Lines
// with quoted strings stay as they are: commas and blanks have a meaning in them.
func appendList(dst []byte, name string, h *web.Header) []byte {
	for line := range h.Values(name) {
		if strings.IndexByte(line, '"') >= 0 {
			dst = append(append(dst, line...), ',')
			continue
		}
		for more := true; more; {
			var member string
			member, line, more = strings.Cut(line, ",")
			dst = append(append(dst, strings.Trim(member, " \t")...), ',')
		}
	}
	return dst
}

// lower makes ASCII letters lower-case, in place.
func lower(p []byte) {
	for i, c := range p {
		if c >= 'A' && c <= 'Z' {
			p[i] = c | 0x20
		}
	}
}
