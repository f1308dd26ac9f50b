package dvr

import (
	"cmp"
	"math"
	"slices"
	"sync"
	"time"

	"weir/internal/media"
	"weir/internal/storage/seglog"
	"weir/playlist"
)

// An Index knows the segments of a rendition that are on disk and no longer in memory, by number.
// Numbers may be missing where the live playlist began anew. One goroutine at a time changes it,
// any may read it. It is kept in pages, so that a segment that comes or goes costs no look at all
// others: a day of four renditions has 57,600.
type Index struct {
	id    *indexID
	began time.Time // ages count from here, by the monotonic clock

	mu          sync.RWMutex // guards what follows
	pages       pages        // none of them empty
	names       nameTable
	inits       []*media.Init
	uses        []int                            // how many segments need each of inits; [0] of both stands for none
	tags        map[uint64]*playlist.SegmentTags // by number, where there are any
	longest     time.Duration                    // of the playlists over it that were served
	cleared     uint64                           // log files up to this one are gone, and no entry refers to them
	changes     uint64                           // how often a segment that stays was changed
	truncations uint64                           // how often it was truncated
	lost        time.Time                        // when media were lost last that playlists may have listed
	least       uint64                           // the oldest log file that has media of a segment; 0: none, or not known
	known       bool                             // least is
	hold        uint64                           // see [Index.Hold]
	forfeited   int                              // held segments that lost their media
}

// An indexID identifies an index, also when that is gone.
type indexID struct{ _ byte }

// pageSize is how many numbers a page has.
const pageSize = 256

// A page has the segments whose numbers divided by pageSize are the same.
type page struct {
	id      uint64
	all     []entry
	changes uint64 // of segments that stay in it
	least   uint64 // the oldest log file that has media of one; 0: none
	listed  summary
}

// An entry is a segment in an index.
type entry struct {
	number     uint64
	timeline   uint64
	date       int64 // Unix nanoseconds of its first sample
	dur        time.Duration
	slew       time.Duration
	published  moment
	until      moment     // it may be requested until then, DVR or not
	body       seglog.Ref // where its media are; zero: it is a gap
	name       uint32     // place in Index.names
	init       uint16     // index in Index.inits; 0: none
	superseded bool       // a later segment has its date or an earlier one
}

// A moment is a time in seconds since Index.began, rounded up.
type moment int32

func (x *Index) moment(t time.Time) moment {
	return moment(max(math.MinInt32, min(math.MaxInt32, math.Ceil(t.Sub(x.began).Seconds()))))
}

func (m moment) offset() time.Duration { return time.Duration(m) * time.Second }

func (s *entry) begins() time.Time { return time.Unix(0, s.date) }
func (s *entry) ends() time.Time   { return time.Unix(0, s.date).Add(s.dur) }
func (s *entry) gap() bool         { return s.body.IsZero() }

// A summary is what playlists say of some segments together, without those that are superseded.
type summary struct {
	n      int
	lasts  time.Duration
	target int // seconds of the longest, rounded
}

func (c *summary) add(dur time.Duration) {
	c.n, c.lasts, c.target = c.n+1, c.lasts+dur, max(c.target, rounded(dur))
}

func (c *summary) addAll(o summary) {
	c.n, c.lasts, c.target = c.n+o.n, c.lasts+o.lasts, max(c.target, o.target)
}

// NewIndex returns an empty index.
func NewIndex() *Index {
	return &Index{id: new(indexID), began: time.Now(), hold: noHold, inits: []*media.Init{nil}, uses: []int{0}, tags: map[uint64]*playlist.SegmentTags{}}
}

// Add is Keep for a segment that was published when it ended.
func (x *Index) Add(seg *media.Segment, body seglog.Ref, until time.Time) {
	x.Keep(seg, body, seg.End(), until)
}

