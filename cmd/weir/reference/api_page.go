package main

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"weir/internal/protocol/api"
	"weir/internal/protocol/viewerapi"
)

const apiIntroduction = `# API reference

This page lists every operation and field of the API. [The operator's API](api.md) has the conventions and examples. The page is generated from the same source as the OpenAPI document, which every admin listener serves at ` + "`" + api.OpenAPIPath + "`" + `.

` + "`weir serve`" + ` has the operations of both an origin and an edge. Each operation can also respond with an [Error](#error), whose [reasons](#reasons) are listed at the end.
`

// apiPage returns docs/reference/api-operations.md.
func apiPage(d *document) *page {
	p := new(page)
	p.WriteString(apiIntroduction)
	for _, section := range api.Sections() {
		p.printf("\n## Operations: %s\n\n%s\n", section.Name, markdown(section.Description))
		p.WriteString("\n| request | node | effect | body | response |\n|---|---|---|---|---|\n")
		for _, op := range section.Operations {
			nodes := strings.Join(nodesOf(cmp.Or(op.On, section.On)), ", ")
			p.printf("| `%s` | %s | %s |\n", op.Route, nodes, strings.Join(d.cells(op), " | "))
		}
	}
	p.types(d)
	p.WriteString("\n## Reasons\n\n" + reasonsTable())
	return p
}

func (p *page) types(d *document) {
	p.WriteString("\n## Types\n")
	for _, name := range slices.Sorted(maps.Keys(d.schemas.named)) {
		p.fields(name, d.schemas.named[name])
	}
}

// cells returns the effect, the body and the responses of an operation.
func (d *document) cells(op api.Operation) []string {
	effect := markdown(strings.TrimSpace(op.Summary + ". " + op.Description))
	effect += callersOf(op)
	for _, q := range op.Query {
		effect += "<br>`?" + q.Name + "` (" + typeName(d.schemas.of(reflect.TypeOf(q.Type))) + map[bool]string{true: ", required"}[q.Required] + "): " + markdown(q.Description)
	}
	body := func(v any) string {
		if media, ok := v.(api.Media); ok || v == nil {
			return string(media)
		}
		if form, ok := v.(viewerapi.Form); ok {
			return typeName(d.bodySchema(form.Fields)) + " as a form"
		}
		return typeName(d.bodySchema(v))
	}
	var responses []string
	for _, r := range op.Responses {
		responses = append(responses, strings.TrimSuffix(strconv.Itoa(r.Status)+" "+body(r.Body)+": "+markdown(r.Description), ": "))
	}
	return []string{effect, body(op.Body), strings.Join(responses, "<br>")}
}

// callersOf says who may call an operation, where that differs from the conventions.
func callersOf(op api.Operation) string {
	switch op.Allow {
	case api.Anyone, api.Monitors:
		return " It needs no token."
	case api.Inviters:
		return " A token of `admin.tokens_file` needs the right `invite`."
	case api.Clients:
		return " It needs a secret of `issue.clients_file` instead of an admin token."
	}
	return ""
}

func (p *page) fields(name string, s *schema) {
	p.printf("\n### %s\n\n%s\n", name, markdown(s.Description))
	if s.Properties == nil {
		return
	}
	if name == settingsName {
		p.WriteString("\nThe [config reference](config.md#origin-channels) explains these keys: " + strings.Join(propertyNames(s), ", ") + ".\n")
		return
	}
	p.WriteString("\n| field | type | meaning |\n|---|---|---|\n")
	for f := s.Properties.Oldest(); f != nil; f = f.Next() {
		if f.Value.Description == "" {
			p.lacking = append(p.lacking, "the field "+name+"."+f.Key)
		}
		optional := map[bool]string{false: ", optional"}[slices.Contains(s.Required, f.Key)]
		p.printf("| `%s` | %s%s | %s |\n", f.Key, typeName(f.Value), optional, markdown(f.Value.Description))
	}
}

func propertyNames(s *schema) (names []string) {
	for f := s.Properties.Oldest(); f != nil; f = f.Next() {
		names = append(names, "`"+f.Key+"`")
	}
	return names
}

func typeName(s *schema) string {
	var words []string
	for _, one := range slices.Concat(s.AnyOf, s.OneOf) {
		words = append(words, typeName(one))
	}
	for _, word := range s.Enum {
		words = append(words, word.(string))
	}
	switch name := strings.TrimPrefix(s.Ref, schemasPath); {
	case name == "Seconds":
		return "seconds"
	case name != "":
		return "[" + name + "](#" + strings.ToLower(name) + ")"
	case s.Enum != nil:
		return choice(words)
	case words != nil:
		return strings.Join(words, " or ")
	case s.Items != nil:
		return "list of " + typeName(s.Items)
	case s.AdditionalProperties != nil:
		return "map of " + typeName(s.AdditionalProperties)
	case s.Format == "date-time":
		return "time"
	}
	return cmp.Or(s.Type, "any value")
}
