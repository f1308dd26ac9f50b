package h2

import (
	"net/http"
	"strconv"
	"strings"

	"golang.org/x/net/http2/hpack"

	"weir/internal/transport/web"
	"weir/internal/transport/wire/adapter"
)

// A Request is the header of a request.
type Request struct {
	Method, Target, Host string
	Header               web.Header // without Host and hop-by-hop fields
	Length               int64      // what Content-Length says; -1: nothing
	Complete             bool       // it has no body
	Err                  error      // why it is to be answered with an error; nil: it is acceptable
}

// A lastRequest is the last acceptable request on any connection of a Server. Requests that differ from it only in
// :path share its Header. Most do: a player sends two at a time, and players of one make send the same fields.
type lastRequest struct {
	fields  []web.Field // nil: there is none
	request Request
}

// read is [Request.read] without the work that was done for the last request.
func (last *lastRequest) read(r *Request, l *fieldList, complete bool) (malformed string) {
	if target, ok := last.matches(l); ok && complete == last.request.Complete && isTarget(target) {
		*r = last.request
		r.Target = target
		return ""
	}
	malformed = r.read(l, complete)
	if malformed == "" && r.Err == nil && r.Target != "" { // CONNECT has other rules
		last.fields, last.request = append(last.fields[:0], l.fields...), *r
	}
	return malformed
}

// matches returns the path of a list whose other fields are those of the last request.
func (last *lastRequest) matches(l *fieldList) (target string, ok bool) {
	if l.count != len(last.fields) || l.size > l.most {
		return "", false
	}
	for i, f := range l.fields {
		switch was := &last.fields[i]; {
		case f.Name != was.Name:
			return "", false
		case f.Name == ":path":
			target = f.Value
		case f.Value != was.Value:
			return "", false
		}
	}
	return target, true
}

// A fieldList collects the fields of a header for as long as they are within the limits.
type fieldList struct {
	fields     []web.Field
	size, most int // bytes
	count      int
}

// pseudoFields is how many a request has at most (RFC 9113 section 8.3.1).
const pseudoFields = 4

func (l *fieldList) begin(most int) {
	clear(l.fields)
	*l = fieldList{fields: l.fields[:0], most: most}
}

func (l *fieldList) add(f hpack.HeaderField) {
	l.size += len(f.Name) + len(f.Value) + len(": \r\n")
	l.count++
	if l.size <= l.most && l.count <= adapter.MaxFields+pseudoFields {
		l.fields = append(l.fields, web.Field{Name: f.Name, Value: f.Value})
	}
}

// regular reports whether all fields are well-formed and none is a pseudo-field.
func (l *fieldList) regular() bool {
	for _, f := range l.fields {
		if !isName(f.Name) || !isValue(f.Value) {
			return false
		}
	}
	return true
}

// read makes the request of its fields. It returns why that is malformed (section 8.1.1), or "".
func (r *Request) read(l *fieldList, complete bool) (malformed string) {
	*r = Request{Length: -1, Complete: complete}
	fields, scheme, malformed := r.readPseudo(l.fields)
	switch {
	case malformed != "":
		return malformed
	case l.size > l.most:
		r.Err = adapter.HeaderTooLarge(l.most)
		return ""
	case len(l.fields) < l.count:
		r.Err = adapter.TooManyFields()
		return ""
	case !web.IsToken(r.Method):
		return "a request has no method"
	case r.Method == http.MethodConnect && scheme == "" && r.Target == "": // section 8.5; the handler refuses its target
	case scheme != "https" && scheme != "http":
		return "the scheme of a request is not https or http"
	case !isTarget(r.Target):
		return "a request has no valid path"
	}
	malformed = r.readFields(fields)
	if malformed != "" {
		return malformed
	}
	if complete && r.Length > 0 {
		return "a body is not as long as its Content-Length"
	}
	if r.Err == nil && r.Host != "" && !adapter.IsAuthority(r.Host) {
		r.Err = adapter.BadFraming("the authority is not a host and a port")
	}
	return ""
}

// readPseudo takes the pseudo-fields, and returns the others.
func (r *Request) readPseudo(fields []web.Field) (others []web.Field, scheme, malformed string) {
	var seen [pseudoFields]bool
	for ; len(fields) > 0 && strings.HasPrefix(fields[0].Name, ":"); fields = fields[1:] {
		f, i := fields[0], 0
		switch f.Name {
		case ":method":
			r.Method = f.Value
		case ":scheme":
			scheme, i = f.Value, 1
		case ":authority":
			r.Host, i = f.Value, 2
		case ":path":
			r.Target, i = f.Value, 3
			f.Value = "" // see isTarget
		default:
			return nil, "", "a pseudo-field is unknown"
		}
		if seen[i] || !isValue(f.Value) {
			return nil, "", "a pseudo-field is repeated or has a forbidden character"
		}
		seen[i] = true
	}
	return fields, scheme, ""
}

// readFields takes the regular fields.
func (r *Request) readFields(fields []web.Field) (malformed string) {
	var cookies []string
	r.Header.Grow(len(fields))
	for _, f := range fields {
		if !isName(f.Name) || !isValue(f.Value) {
			return "a field has a forbidden character"
		}
		// White space at the ends is malformed (section 8.2.1). But apps do put it in their User-Agent, and without it
		// the value is what HTTP/1.1 reads.
		f.Value = trim(f.Value)
		switch f.Name {
		case "connection", "proxy-connection", "keep-alive", "transfer-encoding", "upgrade": // section 8.2.2
			return "a field belongs to a connection of HTTP/1.1"
		case "te":
			if f.Value != "" && !strings.EqualFold(f.Value, "trailers") {
				return "TE is not trailers"
			}
		case "host":
			if r.Host == "" {
				r.Host = f.Value
			} else if !strings.EqualFold(f.Value, r.Host) { // section 8.3.1
				r.Err = adapter.BadFraming("Host is not what :authority is")
			}
			continue
		case "cookie":
			cookies = append(cookies, f.Value)
			continue
		case "content-length":
			n, err := strconv.ParseUint(f.Value, 10, 63)
			if err != nil || r.Length >= 0 {
				return "Content-Length is repeated or no number"
			}
			r.Length = int64(n)
		}
		if !web.IsHopByHop(f.Name) {
			r.Header.Add(f.Name, f.Value)
		}
	}
	if cookies != nil { // they "MUST be concatenated into a single octet string" (section 8.2.3)
		r.Header.Add("cookie", strings.Join(cookies, "; "))
	}
	r.Header.Clip()
	return ""
}

// isName reports whether s is a token in lower case (section 8.2.1).
func isName(s string) bool {
	for i := range len(s) {
		if c := s[i]; (c < 'a' || c > 'z') && c != '-' && (c >= 'A' && c <= 'Z' || !web.IsToken(s[i:i+1])) {
			return false
		}
	}
	return s != ""
}

// isValue reports whether s has no control characters (section 8.2.1).
func isValue(s string) bool { return web.Field{Name: "x", Value: s}.Valid() }

// isTarget reports whether s is not empty and its query has no control characters. The path may be long, and
// web.ParsePath looks at each of its bytes.
func isTarget(s string) bool {
	_, query, _ := strings.Cut(s, "?")
	return s != "" && (query == "" || isValue(query) && strings.IndexByte(query, '\t') < 0)
}

func trim(s string) string {
	if s == "" || s[0] > ' ' && s[len(s)-1] > ' ' {
		return s
	}
	return strings.Trim(s, " \t")
}
