package recording

import (
	"fmt"
	"log/slog"
	"math/rand/v2"
	"testing"
	"time"

	"weir/internal/storage/disk/disktest"
)

// An origin leaves out the numbers from 3 on and records 20. Then it takes that back, and follows a leader that has
// 3 and 4. What segment 20 said of them no longer holds.
func TestASegmentThatWasTakenBackDropsNoOthers(t *testing.T) {
	f := func(void uint64, then []Segment, want string) {
		t.Helper()
		fake, channel := disktest.NewFake(), Channel{Name: "c", Epoch: "own"}
		open := func() *Store {
			s, err := Open(Options{Config: Config{FS: fake.FS(), Dir: "/data"}, Pending: 1 << 20, Metrics: NewMetrics(nil, nil), Log: slog.New(slog.DiscardHandler)})
			if err != nil {
				t.Fatal(err)
			}
			return s
		}
		r := open().Record(channel, &publisher{}, nil)
		r.PutChannel(ChannelState{Epoch: "own", Target: 2})
		for _, x := range append([]Segment{{Number: 1}, {Number: 2}, {Number: 20, State: SegmentState{Skips: 3}}, {Number: 3}, {Number: 4}}, then...) {
			x.Rendition, x.Date, x.Duration = "v", time.Unix(1000, 0), time.Second // no time is left for gaps
			r.Put([]Segment{x}, RenditionState{Name: "v", Void: void}, false)
			r.writeAll()
		}
		fake.PowerCut(rand.New(rand.NewPCG(1, 25)))
		from, err := open().Restore(channel)
		if err != nil {
			t.Fatal(err)
		}
		numbers := func(list []RestoredSegment) (all []uint64) {
			for _, x := range list {
				all = append(all, x.Number)
			}
			return all
		}
		if got := fmt.Sprint(numbers(from.Segments("v"))); got != want {
			t.Errorf("the channel has %s, want %s", got, want)
		}
		if got := fmt.Sprint(numbers((&Programme{entries: from.entries}).Segments("v", 4))); got != "[1 2 3 4]" {
			t.Errorf("a programme up to 4 has %s", got)
		}
	}
	f(5, nil, "[1 2 3 4 20]") // the caller cuts at Void
	f(0, []Segment{{Number: 30, State: SegmentState{Skips: 5}}}, "[1 2 3 4 30]")
}
