package evening

import (
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"sync"
	"syscall"
	"text/tabwriter"
	"time"
)

// A tally adds up viewings.
type tally struct {
	mu       sync.Mutex      // guards what follows
	rows     map[string]*row // by kind
	causes   map[string]int
	failures []time.Time // in order
}

type row struct {
	viewings, pauses, failed int
	loaded                   time.Duration
	bytes                    int64
	starts                   []time.Duration
}

var numbers = regexp.MustCompile(`\d[\w.]*`)

// withoutNumbers returns what messages of one cause have in common.
func withoutNumbers(text string) string { return numbers.ReplaceAllString(text, "#") }

// add counts a viewing. If that has failed, it returns how many have so far for the same cause.
func (t *tally) add(v viewing) (alike int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.rows == nil {
		t.rows, t.causes = map[string]*row{}, map[string]int{}
	}
	if t.rows[v.kind] == nil {
		t.rows[v.kind] = &row{}
	}
	r := t.rows[v.kind]
	r.viewings++
	r.loaded += v.loaded
	r.bytes += v.bytes
	if v.bytes > 0 && v.start > 0 {
		r.starts = append(r.starts, v.start.Round(time.Millisecond))
	}
	if v.paused {
		r.pauses++
	}
	if v.err == nil {
		return 0
	}
	r.failed++
	t.failures = append(t.failures, time.Now())
	cause := v.kind + withoutNumbers(v.err.Error())
	t.causes[cause]++
	return t.causes[cause]
}

func (t *tally) failedBefore(at time.Time) int {
	t.mu.Lock()
	defer t.mu.Unlock()
	n, _ := slices.BinarySearchFunc(t.failures, at, time.Time.Compare)
	return n
}

// count counts a viewing, and prints the first failures of each cause.
func (s *service) count(v viewing) {
	if alike := s.tally.add(v); alike > 0 && alike <= 5 {
		after := fmt.Sprint(v.loaded.Round(time.Second), " of media")
		if v.paused {
			after += fmt.Sprint(" and a pause of ", v.pause.Round(time.Second))
		}
		s.fail("%s, after %s: %v", v.path, after, v.err)
	}
}

// report ends the evening, and prints its tables.
func (s *service) report() {
	s.stop()
	if len(s.samples) < 4 {
		s.t.Fatalf("the run has only %d samples", len(s.samples))
	}
	w := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "\n\tviewings\tpauses\tfailed\tmedia\tGB\tmedian start\tworst start")
	for _, kind := range slices.Sorted(maps.Keys(s.tally.rows)) {
		r := s.tally.rows[kind]
		starts := "-\t-"
		if n := len(r.starts); n > 0 {
			slices.Sort(r.starts)
			starts = fmt.Sprint(r.starts[n/2], "\t", r.starts[n-1])
		}
		fmt.Fprintf(w, "%s\t%d\t%d\t%d\t%v\t%.2f\t%s\n",
			kind, r.viewings, r.pauses, r.failed, r.loaded.Round(time.Second), float64(r.bytes)/1e9, starts)
	}
	fmt.Fprintln(w, "\nmedian of quarter\t1\t2\t3\t4\tpeak")
	for _, r := range resources {
		q := r.quarters(s.samples)
		fmt.Fprintf(w, "%s\t%.0f\t%.0f\t%.0f\t%.0f\t%.0f\n", r.name, q[0], q[1], q[2], q[3], r.peak(s.samples))
	}
	var own syscall.Rusage
	s.must(syscall.Getrusage(syscall.RUSAGE_SELF, &own))
	fmt.Fprintf(w, "\nweir took %.0f %% of a core without FFmpeg. The sources and viewers took %v of processor time.\n",
		percentOfACore(s.samples), time.Duration(own.Utime.Nano()+own.Stime.Nano()).Round(time.Second/10))
	s.must(w.Flush())
}
