package catalog

import "sync"

// An idLog says for which IDs [Catalog.TitleOf] may have got another result lately.
type idLog struct {
	mu     sync.Mutex // guards what follows
	count  uint64
	recent [1024]int
}

// note adds IDs whose titles have changed.
func (l *idLog) note(ids ...int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, id := range ids {
		l.recent[l.count%uint64(len(l.recent))] = id
		l.count++
	}
}

// noteAll says that any ID may have another title.
func (l *idLog) noteAll() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.count += uint64(len(l.recent)) + 1
}

// IDChanges are the IDs whose titles may have changed between two readings. The zero value stands before the first.
type IDChanges struct {
	upTo uint64
	ids  map[int]bool
	all  bool
}

func (l *idLog) since(last IDChanges) IDChanges {
	l.mu.Lock()
	defer l.mu.Unlock()
	next := IDChanges{upTo: l.count, all: l.count-last.upTo > uint64(len(l.recent))}
	if !next.all && l.count > last.upTo {
		next.ids = map[int]bool{}
		for i := last.upTo; i < l.count; i++ {
			next.ids[l.recent[i%uint64(len(l.recent))]] = true
		}
	}
	return next
}

// IsEmpty reports whether no ID has changed.
func (c IDChanges) IsEmpty() bool { return !c.all && len(c.ids) == 0 }

// Concern reports whether one of a channel's inputs may be another title now.
func (c IDChanges) Concern(inputs []Relayed) bool {
	for _, input := range inputs {
		if input.StreamID != 0 && (c.all || c.ids[input.StreamID]) {
			return true
		}
	}
	return false
}

// IDChanges returns those since an earlier result. [Options.Contents] may call it.
func (c *Catalog) IDChanges(last IDChanges) IDChanges {
	c.entries.ids.catchUp()
	return c.entries.ids.log.since(last)
}
