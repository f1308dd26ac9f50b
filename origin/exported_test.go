package origin

import (
	"reflect"
	"testing"
)

// A field that Origin gets from an embedded struct is one that programs outside can use and change.
func TestOriginHasNoExportedFields(t *testing.T) {
	for _, f := range reflect.VisibleFields(reflect.TypeFor[Origin]()) {
		if f.IsExported() {
			t.Errorf("Origin.%s is exported", f.Name)
		}
	}
}
