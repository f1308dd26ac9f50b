package web

import "testing"

func TestPriority(t *testing.T) {
	f := func(request, answer string, urgency uint8, incremental bool) {
		t.Helper()
		if p := PriorityOf(request, answer); p != (Priority{urgency, incremental}) {
			t.Errorf("asked with %q, answered with %q: %+v", request, answer, p)
		}
	}
	f("", "", 3, true)
	f("", "u=3", 3, false)
	f("u=1, i", "", 1, true) // Chromium, whatever it fetches
	f("u=1, i", "u=4", 4, true)
	f("u=5,i=?1", "i=?0,\tu=2", 2, false)
	f("u=5;x=1, i;y", "", 5, true)
	f("u=1, u=6", "", 6, false) // the last one holds (RFC 9651 section 3.2)
	f("u=8, i=1", "u=-1", 3, false)
	f("u=1.0", "u", 3, false)
	f(",u=0", "u=2,", 3, true) // one error, and the whole is void
}

func FuzzPriority(f *testing.F) {
	for _, s := range []string{"", "u=1, i", "u=7;a=b,i=?0", ",;=", "u=\"1,u=2\""} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, field string) {
		if p := PriorityOf(field, field); p.Urgency > 7 {
			t.Errorf("%q: %+v", field, p)
		}
		if p := PriorityOf(field, "u=2, i=?0"); p != (Priority{Urgency: 2}) {
			t.Errorf("%q overrules the answer: %+v", field, p)
		}
	})
}
