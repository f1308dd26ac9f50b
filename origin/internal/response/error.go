package response

import (
	"net/http"
	"strconv"
	"strings"
	"time"

	"weir/internal/transport/web"
)

// Errorf returns an error that becomes a response with that status. reason is one word for
// metrics, logs and clients.
func Errorf(status int, reason, format string, args ...any) *web.Error {
	e := web.Errorf(status, format, args...)
	e.Reason = reason
	return e
}

// NotFound returns a 404 that caches may keep for so long: until then the object cannot appear.
func NotFound(reason, text string, keep time.Duration) *web.Response {
	return Status(http.StatusNotFound, reason, text, keep)
}

// Status returns a response with an error status that caches may keep for so long.
func Status(status int, reason, text string, keep time.Duration) *web.Response {
	resp := web.Text(status, reason+": "+text+"\n")
	resp.Header.Set("Cache-Control", maxAge(keep))
	return resp
}

func maxAge(d time.Duration) string {
	return "max-age=" + strconv.FormatInt(max(1, int64(d/time.Second)), 10)
}

// Quote quotes what a client sent, shortened and without control characters, for errors.
func Quote(s string) string {
	if len(s) > 80 {
		s = s[:80] + "..."
	}
	return "\"" + strings.ToValidUTF8(strings.Map(func(r rune) rune {
		if r < ' ' || r == 0x7f || r == '"' {
			return '?'
		}
		return r
	}, s), "?") + "\""
}
