package adapter

import (
	"net/http"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"weir/internal/transport/web"
)

// AnswerFields calls add for each field of resp that goes on the wire. Framing
// is the adapter's own: Content-Length comes from the Body. It reports whether
// the handler asked for the connection to be closed after the answer.
func AnswerFields(r *Record, resp *web.Response, add func(name, value string)) (closing bool) {
	connection := resp.Get("Connection")
	for f := range resp.Fields() {
		switch {
		case web.IsHopByHop(f.Name) || IsLength(f.Name):
		case connection != "" && web.HasToken(connection, f.Name):
		case !f.Valid():
			r.Acc.Faults.Any("header field").Error(r.Acc.Log, "BUG: the handler set a header field that is not valid", "error", strconv.Quote(f.Name), "path", r.Acc.Harmless.Path(r.Path))
		default:
			add(f.Name, f.Value)
		}
	}
	if r.Acc.AltSvc != "" {
		add("Alt-Svc", r.Acc.AltSvc)
	}
	return connection != "" && web.HasToken(connection, "close")
}

// IsLength reports whether name is that of the Content-Length field.
func IsLength(name string) bool {
	return len(name) == len("Content-Length") && strings.EqualFold(name, "Content-Length")
}

// A DateClock renders the Date field once a second.
type DateClock struct{ now atomic.Pointer[renderedDate] }

type renderedDate struct {
	second int64
	text   string
}

// Text returns the value of the field at t.
func (d *DateClock) Text(t time.Time) string {
	if r := d.now.Load(); r != nil && r.second == t.Unix() {
		return r.text
	}
	r := &renderedDate{t.Unix(), t.UTC().Format(http.TimeFormat)}
	d.now.Store(r)
	return r.text
}

// IsDate reports whether name is that of the Date field.
func IsDate(name string) bool { return len(name) == len("Date") && strings.EqualFold(name, "Date") }
