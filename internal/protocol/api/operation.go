package api

import (
	"cmp"
	_ "embed" // for OpenAPI
	"net/http"
	"strings"
	"sync"
)

// OpenAPIPath is where every admin listener serves [OpenAPI].
const OpenAPIPath = "/api/v1/openapi.json"

// OpenAPI describes the API. The command cmd/weir/reference generates it from [Sections], [Reasons] and the comments of
// this package's types.
//
//go:embed openapi.json
var OpenAPI string

// A Section is a group of operations about one subject.
type Section struct {
	Name        string
	Description string
	On          Parts
	Operations  []Operation
}

// Parts are the kinds of node that serve an operation.
type Parts int

// The kinds of node. weir serve is an origin and an edge.
const (
	OnOrigin Parts = 1 << iota
	OnEdge
	OnEncoder
	OnServe // only weir serve, whichever parts it runs
	OnAll   = OnOrigin | OnEdge | OnEncoder
)

// An Operation is one method at one path. Bodies are given as values of their Go types, or as [Media] or [OneOf].
type Operation struct {
	ID          string // by which a node binds its handler
	Route       string // as http.ServeMux spells it
	Summary     string
	Description string
	On          Parts // 0: those of its section

	// These four have no default, so that no operation is open, unredacted or unlisted because its author forgot.
	Allow   Callers
	Redact  Redaction
	Audit   Auditing
	Forward Forwarding

	Query     []Parameter
	Body      any        // nil: none
	Responses []Response // an Error is implied for all other statuses
}

// Method returns the method of the operation's route.
func (op *Operation) Method() string {
	method, _, _ := strings.Cut(op.Route, " ")
	return method
}

// Path returns the path of the operation's route, with its wildcards.
func (op *Operation) Path() string {
	_, path, _ := strings.Cut(op.Route, " ")
	return path
}

// Reads reports whether the operation is a GET.
func (op *Operation) Reads() bool { return op.Method() == http.MethodGet }

// Operations returns all that an admin listener can serve, each with the kinds of node that serve it. It panics if an
// operation lacks a rule, so that no node starts with it.
var Operations = sync.OnceValue(func() (all []*Operation) {
	for _, s := range append(Sections(), Pages()) {
		for _, op := range s.Operations {
			op.On = cmp.Or(op.On, s.On)
			all = append(all, &op)
		}
	}
	if err := check(all); err != nil {
		panic("BUG: " + err.Error())
	}
	return all
})

var byID = sync.OnceValue(func() map[string]*Operation {
	all := map[string]*Operation{}
	for _, op := range Operations() {
		all[op.ID] = op
	}
	return all
})

// Lookup returns the operation with an ID. It panics if the table has none.
func Lookup(id string) *Operation {
	op := byID()[id]
	if op == nil {
		panic("BUG: the table in internal/protocol/api has no operation " + id)
	}
	return op
}

// A Parameter is a name in a query.
type Parameter struct {
	Name        string
	Type        any // a value of its Go type
	Description string
	Required    bool
}

// A Response is one status of an operation.
type Response struct {
	Status      int
	Body        any
	Description string
}

// Media is a body of this media type that no Go type describes.
type Media string

// OneOf is a body that has one of several types.
type OneOf []any

// A Reason is a value of [Error.Reason].
type Reason struct {
	Name     string
	Statuses string
	Meaning  string
}
