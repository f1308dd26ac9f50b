package node

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"weir/internal/protocol/api"
)

// A contract holds all that passes the admin listeners of a test against the OpenAPI document. [startOrigin] and
// [startEdge] put one around each node.
type contract struct {
	t testing.TB

	mu        sync.Mutex
	routes    []string        // of the node that started last
	succeeded map[string]bool // by route
}

func newContract(t testing.TB) *contract { return &contract{t: t, succeeded: map[string]bool{}} }

// A documented operation is one of the OpenAPI document.
type documented struct {
	Nodes      []string `json:"x-nodes"`
	Tags       []string
	Parameters []struct {
		Name, In string
		Required bool
	}
	RequestBody struct{ Content map[string]any }
	Responses   map[string]struct{ Content map[string]any }

	pointer string // to it in the document
}

// A document is the OpenAPI document, in which no object may have a field that it does not declare.
type document struct {
	operations map[string]documented // by route
	router     *http.ServeMux

	mu       sync.Mutex
	compiler *jsonschema.Compiler
}

var openAPI = sync.OnceValue(func() *document {
	d := &document{operations: map[string]documented{}, router: http.NewServeMux(), compiler: jsonschema.NewCompiler()}
	var listed struct {
		Paths map[string]map[string]documented
	}
	tree, err := jsonschema.UnmarshalJSON(strings.NewReader(api.OpenAPI))
	closeObjects(tree)
	d.compiler.AssertFormat()
	if err = errors.Join(err, json.Unmarshal([]byte(api.OpenAPI), &listed), d.compiler.AddResource("urn:weir", tree)); err != nil {
		panic(err)
	}
	for at, methods := range listed.Paths {
		for method, op := range methods {
			route := strings.ToUpper(method) + " " + at
			op.pointer = "/paths/" + url.PathEscape(strings.ReplaceAll(at, "/", "~1")) + "/" + method
			d.operations[route] = op
			d.router.Handle(route, http.NotFoundHandler())
		}
	}
	return d
})

func closeObjects(v any) {
	switch v := v.(type) {
	case []any:
		for _, item := range v {
			closeObjects(item)
		}
	case map[string]any:
		for _, value := range v {
			closeObjects(value)
		}
		if v["type"] == "object" && v["additionalProperties"] == nil {
			v["additionalProperties"] = false
		}
	}
}

// validate checks a body against the JSON content below pointer.
func (d *document) validate(pointer string, body []byte) error {
	d.mu.Lock()
	schema, err := d.compiler.Compile("urn:weir#" + pointer + "/content/application~1json/schema")
	d.mu.Unlock()
	if err != nil {
		return err
	}
	value, err := jsonschema.UnmarshalJSON(bytes.NewReader(body))
	if err != nil {
		return err
	}
	return schema.Validate(value)
}

func (c *contract) observe(routes []string, h http.Handler) http.Handler {
	c.mu.Lock()
	c.routes = routes
	c.mu.Unlock()
	if _, measures := c.t.(*testing.B); measures {
		return h
	}
	isEdge := slices.Contains(routes, "GET "+api.ClusterPath)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		d := openAPI()
		_, route := d.router.Handler(r)
		op, ok := d.operations[route]
		if notHere := !isEdge && slices.Equal(op.Nodes, []string{"edge"}); !ok || notHere || r.Method == http.MethodHead {
			h.ServeHTTP(w, r)
			return
		}
		x := &exchange{ResponseWriter: w, status: http.StatusOK}
		r = r.Clone(r.Context())
		if op.RequestBody.Content["application/json"] != nil {
			r.Body = io.NopCloser(io.TeeReader(r.Body, &x.request))
		}
		h.ServeHTTP(x, r)
		err := x.checkResponse(d, op)
		if x.status/100 == 2 { // tests send bad requests on purpose
			err = errors.Join(err, x.checkRequest(d, op, r.URL.Query()))
			c.mu.Lock()
			c.succeeded[route] = true
			c.mu.Unlock()
		}
		if err != nil {
			c.t.Errorf("%s %s with status %d differs from the OpenAPI document: %v", r.Method, r.URL, x.status, err)
		}
	})
}

// An exchange keeps a copy of a request's body and of its response.
type exchange struct {
	http.ResponseWriter
	request, response bytes.Buffer
	status            int
}

func (x *exchange) Unwrap() http.ResponseWriter { return x.ResponseWriter }

func (x *exchange) WriteHeader(status int) {
	x.status = status
	x.ResponseWriter.WriteHeader(status)
}

func (x *exchange) Write(p []byte) (int, error) {
	x.response.Write(p)
	return x.ResponseWriter.Write(p)
}

func (x *exchange) checkRequest(d *document, op documented, query url.Values) error {
	for _, p := range op.Parameters {
		if p.In == "query" {
			if p.Required && !query.Has(p.Name) {
				return fmt.Errorf("it succeeds without the required parameter %s", p.Name)
			}
			query.Del(p.Name)
		}
	}
	if len(query) > 0 {
		return fmt.Errorf("undeclared parameters: %s", query.Encode())
	}
	if content, _ := op.RequestBody.Content["application/json"].(map[string]any); content["schema"] == nil { // as for responses
		return nil
	}
	return d.validate(op.pointer+"/requestBody", x.request.Bytes())
}

func (x *exchange) checkResponse(d *document, op documented) error {
	status := strconv.Itoa(x.status)
	media, _, _ := mime.ParseMediaType(x.Header().Get("Content-Type"))
	response, declared := op.Responses[status]
	content, _ := response.Content[media].(map[string]any)
	switch {
	case x.status == http.StatusMisdirectedRequest: // the introduction says so
		return nil
	case !declared && x.status < http.StatusBadRequest:
		return errors.New("undeclared status")
	case declared && content == nil && media != "" || !declared && media != "application/json":
		return fmt.Errorf("undeclared media type %q", media)
	case declared && content["schema"] == nil:
		return nil
	}
	body := x.response.Bytes()
	if x.Header().Get("Content-Encoding") == "gzip" {
		z, err := gzip.NewReader(&x.response)
		if err == nil {
			body, err = io.ReadAll(z)
		}
		if err != nil {
			return nil // the client has left in the middle
		}
	}
	if declared {
		return d.validate(op.pointer+"/responses/"+status, body)
	}
	var e api.Error
	if err := errors.Join(json.Unmarshal(body, &e), d.validate("/components/responses/Error", body)); err != nil {
		return err
	}
	if !slices.ContainsFunc(api.Reasons(), func(r api.Reason) bool {
		same, _ := path.Match(r.Name, e.Reason)
		return same && strings.Contains(r.Statuses, status)
	}) {
		return fmt.Errorf("api.Reasons lacks %s with this status", e.Reason)
	}
	return nil
}
