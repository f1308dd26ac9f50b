// Package tap hands an encoder's newest media to the origin of its process, before they make a segment.
//
// An origin lists nothing of a channel until its first GOP is complete. The viewer who opens a channel as endless MPEG-TS
// reads a [Tap] instead, in batches of a fraction of a second (docs/internals/decisions/inputs.md). A batch never
// changes, so it can be cached.
package tap

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"weir/internal/media"
	"weir/internal/protocol/progressive"
)

const (
	// The first batch is longer than the others, and the difference is the player's reserve.
	shortestFirst, shortest = 450 * time.Millisecond, 250 * time.Millisecond
	// slack is by how much a track may trail the first one in a batch. MPEG-TS sends frames 700 ms before their time.
	slack = 500 * time.Millisecond
	// maxLag is how far behind a track is when batches no longer wait for it.
	maxLag = 1500 * time.Millisecond
	// patience is how long a reader waits. Another encoder may have the channel by then.
	patience = 5 * time.Second
	// keepFor is how much of the past a tap keeps, and for how long it goes on without a reader.
	keepFor  = 12 * time.Second
	maxBytes = 32 << 20
)

// A Fragment is some frames of one track.
type Fragment struct {
	Track      string
	Start, End time.Time
	Boxes      [][]byte // moof and mdat, which nobody may change
}

// Size returns the bytes of the fragment.
func (f *Fragment) Size() (n int) {
	for _, box := range f.Boxes {
		n += len(box)
	}
	return n
}

// A Batch is the fragments of all tracks for some time. It starts where the one before it ends.
type Batch struct {
	Number     uint64
	Start, End time.Time
	Fragments  []Fragment
}

// A Source describes what a tap carries.
type Source struct {
	Encoder      string              // its name among those of the channel
	Presentation *media.Presentation // a Bandwidth of 0 is unknown
	Inits        map[string][]byte   // by track
	Key          Fragment            // the first one; its track says where batches end
	Copied       bool                // that track is the input's own, and may far exceed its Bandwidth
}

// A Tap is the newest media of one run of an encoder. A nil Tap has ended.
type Tap struct {
	Source
	media.Memo
	first uint64 // number of the first batch; it is random, so that no two taps share a name

	mu      sync.Mutex // guards what follows
	batches []*Batch
	open    Batch                // has what no reader has requested yet
	reached map[string]time.Time // the end of each track
	bytes   int
	read    time.Time
	ended   bool
	changed chan struct{} // is closed and replaced with each fragment
}

// New returns a tap that has no fragment yet.
func New(s Source) *Tap {
	first := progressive.MinBatch + rand.Uint64N(progressive.MinBatch/2)
	t := &Tap{Source: s, first: first, reached: map[string]time.Time{}, read: time.Now(), changed: make(chan struct{})}
	t.open = Batch{Number: t.first, Start: s.Key.Start}
	for track := range s.Inits {
		t.reached[track] = s.Key.Start
	}
	return t
}

// Add adds a fragment. It ends a tap that nobody reads.
func (t *Tap) Add(f Fragment) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.ended {
		return
	}
	t.open.Fragments = append(t.open.Fragments, f)
	t.reached[f.Track] = f.End
	t.bytes += f.Size()
	for len(t.batches) > 0 && (t.bytes > maxBytes || f.End.Sub(t.batches[0].End) > keepFor) {
		for _, old := range t.batches[0].Fragments {
			t.bytes -= old.Size()
		}
		t.batches = slices.Delete(t.batches, 0, 1)
	}
	if t.bytes > maxBytes || time.Since(t.read) > keepFor {
		t.end()
		return
	}
	close(t.changed)
	t.changed = make(chan struct{})
}

// End drops the media, and sends all readers away.
func (t *Tap) End() {
	if t == nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.end()
}

func (t *Tap) end() {
	if !t.ended {
		t.ended, t.batches, t.open = true, nil, Batch{}
		close(t.changed)
	}
}

// Runs reports whether the tap has not ended.
func (t *Tap) Runs() bool {
	if t == nil {
		return false
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return !t.ended
}

// First returns the batch that starts with the first key frame; nil: it is not complete yet, or is no longer kept.
func (t *Tap) First() *Batch {
	if t == nil {
		return nil
	}
	b, _ := t.find(t.first)
	return b
}

// Offers reports whether a viewer can start now with the variant of a track, or with "" any.
func (t *Tap) Offers(track string) bool {
	return t.First() != nil && slices.ContainsFunc(t.Presentation.Variants, func(v media.Variant) bool { return track == "" || v.Track == track })
}

// Await returns a batch, and waits for the one that comes next. It returns nil if the tap does not have it.
func (t *Tap) Await(ctx context.Context, number uint64) *Batch {
	if t == nil {
		return nil
	}
	for stalled := time.After(patience); ; {
		b, changed := t.find(number)
		if changed == nil {
			return b
		}
		select {
		case <-changed:
		case <-stalled:
			t.End()
		case <-ctx.Done():
			return nil
		}
	}
}

// find returns a batch, or else a channel to wait on if it comes next.
func (t *Tap) find(number uint64) (*Batch, <-chan struct{}) {
	t.mu.Lock()
	defer t.mu.Unlock()
	oldest := t.open.Number - uint64(len(t.batches))
	if t.ended || number < oldest || number > t.open.Number {
		return nil, nil
	}
	t.read = time.Now()
	if number == t.open.Number && !t.cut() {
		return nil, t.changed
	}
	return t.batches[number-oldest], nil
}

// cut makes a batch of all that is complete, and reports whether that was enough. Only a request cuts one, so an edge with a
// long round trip receives longer batches and does not fall behind.
func (t *Tap) cut() bool {
	b := &Batch{Number: t.open.Number, Start: t.open.Start, End: t.completeUntil()}
	least := shortest
	if b.Number == t.first {
		least = shortestFirst
	}
	if b.End.Sub(b.Start) < least {
		return false
	}
	next := Batch{Number: b.Number + 1, Start: b.End}
	for _, f := range t.open.Fragments {
		if f.Start.Before(b.End.Add(-time.Millisecond)) { // times are rounded
			b.Fragments = append(b.Fragments, f)
		} else {
			next.Fragments = append(next.Fragments, f)
		}
	}
	t.batches, t.open = append(t.batches, b), next
	return true
}

// completeUntil returns the end of the first track's newest fragment that need not wait for other tracks.
func (t *Tap) completeUntil() time.Time {
	newest, wait := t.reached[t.Key.Track], time.Duration(0)
	for _, end := range t.reached {
		wait = max(wait, min(newest.Sub(end), maxLag)-slack)
	}
	for _, f := range slices.Backward(t.open.Fragments) {
		if f.Track == t.Key.Track && newest.Sub(f.End) >= wait {
			return f.End
		}
	}
	return t.open.Start
}
