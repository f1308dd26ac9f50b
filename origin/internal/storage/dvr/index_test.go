package dvr

import (
	"fmt"
	"strings"
	"testing"
	"time"
	"unsafe"

	"weir/internal/media"
	"weir/internal/storage/seglog"
)

// An encoder that changes its init segment all the time costs a channel that runs for years no
// memory that grows, and nobody gets media with the wrong one, or with none.
func TestUnusedInitSegmentsAreForgotten(t *testing.T) {
	x := NewIndex()
	start := time.Date(2026, 11, 25, 20, 0, 0, 0, time.UTC)
	for i := range uint64(70_000) {
		at := start.Add(time.Duration(i) * time.Second)
		init := NewInit(fmt.Sprint(i), nil, nil)
		x.Add(&media.Segment{Number: i + 1, Date: at, Duration: time.Second, Ext: ".m4s", Init: init}, seglog.Ref{File: i + 1}, time.Unix(0, 0))
		x.Expire(at, 5*time.Second, 0)
		if got, ok := x.Find(i + 1); !ok || got.Init != init {
			t.Fatalf("segment %d has another init segment", i)
		}
		if need := x.OldestFile(); need != x.pages[0].all[0].body.File {
			t.Fatalf("file %d is needed, and %d is said to be", x.pages[0].all[0].body.File, need)
		}
	}
	if len(x.inits) > 20 {
		t.Errorf("%d places for init segments", len(x.inits))
	}
}

// A channel whose leader changes again and again lists each segment under its own name, in memory that does not grow.
func TestEpochsShareATable(t *testing.T) {
	x := NewIndex()
	for i := range uint64(2000) {
		at := time.Unix(int64(i), 0)
		x.Add(&media.Segment{Number: i, Date: at, Duration: time.Second, Epoch: fmt.Sprint("e", i), Ext: ".ts"}, seglog.Ref{File: 1}, time.Unix(0, 0))
		x.Expire(at, 300*time.Second, 0)
		first, _ := x.First()
		for _, n := range []uint64{first, i} {
			if s, _ := x.Find(n); s.Name() != fmt.Sprintf("e%d-%d.ts", n, n) {
				t.Fatalf("segment %d is named %s", n, s.Name())
			}
		}
	}
	if n := len(x.names.slots); n > 310 || len(x.names.byForm) > n || unsafe.Sizeof(entry{}) > 88 {
		t.Errorf("%d places for names, and %d bytes an entry", n, unsafe.Sizeof(entry{}))
	}
}

// Numbers that were taken back can be given to other segments, and what those had superseded is listed again.
func TestTruncate(t *testing.T) {
	x := NewIndex()
	add := func(epoch string, number uint64, second int64) {
		x.Add(&media.Segment{Number: number, Epoch: epoch, Date: time.Unix(second, 0), Duration: time.Second, Init: NewInit(epoch, nil, nil)}, seglog.Ref{File: 1000 - number}, time.Time{})
	}
	is := func(want string, last, file uint64) {
		t.Helper()
		var names []string
		for _, s := range x.copyOf(extent{to: x.pages.end()}, nil) {
			names = append(names, s.Name())
		}
		if n, _ := x.Last(); strings.Join(names, " ") != want || n != last || x.OldestFile() != file {
			t.Errorf("%q up to %d from file %d, want %q up to %d from file %d", names, n, x.OldestFile(), want, last, file)
		}
	}
	add("a", 254, 1)
	add("a", 255, 9)
	add("b", 600, 2)
	is("a-254 b-600", 600, 400)
	if s, ok := x.From(256); !ok || s.Number != 600 {
		t.Errorf("segment %d is the first from 256", s.Number)
	}
	x.Truncate(601)
	is("a-254 b-600", 600, 400)
	x.Truncate(256)
	is("a-254 a-255", 255, 745)
	if _, ok := x.From(256); ok || x.Init("b") != nil {
		t.Error("segment 600 or its init segment is still there")
	}
	x.Truncate(255)
	add("c", 255, 2)
	x.SetBody(255, "a", seglog.Ref{File: 1}) // the disk was late
	is("a-254 c-255", 255, 745)
	x.Truncate(0)
	is("", 0, 0)
}

// The oldest file that is needed is known at once, whatever order bodies are written in, and
// what becomes of them.
func TestOldestFile(t *testing.T) {
	x := NewIndex()
	is := func(want uint64) {
		t.Helper()
		if got := x.OldestFile(); got != want {
			t.Errorf("file %d, want %d", got, want)
		}
	}
	add := func(number, file uint64) {
		x.Add(&media.Segment{Number: number, Date: time.Unix(0, 0), Ext: ".ts", Gap: file == 0}, seglog.Ref{File: file}, time.Unix(0, 1<<62))
	}
	is(0)
	add(1, 7)
	add(2, 5)
	add(3, 0)
	is(5)
	x.MarkDamaged(2)
	is(7)
	x.SetBody(3, "", seglog.Ref{File: 6})
	is(6)
	x.Expire(time.Unix(1, 0), 0, 6)
	is(7)
	add(4, 8)
	x.Expire(time.Unix(1, 0), 0, 7)
	is(8)
}

// A channel's second of retention, over a day of DVR: 14,400 segments of a rendition.
func BenchmarkRetentionOfADay(b *testing.B) {
	x := NewIndex()
	for i := range uint64(14_400) {
		x.Add(&media.Segment{Number: i + 1, Date: time.Unix(0, int64(i)), Ext: ".ts"}, seglog.Ref{File: i/100 + 1}, time.Unix(0, 0))
	}
	for b.Loop() {
		x.Expire(time.Unix(1, 0), time.Hour, 0)
		x.OldestFile()
		x.OldestAvailable(time.Unix(1, 0), time.Minute, time.Minute)

	}
}
