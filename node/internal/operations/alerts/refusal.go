package alerts

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"
	"unicode/utf8"

	"weir/internal/transport/retryafter"
)

// maxRefusal bounds what is read of a response, in bytes.
const maxRefusal = 8 << 10

// A pauseError says that a service has asked for a pause before the next request.
type pauseError struct {
	error
	pause time.Duration
}

// pauseAfter returns the pause that an error asks for, or 0.
func pauseAfter(err error) time.Duration {
	e, _ := errors.AsType[pauseError](err)
	return e.pause
}

// An advisedError says what the operator can do. The advice is shown also if the error is cut short, or is a timeout.
type advisedError struct {
	error
	advice string
}

// A refusal is the body with which a service explains an error.
type refusal struct {
	Description string  `json:"description"` // of Telegram
	Message     string  `json:"message"`     // of Discord
	Error       any     `json:"error"`       // a text of ntfy, or an object with a message, as Google and Microsoft send
	RetryAfter  float64 `json:"retry_after"` // of Discord, in seconds
	Parameters  struct {
		RetryAfter float64 `json:"retry_after"`
		NewChat    int64   `json:"migrate_to_chat_id"`
	} `json:"parameters"` // of Telegram
}

// reason returns the service's own words; "": it has sent none.
func (r *refusal) reason() string {
	text, _ := r.Error.(string)
	if object, ok := r.Error.(map[string]any); ok {
		text, _ = object["message"].(string)
	}
	return cmp.Or(r.Description, r.Message, text)
}

// readRefusal reads JSON, or plain text as Slack sends it. A page or a body that is cut off gives no reason: the latter may end
// in a part of a secret, which would not be recognised.
func readRefusal(body io.Reader) (r refusal) {
	text, err := io.ReadAll(io.LimitReader(body, maxRefusal))
	trimmed := strings.TrimSpace(string(text))
	switch {
	case err != nil, len(text) == maxRefusal, !utf8.Valid(text), strings.HasPrefix(trimmed, "<"):
	case strings.HasPrefix(trimmed, "{"):
		_ = json.Unmarshal(text, &r) // a field of another type stays empty
	default:
		r.Message = trimmed
	}
	return r
}

// errorOf returns the error for a response that is no success. It may have secrets, which [explain] hides.
func errorOf(resp *http.Response) error {
	status := resp.StatusCode
	if status/100 == 3 {
		return fmt.Errorf("it responds with a redirect (%d): give the URL that it leads to", status)
	}
	r := readRefusal(resp.Body)
	said := fmt.Sprintf("%d %s", status, http.StatusText(status))
	switch reason := r.reason(); {
	case r.Parameters.NewChat != 0:
		said += fmt.Sprintf(": the group has a new ID: write chat_id=%d", r.Parameters.NewChat)
	case reason != "":
		said += ": " + reason
	case status/100 == 4 && status != http.StatusTooManyRequests:
		said += ": check the URL and its format"
	}
	if status == http.StatusBadRequest || status == http.StatusRequestEntityTooLarge || status == http.StatusUnprocessableEntity {
		return finalError{errors.New("it refuses a message with " + said)}
	}
	now, err := http.ParseTime(resp.Header.Get("Date")) // a date goes by the server's clock
	if err != nil {
		now = time.Now()
	}
	pause := max(retryafter.Parse(resp.Header.Get("Retry-After"), now), retryafter.Seconds(max(r.RetryAfter, r.Parameters.RetryAfter)))
	return pauseError{errors.New("it responds with " + said), pause}
}
