package api

import (
	"fmt"
	"net/http"

	"weir/internal/transport/web"
)

// A FieldError says what is wrong with one field of a request.
type FieldError struct {
	Field string `json:"field"` // The field's name, or its path if it is nested, such as ladder[1].height.
	Text  string `json:"error"` // What is wrong with it.
}

func (e FieldError) Error() string { return e.Field + ": " + e.Text }

// Invalid returns the error for a request with a bad value in one field. Its text is "FIELD: what is wrong".
func Invalid(field, format string, args ...any) error {
	return BadRequest("%w", FieldError{field, fmt.Sprintf(format, args...)})
}

// About marks err as being about a field, and leaves its status, reason and text as they are. It returns nil for nil.
func About(field string, err error) error {
	if err == nil {
		return nil
	}
	return WithFields(err, FieldError{field, err.Error()})
}

// WithFields is [About] for several fields, each with a text of its own.
func WithFields(err error, fields ...FieldError) error { return &fieldsError{err, fields} }

type fieldsError struct {
	error
	fields []FieldError
}

func (e *fieldsError) Unwrap() error { return e.error }

// FieldsOf returns the fields that err, and the errors that it wraps or joins, are about.
func FieldsOf(err error) (fields []FieldError) {
	switch e := err.(type) {
	case FieldError:
		return []FieldError{e}
	case *fieldsError:
		return e.fields
	case *Error:
		return e.Fields
	case interface{ Unwrap() error }:
		return FieldsOf(e.Unwrap())
	case interface{ Unwrap() []error }:
		for _, one := range e.Unwrap() {
			fields = append(fields, FieldsOf(one)...)
		}
	}
	return fields
}

// Changed returns the error for a change that names an outdated version of something, as in "channel news".
func Changed(what string) *web.Error {
	return Errorf(http.StatusConflict, "changed", "%s: another operator has changed it since you read it: read it again, and repeat your change", what)
}

// OffAir returns the error for a change of a field that would take a channel off the air.
func OffAir(field string, why error) error {
	return About(field, Errorf(http.StatusConflict, "off_air", "nothing was changed: %v", why))
}
