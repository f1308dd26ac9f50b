package visits

import (
	"fmt"
	"testing"
	"time"
)

// An edge with hooks lists its sessions from this book.
func TestAShortListHasTheNewestSessions(t *testing.T) {
	b := New(100_000)
	for i := range 500 {
		v := visit(fmt.Sprint(i), "/live/news", "192.0.2.1")
		b.Decide(v.ID(), v, nil, time.Time{}, start.Add(time.Duration(i)*time.Millisecond))
	}
	some, all := b.List(func(*Visit) bool { return true }, 3)
	var got string
	for _, s := range some {
		got += s.Subject + " "
	}
	if got != "499 498 497 " || all != 500 {
		t.Errorf("%sof %d", got, all)
	}
}
