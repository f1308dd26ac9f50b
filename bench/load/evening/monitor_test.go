package evening

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"weir/internal/base/loop"
)

const (
	sampleEvery = 5 * time.Second
	longRun     = 15 * time.Minute // in its first half the DVR and the caches fill
	mebibyte    = 1 << 20
)

// A status is what weir status says.
type status struct {
	Problems        []string
	Viewers, Videos int
}

func (s *service) status() (now status) {
	text, exit := s.Command("status", "--json").Output()
	if err := json.Unmarshal(text, &now); err != nil {
		s.fail("weir status: %v, %v", exit, err)
	} else if (exit == nil) != (len(now.Problems) == 0) {
		s.fail("weir status has %d problems, and ends with %v", len(now.Problems), exit)
	}
	return now
}

// about returns how many problems mention a text.
func (s status) about(text string) (n int) {
	for _, p := range s.Problems {
		if strings.Contains(p, text) {
			n++
		}
	}
	return n
}

// A sample is what the process uses at one time.
type sample struct {
	at                              time.Time
	memory, goroutines, descriptors float64
	processor                       float64 // seconds so far
	needed                          float64 // the share of store.memory that channels need
}

func (s *service) sample() (sample, error) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, s.Admin+"/metrics", nil)
	if err != nil {
		return sample{}, err
	}
	req.Header.Set("Authorization", "Bearer "+s.Token)
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return sample{}, err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		return sample{}, err
	}
	x := sample{at: time.Now()}
	wanted := map[string]*float64{
		"process_resident_memory_bytes": &x.memory, "go_goroutines": &x.goroutines,
		"process_open_fds": &x.descriptors, "process_cpu_seconds_total": &x.processor,
	}
	if *memory == "half" { // the other runs also work with releases that lack it
		wanted["weir_origin_memory_needed_ratio"] = &x.needed
	}
	for name, value := range wanted {
		_, rest, _ := strings.Cut(string(text), "\n"+name+" ")
		if _, err := fmt.Sscan(rest, value); err != nil {
			return x, fmt.Errorf("%s: %w", name, err)
		}
	}
	return x, nil
}

// peakMemory returns the most MiB that were ever resident. Samples miss a short peak.
func (s *service) peakMemory() float64 {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", s.PID()))
	s.must(err)
	_, rest, _ := strings.Cut(string(text), "VmHWM:")
	var kibibytes float64
	_, err = fmt.Sscan(rest, &kibibytes)
	s.must(err)
	return kibibytes / 1024
}

// monitor samples the process, and compares weir status with what viewers see, until the evening ends. expected reports
// whether a problem is one that the run has caused.
func (s *service) monitor(expected func(problem string) bool) {
	seen, failed := map[string]bool{}, 0
	for range loop.Every(s.ctx, sampleEvery) {
		x, err := s.sample()
		if err != nil {
			s.fail("read /metrics: %v", err)
			continue
		}
		s.samples = append(s.samples, x)
		if len(s.samples)%3 != 0 {
			continue
		}
		overdue, now := s.tally.failedBefore(time.Now().Add(-2*sampleEvery)), s.status()
		if overdue > failed && len(now.Problems) == 0 {
			s.fail("weir status says that all is well, but %d viewings have failed", overdue-failed)
		}
		failed = overdue
		for _, p := range now.Problems {
			if key := fmt.Sprint(withoutNumbers(p), expected(p)); !seen[key] {
				seen[key] = true
				if expected(p) {
					s.say("weir status: %s", p)
				} else {
					s.fail("weir status: %s", p)
				}
			}
		}
		if len(s.samples)%6 == 0 {
			s.say("%d viewers, %d failures, %.0f MiB, %.0f goroutines, %.0f descriptors, %.0f %% of a core",
				now.Viewers, s.tally.failedBefore(time.Now()), x.memory/mebibyte, x.goroutines, x.descriptors,
				percentOfACore(s.samples[len(s.samples)-6:]))
		}
	}
}

func percentOfACore(samples []sample) float64 {
	first, last := samples[0], samples[len(samples)-1]
	return 100 * (last.processor - first.processor) / last.at.Sub(first.at).Seconds()
}

// A resource is something that must level off.
type resource struct {
	name  string
	slack float64 // by how much it may differ by chance in a small run
	of    func(sample) float64
}

var (
	memoryUse = resource{"memory, MiB", 32, func(x sample) float64 { return x.memory / mebibyte }}
	resources = []resource{
		memoryUse,
		{"goroutines", 30, func(x sample) float64 { return x.goroutines }},
		{"descriptors", 15, func(x sample) float64 { return x.descriptors }},
	}
)

func (r resource) values(samples []sample) (all []float64) {
	for _, x := range samples {
		all = append(all, r.of(x))
	}
	return all
}

func (r resource) peak(samples []sample) float64 { return slices.Max(r.values(samples)) }

// quarters returns the median of each quarter of a run, which has at least four samples.
func (r resource) quarters(samples []sample) (medians [4]float64) {
	for i := range medians {
		values := r.values(samples[i*len(samples)/4 : (i+1)*len(samples)/4])
		slices.Sort(values)
		medians[i] = values[len(values)/2]
	}
	return medians
}

func (r resource) levelsOff(samples []sample) bool {
	q := r.quarters(samples)
	return q[3] <= q[2]+max(q[2]/10, r.slack)
}
