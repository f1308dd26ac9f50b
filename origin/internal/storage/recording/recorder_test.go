package recording

import (
	"fmt"
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"weir/internal/storage/disk/disktest"
	"weir/internal/storage/seglog"
	"weir/internal/transport/spool"
)

// A disk that fails for days costs depth, not memory: what waits for it is bounded in number,
// and the newest of it is what is written when it is back.
func TestBacklogIsBoundedInNumber(t *testing.T) {
	var all atomic.Int64
	slab := spool.NewSlab(spool.SlabOptions{Poison: true})
	b := backlog{limit: 1 << 20, total: &all, m: NewMetrics(nil, nil), states: map[string]state{}}
	for i := range uint64(3 * maxPending) {
		b.put([]pending{{media: slab.NewBuffer([]byte{1}), entry: seglog.Entry{Number: i}}})
	}
	if len(b.queue) > maxPending || b.queue[len(b.queue)-1].entry.Number != 3*maxPending-1 {
		t.Errorf("%d segments wait, the last is %d", len(b.queue), b.queue[len(b.queue)-1].entry.Number)
	}
	b.clear()
	if slab.InUse() != 0 || all.Load() != 0 || b.bytes != 0 {
		t.Errorf("%d bytes are held, %d and %d are counted", slab.InUse(), all.Load(), b.bytes)
	}
}

// An encoder that never sends the same init segment twice has gaps in its DVR once the log is
// full of them; numbers go on being reserved, and nothing is tried for ever.
func TestTooManyInitSegmentsDoNotStopWriting(t *testing.T) {
	slab, p := spool.NewSlab(spool.SlabOptions{}), &publisher{}
	s, r := record(t, p)
	for i := range uint64(80) {
		r.Put([]Segment{{
			Rendition: "v", Number: i, Date: time.Unix(int64(i), 0), InitName: fmt.Sprint(i), Init: make([]byte, seglog.MaxBlob), Media: slab.NewBuffer([]byte{1}),
		}}, RenditionState{Name: "v"}, false)
		if !r.writeAll() {
			t.Fatalf("%d was not written: %v", i, r.health.err)
		}
	}
	gaps := 0
	for _, x := range p.written {
		if x.Media.IsZero() {
			gaps++
		}
	}
	if len(p.written) != 80 || gaps == 0 || gaps > 20 {
		t.Errorf("%d are durable, %d of them gaps", len(p.written), gaps)
	}
	if s.pending.Load() != 0 || slab.InUse() != 0 {
		t.Errorf("%d bytes wait, %d are held", s.pending.Load(), slab.InUse())
	}
}

// A channel that waits long for its turn to be synced publishes more than one batch holds. The log
// has entries of all of it: what it does not know of a kill would take back from viewers.
func TestWriteAheadAnnouncesMoreThanABatch(t *testing.T) {
	slab := spool.NewSlab(spool.SlabOptions{})
	_, r := record(t, &publisher{})
	if !r.writeAll() {
		t.Fatal(r.health.err)
	}
	for i := range uint64(batchEntry + 10) {
		r.Put([]Segment{{Rendition: "v", Number: i, Date: time.Unix(int64(i), 0), Media: slab.NewBuffer([]byte{1})}}, RenditionState{Name: "v"}, false)
		if !r.writeAhead() {
			t.Fatal("it waits for no turn")
		}
	}
	if len(r.backlog.queue) != 10 {
		t.Fatalf("%d wait behind the batch", len(r.backlog.queue))
	}
	for _, p := range r.backlog.queue {
		if !p.announced {
			t.Errorf("the log was not told of %d", p.entry.Number)
		}
	}
	r.removeAll(false)
}

// publisher notes what is durable.
type publisher struct{ written []Written }

func (p *publisher) BeginWrite(take func() []Reserved) { take() }
func (p *publisher) EndWrite(segments []Written, reserved []Reserved) {
	p.written = append(p.written, segments...)
}
func (p *publisher) Expire(time.Time) (needed, available uint64) { return 0, 0 }
func (p *publisher) Forget(uint64)                               {}

// record returns a Recorder whose Store does not run: the test writes.
func record(t *testing.T, p Publisher) (*Store, *Recorder) {
	t.Helper()
	s, err := Open(Options{Config: Config{FS: disktest.NewFake().FS(), Dir: "/data"}, Pending: 1 << 20, Metrics: NewMetrics(nil, nil), Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	return s, s.Record(Channel{Name: "c", Epoch: "1"}, p, nil)
}
