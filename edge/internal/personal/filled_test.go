package personal

import (
	"io"
	"strings"
	"testing"
)

func TestAViewOfAFilledListSpansItsParts(t *testing.T) {
	const fill = "name/password"
	var parts []*template
	var want string
	for _, text := range []string{"", "head", Hole + Hole + "a", "", strings.Repeat("line/"+Hole+"\n", 3500), "b" + Hole} {
		part, _, err := writePart(Part{Write: func(w io.Writer) error {
			_, err := io.WriteString(w, text)
			return err
		}}, -1)
		if err != nil {
			t.Fatal(err)
		}
		parts = append(parts, part.plain)
		want += strings.ReplaceAll(text, Hole, fill)
	}
	f := newFilled(fill, parts...)
	if f.Len() != int64(len(want)) {
		t.Fatalf("%d bytes, want %d", f.Len(), len(want))
	}
	for i := range 100 {
		for _, off := range []int{i, len(want) - i} {
			if got, _ := f.View(int64(off)); string(got) != want[off:min(off+maxCopied, len(want))] {
				t.Fatalf("the view from %d has %d bytes: %.40q", off, len(got), got)
			}
		}
	}
}