// Keep adds a segment, whose number is above all that it has. body is where its media are in the
// log; zero: it has none, or is not written yet. Its age counts from published, whatever its date is. It stays
// until no viewer may request it any more: not before until.
func (x *Index) Keep(seg *media.Segment, body seglog.Ref, published, until time.Time) {
	s := entry{number: seg.Number, timeline: seg.Timeline, date: seg.Date.UnixNano(), dur: seg.Duration, slew: seg.Slew, published: x.moment(published), until: x.moment(until), body: body}
	x.mu.Lock()
	defer x.mu.Unlock()
	if seg.Tags != nil {
		x.tags[s.number] = seg.Tags
	}
	s.name = x.names.use(nameForm{seg.Epoch, seg.Ext})
	if seg.Init != nil {
		s.init = x.placeOf(seg.Init)
		if s.init == 0 {
			s.body = seglog.Ref{} // nothing plays it without
		}
	}
	x.uses[s.init]++
	for p, ok := x.pages.listedBefore(x.pages.end()); ok; p, ok = x.pages.listedBefore(p) {
		was := x.pages.at(p)
		if !supersedes(s.date, was.date, was.dur) {
			break
		}
		was.superseded = true
		page := x.pages[p.page]
		page.listed = x.pages.summaryOf(extent{position{p.page, 0}, position{p.page, len(page.all)}})
	}
	n := len(x.pages)
	if n == 0 || x.pages[n-1].id != s.number/pageSize {
		x.pages = append(x.pages, &page{id: s.number / pageSize})
		n++
	}
	p := x.pages[n-1]
	p.all = append(p.all, s)
	p.listed.add(s.dur)
	x.note(p, s.body)
	if !seg.Gap && s.gap() { // playlists that list it from memory have media for it
		x.changed(p)
		x.forfeit(&s)
	}
}

// placeOf returns the index of an init segment in inits; 0: there is no room for more.
func (x *Index) placeOf(init *media.Init) uint16 {
	i := slices.Index(x.inits, init)
	if i < 0 { // in the place of one that is not used any more, if there is
		i = slices.Index(x.inits[1:], nil) + 1
		if i > 0 {
			x.inits[i] = init
		}
	}
	if i <= 0 && len(x.inits) < 1<<16 {
		i, x.inits, x.uses = len(x.inits), append(x.inits, init), append(x.uses, 0)
	}
	return uint16(max(i, 0))
}

// Stored is a segment that is on disk.
type Stored struct {
	media.Segment
	Body      seglog.Ref // zero: it is a gap
	Published time.Time
	Until     time.Time // it may be requested until then, DVR or not
}

// Find returns the segment of that number.
func (x *Index) Find(number uint64) (s Stored, ok bool) {
	x.mu.RLock()
	defer x.mu.RUnlock()
	e, _ := x.entry(number)
	if e == nil {
		return Stored{}, false
	}
	return x.stored(e), true
}

// From returns the first segment whose number is that one or higher.
func (x *Index) From(number uint64) (s Stored, ok bool) {
	x.mu.RLock()
	defer x.mu.RUnlock()
	p := x.pages.fromNumber(number)
	if p == x.pages.end() {
		return Stored{}, false
	}
	return x.stored(x.pages.at(p)), true
}

func (x *Index) stored(e *entry) Stored {
	return Stored{x.segment(e), e.body, x.began.Add(e.published.offset()), x.began.Add(e.until.offset())}
}

// entry returns the entry of that number and its page; nil: there is none. The caller holds x.mu.
func (x *Index) entry(number uint64) (*entry, *page) {
	i, ok := slices.BinarySearchFunc(x.pages, number/pageSize, func(p *page, id uint64) int { return cmp.Compare(p.id, id) })
	if !ok {
		return nil, nil
	}
	p := x.pages[i]
	i, ok = slices.BinarySearchFunc(p.all, number, func(s entry, n uint64) int { return cmp.Compare(s.number, n) })
	if !ok {
		return nil, nil
	}
	return &p.all[i], p
}

// segment returns an entry as playlists list it. The caller holds x.mu.
func (x *Index) segment(s *entry) media.Segment {
	name := x.names.at(s.name)
	return media.Segment{Number: s.number, Timeline: s.timeline, Epoch: name.epoch, Ext: name.ext, Date: time.Unix(0, s.date).UTC(), Slew: s.slew, Duration: s.dur,
		Size: s.body.Size, Gap: s.gap(), Init: x.inits[s.init], Tags: x.tags[s.number]}
}

// MarkDamaged makes a gap of a segment whose media are damaged on disk.
func (x *Index) MarkDamaged(number uint64) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if s, p := x.entry(number); s != nil {
		if !s.gap() {
			x.forfeit(s)
		}
		s.body, x.lost = seglog.Ref{}, time.Now()
		x.changed(p)
		x.recount(p)
	}
}

