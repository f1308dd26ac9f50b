package bench

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"weir/internal/base/redact"
)

// Stats gathers what the simulated viewers of a swarm measure. It is safe for concurrent use.
type Stats struct {
	mu       sync.Mutex
	seen     Report // without what Report derives from the following
	startups []time.Duration
	parts    []time.Duration // delivery times of parts
	steps    map[Step]*StepLog
}

// A Report is Stats at one moment.
type Report struct {
	Requests  int64            // answered or failed
	Bytes     int64            // of bodies
	Playing   int64            // viewers that have started and not ended
	Started   int64            // viewers that have started
	Stalls    int64            // times a viewer's buffer ran empty
	Silences  int64            // times the buffer of a viewer's separate audio ran empty
	Stood     time.Duration    // the longest stall that has ended
	Waited    time.Duration    // the longest that a viewer waited for one playlist or segment, from the first try to its last byte
	Moves     int64            // times a viewer switched to another edge
	Startup   [3]time.Duration // median, 99th percentile, worst: from the first request to the first whole segment
	Stalled   time.Duration    // the sum of all stalls that have ended
	Switches  int64            // times a viewer switched to another variant
	Seconds   float64          // of media that viewers loaded
	Bits      float64          // of that media, by the BANDWIDTH of its variants
	Parts     int64            // parts whose delivery time was measured
	Part      [3]time.Duration // median, 99th percentile, worst: from when a part was sent by its encoder to when it was complete at a viewer
	Withdrawn int64            // preload hints that were withdrawn
	Failures  map[string]int64 // requests that failed, by what and how
	Broken    map[string]int64 // rules of HLS that playlists broke
}

// Report returns what was seen so far.
func (s *Stats) Report() Report {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.seen
	r.Failures, r.Broken = maps.Clone(r.Failures), maps.Clone(r.Broken)
	r.Startup, r.Part = spread(s.startups), spread(s.parts)
	return r
}

// Take returns what was seen since the last Take, and forgets it. The start-up times come one by one, in place of
// the percentiles.
func (s *Stats) Take() (r Report, startups []time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r, startups = s.seen, s.startups
	s.seen, s.startups, s.parts = Report{Playing: r.Playing}, nil, nil
	return r, startups
}

// spread returns the median, the 99th percentile and the maximum.
func spread(all []time.Duration) (r [3]time.Duration) {
	if n := len(all); n > 0 {
		sorted := slices.Sorted(slices.Values(all))
		r = [3]time.Duration{sorted[n/2], sorted[n*99/100], sorted[n-1]}
	}
	return r
}

// String is the report in one line, for a status line or a test's log.
func (r Report) String() string {
	parts := ""
	if r.Parts > 0 {
		parts = fmt.Sprintf("parts %d p50 %v p99 %v, ", r.Parts, r.Part[0].Round(10*time.Microsecond), r.Part[1].Round(10*time.Microsecond))
	}
	return fmt.Sprintf("viewers %d, requests %d, %.1f MB, start p50 %v p99 %v, %sstalls %d, moves %d, failures %v, broken %v",
		r.Playing, r.Requests, float64(r.Bytes)/1e6, r.Startup[0].Round(time.Millisecond), r.Startup[1].Round(time.Millisecond),
		parts, r.Stalls, r.Moves, counts(r.Failures), counts(r.Broken))
}

func counts(m map[string]int64) string {
	if len(m) == 0 {
		return "none"
	}
	keys := slices.SortedFunc(maps.Keys(m), func(a, b string) int { return cmp.Or(cmp.Compare(m[b], m[a]), cmp.Compare(a, b)) })
	out := ""
	for i, k := range keys {
		if i == 5 {
			return out + fmt.Sprintf(" and %d more kinds", len(keys)-i)
		}
		out += fmt.Sprintf("[%s ×%d]", k, m[k])
	}
	return out
}

func (s *Stats) request(n int64) { s.mu.Lock(); s.seen.Requests++; s.seen.Bytes += n; s.mu.Unlock() }
func (s *Stats) receive(n int64) { s.mu.Lock(); s.seen.Bytes += n; s.mu.Unlock() }
func (s *Stats) move()           { s.mu.Lock(); s.seen.Moves++; s.mu.Unlock() }
func (s *Stats) play(n int64)    { s.mu.Lock(); s.seen.Playing += n; s.mu.Unlock() }
func (s *Stats) switched()       { s.mu.Lock(); s.seen.Switches++; s.mu.Unlock() }

// loaded notes media of a variant with a bit rate.
func (s *Stats) loaded(d time.Duration, bitrate int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.seen.Seconds += d.Seconds()
	s.seen.Bits += d.Seconds() * float64(bitrate)
}

// stall notes that a buffer had run empty, and how long playback stalled, once it resumes.
func (s *Stats) stall(stalled bool, stallTime time.Duration) {
	if !stalled && stallTime == 0 {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if stalled {
		s.seen.Stalls++
	}
	s.seen.Stood = max(s.seen.Stood, stallTime)
	s.seen.Stalled += stallTime
}

// stallsOf returns what notes the stalls of a viewer's main ladder, or of their separate audio. The two often stall
// together, so they are not added up.
func (s *Stats) stallsOf(main bool) func(stalled bool, stallTime time.Duration) {
	if main {
		return s.stall
	}
	return func(stalled bool, _ time.Duration) {
		if stalled {
			s.mu.Lock()
			s.seen.Silences++
			s.mu.Unlock()
		}
	}
}

func (s *Stats) wait(d time.Duration) {
	s.mu.Lock()
	s.seen.Waited = max(s.seen.Waited, d)
	s.mu.Unlock()
}

func (s *Stats) withdrawal() { s.mu.Lock(); s.seen.Withdrawn++; s.mu.Unlock() }

func (s *Stats) part(d time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.seen.Parts++
	if len(s.parts) < maxStartups {
		s.parts = append(s.parts, d)
		return
	}
	s.parts[s.seen.Parts%maxStartups] = d // the newest count
}

// maxStartups bounds the memory of times of one kind.
const maxStartups = 1 << 20

func (s *Stats) started(d time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.seen.Started++
	if len(s.startups) < maxStartups {
		s.startups = append(s.startups, d)
	}
}

func (s *Stats) fail(what string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.seen.Failures = count(s.seen.Failures, what)
}

// breach notes that a playlist broke a rule. What it quotes may hold a token.
func (s *Stats) breach(what string) {
	what = redact.TextWithPaths(what)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.seen.Broken = count(s.seen.Broken, what)
}

// maxKinds bounds how many kinds of one thing are told apart.
const maxKinds = 100

func count(m map[string]int64, what string) map[string]int64 {
	if m == nil {
		m = map[string]int64{}
	}
	if _, ok := m[what]; !ok && len(m) >= maxKinds {
		what = "others"
	}
	m[what]++
	return m
}
