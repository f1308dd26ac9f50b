package spool

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"

	"weir/internal/transport/web"
)

func noiseOf(n int) []byte {
	p := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{}).Read(p)
	return p
}

func wantContent(t *testing.T, b web.Body, want []byte) {
	t.Helper()
	got, err := web.ReadAll(t.Context(), b, 1<<30)
	if err != nil || !bytes.Equal(got, want) {
		t.Errorf("read %d bytes, which are not the %d that were written (%v)", len(got), len(want), err)
	}
}

// The Slab poisons what it takes back, so a viewer of the edge would get that.
func TestSharedBytesOutliveTheirBuffer(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	want := noiseOf(100 << 10)
	for range 50 {
		s := NewSlab(SlabOptions{Poison: true})
		given := bytes.Clone(want)
		w, b := s.New(0)
		for p := range slices.Chunk(given, 1000+random.IntN(30<<10)) {
			if random.IntN(3) == 0 {
				w.Append(p)
			} else {
				w.Adopt(p)
			}
		}
		if b.Share(0, 1) != nil {
			t.Fatal("a byte is shared that was not released")
		}
		w.CompleteAt(w.Written())
		from, n := random.Int64N(50<<10), random.Int64N(50<<10)
		shared := web.Share(web.Section(b, from, n))
		if shared.Cost < n || shared.Cost > b.Cost() || b.Cost() != s.InUse() {
			t.Errorf("%d shared bytes cost %d, their buffer %d, and %d are in use", n, shared.Cost, b.Cost(), s.InUse())
		}
		b.Close()
		wantContent(t, shared, want[from:from+n])
		wantContent(t, web.Bytes(given), want)
		if s.InUse() != 0 {
			t.Errorf("%d bytes are still in use", s.InUse())
		}
	}
}

// A match with many viewers is sent without a copy for each, and a channel with few takes no second copy.
func TestPopularAdoptedBytesBecomeSendable(t *testing.T) {
	s := NewSlab(SlabOptions{Poison: true, Sendable: 8 << 20})
	want := noiseOf(200 << 10)
	w, b := s.NewStandby(0)
	w.Adopt(want[:100])
	w.Adopt(want[100:])
	w.Adopt([]byte("never released"))
	w.CompleteAt(int64(len(want)))
	for range PopularReads {
		if p, _ := b.View(0); &p[0] != &want[0] || len(p) != len(want) {
			t.Fatal("the first readers do not get the adopted bytes in one piece")
		}
	}
	var readers sync.WaitGroup
	for range 4 {
		readers.Go(func() { wantContent(t, b, want) })
	}
	readers.Wait()
	if _, _, _, ok := b.File(0); ok != s.Sends() {
		t.Errorf("sendable: %v", ok)
	}
	if s.Sends() && web.Share(b) != nil {
		t.Error("sendable memory is shared")
	}
	b.Close()
	if s.InUse() != 0 || s.Outside() != 0 {
		t.Errorf("%d bytes are still in use, and %d outside the heap", s.InUse(), s.Outside())
	}
}
