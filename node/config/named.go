package config

import "reflect"

// A NamedFile is a file that a key names.
type NamedFile struct {
	Key  string // without the indexes of lists, as in routes.origin_key_file
	File string
}

// NamedFiles returns the files that a config names, in the order of the manual.
func NamedFiles[T Origin | Edge](c *T) []NamedFile { return namedIn(reflect.ValueOf(c).Elem(), "") }

func namedIn(v reflect.Value, key string) (all []NamedFile) {
	switch v.Kind() {
	case reflect.Slice:
		for i := range v.Len() {
			all = append(all, namedIn(v.Index(i), key)...)
		}
	case reflect.Struct:
		for f := range fields(v.Type()) {
			value, full := v.FieldByIndex(f.Index), join(key, f.Tag.Get("yaml"))
			if f.Tag.Get("kind") != "file" || value.Kind() != reflect.String {
				all = append(all, namedIn(value, full)...)
			} else if value.String() != "" {
				all = append(all, NamedFile{full, value.String()})
			}
		}
	default:
	}
	return all
}
