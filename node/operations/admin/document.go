package admin

import (
	"cmp"
	"encoding/json"
	"errors"
	"math"
	"net/http"
	"strconv"
	"strings"

	"weir/internal/protocol/api"
	"weir/internal/transport/web"
)

// A document is the body of a response.
type document struct {
	contentType  string
	cacheControl string // "": no-store
	text         []byte
}

func plainText(text string) document {
	return document{contentType: "text/plain; charset=utf-8", text: []byte(text)}
}

func jsonOf(v any) (document, error) {
	text, err := json.MarshalIndent(v, "", "  ")
	return document{contentType: "application/json", text: append(text, '\n')}, err
}

// documentOf returns the body for what a call has returned, and adds the fields of a failure to h.
func documentOf(h http.Header, op *api.Operation, response any, failure error) (document, error) {
	if failure != nil && !failsInJSON(op) {
		return plainText(failure.Error() + "\n"), nil
	}
	if failure != nil {
		return jsonOf(describeError(h, failure))
	}
	if d, ok := response.(document); ok {
		return d, nil
	}
	return jsonOf(response)
}

// failsInJSON reports whether the errors of an operation are an [api.Error]. Those of the others are plain text.
func failsInJSON(op *api.Operation) bool {
	return strings.HasPrefix(op.Path(), "/api/") || op.Path() == api.KeySetPath
}

// describeError returns an error as the API has it, and adds its fields to h.
func describeError(h http.Header, err error) api.Error {
	if e, ok := errors.AsType[*web.Error](err); ok {
		for f := range e.Header.All() {
			h.Set(f.Name, f.Value)
		}
		if e.RetryAfter > 0 {
			h.Set("Retry-After", strconv.Itoa(int(math.Ceil(e.RetryAfter.Seconds()))))
		}
	}
	return api.Error{Text: err.Error(), Reason: cmp.Or(web.ReasonOf(err), "internal"), Fields: api.FieldsOf(err), Loss: api.LossOf(err), Cost: api.CostOf(err),
		Lockout: api.LockoutOf(err)}
}

func (d document) write(w http.ResponseWriter, status int) {
	w.Header().Set("Content-Type", d.contentType)
	w.Header().Set("Cache-Control", cmp.Or(d.cacheControl, "no-store"))
	w.WriteHeader(status)
	_, _ = w.Write(d.text)
}

// writeError responds with an error as the API does.
func writeError(w http.ResponseWriter, err error) {
	writeJSON(w, web.StatusOf(err), describeError(w.Header(), err))
}

func writeJSON(w http.ResponseWriter, status int, v any) {
	d, err := jsonOf(v)
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	d.write(w, status)
}
