package dvr

import (
	"testing"
	"time"

	"weir/internal/media"
	"weir/internal/storage/seglog"
)

// A segment comes and one goes, of three days of DVR, and retention looks.
func BenchmarkRetentionOfThreeDays(b *testing.B) {
	x, next := NewIndex(), uint64(0)
	add := func() {
		next++
		x.Add(&media.Segment{Number: next, Date: time.Unix(0, int64(next)*2e9), Duration: 2 * time.Second, Ext: ".ts"}, seglog.Ref{File: next/100 + 1}, time.Unix(0, 0))
	}
	const depth = 72 * time.Hour
	for range depth / (2 * time.Second) {
		add()
	}
	for b.Loop() {
		add()
		now := time.Unix(0, int64(next)*2e9+3e9)
		if n := x.Expire(now, depth, 0); n > 2 {
			b.Fatalf("%d went", n)
		}
		x.OldestFile()
		x.OldestAvailable(now, time.Minute, time.Minute)
	}
}
