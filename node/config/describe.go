package config

import (
	"reflect"
	"strings"
)

// A Key describes a config key as its field's type and tags do, for the generated reference.
type Key struct {
	Name     string
	Type     string // of its value, or of the items of a list: a type of JSON, or duration, size or headers
	Kind     string // of a string
	Wanted   string // what that value is, as problems say it
	Enum     []string
	Min, Max string
	List     bool
	Words    bool // a list of one item needs no brackets
	Live     bool
	Required bool
	Keys     []Key // of an object
}

// Describe returns the keys of a config struct, in order.
func Describe(t reflect.Type) (keys []Key) {
	for f := range fields(t) {
		keys = append(keys, describeField(f))
	}
	return keys
}

func describeField(f reflect.StructField) Key {
	tag, ft := f.Tag.Get, f.Type
	k := Key{Name: tag("yaml"), Kind: tag("kind"), Min: tag("min"), Max: tag("max"), List: !leaf(ft) && ft.Kind() == reflect.Slice,
		Words: tag("words") != "", Live: tag("live") == "true", Required: tag("required") == "true"}
	if k.List {
		ft = ft.Elem()
	}
	if tag("enum") != "" {
		k.Enum = strings.Split(tag("enum"), ",")
	}
	k.Wanted = wanted(ft, f.Tag)
	switch {
	case !leaf(ft):
		k.Type, k.Keys = "object", Describe(ft)
	case ft == durationType:
		k.Type = "duration"
	case ft == sizeType:
		k.Type = "size"
	case ft == prefixType:
		k.Type, k.Kind = "string", "prefix"
	case ft == fieldsType:
		k.Type = "headers"
	case ft.Kind() == reflect.Int:
		k.Type = "integer"
	case ft.Kind() == reflect.Bool:
		k.Type = "boolean"
	default:
		k.Type = "string"
	}
	return k
}
