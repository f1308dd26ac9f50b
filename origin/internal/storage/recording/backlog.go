package recording

import (
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/storage/seglog"
	"weir/internal/transport/spool"
)

const (
	batchBytes = 32 << 20
	batchEntry = 256
	maxPending = 4096 // segments of one channel that wait for the disk; the oldest are forgotten
	// freshFor is how long a segment is not given up for the backlogs of other channels. Its window holds the same bytes,
	// so that would free nothing, and one encoder's burst would cost the others their DVR.
	freshFor = 5 * time.Second
)

// A pending segment is published and not yet durable.
type pending struct {
	entry     seglog.Entry
	epoch     string        // of its name
	init      []byte        // the init segment that entry.Blob names
	media     *spool.Buffer // nil: a gap, or given up
	published time.Time
	announced bool // the log has the entry
}

func (p *pending) size() int64 {
	if p.media == nil {
		return 0
	}
	return p.media.Size()
}

func (p *pending) release() {
	if p.media != nil {
		p.media.Close()
		p.media = nil
	}
}

// A state is the newest value of a key in a channel's log.
type state struct {
	key      string
	value    []byte
	reserved Reserved // without a rendition: it reserves no numbers
	urgent   bool     // it waits for no turn: a caller waits for it, or a successor would miss it
}

// A backlog is what a channel has published and the disk does not have yet. It is bounded: where the disk
// is behind by too much, the media that wait longest are given up, and the segments are gaps on disk.
type backlog struct {
	limit int64         // bytes that may wait
	total *atomic.Int64 // bytes that wait in the backlogs of all channels, which may together be no more
	m     *Metrics

	mu     sync.Mutex // guards what follows
	queue  []pending
	bytes  int64     // of queue, and of what was taken from it and is not durable
	since  time.Time // since when something waits; zero: nothing does
	states map[string]state
	unsure []state // that a disk which failed may have or not
	urgent bool    // one of states is
}

// count adds n to the bytes that wait.
func (b *backlog) count(n int64) {
	b.bytes += n
	b.total.Add(n)
	b.m.queue.Add(float64(n))
}

// put adds what was published. It never waits for the disk.
func (b *backlog) put(segments []pending, states ...state) {
	b.mu.Lock()
	if b.since.IsZero() && len(segments) > 0 {
		b.since = time.Now()
	}
	for _, p := range segments {
		b.queue = append(b.queue, p)
		b.count(p.size())
	}
	for _, s := range states {
		b.states[s.key] = s
		b.urgent = b.urgent || s.urgent
	}
	lost := b.overflow()
	b.mu.Unlock()
	if lost > 0 {
		b.m.lost.Add(float64(lost))
	}
}

// overflow gives up the media that wait longest while more bytes wait than may, here or in all channels, and
// the segments that wait longest altogether where they are too many: a disk may fail for days. The gaps after a restart may
// be more than that, and have their time to be written.
func (b *backlog) overflow() (lost int) {
	for ; len(b.queue) > maxPending && time.Since(b.queue[0].published) >= freshFor; b.queue = b.queue[1:] {
		if b.giveUp(&b.queue[0]) {
			lost++
		}
		b.queue[0] = pending{}
	}
	for i := 0; (b.bytes > b.limit || b.total.Load() > b.limit) && i < len(b.queue); i++ {
		if b.bytes <= b.limit && time.Since(b.queue[i].published) < freshFor {
			break
		}
		if b.giveUp(&b.queue[i]) {
			lost++
		}
	}
	return lost
}

// giveUp releases the media of a segment that waits, and reports whether it had any.
func (b *backlog) giveUp(p *pending) bool {
	if p.media == nil {
		return false
	}
	b.count(-p.size())
	p.release()
	return true
}

// yield gives up all media if the disk is behind by that much: memory is short, and live needs it.
func (b *backlog) yield(behind time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.since.IsZero() || time.Since(b.since) < behind {
		return
	}
	for i := range b.queue {
		if b.giveUp(&b.queue[i]) {
			b.m.lost.Inc()
		}
	}
}

