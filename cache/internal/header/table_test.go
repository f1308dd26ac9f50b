package header

import (
	"testing"

	"weir/internal/transport/web"
)

// Headers with the same values share memory, and each is read back unchanged.
func TestHeadersShareLayouts(t *testing.T) {
	var table Table
	f := func(header ...string) Header {
		t.Helper()
		all := web.NewHeader(header...)
		h := table.Header(&all)
		back := h.Full()
		if back.Len() != all.Len() {
			t.Errorf("%v fields of %v", back.Len(), all.Len())
		}
		for field := range all.All() {
			if back.Joined(field.Name) != all.Joined(field.Name) {
				t.Errorf("%s: %q, want %q", field.Name, back.Joined(field.Name), all.Joined(field.Name))
			}
			if h.Get(field.Name) != all.Get(field.Name) {
				t.Errorf("get %s: %q", field.Name, h.Get(field.Name))
			}
		}
		return h
	}
	a := f("Content-Type", "video/mp4", "ETag", `"1234"`, "Date", "yesterday", "Server", "nginx")
	b := f("Content-Type", "video/mp4", "ETag", `"5678"`, "Date", "everyday!", "Server", "nginx")
	if a.layout != b.layout {
		t.Error("equal layouts are kept twice")
	}
	if c := f("Content-Type", "video/mp2t", "ETag", `"1234"`, "Date", "yesterday", "Server", "nginx"); c.layout == a.layout {
		t.Error("different layouts are taken for equal")
	}
	f()
	f("X", "", "x", "1", "Set-Thing", "a", "set-thing", "b")
	f("A", "bc", "D", "e")
	f("A", "b", "D", "ce") // the same bytes, divided in another way
	for i := range 3 * maxEntries {
		f("Server", string(rune('a'+i)))
	}
	if len(table.layouts) > maxEntries {
		t.Errorf("%d layouts are remembered", len(table.layouts))
	}
}
