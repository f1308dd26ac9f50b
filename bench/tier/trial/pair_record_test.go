package trial

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"weir/playlist"
)

// A record is all that was seen in a trial. It is judged at the end, when it is known from when to
// when the origins were split and the machine stalled.
type record struct {
	began time.Time

	mu         sync.Mutex // guards what follows, until the trial is over
	timeline   []finding  // what was done, without a rule
	findings   []finding
	splits     []period
	pauses     []period            // of the machine
	pagePauses []period            // of the browser
	expiries   []period            // in each, an origin showed a change that its peer had not acknowledged
	heals      []period            // in each, an origin found that both had led
	outages    map[string][]period // by origin
	readings   map[reader][]reading
	files      map[string]file // by path
	misses     []miss
	screens    map[string][]sight // by player
	over       time.Time          // when the players were stopped

	longestStall time.Duration // of any player, less the pauses of the machine; set by judge
}

// A finding is a broken rule.
type finding struct {
	at   time.Time
	rule rule
	text string
}

type period struct{ from, to time.Time }

func (p period) meets(q period) bool { return !p.to.Before(q.from) && !q.to.Before(p.from) }

// A reader asks one node for one media playlist, over and over.
type reader struct {
	node     string // origin1, origin2 or edge
	path     string
	blocking bool
	life     int32 // see originHost.forgot
}

func (r reader) String() string {
	return r.node + r.path + map[bool]string{true: " (blocking)"}[r.blocking] + map[bool]string{true: fmt.Sprintf(" (%d)", r.life+1)}[r.life > 0]
}

// A reading is one request of a reader.
type reading struct {
	period
	ready bool // the node said so just before
	err   error
	text  string
	media *playlist.Media // the same pointer for the same text
}

// A file is the first content that a URL had.
type file struct {
	body []byte
	node string
	at   time.Time
}

// A miss is a request for something that a node had listed and did not deliver.
type miss struct {
	period
	node, path string
	err        error
}

// A sight is a frame that a player has put on its screen.
type sight struct {
	at      time.Time
	picture picture
}

func newRecord(began time.Time) *record {
	return &record{began: began, outages: map[string][]period{}, readings: map[reader][]reading{}, files: map[string]file{}, screens: map[string][]sight{}}
}

// clock returns a time as the nodes' logs have it, and in seconds since the trial began.
func (r *record) clock(t time.Time) string {
	return fmt.Sprintf("%s (%.2f s)", t.Format("15:04:05.000"), t.Sub(r.began).Seconds())
}

func (r *record) add(f func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f()
}

func (r *record) note(format string, args ...any) {
	r.add(func() { r.timeline = append(r.timeline, finding{time.Now(), "", fmt.Sprintf(format, args...)}) })
}

func (r *record) find(broken rule, format string, args ...any) {
	r.findAt(time.Now(), broken, format, args...)
}

func (r *record) findAt(at time.Time, broken rule, format string, args ...any) {
	r.add(func() { r.findings = append(r.findings, finding{at, broken, fmt.Sprintf(format, args...)}) })
}

// broken returns how often each rule was broken.
func (r *record) broken() map[rule]int {
	count := map[rule]int{}
	r.add(func() {
		for _, f := range r.findings {
			count[f.rule]++
		}
	})
	return count
}

// split notes from when the origins could not reach each other until they were in step again. The
// segments that were open then belong to the split.
func (r *record) split(from, to time.Time) {
	r.add(func() { r.splits = append(r.splits, period{from, to.Add(target)}) })
}

func (r *record) outage(node string, from, to time.Time) {
	r.add(func() { r.outages[node] = append(r.outages[node], period{from, to}) })
}

// holds notes what a node has delivered at a path.
func (r *record) holds(node, path string, body []byte) {
	var was file
	var known bool
	r.add(func() {
		was, known = r.files[path]
		if !known {
			r.files[path] = file{body, node, time.Now()}
		}
	})
	if known && !bytes.Equal(was.body, body) {
		r.find(oneContentPerURL, "%s has %d bytes at %s, and had %d others at %s at %s", path, len(body), node, len(was.body), was.node, r.clock(was.at))
	}
}

// feelPauses notes when the machine did not run a goroutine that wanted to, until ctx is done.
func (r *record) feelPauses(ctx context.Context) {
	const nap, late = 10 * time.Millisecond, 30 * time.Millisecond
	for last := time.Now(); ctx.Err() == nil; {
		time.Sleep(nap)
		now := time.Now()
		if p := (period{last.Add(nap), now}); now.Sub(p.from) > late {
			r.add(func() { r.pauses = append(r.pauses, p) })
		}
		last = now
	}
}

// paused returns the length of the pauses that touch a period.
func paused(pauses []period, p period) (sum time.Duration) {
	for _, q := range pauses {
		if q.meets(p) {
			sum += q.to.Sub(q.from)
		}
	}
	return sum
}

// inSplit reports whether the origins may both have led at a time: by a fault, or because the
// machine stalled for nearly the second after which each takes the other for lost, and an origin then
// reported a split. A report alone explains nothing: a frozen leader makes one too, and so would a bug.
func (r *record) inSplit(t time.Time) bool {
	return slices.ContainsFunc(r.splits, period{t, t}.meets) || slices.ContainsFunc(r.pauses, func(p period) bool {
		return p.to.Sub(p.from) > 700*time.Millisecond && period{t.Add(-2 * target), t}.meets(p) &&
			slices.ContainsFunc(r.heals, period{p.from, p.to.Add(2 * target)}.meets)
	})
}

func (r *record) down(node string, p period) bool {
	return slices.ContainsFunc(r.outages[node], p.meets)
}
