package unexported

import (
	"strings"
	"testing"
)

type state struct{ sequence int }

type connection struct {
	*state
	out  state
	name string
}

func TestAFieldCanBeChanged(t *testing.T) {
	c := &connection{state: new(state), name: "edge"}
	sequence, err := Field[int](c, "out", "sequence")
	if err != nil {
		t.Fatal(err)
	}
	*sequence = 7
	if c.out.sequence != 7 {
		t.Errorf("%+v", c)
	}
	if n := testing.AllocsPerRun(10, func() { _, _ = Field[int](c, "out", "sequence") }); n > 0 {
		t.Errorf("it allocates %v times", n)
	}
}

// Whatever the next release of a library does to a field, weir gets an error that names it.
func TestAChangedFieldIsAnError(t *testing.T) {
	f := func(object any, path string) {
		t.Helper()
		p, err := Field[int](object, strings.Split(path, ".")...)
		if p != nil || err == nil || !strings.Contains(err.Error(), "has no field "+path+" of type int") {
			t.Errorf("%s of %T: %v, %v", path, object, p, err)
		}
	}
	f(new(connection), "renamed")
	f(new(connection), "renamed.sequence")
	f(new(connection), "name")
	f(new(connection), "name.sequence")
	f(new(connection), "sequence") // behind a nil pointer
	f(new(connection), "state.sequence")
	f(connection{}, "out.sequence") // of a copy
	f((*connection)(nil), "out.sequence")
	f(nil, "sequence")
}
