package main

import (
	"encoding/json"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/invopop/jsonschema"

	"weir/encoder/input"
	"weir/internal/base/problem"
	"weir/node/config"
)

type schema = jsonschema.Schema

const (
	schemasPath  = "#/components/schemas/"
	settingsName = "Settings"
	problemDir   = "internal/base/problem"
)

// schemas collects the schemas of the API's named types.
type schemas struct {
	reflector jsonschema.Reflector
	named     map[string]*schema
	dirs      []string // of the packages that have those types
}

var docLink = regexp.MustCompile(`\[([A-Z][\w.]*)\]`)

func newSchemas(dirs ...string) (*schemas, error) {
	s := &schemas{named: map[string]*schema{}, dirs: dirs}
	// Fields may be added within a version of the API, so objects are open.
	s.reflector = jsonschema.Reflector{Anonymous: true, ExpandedStruct: true, AllowAdditionalProperties: true}
	for _, dir := range dirs {
		if err := s.reflector.AddGoComments("weir", dir, jsonschema.WithFullComment()); err != nil {
			return nil, err
		}
	}
	for name, text := range s.reflector.CommentMap {
		s.reflector.CommentMap[name] = docLink.ReplaceAllString(strings.Join(strings.Fields(text), " "), "$1")
	}
	return s, nil
}

// nameOf returns the name of a type's schema. Generated clients depend on it, and Problem is that of api.Problem.
func nameOf(t reflect.Type) string {
	switch t {
	case reflect.TypeFor[problem.Problem]():
		return "ProblemDetail"
	case reflect.TypeFor[problem.Code]():
		return "ProblemCode"
	}
	return t.Name()
}

// of returns the schema of a type. For a struct of the API that is a reference, and the struct is added to s.
func (s *schemas) of(t reflect.Type) *schema {
	switch {
	case t == reflect.TypeFor[json.RawMessage]() || t.Kind() == reflect.Interface:
		return &schema{}
	case t.Kind() == reflect.Pointer:
		return s.of(t.Elem())
	case s.named[nameOf(t)] != nil:
	case t.Kind() == reflect.Slice:
		return &schema{Type: "array", Items: nullable(s.of(t.Elem()), t.Elem())}
	case t.Kind() == reflect.Map:
		return &schema{Type: "object", AdditionalProperties: s.of(t.Elem())}
	case t.Kind() == reflect.Struct && slices.Contains(s.dirs, strings.TrimPrefix(t.PkgPath(), "weir/")):
		s.addStruct(t)
	default:
		plain := (&jsonschema.Reflector{DoNotReference: true, Anonymous: true}).ReflectFromType(t)
		plain.Version = ""
		if t.Kind() == reflect.Int64 || t.Kind() == reflect.Uint64 {
			plain.Format = "int64"
		}
		return plain
	}
	return &schema{Ref: schemasPath + nameOf(t)}
}

// addStruct adds a struct's schema. The library finds its fields and comments, but knows neither omitzero nor null.
func (s *schemas) addStruct(t reflect.Type) {
	object := s.reflector.ReflectFromType(t)
	object.Version, object.Definitions, object.Required = "", nil, nil
	object.Description = strings.Replace(object.Description, t.Name(), nameOf(t), 1)
	s.named[nameOf(t)] = object
	for _, f := range jsonFields(t) {
		name, options, _ := strings.Cut(f.Tag.Get("json"), ",")
		found, ok := object.Properties.Get(name)
		if !ok {
			continue
		}
		field := s.of(f.Type)
		if enum := f.Tag.Get("enum"); enum != "" && field.Items != nil {
			field.Items.Enum = anys(strings.Split(enum, ","))
		} else if enum != "" {
			field.Enum = anys(strings.Split(enum, ","))
		}
		if !strings.Contains(options, "omit") {
			field, object.Required = nullable(field, f.Type), append(object.Required, name)
		}
		field.Description = found.Description
		object.Properties.Set(name, field)
	}
}

