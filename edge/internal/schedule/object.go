package schedule

import (
	"container/heap"
	"time"
)

// An object is a resource that playlists name: a segment, a part, a map or a key.
type object struct {
	key     string
	refs    int        // number of playlists that list it
	of      *rendition // the last that listed it, a live one if there is any
	dur     time.Duration
	longest time.Duration // duration of the longest playlist that listed it
	listed  time.Time     // for the first time
	hint    bool          // it is announced, and not there yet
	gap     bool          // playlists have only ever listed it as a gap
	shared  bool          // several segments are parts of it

	from, to uint16 // where it lies in a finished playlist, whose length is wholeLength; both 0: in none

	expires   time.Time // when it is not needed any more; zero: it is listed
	heapIndex int       // index in Book.expiring; -1: none
}

// objectCost is about what an object takes beside the bytes of its key: the
// struct, its place in the map and in an entry.
const objectCost = 240

// refer returns the object of that key, and counts r among those that list it.
func (b *Book) refer(r *rendition, key string, dur time.Duration, now time.Time) *object {
	o := b.objects[key]
	if o == nil {
		o = &object{key: key, listed: now, heapIndex: -1}
		b.objects[key] = o
		b.bytes += objectCost + int64(len(key))
	}
	if o.heapIndex >= 0 {
		heap.Remove(&b.expiring, o.heapIndex)
	}
	o.expires = time.Time{}
	o.refs++
	if o.of == nil || o.refs == 1 || o.of.iframesOnly || !r.iframesOnly && (r.kind == Live || o.of.kind != Live || b.renditions[o.of.id] != o.of) {
		o.of = r // otherwise it stays live, though a recording lists it too
	}
	o.dur = max(o.dur, dur)
	return o
}

const wholeLength = 10_000

// place tells the objects of a finished playlist where they lie in it.
func (r *rendition) place() {
	var at time.Duration
	var before *object
	share := func() uint16 { return uint16(float64(at) / float64(max(r.total, 1)) * wholeLength) }
	for _, e := range r.entries {
		if e.obj != nil && e.obj != before {
			e.obj.from = share()
		}
		at, before = at+e.dur, e.obj
		if e.obj != nil {
			e.obj.to = share()
		}
	}
}

// Place returns where an object begins and ends, as shares of the finished playlist or MPD that has it; zeros: none does.
func (b *Book) Place(key string) (from, to float64) {
	b.mu.RLock()
	defer b.mu.RUnlock()
	if o := b.objects[key]; o != nil {
		return float64(o.from) / wholeLength, float64(o.to) / wholeLength
	}
	return b.placeInMPD(key)
}

// release removes one reference to o. With the last one it begins to expire: "the server SHOULD NOT
// remove a Media Segment [...] until a time equal to the Availability Duration" has passed since it
// was removed from the playlist, which is its own duration and that of the longest playlist that
// listed it (HLSbis 6.2.2). With a zero now it is forgotten at once.
func (b *Book) release(o *object, now time.Time) {
	if o == nil {
		return
	}
	o.refs--
	if o.refs > 0 {
		return
	}
	if now.IsZero() {
		b.removeObject(o)
		return
	}
	o.expires = now.Add(o.dur + o.longest)
	heap.Push(&b.expiring, o)
}

func (b *Book) removeObject(o *object) {
	if o.heapIndex >= 0 {
		heap.Remove(&b.expiring, o.heapIndex)
	}
	delete(b.objects, o.key)
	b.bytes -= objectCost + int64(len(o.key))
}

func (b *Book) releaseEntry(e *entry, now time.Time) {
	b.release(e.obj, now)
	b.release(e.initSection, now)
	b.release(e.keyFile, now)
}

// maxExpired bounds how many objects expire at a time, so that no call takes long.
const maxExpired = 512

// expired removes and returns the objects that are not needed any more.
func (b *Book) expired(now time.Time) (keys []string) {
	for len(b.expiring) > 0 && len(keys) < maxExpired && !now.Before(b.expiring[0].expires) {
		o := b.expiring[0]
		keys = append(keys, o.key)
		b.removeObject(o)
	}
	return keys
}

// expiryHeap is a heap of objects that no playlist lists, the next to expire first.
type expiryHeap []*object

func (l expiryHeap) Len() int           { return len(l) }
func (l expiryHeap) Less(i, j int) bool { return l[i].expires.Before(l[j].expires) }
func (l expiryHeap) Swap(i, j int) {
	l[i], l[j] = l[j], l[i]
	l[i].heapIndex, l[j].heapIndex = i, j
}
func (l *expiryHeap) Push(x any) {
	o := x.(*object)
	o.heapIndex = len(*l)
	*l = append(*l, o)
}
func (l *expiryHeap) Pop() any {
	last := len(*l) - 1
	o := (*l)[last]
	(*l)[last] = nil
	*l = (*l)[:last]
	o.heapIndex = -1
	return o
}
