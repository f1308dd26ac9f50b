package live

import (
	"fmt"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/cache"
	"weir/edge/internal/request"
)

// The table has a fixed size: it may forget a request, but hardly ever reports one that was not made.
func TestRequestTimesAreRememberedToTheSecond(t *testing.T) {
	tier.LongIfRaced(t)
	s, now := newRequestTimes(), time.Unix(2_000_000_000, 0)
	if s.within("a", now, time.Hour) {
		t.Error("nobody has asked for a")
	}
	s.record("a", now)
	if !s.within("a", now.Add(2*time.Second), 2*time.Second) || s.within("a", now.Add(3*time.Second), 2*time.Second) {
		t.Error("a was asked for at one time")
	}
	for i := range 1_000_000 {
		s.record(fmt.Sprint("k", i), now)
	}
	wrong := 0
	for i := range 100_000 {
		if s.within(fmt.Sprint("other", i), now, time.Hour) {
			wrong++
		}
	}
	if wrong > 2 {
		t.Errorf("%d of 100,000 that nobody asked for were", wrong)
	}
	if n := testing.AllocsPerRun(100, func() { s.record("a", now); s.within("a", now, time.Second) }); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

func TestRecordRequestDoesNotAllocate(t *testing.T) {
	a := NewPlaylists(PlaylistsOptions{})
	q := request.Target{Class: cache.Playlist, Path: "/live/cam/v/index.m3u8", Key: "/live/cam/v/index.m3u8"}
	now := time.Now()
	if n := testing.AllocsPerRun(1000, func() { a.RecordRequest(&q, now) }); n != 0 {
		t.Errorf("%v allocations", n)
	}
}
