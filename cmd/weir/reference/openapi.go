package main

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"reflect"
	"regexp"
	"strconv"
	"strings"

	"weir/internal/base/problem"
	"weir/internal/protocol/api"
	"weir/internal/protocol/viewerapi"
)

type object = map[string]any

const introduction = `Every admin listener of weir serves this API. An origin, an edge and weir encode each serve the operations whose x-nodes name them, and weir serve has those of its parts and those that name serve.

x-callers says who may call an operation: anyone, any admin token (reader), one that is not read-only (operator), or a client of issue.clients_file (client).

A body is one JSON object of at most 64 KiB, without unknown or repeated fields. Times are RFC 3339, durations are seconds, sizes are bytes and rates are bits per second. A Host that is not the listener's own gets 421 in plain text. Within v1, fields may be added but never change their meaning.`

// A document is an OpenAPI document.
type document struct {
	schemas  *schemas
	sections []api.Section
	paths    map[string]object
}

// describeAPI describes the operator's API.
func describeAPI(origin key, codes []codeGroup) (*document, error) {
	s, err := newSchemas("internal/protocol/api", problemDir)
	if err != nil {
		return nil, err
	}
	s.named[nameOf(reflect.TypeFor[problem.Code]())] = codeSchema(codes)
	s.named["Seconds"] = &schema{Type: "number", Description: "A duration in seconds."}
	if s.named[settingsName], err = settingsSchema(origin.below("channels.defaults")); err != nil {
		return nil, err
	}
	s.of(reflect.TypeFor[api.Error]())
	return describe(s, api.Sections(), func(section api.Section, op api.Operation) object {
		return object{"x-nodes": nodesOf(cmp.Or(op.On, section.On)), "security": securityOf(op), "x-callers": callerNames[op.Allow]}
	})
}

// describe describes a table of operations. access returns the fields that say who may call one, and where.
func describe(s *schemas, sections []api.Section, access func(api.Section, api.Operation) object) (*document, error) {
	d := &document{s, sections, map[string]object{}}
	for _, section := range sections {
		for _, op := range section.Operations {
			method, path, _ := strings.Cut(op.Route, " ")
			method = strings.ToLower(method)
			if d.paths[path] == nil {
				d.paths[path] = object{}
			} else if d.paths[path][method] != nil {
				return nil, fmt.Errorf("%s is in the table of operations twice", op.Route)
			}
			o := d.operation(section, op)
			maps.Copy(o, access(section, op))
			d.paths[path][method] = o
		}
	}
	return d, nil
}

var pathParameter = regexp.MustCompile(`\{(\w+)\}`)

func (d *document) operation(section api.Section, op api.Operation) object {
	responses := object{"default": object{"$ref": "#/components/responses/Error"}}
	for _, r := range op.Responses {
		response := object{"description": cmp.Or(r.Description, http.StatusText(r.Status))}
		responses[strconv.Itoa(r.Status)] = response
		if r.Body != nil {
			response["content"] = d.content(r.Body)
		}
	}
	o := object{"operationId": op.ID, "summary": op.Summary, "tags": []string{section.Name}, "responses": responses}
	if op.Description != "" {
		o["description"] = op.Description
	}
	if op.Body != nil {
		o["requestBody"] = object{"required": true, "content": d.content(op.Body)}
	}
	var parameters []object
	for _, found := range pathParameter.FindAllStringSubmatch(op.Route, -1) {
		parameters = append(parameters, object{"in": "path", "name": found[1], "required": true, "schema": object{"type": "string"}})
	}
	for _, p := range op.Query {
		parameters = append(parameters, object{"in": "query", "name": p.Name, "required": p.Required, "description": p.Description,
			"schema": d.schemas.of(reflect.TypeOf(p.Type))})
	}
	if parameters != nil {
		o["parameters"] = parameters
	}
	return o
}

func nodesOf(on api.Parts) (names []string) {
	for i, name := range []string{"origin", "edge", "encode", "serve"} {
		if on&(1<<i) != 0 {
			names = append(names, name)
		}
	}
	return names
}

// callerNames are the values of x-callers, which the introduction explains.
var callerNames = map[api.Callers]string{
	api.Anyone:       "anyone",
	api.Monitors:     "anyone",
	api.Readers:      "reader",
	api.Private:      "reader",
	api.TokenHolders: "reader",
	api.Operators:    "operator",
	api.Inviters:     "operator",
	api.Clients:      "client",
}

func securityOf(op api.Operation) []object {
	switch op.Allow {
	case api.Anyone, api.Monitors:
		return []object{}
	case api.Clients:
		return []object{{"clientKey": []string{}}}
	}
	return []object{{"adminToken": []string{}}}
}

func (d *document) content(body any) object {
	if media, ok := body.(api.Media); ok {
		return object{string(media): object{}}
	}
	if form, ok := body.(viewerapi.Form); ok {
		return object{"application/x-www-form-urlencoded": object{"schema": d.bodySchema(form.Fields)}}
	}
	return object{"application/json": object{"schema": d.bodySchema(body)}}
}

func (d *document) bodySchema(body any) *schema {
	several, ok := body.(api.OneOf)
	if !ok {
		return d.schemas.of(reflect.TypeOf(body))
	}
	s := &schema{}
	for _, one := range several {
		s.OneOf = append(s.OneOf, d.bodySchema(one))
	}
	return s
}

func encodeAPI(d *document) ([]byte, error) {
	bearer := func(description string) object {
		return object{"type": "http", "scheme": "bearer", "description": description}
	}
	return d.encode("weir", introduction, object{"url": "/", "description": "The admin listener that serves this document."}, object{
		"responses": object{"Error": object{"description": "The request failed.\n\n" + reasonsTable(), "content": d.content(api.Error{})}},
		"securitySchemes": object{
			"adminToken": bearer("An admin token. A GET from the node's own machine that no proxy forwarded needs none if its x-callers is local."),
			"clientKey":  bearer("A secret of the edge's issue.clients_file."),
		},
	})
}

// encode returns the document's text. It adds the schemas to the components.
func (d *document) encode(title, description string, server, components object) ([]byte, error) {
	var tags []object
	for _, section := range d.sections {
		tags = append(tags, object{"name": section.Name, "description": section.Description})
	}
	components["schemas"] = d.schemas.named
	var text bytes.Buffer
	e := json.NewEncoder(&text)
	e.SetEscapeHTML(false)
	e.SetIndent("", " ")
	err := e.Encode(object{
		"openapi":    "3.1.0",
		"info":       object{"title": title, "version": "1", "description": description, "license": object{"name": "Apache-2.0", "identifier": "Apache-2.0"}},
		"servers":    []object{server},
		"tags":       tags,
		"paths":      d.paths,
		"components": components,
	})
	return text.Bytes(), err
}

func reasonsTable() string {
	text := "| reason | status | meaning |\n|---|---|---|\n"
	for _, r := range api.Reasons() {
		text += fmt.Sprintf("| `%s` | %s | %s |\n", r.Name, r.Statuses, r.Meaning)
	}
	return text
}
