// Package unexported reaches the private fields of other modules' types, where a library has no setting for what weir
// needs.
//
// It promises that a field which another release has renamed or retyped gives an error, and never a panic or a pointer
// of the wrong type. Callers log that error, and go on without the field.
package unexported

import (
	"fmt"
	"reflect"
	"strings"
)

// Field returns the address of a field of the struct that object points to. A path of several names leads through
// nested structs.
func Field[T any](object any, path ...string) (*T, error) {
	v := reflect.ValueOf(object)
	if v.Kind() == reflect.Pointer {
		v = v.Elem()
	}
	for _, name := range path {
		v = fieldOf(v, name)
	}
	if !v.CanAddr() || v.Type() != reflect.TypeFor[T]() {
		return nil, fmt.Errorf("%T has no field %s of type %v", object, strings.Join(path, "."), reflect.TypeFor[T]())
	}
	return (*T)(v.Addr().UnsafePointer()), nil
}

// fieldOf returns a field that a struct declares itself, or the zero Value. A promoted field may be behind a nil pointer.
func fieldOf(v reflect.Value, name string) reflect.Value {
	if v.Kind() != reflect.Struct {
		return reflect.Value{}
	}
	f, ok := v.Type().FieldByName(name)
	if !ok || len(f.Index) > 1 {
		return reflect.Value{}
	}
	return v.Field(f.Index[0])
}
