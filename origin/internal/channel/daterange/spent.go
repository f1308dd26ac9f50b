package daterange

import "hash/fnv"

// maxSpent is how many IDs are remembered after their range went.
const maxSpent = 8192

// spentIDs remembers the IDs spent last, by their hash. It forgets those spent first, which
// no viewer who is still there has seen.
type spentIDs struct {
	hashes []uint64 // in the order they were spent, once there are maxSpent from next on
	next   int
	known  map[uint64]bool
}

func hashOf(id string) uint64 {
	h := fnv.New64a()
	_, _ = h.Write([]byte(id))
	return h.Sum64()
}

func (s *spentIDs) has(id string) bool { return s.known[hashOf(id)] }

func (s *spentIDs) add(id string) {
	h := hashOf(id)
	if s.known[h] {
		return
	}
	if s.known == nil {
		s.known = map[uint64]bool{}
	}
	s.known[h] = true
	if len(s.hashes) < maxSpent {
		s.hashes = append(s.hashes, h)
		return
	}
	delete(s.known, s.hashes[s.next])
	s.hashes[s.next] = h
	s.next = (s.next + 1) % maxSpent
}

// restore brings back what was on disk, if it is in order.
func (s *spentIDs) restore(hashes []uint64, next int) {
	if len(hashes) > maxSpent || next < 0 || next > len(hashes) {
		return
	}
	*s = spentIDs{hashes: hashes, next: next, known: map[uint64]bool{}}
	for _, h := range hashes {
		s.known[h] = true
	}
}
