package web

import (
	"context"
	"testing"
)

func TestJoinedPartsAreOneBody(t *testing.T) {
	b := Joined([]byte("01"), nil, []byte("234"), []byte("5"), nil)
	if b.Len() != 6 {
		t.Errorf("%d bytes", b.Len())
	}
	for off := range int64(7) {
		got, err := ReadAll(context.Background(), Section(b, off, 6-off), 10)
		if string(got) != "012345"[off:] || err != nil {
			t.Errorf("from %d on: %q, %v", off, got, err)
		}
	}
	if p, st := b.View(6); p != nil || st != Complete {
		t.Errorf("behind the end there is %q, %v", p, st)
	}
	if p, st := Joined().View(0); p != nil || st != Complete {
		t.Errorf("of nothing there is %q, %v", p, st)
	}
}
