package api

import (
	"strings"
	"testing"
)

// An author who forgets a rule learns it from the first node that starts, and no operator does.
func TestATableWithoutARuleIsRefused(t *testing.T) {
	f := func(want string, change func(*Operation)) {
		t.Helper()
		op := &Operation{ID: "addNote", Route: "POST /api/v1/notes", On: OnOrigin, Allow: Operators, Redact: Nothing, Audit: Listed, Forward: AfterSync}
		change(op)
		err := check(append([]*Operation{op}, Operations()...))
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: %v, want %q", op, err, want)
		}
	}
	f("", func(*Operation) {})
	f("addNote: set Allow", func(op *Operation) { op.Allow = 0 })
	f("addNote: set Redact", func(op *Operation) { op.Redact = 0 })
	f("addNote: set Audit", func(op *Operation) { op.Audit = 0 })
	f("addNote: set Forward", func(op *Operation) { op.Forward = 0 })
	f("only origins", func(op *Operation) { op.On = OnEdge })
	f("a GET changes nothing", func(op *Operation) { op.Route = "GET /api/v1/notes" })
	f("only Operators", func(op *Operation) { op.Allow = Readers })
	f("must leave a trace", func(op *Operation) { op.Audit = Silent })
	f("its ID or its route", func(op *Operation) { op.ID = "reload" })
	f("its ID or its route", func(op *Operation) { op.Route = "POST /-/reload" })
}

func TestNoHandlerCanBeBoundOutsideTheTable(t *testing.T) {
	defer func() {
		if text, _ := recover().(string); !strings.Contains(text, "has no operation listNotes") {
			t.Errorf("Lookup panics with %q", text)
		}
	}()
	Lookup("listNotes")
}
