package bench

import (
	"bytes"
	"cmp"
	"errors"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// Why a request has failed, other than by its status. A refusal is else a status and the edge's reason code, if it has
// given one, such as "503 overload_joining".
const (
	NoFile       = "no open file" // on this machine
	NoPort       = "no port"      // likewise
	NoConnection = "no connection"
	NoResponse   = "no response"
	Timeout      = "timeout"
	CutShort     = "cut short"
	Unreadable   = "unreadable"
)

// TooManyConnections stands for the reason code that a listener does not send when it turns a connection away.
const TooManyConnections = "too_many_connections"

// maxRetryAfter is the longest that the viewers' app waits.
const maxRetryAfter = 10 * time.Minute

// A replyHead is what a viewer heeds of a response over a socket, beside its status.
type replyHead struct {
	failure    string // why there was no response
	reason     string // the code with which the text of an error starts
	retryAfter time.Duration
	gzipped    bool
}

func (h *replyHead) read(resp *http.Response) {
	h.gzipped = resp.Header.Get("Content-Encoding") == "gzip"
	if resp.StatusCode >= http.StatusBadRequest {
		seconds, _ := strconv.ParseUint(resp.Header.Get("Retry-After"), 10, 20) // edges send no date
		h.retryAfter = min(time.Duration(seconds)*time.Second, maxRetryAfter)
	}
}

// refusal says why a request has failed.
func (a *answer) refusal() string {
	return cmp.Or(a.failure, strings.TrimSpace(strconv.Itoa(a.status)+" "+a.reason))
}

var reasonCode = regexp.MustCompile(`^([a-z][a-z_]{0,39}): `)

// reasonIn returns the reason code in the text of an error, or "".
func reasonIn(text []byte) string {
	if bytes.HasPrefix(text, []byte("too many connections")) {
		return TooManyConnections
	}
	if m := reasonCode.FindSubmatch(text); m != nil {
		return string(m[1])
	}
	return ""
}

// failureOf says why a request has no response.
func failureOf(err error, connected bool) string {
	switch {
	case connected:
		return NoResponse
	case errors.Is(err, syscall.EMFILE), errors.Is(err, syscall.ENFILE):
		return NoFile
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return NoPort
	}
	return NoConnection
}
