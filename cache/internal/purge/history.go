package purge

import (
	"cmp"
	"iter"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/transport/web"
)

// Bounds of a History. Beyond MaxRemembered purges the older half is replaced by one
// that reaches everything: that purges too much, never too little.
const (
	MaxRemembered = 1 << 16 // 40 bytes each
	minSweep      = 1024    // from how many purges on a History looks for those that reach nothing any more
	maxTags       = 64      // tags of one response that are looked up; one with more is reached by any tag
)

// A Reach is the last purge of each kind that has reached a response, by its number; 0:
// there was none.
type Reach struct {
	Hard, Soft uint64
	SoftAt     time.Time
}

func (r *Reach) add(other Reach) {
	r.Hard = max(r.Hard, other.Hard)
	if other.Soft > r.Soft {
		r.Soft, r.SoftAt = other.Soft, other.SoftAt
	}
}

// Last returns the number of the last purge of either kind.
func (r *Reach) Last() uint64 { return max(r.Hard, r.Soft) }

// A History remembers the purges that may still reach something. Its zero value is
// empty and ready for use.
type History struct {
	count atomic.Uint64 // the number of the last purge

	mu         sync.RWMutex // guards the rest
	everything Reach
	tags       Reach // the last of all purges of tags
	byHash     map[uint64]Reach
	sweepAt    int    // the size of byHash at which to expire purges
	forgotten  uint64 // the last purge that expired
}

// Count returns the number of the last purge. It is a single atomic load.
func (h *History) Count() uint64 { return h.count.Load() }

// Len returns how many purges are remembered.
func (h *History) Len() int64 {
	h.mu.RLock()
	defer h.mu.RUnlock()
	return int64(len(h.byHash))
}

// Add remembers p, and returns what a [Log] has to write about it. Oldest returns how
// many purges there were when the oldest response that is kept was requested: purges
// from before it reach nothing any more. It is only called now and then.
func (h *History) Add(p Purge, now time.Time, oldest func() uint64) Record {
	h.mu.Lock()
	defer h.mu.Unlock()
	rec := Record{number: h.count.Load() + 1, hash: p.hash(), tag: p.Scope == Tag, soft: p.Soft}
	h.put(rec, now)
	if len(h.byHash) >= max(h.sweepAt, minSweep) {
		h.expire(oldest())
	}
	if len(h.byHash) > MaxRemembered {
		h.merge()
		rec.merged = true
	}
	h.count.Store(rec.number) // last: readers who see the new number find the purge
	return rec
}

// put remembers a purge. The caller holds h.mu.
func (h *History) put(rec Record, now time.Time) {
	r := Reach{Hard: rec.number}
	if rec.soft {
		r = Reach{Soft: rec.number, SoftAt: now}
	}
	if rec.hash == 0 {
		h.everything.add(r)
		if r.Hard > 0 {
			for hash, older := range h.byHash {
				if older.Last() < r.Hard { // the new one reaches all that it reached
					delete(h.byHash, hash)
				}
			}
		}
		return
	}
	if rec.tag {
		h.tags.add(r)
	}
	if h.byHash == nil {
		h.byHash = map[uint64]Reach{}
	}
	all := h.byHash[rec.hash]
	all.add(r)
	h.byHash[rec.hash] = all
}

// expire forgets purges that nothing is older than. The caller holds h.mu.
func (h *History) expire(oldest uint64) {
	for hash, r := range h.byHash {
		if r.Last() <= oldest {
			delete(h.byHash, hash)
			h.forgotten = max(h.forgotten, r.Last())
		}
	}
	h.sweepAt = 2 * len(h.byHash)
}

// merge replaces the older half by one purge that reaches everything. The caller
// holds h.mu.
func (h *History) merge() {
	type entry struct {
		hash uint64
		Reach
	}
	list := make([]entry, 0, len(h.byHash))
	for hash, r := range h.byHash {
		list = append(list, entry{hash, r})
	}
	slices.SortFunc(list, func(a, b entry) int { return cmp.Compare(a.Last(), b.Last()) })
	for _, e := range list[:len(list)/2] {
		h.everything.add(e.Reach)
		delete(h.byHash, e.hash)
	}
}

// Forgotten reports whether purges after the given number have expired, so that it is
// not known any more what they reached.
func (h *History) Forgotten(since uint64) bool {
	h.mu.RLock()
	defer h.mu.RUnlock()
	return h.forgotten > since
}

// Reach returns the last purges that reach a response with the given cache key and
// header, whenever it was requested. Values yields the values of a header field; it is
// nil while the header is not known.
func (h *History) Reach(key string, values func(name string) iter.Seq[string]) Reach {
	h.mu.RLock()
	defer h.mu.RUnlock()
	r := h.everything
	if len(h.byHash) == 0 {
		return r
	}
	look := func(hash uint64) {
		if found, ok := h.byHash[hash]; ok {
			r.add(found)
		}
	}
	path, rest, more := strings.Cut(key, "\n")
	path = web.WidePath(path)
	s, levels := emptySum, 0
	for i := range len(path) {
		s = s.add(path[i])
		if path[i] == '/' && levels < MaxLevels {
			levels++
			look(s.of(prefixHash))
		}
	}
	look(s.add('/').of(prefixHash))
	for look(s.of(urlHash)); more; look(s.of(urlHash)) {
		var part string
		part, rest, more = strings.Cut(rest, "\n")
		s = s.add('\n').text(part)
	}
	if values == nil || h.tags.Last() == 0 {
		return r
	}
	n := 0
	for tag := range tagsOf(values) {
		n++
		if n > maxTags {
			r.add(h.tags)
			break
		}
		look(emptySum.text(tag).of(tagHash))
	}
	return r
}

// tagsOf yields the cache tags of a response.
func tagsOf(values func(name string) iter.Seq[string]) iter.Seq[string] {
	return func(yield func(string) bool) {
		for line := range values("Cache-Tag") {
			for tag := range strings.SplitSeq(line, ",") {
				tag = strings.Trim(tag, " \t")
				if tag != "" && !yield(tag) {
					return
				}
			}
		}
		for line := range values("Surrogate-Key") {
			for tag := range strings.FieldsSeq(line) {
				if !yield(tag) {
					return
				}
			}
		}
	}
}

// appendRecords appends the records of all purges that are remembered, and returns how
// many there are.
func (h *History) appendRecords(dst []byte) (_ []byte, n int) {
	h.mu.RLock()
	defer h.mu.RUnlock()
	add := func(hash uint64, r Reach, tag bool) {
		if r.Hard > 0 {
			dst, n = Record{number: r.Hard, hash: hash, tag: tag}.append(dst), n+1
		}
		if r.Soft > 0 {
			dst, n = Record{number: r.Soft, hash: hash, tag: tag, soft: true}.append(dst), n+1
		}
	}
	add(0, h.everything, false)
	for hash, r := range h.byHash {
		add(hash, r, h.tags.Last() > 0) // so that tags are looked up after a restart
	}
	return dst, n
}
