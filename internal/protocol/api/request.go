package api

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"reflect"
	"slices"
	"strings"

	"weir/internal/transport/web"
)

// Errorf returns an error that a node answers with this status, and with reason as [Error.Reason].
func Errorf(status int, reason, format string, args ...any) *web.Error {
	return &web.Error{Status: status, Reason: reason, Err: fmt.Errorf(format, args...)}
}

// BadRequest returns the error for a request that cannot be understood.
func BadRequest(format string, args ...any) error {
	return Errorf(http.StatusBadRequest, "bad_request", format, args...)
}

// ReadText reads a request's body as it is.
func ReadText(r *http.Request) ([]byte, error) {
	text, err := io.ReadAll(r.Body)
	if _, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return nil, Errorf(http.StatusRequestEntityTooLarge, "too_large", "the body has more than %d bytes", MaxBody)
	} else if err != nil {
		return nil, BadRequest("the body is incomplete: %w", err)
	}
	return text, nil
}

// ReadBody reads a request's body, one JSON object, into the struct that v points to. It is strict:
// each name must be one of the struct's, spelt as there, and occur once, so that a misspelt field is
// an error and not ignored.
func ReadBody(r *http.Request, v any) error {
	text, err := ReadText(r)
	if err != nil {
		return err
	}
	return Decode(text, v)
}

// Decode is [ReadBody] for a body that has been read. Its errors name their field.
func Decode(text []byte, v any) error {
	known := fieldNames(v)
	return eachField(text, "; its fields are "+strings.Join(known, ", "), func(name string, value json.RawMessage) error {
		if !slices.Contains(known, name) {
			return About(fmt.Sprintf("%.40s", name), BadRequest("%.40q: unknown field; there are %s", name, strings.Join(known, ", ")))
		}
		// Field by field, because an error of a type's own UnmarshalJSON does not say where it is.
		d := json.NewDecoder(bytes.NewReader(fmt.Appendf(nil, "{%q:%s}", name, value)))
		d.DisallowUnknownFields()
		err := d.Decode(v)
		if te, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
			return Invalid(cmp.Or(fieldPath(te.Field), name), "must not be a JSON %s", te.Value)
		} else if err != nil {
			return Invalid(name, "%s", strings.TrimPrefix(err.Error(), "json: "))
		}
		return nil
	})
}

// fieldPath turns a path of encoding/json, such as ladder.1.height, into that of a [FieldError].
func fieldPath(dotted string) string {
	steps := strings.Split(dotted, ".")
	var path strings.Builder
	path.WriteString(steps[0])
	for _, step := range steps[1:] {
		if step != "" && strings.Trim(step, "0123456789") == "" {
			path.WriteString("[" + step + "]")
		} else {
			path.WriteString("." + step)
		}
	}
	return path.String()
}

// DecodeSettings reads a body that has the settings of a channel. It leaves their names and values to the config's rules.
func DecodeSettings(text []byte) (Settings, error) {
	all := Settings{}
	if !json.Valid(text) {
		return nil, BadRequest("the body is not JSON")
	}
	return all, eachField(text, "", func(name string, value json.RawMessage) error {
		var v any
		d := json.NewDecoder(bytes.NewReader(value))
		d.UseNumber()
		err := d.Decode(&v)
		all[name] = v
		return err
	})
}

// eachField calls take with each field of the one JSON object in text. hint ends the error for any other text.
func eachField(text []byte, hint string, take func(name string, value json.RawMessage) error) error {
	d := json.NewDecoder(bytes.NewReader(text))
	if t, err := d.Token(); err != nil || t != json.Delim('{') {
		return BadRequest("the body must be a JSON object%s", hint)
	}
	broken := func(err error) error {
		return BadRequest("the JSON object in the body is incomplete or malformed: %w", err)
	}
	seen := map[string]bool{}
	for d.More() {
		t, err := d.Token()
		if err != nil {
			return broken(err)
		}
		name := fmt.Sprint(t)
		if seen[name] {
			return Invalid(name, "given twice")
		}
		seen[name] = true
		var value json.RawMessage
		if err := d.Decode(&value); err != nil {
			return Invalid(name, "%v", err)
		}
		if err := take(name, value); err != nil {
			return err
		}
	}
	if _, err := d.Token(); err != nil {
		return broken(err)
	}
	if _, err := d.Token(); err != io.EOF {
		return BadRequest("the body goes on after its JSON object")
	}
	return nil
}

// fieldNames returns the JSON names of the fields of the struct that v points to.
func fieldNames(v any) (names []string) {
	for _, f := range reflect.VisibleFields(reflect.TypeOf(v).Elem()) {
		if name, _, _ := strings.Cut(f.Tag.Get("json"), ","); name != "" && name != "-" {
			names = append(names, name)
		}
	}
	return names
}

// FormatKey writes a cache key as a path with its query. Between the two a key has a line break, which
// no path can contain.
func FormatKey(key string) string {
	path, query, ok := strings.Cut(key, "\n")
	path = web.EscapePath(path)
	if ok {
		path += "?" + query
	}
	return path
}
