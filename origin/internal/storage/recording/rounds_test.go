package recording

import (
	"fmt"
	"log/slog"
	"math/rand/v2"
	"strings"
	"syscall"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/internal/storage/disk/disktest"
	"weir/internal/transport/spool"
)

// A follower records numbers again, while the disk fails and the process dies. A name never gets the media of
// another record, and the latest record counts once it is durable.
func TestLaterRecordOfANumberWinsWhole(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	for seed := range uint64(25) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { recordAgain(t, rand.New(rand.NewPCG(seed, 25))) })
	}
}

func recordAgain(t *testing.T, rng *rand.Rand) {
	fake, slab := disktest.NewFake(), spool.NewSlab(spool.SlabOptions{})
	latest := map[uint64]string{} // "epoch=media" by number
	channel, durable := Channel{Name: "c", Epoch: "own"}, true
	for life := range 6 {
		s, err := Open(Options{Config: Config{FS: fake.FS(), Dir: "/data"}, Pending: 1 << 20, Metrics: NewMetrics(nil, nil), Log: slog.New(slog.DiscardHandler)})
		if err != nil {
			t.Fatal(err)
		}
		var from *Restored
		if life > 0 {
			if from, err = s.Restore(channel); err != nil {
				t.Fatal(err)
			}
		}
		r := s.Record(channel, &publisher{}, from)
		if from != nil {
			found := map[uint64]string{}
			for _, x := range from.Segments("v") {
				var media strings.Builder
				if !x.Body.IsZero() {
					if err := r.ReadBody(x.Body, &media); err != nil || !strings.HasPrefix(media.String(), fmt.Sprint(x.Epoch, "-", x.Number, " ")) {
						t.Fatalf("%s-%d has the media %.20q: %v", x.Epoch, x.Number, media.String(), err)
					}
				}
				found[x.Number] = x.Epoch + "=" + media.String()
			}
			for n, want := range latest {
				if durable && found[n] != want {
					t.Fatalf("segment %d is %.30q, want %.30q", n, found[n], want)
				}
			}
			clear(latest)
		}
		r.PutChannel(ChannelState{Epoch: "own", Target: 2})
		r.writeAll()
		for i := range 30 {
			n, epoch, media := rng.Uint64N(8), []string{"own", "a", "b"}[rng.IntN(3)], ""
			x := Segment{Rendition: "v", Number: n, Date: time.Unix(int64(n)*25, 0), State: SegmentState{Epoch: epoch}}
			if rng.IntN(4) > 0 {
				media = fmt.Sprint(epoch, "-", n, " ", life, i, strings.Repeat(".", rng.IntN(9000)))
				x.Media = slab.NewBuffer([]byte(media))
			}
			latest[n] = epoch + "=" + media
			r.Put([]Segment{x}, RenditionState{Name: "v"}, false)
			switch rng.IntN(8) {
			case 0:
				r.writeAll()
			case 1:
				r.writeAhead()
			case 2:
				r.announceWaiting(r.disk.Load())
			case 3:
				fake.FailSome([]disktest.Op{disktest.Write, disktest.Sync}[rng.IntN(2)], logSuffix, 1, syscall.EIO)
				r.writeAll()
			}
		}
		durable = rng.IntN(2) == 0
		if durable {
			for !r.writeAll() {
			}
		} else {
			r.writeAhead()
		}
		fake.Fail(disktest.Write, nil)
		fake.Fail(disktest.Sync, nil)
		fake.PowerCut(rng)
	}
}

// The first record of a number becomes durable while the second waits. The publisher does not take it for the second.
func TestWrittenSegmentThatWasRecordedAgainIsNotCurrent(t *testing.T) {
	slab, p := spool.NewSlab(spool.SlabOptions{}), &publisher{}
	_, r := record(t, p)
	put := func(number uint64, epoch, media string) {
		x := Segment{Rendition: "v", Number: number, State: SegmentState{Epoch: epoch}}
		if media != "" {
			x.Media = slab.NewBuffer([]byte(media))
		}
		r.Put([]Segment{x}, RenditionState{Name: "v"}, false)
	}
	put(1, "1", "a")
	put(2, "1", "bb")
	put(3, "1", "")
	put(2, "x", "cccc")
	if n := r.Queued(); n != 7 {
		t.Errorf("%d bytes wait, want 7", n)
	}
	r.writeAll()
	put(3, "1", "dd")
	var got []string
	for _, w := range r.Current(p.written) {
		got = append(got, fmt.Sprint(w.Rendition, "/", w.Epoch, "-", w.Number, ":", w.Media.Size))
	}
	if want := "v/1-1:1 v/x-2:4"; strings.Join(got, " ") != want || r.Queued() != 2 {
		t.Errorf("%q are current, want %q; %d bytes wait", got, want, r.Queued())
	}
}
