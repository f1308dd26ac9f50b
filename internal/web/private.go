package web

import (
	"strings"
	"sync/atomic"
)

// A StoredHeader is the Base of the responses of stored objects. It keeps its private form beside it, so that
// [Response.MakePrivate] costs a cache hit no copy, and listeners render that form once too.
type StoredHeader struct {
	Header
	private atomic.Pointer[Header] // nil: it was not needed yet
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
	r.Base = r.privateBase()
	stated := false
	for i := range r.Header.fields {
		switch f := &r.Header.fields[i]; {
		case equalFold(f.Name, "Cache-Control"):
			f.Value, stated = privateDirectives(f.Value), true
		case isForSharedCaches(f.Name):
			f.Value = ""
		}
	}
	if !stated && r.Base == nil {
		r.Header.Add("Cache-Control", "private")
	}
}

// privateBase returns the private form of r.Base, or nil if there is no Base.
func (r *Response) privateBase() *Header {
	if r.Base == nil {
		return nil
	}
	if r.answer == nil || r.answer.stored == nil {
		return privateHeader(r.Base)
	}
	s := r.answer.stored
	switch private := s.private.Load(); {
	case r.Base == private:
		return private
	case r.Base != &s.Header:
		return privateHeader(r.Base)
	case private != nil:
		return private
	}
	s.private.CompareAndSwap(nil, privateHeader(r.Base))
	return s.private.Load()
}

// privateHeader returns a copy of h that always has a Cache-Control field.
func privateHeader(h *Header) *Header {
	private := &Header{fields: make([]Field, 0, h.Len()+1)}
	for _, f := range h.fields {
		if !isForSharedCaches(f.Name) {
			private.fields = append(private.fields, f)
		}
	}
	private.Set("Cache-Control", privateDirectives(h.Joined("Cache-Control")))
	return private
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
