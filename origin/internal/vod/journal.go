package vod

import (
	"cmp"
	"slices"
	"sync/atomic"
)

// A journal lists the programmes and tombstones of a Library in the order in which this process learned of them, so
// that the other origin reads each once. The Library's lock guards the entries.
type journal struct {
	run     string        // identifies the process: another one counts positions anew
	last    atomic.Uint64 // position of the newest entry
	entries []journalEntry
}

type journalEntry struct {
	position uint64
	change
}

// changesAtOnce is how many entries of the journal one response covers.
const changesAtOnce = 1000

// announce tells the other origin of a programme, or reminds it. The caller holds l.mu.
func (l *Library) announce(p *programme) { p.position = l.record(p.is.change()) }

// record appends to the journal, and returns the position. The caller holds l.mu.
func (l *Library) record(c change) uint64 {
	j := &l.journal
	if len(j.entries) > 2*(len(l.all)+len(l.tombstones.list))+changesAtOnce {
		j.entries = slices.DeleteFunc(j.entries, func(e journalEntry) bool { return !l.holds(e) })
	}
	position := j.last.Add(1)
	j.entries = append(j.entries, journalEntry{position, c})
	return position
}

// holds reports whether an entry is still true, and not repeated later. The caller holds l.mu.
func (l *Library) holds(e journalEntry) bool {
	if e.Removed {
		return l.tombstones.byID[e.ID]
	}
	p := l.all[e.Name]
	return p != nil && p.position == e.position
}

// changesAfter returns the next changes for an origin that has read the journal of a run up to a position.
func (l *Library) changesAfter(run string, position uint64) *changes {
	l.mu.Lock()
	defer l.mu.Unlock()
	j := &l.journal
	if run != j.run {
		position = 0
	}
	i, found := slices.BinarySearchFunc(j.entries, position, func(e journalEntry, p uint64) int { return cmp.Compare(e.position, p) })
	if found {
		i++
	}
	end := min(i+changesAtOnce, len(j.entries))
	out := &changes{Run: j.run, Position: position, More: end < len(j.entries)}
	for _, e := range j.entries[i:end] {
		if out.Position = e.position; l.holds(e) {
			out.List = append(out.List, e.change)
		}
	}
	return out
}