// clear gives up everything.
func (b *backlog) clear() {
	b.mu.Lock()
	defer b.mu.Unlock()
	for i := range b.queue {
		b.giveUp(&b.queue[i])
	}
	b.queue = nil
}

// waits reports whether there is anything to be synced.
func (b *backlog) waits() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.queue)+len(b.states)+len(b.unsure) > 0
}

// isUrgent reports whether a state is urgent.
func (b *backlog) isUrgent() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.urgent
}

// fill moves segments into a batch, as many as it has room for.
func (b *backlog) fill(batch []pending) []pending {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.fillLocked(batch)
}

func (b *backlog) fillLocked(batch []pending) []pending {
	var bytes int64
	for i := range batch {
		bytes += batch[i].size()
	}
	n := 0
	for n < len(b.queue) && len(batch) < batchEntry && (len(batch) == 0 || bytes+b.queue[n].size() <= batchBytes) {
		bytes += b.queue[n].size()
		batch = append(batch, b.queue[n])
		n++
	}
	clear(b.queue[:n])
	b.queue = b.queue[n:]
	return batch
}

// take completes a batch, and returns the states that are to be synced with it.
func (b *backlog) take(batch []pending) ([]pending, []state) {
	b.mu.Lock()
	defer b.mu.Unlock()
	batch = b.fillLocked(batch)
	b.urgent = false
	// Of two reservations a successor could find the older: nothing newer is written before
	// it is known what became of the last.
	if unsure := b.unsure; len(unsure) > 0 {
		b.unsure = nil
		return batch, unsure
	}
	var states []state
	for _, s := range b.states {
		states = append(states, s)
	}
	clear(b.states)
	return batch, states
}

// done notes that a batch is durable, of which so many bytes were still held.
func (b *backlog) done(written int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.count(-written)
	b.since = time.Now()
	if len(b.queue) == 0 {
		b.since = time.Time{}
	}
}

// putBack puts back what the disk did not take.
func (b *backlog) putBack(batch []pending, states []state) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(batch) > 0 {
		b.queue = append(batch[:len(batch):len(batch)], b.queue...)
	}
	if len(states) > 0 {
		b.unsure = states
	}
	if len(b.queue) == 0 {
		b.since = time.Time{}
	}
}

// lighten releases media of a batch that the log has, and that are kept in case the sync fails, where more
// bytes wait than half of what may.
func (b *backlog) lighten(batch []pending) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for i := range batch {
		if b.bytes <= b.limit/2 && b.total.Load() <= b.limit/2 {
			return
		}
		if p := &batch[i]; !p.entry.Body.IsZero() {
			b.giveUp(p)
		}
	}
}

// strip makes gaps of segments in a batch that need an init segment and were not announced: a log holds only so
// many, and an encoder that changes it all the time must not stop all writing.
func (b *backlog) strip(batch []pending) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for i := range batch {
		if p := &batch[i]; !p.announced && p.entry.Blob != "" {
			p.entry.Blob, p.entry.Promised = "", false
			if b.giveUp(p) {
				b.m.lost.Inc()
			}
		}
	}
}

// unannounced returns the first segments that wait and that the log was not informed of.
func (b *backlog) unannounced() (list []pending) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for i := range b.queue {
		if !b.queue[i].announced && len(list) < batchEntry {
			list = append(list, b.queue[i])
		}
	}
	return list
}

// announced notes that the log was informed of segments.
func (b *backlog) announced(list []pending) {
	told := make(map[seglog.Key]bool, len(list))
	for i := range list {
		told[list[i].entry.Key()] = true
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	for i := range b.queue {
		p := &b.queue[i]
		p.announced = p.announced || told[p.entry.Key()]
	}
}

// repeats returns the keys of the segments that wait and whose numbers were recorded before.
func (b *backlog) repeats() (list []seglog.Key) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for i := range b.queue {
		if e := &b.queue[i].entry; strings.Contains(e.Stream, roundSeparator) {
			list = append(list, e.Key())
		}
	}
	return list
}

// behind returns how long something has waited, since when, and how many bytes wait.
func (b *backlog) behind() (since time.Time, bytes int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.since, b.bytes
}