// jsonFields returns the fields of a struct and of those that it embeds. Unlike in Go, the name of an embedded struct
// hides none of them.
func jsonFields(t reflect.Type) (all []reflect.StructField) {
	for _, f := range reflect.VisibleFields(t) {
		all = append(all, f)
		if f.Anonymous && f.Type.Kind() == reflect.Struct {
			if namesake, ok := f.Type.FieldByName(f.Name); ok {
				all = append(all, namesake)
			}
		}
	}
	return all
}

// nullable allows null too if t is a pointer.
func nullable(s *schema, t reflect.Type) *schema {
	if t.Kind() != reflect.Pointer {
		return s
	}
	return &schema{AnyOf: []*schema{s, {Type: "null"}}}
}

func anys(words []string) (out []any) {
	for _, w := range words {
		out = append(out, w)
	}
	return out
}

// settingsSchema returns the schema of api.Settings: a channel's keys without those of schedules.
func settingsSchema(channel key) (*schema, error) {
	refused := config.Describe(reflect.TypeFor[config.Playout]())
	channel.keys = slices.DeleteFunc(slices.Clone(channel.keys), func(k key) bool {
		return slices.ContainsFunc(refused, func(r config.Key) bool { return r.Name == k.Name })
	})
	channel.keys = append(channel.keys, key{Key: config.Key{Name: "version", Type: "string"},
		comment: "Only in a request: the version of the definition that it changes. An outdated one gets 409."})
	channel.comment = "Settings are a channel's keys as the config file has them. A key that is left out has its value from channels.defaults."
	return keySchema(channel)
}

// keySchema returns the schema of a config key. x-kind tells a form what a string is, and x-min and x-max bound it.
func keySchema(k key) (*schema, error) {
	s := &schema{Type: k.Type, Enum: anys(k.Enum)}
	switch {
	case k.Type == "object":
		s.Properties = jsonschema.NewProperties()
		for _, inner := range k.keys {
			property, err := keySchema(inner)
			if err != nil {
				return nil, err
			}
			s.Properties.Set(inner.Name, property)
			if inner.Required {
				s.Required = append(s.Required, inner.Name)
			}
		}
	case k.Type == "integer":
		s.Minimum, s.Maximum = json.Number(k.Min), json.Number(k.Max)
	case k.Type == "duration" || k.Type == "size":
		s.Type, s.Extras = "string", map[string]any{"x-kind": k.Type, "x-min": k.Min, "x-max": k.Max}
	case k.Kind == "input":
		s = &schema{AnyOf: []*schema{s, inputSchema()}}
	case k.Kind != "":
		s.Extras = map[string]any{"x-kind": k.Kind}
	}
	if k.Words {
		s = &schema{AnyOf: []*schema{{Type: "array", Items: s}, {Type: "string"}}}
	} else if k.List {
		s = &schema{Type: "array", Items: s}
	}
	s.Description = k.explanation()
	if k.value != nil && !k.example && k.Type != "object" {
		if err := k.value.Decode(&s.Default); err != nil {
			return nil, fmt.Errorf("the default of %s: %w", k.Name, err)
		}
	}
	return s, nil
}

// inputSchema returns the schema of an input that has options.
func inputSchema() *schema {
	s := &schema{Type: "object", Properties: jsonschema.NewProperties(), Required: []string{"url"}}
	s.Properties.Set("url", &schema{Type: "string", Description: "The input's URL."})
	s.Properties.Set(input.UserAgent, &schema{Type: "string", Description: "The User-Agent of weir's requests."})
	s.Properties.Set("headers", &schema{Type: "object", AdditionalProperties: &schema{Type: "string"}, Description: "More headers of those requests."})
	s.Properties.Set(input.VerifyTLS, &schema{Type: "boolean", Description: "With false, weir accepts any certificate of the server."})
	s.Properties.Set(input.RTSPTransport, &schema{Type: "string", Description: "The transport of RTSP, such as tcp or udp."})
	return s
}