// SetBody says where the media of a segment are that was added before they were written. It does
// nothing where a segment of another epoch has the number.
func (x *Index) SetBody(number uint64, epoch string, body seglog.Ref) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if s, p := x.entry(number); s != nil && x.names.at(s.name).epoch == epoch {
		s.body = body
		x.changed(p)
		x.note(p, body)
	}
}

func (x *Index) changed(p *page) {
	p.changes++
	x.changes++
}

// changeCount returns how often a segment that stays got its media or lost them.
func (x *Index) changeCount() uint64 {
	x.mu.RLock()
	defer x.mu.RUnlock()
	return x.changes
}

// Init returns the init segment of that name, if a segment needs it; nil: none does.
func (x *Index) Init(name string) *media.Init {
	x.mu.RLock()
	defer x.mu.RUnlock()
	for _, i := range x.inits {
		if i != nil && i.Name == name {
			return i
		}
	}
	return nil
}

// First returns the number of the first segment.
func (x *Index) First() (number uint64, ok bool) {
	x.mu.RLock()
	defer x.mu.RUnlock()
	if len(x.pages) == 0 {
		return 0, false
	}
	return x.pages[0].all[0].number, true
}

// Last returns the number of the last segment.
func (x *Index) Last() (number uint64, ok bool) {
	x.mu.RLock()
	defer x.mu.RUnlock()
	if len(x.pages) == 0 {
		return 0, false
	}
	last := x.pages[len(x.pages)-1].all
	return last[len(last)-1].number, true
}

// Span returns when the earliest segment begins and the last one ends, and whether there are any.
func (x *Index) Span() (from, to time.Time, ok bool) {
	x.mu.RLock()
	defer x.mu.RUnlock()
	if ok = len(x.pages) > 0; ok {
		last := x.pages[len(x.pages)-1].all
		from, to = x.pages.at(x.pages.listedFrom(position{})).begins(), last[len(last)-1].ends()
	}
	return from, to, ok
}

// Stored returns all segments that have media, the newest first.
func (x *Index) Stored() []Stored {
	x.mu.RLock()
	defer x.mu.RUnlock()
	var out []Stored
	for _, p := range slices.Backward(x.pages) {
		for i := range slices.Backward(p.all) {
			if s := &p.all[i]; !s.gap() {
				out = append(out, x.stored(s))
			}
		}
	}
	return out
}

// served notes how long a playlist over the index was: its segments stay as much longer
// (Availability Duration, HLSbis 6.2.2).
func (x *Index) served(d time.Duration) {
	x.mu.Lock()
	x.longest = max(x.longest, d)
	x.mu.Unlock()
}

// Expire forgets the segments at the front that no viewer may request any more: those older than
// depth that are not held, and all whose media are in log files up to and with gone. It returns how many.
func (x *Index) Expire(now time.Time, depth time.Duration, gone uint64) (n int) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for len(x.pages) > 0 {
		p := x.pages[0]
		i := 0
		for i < len(p.all) && x.over(&p.all[i], now.Sub(x.began), depth, gone) {
			if !p.all[i].gap() {
				x.forfeit(&p.all[i])
			}
			x.drop(&p.all[i])
			i++
		}
		n += i
		if i < len(p.all) {
			if i > 0 {
				for k := range p.all[:i] {
					if s := &p.all[k]; !s.superseded { // the target stays: see summaryOf
						p.listed.n, p.listed.lasts = p.listed.n-1, p.listed.lasts-s.dur
					}
				}
				p.all = p.all[i:]
				x.recount(p)
			}
			break
		}
		x.known = x.known && p.least != x.least
		x.pages[0] = nil
		x.pages = x.pages[1:]
	}
	if gone <= x.cleared {
		return n
	}
	x.cleared = gone
	for _, p := range x.pages {
		if p.least > gone || p.least == 0 {
			continue
		}
		for i := range p.all { // written again after a failure, a body may lie out of order
			if s := &p.all[i]; !s.gap() && s.body.File <= gone {
				s.body, x.lost = seglog.Ref{}, now
				x.forfeit(s)
				x.changed(p)
			}
		}
		x.recount(p)
	}
	return n
}

