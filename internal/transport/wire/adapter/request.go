package adapter

import (
	"net"
	"net/http"
	"net/netip"
	"strings"
	"time"

	"weir/internal/transport/web"
)

// ParseFields reads the lines of a header block that fasthttp has accepted
// into req, and refuses what fasthttp reads in a way that another might not.
func ParseFields(raw string, req *web.Request) error {
	req.Header.Grow(strings.Count(raw, "\n"))
	connection, hasConnection := "", false
	fields, lengths, encodings := 0, 0, 0
	for raw != "" {
		var line string
		line, raw, _ = strings.Cut(raw, "\n")
		line, whole := strings.CutSuffix(line, "\r")
		if !whole {
			// "a recipient MAY recognize a single LF as a line terminator" (RFC 9112
			// section 2.2), and another need not: it reads two lines as one.
			return BadFraming("a header line does not end in CR LF")
		}
		if line == "" {
			break
		}
		fields++
		if fields > MaxFields {
			return TooManyFields()
		}
		name, value, ok := strings.Cut(line, ":")
		if !ok || name == "" || strings.ContainsAny(name, " \t") {
			// "A server that receives an obs-fold in a request message MUST either
			// reject the message [...] or replace each" (RFC 9112 section 5.2).
			return BadFraming("a header line is folded or has a space in its name")
		}
		value = strings.Trim(value, " \t")
		switch len(name) {
		case len("Host"):
			if strings.EqualFold(name, "Host") {
				req.Host = value
				continue
			}
		case len("Connection"):
			if strings.EqualFold(name, "Connection") {
				connection, hasConnection = connection+","+value, true
				continue
			}
		case len("Content-Length"):
			if strings.EqualFold(name, "Content-Length") {
				lengths++
			}
		case len("Transfer-Encoding"):
			if strings.EqualFold(name, "Transfer-Encoding") {
				encodings++
				if !strings.EqualFold(value, "chunked") {
					return BadFraming("Transfer-Encoding is not chunked")
				}
			}
		}
		if !web.IsHopByHop(name) {
			req.Header.Add(name, value)
		}
	}
	if lengths+encodings > 1 {
		// RFC 9112 section 6.3: it "ought to be handled as an error".
		return BadFraming("the length of the body is given twice")
	}
	if hasConnection {
		if strings.Count(connection, ",") > MaxFields {
			return TooManyFields()
		}
		dropListed(&req.Header, connection)
	}
	return nil
}

// dropListed removes the fields that a Connection field names.
func dropListed(h *web.Header, connection string) {
	for token := range strings.SplitSeq(connection, ",") {
		token = strings.TrimSpace(token)
		if token != "" && !strings.EqualFold(token, "Content-Length") {
			h.Del(token)
		}
	}
}

// MaxFields is how many fields a request may have. Players and the CDNs between
// send some thirty; four thousand that are empty fit into 16 KiB, and each costs
// everybody who looks for another.
const MaxFields = 256

// TooManyFields is the error of a request with more than [MaxFields] fields.
func TooManyFields() error {
	e := web.Errorf(http.StatusRequestHeaderFieldsTooLarge, "the request has more than %d fields", MaxFields)
	e.Reason = "header_too_large"
	return e
}

// BadFraming is the error of a request that two servers could read in two ways.
func BadFraming(text string) error {
	e := web.Errorf(http.StatusBadRequest, "%s", text)
	e.Reason = "bad_framing"
	return e
}

// MethodName returns the method as a string, without a copy for those that occur.
func MethodName(m []byte) string {
	for _, name := range methods {
		if string(m) == name {
			return name
		}
	}
	return string(m)
}

// AddrPort returns the address of a TCP peer, with IPv4 addresses unmapped.
func AddrPort(a net.Addr) netip.AddrPort {
	if t, ok := a.(*net.TCPAddr); ok {
		ap := t.AddrPort()
		return netip.AddrPortFrom(ap.Addr().Unmap(), ap.Port())
	}
	return netip.AddrPort{}
}

// BodyTooLarge is the error of a request whose body has more than most bytes.
func BodyTooLarge(most int64) *web.Error {
	e := web.Errorf(http.StatusRequestEntityTooLarge, "the request's body exceeds %d bytes", most)
	e.Reason = "body_too_large"
	return e
}

// MaxBodies returns how many bytes the bodies of all requests on a listener may have at once, if one may have each.
func MaxBodies(each int64) int64 { return max(256<<20, 4*each) }

// NoRoomForBody is the error of a request whose body would exceed a limit on many bodies together.
func NoRoomForBody(format string, args ...any) *web.Error {
	e := web.Errorf(http.StatusServiceUnavailable, format, args...)
	e.Reason, e.RetryAfter = "bodies_announced", time.Second
	return e
}

// HeaderTooLarge is the error of a request whose header has more than most bytes.
func HeaderTooLarge(most int) *web.Error {
	e := web.Errorf(http.StatusRequestHeaderFieldsTooLarge, "request line and header exceed %d bytes", most)
	e.Reason = "header_too_large"
	return e
}

// TooLate is the error of a request that did not arrive within its time.
func TooLate(within time.Duration) *web.Error {
	e := web.Errorf(http.StatusRequestTimeout, "the request took longer than %v to arrive", within)
	e.Reason = "request_timeout"
	return e
}
