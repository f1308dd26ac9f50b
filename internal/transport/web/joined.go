package web

import "sort"

// Joined returns a complete Body of parts in a row, which must not change any more.
func Joined(parts ...[]byte) Body {
	j := &joined{parts: parts, ends: make([]int64, len(parts))}
	for i, p := range parts {
		j.n += int64(len(p))
		j.ends[i] = j.n
	}
	return j
}

type joined struct {
	parts [][]byte
	ends  []int64 // where each of them ends in the whole
	n     int64
}

// Len implements [Body].
func (j *joined) Len() int64 { return j.n }

// View implements [Body].
func (j *joined) View(off int64) ([]byte, State) {
	if off >= j.n {
		return nil, Complete
	}
	i := sort.Search(len(j.ends), func(i int) bool { return off < j.ends[i] })
	p := j.parts[i]
	return p[int64(len(p))-(j.ends[i]-off):], Complete
}

// File implements [Body].
func (j *joined) File(int64) (fd uintptr, pos, n int64, ok bool) { return 0, 0, 0, false }

// Watch implements [Body].
func (j *joined) Watch(_ int64, wake func()) (stop func()) { wake(); return func() {} }

// Close implements [Body].
func (j *joined) Close() {}
