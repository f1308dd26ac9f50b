package spool

import (
	"slices"

	"weir/internal/transport/web"
)

// Adopt is Append without a copy, for bytes that never change and belong to the garbage collector. The Slab counts
// them until the Buffer is freed, even if another Slab counts them too.
func (w *Writer) Adopt(p []byte) {
	copied := copy(w.free(), p) // only the last chunk may have room left
	w.written += int64(copied)
	p = p[copied:]
	if len(p) == 0 {
		return
	}
	chunks := slices.Clone(*w.b.chunks.Load())
	if last := len(chunks) - 1; last >= 0 && chunks[last].continuesWith(p) {
		data := chunks[last].data
		chunks[last].data = data[:len(data)+len(p)]
	} else {
		chunks = append(chunks, chunk{start: w.written, data: p})
	}
	w.written += int64(len(p))
	w.b.slab.inUse.Add(int64(len(p)))
	w.b.status.set(shared)
	w.b.chunks.Store(&chunks)
	if w.b.slab.Sends() {
		w.b.status.set(scattered)
	}
}

// continuesWith reports whether p, which is not empty, follows the chunk in the same array. A chunk from the Slab
// fills its array, so nothing follows it.
func (c *chunk) continuesWith(p []byte) bool {
	after := c.data[len(c.data):cap(c.data)]
	return len(after) >= len(p) && &after[0] == &p[0]
}

// Share implements [web.Sharer]. The Slab does not use the Buffer's memory again then. Sendable memory cannot be
// shared, because it is not the garbage collector's.
func (b *Buffer) Share(off, n int64) *web.Shared {
	end := off + n
	if end > b.Size() {
		return nil
	}
	var pieces [][]byte
	var cost int64
	for _, c := range *b.chunks.Load() {
		if c.end() <= off || c.start >= end {
			continue
		}
		if b.slab.inFile(c.data) {
			return nil
		}
		pieces = append(pieces, c.data[max(off, c.start)-c.start:min(end, c.end())-c.start])
		cost += int64(len(c.data))
	}
	b.status.set(shared)
	return web.NewShared(cost, pieces...)
}

// PopularReads is how often an adopted payload is read from its start before it gets a copy that the kernel can send
// from. For so few readers, new pages cost more than they save. A response reads the start two or three times.
const PopularReads = 16

// countRead notes a reader of adopted bytes, and moves them into sendable memory once they are popular. Readers that
// have a view of the adopted bytes can go on with it.
func (b *Buffer) countRead() {
	uses := b.uses.Add(1)
	if uses <= PopularReads || !b.status.clear(scattered) {
		return
	}
	old, size := *b.chunks.Load(), b.Size()
	mapped := slices.ContainsFunc(old, func(c chunk) bool { return b.slab.inFile(c.data) })
	if mapped || size < leastSent {
		return
	}
	w, copied := b.slab.New(size)
	w.SetLen(size)
	for _, c := range old {
		w.Append(c.data[:max(0, min(size, c.end())-c.start)])
		b.slab.forget(c.data)
	}
	b.status.clear(onStandby)
	b.chunks.Store(copied.chunks.Load()) // b frees them instead of the copy
}
