package web

import (
	"strings"
	"sync/atomic"
)

// A StoredHeader is the Base of the responses of stored objects. It keeps its private form beside it, so that
// [Response.MakePrivate] costs a cache hit no copy, and listeners render that form once too.
type StoredHeader struct {
	Header
	private atomic.Pointer[privateForm] // nil: it was not needed yet
}

// A privateForm is what all private responses of a stored object share.
type privateForm struct {
	Header
	// own is the latest Cache-Control that a response has put over the stored one. Hits of a live playlist whose lifetime
	// is capped all have the same.
	own atomic.Pointer[rewrittenValue]
}

type rewrittenValue struct{ from, to string }

// directives is [privateDirectives]. p may be nil.
func (p *privateForm) directives(value string) string {
	if p == nil {
		return privateDirectives(value)
	}
	last := p.own.Load()
	if last == nil || last.from != value && last.to != value {
		last = &rewrittenValue{value, privateDirectives(value)}
		p.own.Store(last)
	}
	return last.to
}

// NewAnswer is [NewAnswer] with s as the base.
func (s *StoredHeader) NewAnswer(status int) *Response {
	r := NewAnswer(status, &s.Header)
	r.answer.stored = s
	return r
}

// MakePrivate forbids shared caches to store the response (RFC 9111 section 5.2.2.7). The client's own cache may keep it
// for as long as before.
func (r *Response) MakePrivate() {
	shared := r.sharedPrivateForm()
	switch {
	case shared != nil:
		r.Base = &shared.Header
	case r.Base != nil:
		r.Base = new(privateHeader(r.Base))
	}
	stated := false
	for i := range r.Header.fields {
		switch f := &r.Header.fields[i]; {
		case !mayControlCaches(f.Name):
		case equalFold(f.Name, "Cache-Control"):
			f.Value, stated = shared.directives(f.Value), true
		case isForSharedCaches(f.Name):
			f.Value = ""
		}
	}
	if !stated && r.Base == nil {
		r.Header.Add("Cache-Control", "private")
	}
}

// sharedPrivateForm returns the private form of r.Base, or nil if that is not the header of a stored object.
func (r *Response) sharedPrivateForm() *privateForm {
	if r.answer == nil || r.answer.stored == nil {
		return nil
	}
	s := r.answer.stored
	switch private := s.private.Load(); {
	case private != nil && (r.Base == &s.Header || r.Base == &private.Header):
		return private
	case r.Base != &s.Header:
		return nil
	}
	s.private.CompareAndSwap(nil, &privateForm{Header: privateHeader(r.Base)})
	return s.private.Load()
}

// privateHeader returns a copy of h that always has a Cache-Control field.
func privateHeader(h *Header) Header {
	private := Header{fields: make([]Field, 0, h.Len()+1)}
	for _, f := range h.fields {
		if !isForSharedCaches(f.Name) {
			private.fields = append(private.fields, f)
		}
	}
	private.Set("Cache-Control", privateDirectives(h.Joined("Cache-Control")))
	return private
}

// mayControlCaches rules out most fields of a hit by their last letter: the names that matter end in Control or Expires.
func mayControlCaches(name string) bool {
	const lower = 0x20
	return name != "" && (name[len(name)-1]|lower == 'l' || mayEqualFold(name, "X-Accel-Expires"))
}

// isForSharedCaches reports whether some shared caches obey a field in the place of Cache-Control. Those are the targeted
// fields of RFC 9213 section 2.4, such as CDN-Cache-Control, and their forerunners.
func isForSharedCaches(name string) bool {
	const targeted = "-Cache-Control"
	if n := len(name) - len(targeted); n > 0 && name[n] == '-' && equalFold(name[n:], targeted) {
		return true
	}
	return equalFold(name, "Surrogate-Control") || equalFold(name, "Edge-Control") || equalFold(name, "X-Accel-Expires")
}

// privateDirectives returns a value of Cache-Control with private in the place of all that lets shared caches store.
func privateDirectives(value string) string {
	switch value {
	case "no-store", "private, no-store", "private, no-cache": // those of the edge's own responses
		return value
	}
	out := "private"
	for value != "" {
		name, _, _, rest, ok := nextDirective(value)
		if !ok { // see [ParseCacheControl]
			return "private, no-store"
		}
		switch strings.ToLower(name) {
		case "", "private", "public", "s-maxage", "proxy-revalidate":
		default:
			out += ", " + strings.Trim(value[:len(value)-len(rest)], " \t,")
		}
		value = rest
	}
	return out
}
