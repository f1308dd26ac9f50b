package live

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"weir/edge/internal/schedule"
)

// Once the schedule has forgotten a rendition, its former newest version does not outrank what comes next.
func TestAnOlderVersionReplacesAForgottenOne(t *testing.T) {
	n, begin := newVersionTable(), time.Now()
	note := func(next uint64, after time.Duration) {
		key := fmt.Sprintf("/v/index.m3u8\n_HLS_msn=%d", next-1)
		n.add("/v/index.m3u8", 0, version{key: key, reach: schedule.Reach{Next: next}, seen: begin.Add(after)}, false)
	}
	top := func() uint64 { return n.slot("/v/index.m3u8").Load().kinds[0][0].reach.Next }
	note(100, 0)
	note(99, time.Millisecond) // which came at the same time
	if got := top(); got != 100 {
		t.Errorf("newest %d, want 100", got)
	}
	note(20, time.Minute) // the book has forgotten the rendition meanwhile
	if got := top(); got != 20 {
		t.Errorf("newest %d, want 20", got)
	}
}

func TestLongRenditionNamesAreNotRemembered(t *testing.T) {
	n := newVersionTable()
	long := "/" + strings.Repeat("x", 1<<20) + "/index.m3u8"
	n.add(long, 0, version{key: long, reach: schedule.Reach{Next: 5}, seen: time.Now()}, false)
	if n.slot(long).Load() != nil {
		t.Error("a name of a mebibyte is remembered")
	}
}