// Truncate forgets the segments from a number on, so that others can be added under their numbers. All
// playlists over the index are rendered anew.
func (x *Index) Truncate(from uint64) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.changes++
	x.truncations++
	if x.hold != noHold {
		x.hold = min(x.hold, from)
	}
	cut := x.pages.fromNumber(from)
	if cut == x.pages.end() {
		return
	}
	x.lost, x.known = time.Now(), false // no delta update skips what players know under another name
	for n, at := cut.page, cut.at; n < len(x.pages); n, at = n+1, 0 {
		p := x.pages[n]
		for i := at; i < len(p.all); i++ {
			x.drop(&p.all[i])
		}
		p.all = p.all[:at]
	}
	x.pages = slices.DeleteFunc(x.pages, func(p *page) bool { return len(p.all) == 0 })
	later := int64(math.MaxInt64) // the earliest date behind: a segment that was superseded by those alone is listed again
	for _, p := range slices.Backward(x.pages) {
		p.least, p.listed = 0, summary{}
		for i := range slices.Backward(p.all) {
			s := &p.all[i]
			s.superseded = supersedes(later, s.date, s.dur)
			if !s.superseded {
				p.listed.add(s.dur)
			}
			later, p.least = min(later, s.date), older(p.least, s.body.File)
		}
	}
}

// over reports whether no viewer may request a segment any more.
func (x *Index) over(s *entry, now, depth time.Duration, gone uint64) bool {
	switch {
	case !s.gap() && s.body.File <= gone:
		return true
	case s.number >= x.hold:
		return false
	case s.gap() && x.hold != noHold: // if it stayed, segments behind it would become gaps that the archive has whole
		return true
	case depth == 0:
		return now >= s.until.offset()
	}
	return now >= max(s.until.offset(), s.published.offset()+depth+min(x.longest, depth))
}

// drop forgets what belongs to a segment alone.
func (x *Index) drop(s *entry) {
	delete(x.tags, s.number)
	x.names.release(s.name)
	x.uses[s.init]--
	if x.uses[s.init] == 0 {
		x.inits[s.init] = nil // its place stays, for another: entries refer to places behind it
	}
}

// OldestFile returns the oldest log file that has media of a segment; 0: none has. It is called every
// second, for a day of segments, and looks at their pages only where a file may have gone.
func (x *Index) OldestFile() uint64 {
	x.mu.Lock()
	defer x.mu.Unlock()
	if !x.known {
		x.least, x.known = 0, true
		for _, p := range x.pages {
			x.least = older(x.least, p.least)
		}
	}
	return x.least
}

// older returns the older one of two files; 0 is none.
func older(a, b uint64) uint64 {
	if a == 0 || b != 0 && b < a {
		return b
	}
	return a
}

// note updates the oldest log files for a body that is new.
func (x *Index) note(p *page, body seglog.Ref) {
	p.least = older(p.least, body.File)
	if x.known {
		x.least = older(x.least, body.File)
	}
}

// recount finds the oldest log file of a page again, after bodies in it went.
func (x *Index) recount(p *page) {
	was := p.least
	p.least = 0
	for i := range p.all {
		p.least = older(p.least, p.all[i].body.File)
		if p.least == was && was > 0 {
			return
		}
	}
	x.known = x.known && was != x.least
}

// OldestAvailable returns the oldest log file with media that are still within their Availability
// Duration, where segments are kept for retention and the longest playlist was that long; 0: there
// is none.
func (x *Index) OldestAvailable(now time.Time, retention, longest time.Duration) (file uint64) {
	x.mu.RLock()
	defer x.mu.RUnlock()
	for n := len(x.pages) - 1; n >= 0; n-- {
		all := x.pages[n].all
		for i := len(all) - 1; i >= 0; i-- {
			s := &all[i]
			if s.until.offset()-max(0, retention-longest-s.dur) <= now.Sub(x.began) {
				return file
			}
			file = older(file, s.body.File)
		}
	}
	return file
}

// copyOf returns the segments of an extent, and then those of tail. The caller holds x.mu.
func (x *Index) copyOf(s extent, tail []media.Segment) []media.Segment {
	var out []media.Segment
	for n := s.from.page; n <= s.to.page && n < len(x.pages); n++ {
		all := x.pages[n].all
		if n == s.to.page {
			all = all[:s.to.at]
		}
		if n == s.from.page {
			all = all[min(s.from.at, len(all)):]
		}
		if out == nil {
			out = make([]media.Segment, 0, len(all)+len(tail))
		}
		for i := range all {
			if !all[i].superseded {
				out = append(out, x.segment(&all[i]))
			}
		}
	}
	return append(out, tail...)
}
