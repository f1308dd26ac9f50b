package browse

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"weir/internal/protocol/api"
	"weir/internal/protocol/viewerapi"
	"weir/internal/transport/web"
)

// A query has the parameters of a request that its operation declares, and so no token. An empty one counts as missing.
type query struct{ url.Values }

func parseQuery(text string, declared []api.Parameter) (query, error) {
	q := query{url.Values{}}
	given, err := url.ParseQuery(text)
	if err != nil {
		return q, badRequest("the query is malformed: percent-encode its values")
	}
	for _, p := range declared {
		value := strings.TrimSpace(given.Get(p.Name))
		_, isText := p.Type.(string)
		switch {
		case value == "" && p.Required:
			return q, badRequest("%s is missing from the query", p.Name)
		case value == "":
		case !isText && !isNumber(value):
			return q, badRequest("%s: %.40q is not a whole number from 0 to 4294967295", p.Name, value)
		default:
			q.Set(p.Name, value)
		}
	}
	return q, nil
}

// maxForm holds 200 IDs of the greatest length.
const maxForm = 48 << 10

func readForm(body io.Reader) (string, error) {
	if body == nil {
		return "", nil
	}
	text, err := io.ReadAll(io.LimitReader(body, maxForm+1))
	switch {
	case err != nil:
		return "", badRequest("the form cannot be read: %w", err)
	case len(text) > maxForm:
		return "", badRequest("the form has more than %d KiB: leave the oldest IDs out", maxForm>>10)
	}
	return string(text), nil
}

func isNumber(text string) bool {
	_, err := strconv.ParseUint(text, 10, 32)
	return err == nil
}

// number returns a parameter that is declared as a number.
func (q query) number(name string, missing int64) int64 {
	if n, err := strconv.ParseInt(q.Get(name), 10, 64); err == nil {
		return n
	}
	return missing
}

func (q query) limit(missing int64) int {
	return int(min(max(q.number("limit", missing), 1), viewerapi.MaxLimit))
}

// page returns the part of a list that the query chooses.
func (q query) page(all []*item) (page []*item, offset int) {
	limit := q.limit(viewerapi.DefaultLimit)
	offset = int(min(q.number("offset", 0), int64(len(all))))
	if name := q.Get("around"); name != "" {
		for i, x := range all {
			if x.name == name {
				offset = i - i%limit
			}
		}
	}
	return first(all[offset:], limit), offset
}

func badRequest(format string, args ...any) error {
	return &web.Error{Status: http.StatusBadRequest, Reason: "bad_request", Err: fmt.Errorf(format, args...)}
}
