package lines

import (
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"sort"
	"strconv"
	"strings"
	"time"

	"weir/internal/format/textfile"
)

// A trace is how a line varies. It repeats after its last step.
type trace struct {
	name  string
	steps []step
}

// A step is a time in which the line stays the same.
type step struct {
	end       time.Duration // since the start of the trace
	rate      float64       // towards the viewer, in kbit/s
	roundTrip time.Duration
}

// add appends a step.
func (t *trace) add(length time.Duration, rate float64, roundTrip time.Duration) {
	t.steps = append(t.steps, step{t.length() + length, rate, roundTrip})
}

func (t *trace) length() time.Duration {
	if len(t.steps) == 0 {
		return 0
	}
	return t.steps[len(t.steps)-1].end
}

// at returns the step at a time since the start, and how much is left of it.
func (t *trace) at(elapsed time.Duration) (s step, left time.Duration) {
	elapsed %= t.length()
	i := sort.Search(len(t.steps), func(i int) bool { return t.steps[i].end > elapsed })
	return t.steps[i], t.steps[i].end - elapsed
}

// send returns when the line has sent so many bytes, if it begins at start.
func (t *trace) send(start time.Duration, bytes int) time.Duration {
	kbit := float64(8*bytes) / 1000
	for {
		s, left := t.at(start)
		room := left.Seconds() * s.rate
		if room >= kbit {
			return start + time.Duration(kbit/s.rate*float64(time.Second))
		}
		kbit -= room
		start += left
	}
}

// readTraces reads the files in a folder whose names end in .txt, or else one file.
func readTraces(path string) ([]*trace, error) {
	files, err := traceFiles(path)
	if err != nil {
		return nil, err
	}
	var traces []*trace
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		t, err := parseTrace(file, text)
		if err != nil {
			return nil, err
		}
		traces = append(traces, t)
	}
	return traces, nil
}

func traceFiles(path string) (files []string, err error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	if !info.IsDir() {
		return []string{path}, nil
	}
	entries, err := os.ReadDir(path)
	if err != nil {
		return nil, err
	}
	for _, entry := range entries {
		name := strings.ToLower(entry.Name())
		if !entry.IsDir() && !strings.HasPrefix(name, ".") && strings.HasSuffix(name, ".txt") {
			files = append(files, filepath.Join(path, entry.Name()))
		}
	}
	if files == nil {
		return nil, fmt.Errorf("%s has no file whose name ends in .txt", path)
	}
	return files, nil
}

// parseTrace reads the text of a file. Each line is a step, and # begins a comment.
func parseTrace(file string, text []byte) (*trace, error) {
	t := &trace{name: strings.TrimSuffix(filepath.Base(file), filepath.Ext(file))}
	lines := strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(string(textfile.UTF8(text)))
	for i, line := range strings.Split(lines, "\n") {
		line, _, _ = strings.Cut(line, "#")
		if err := t.addLine(strings.Fields(line)); err != nil {
			return nil, fmt.Errorf("%s:%d: %w", file, i+1, err)
		}
	}
	if !slices.ContainsFunc(t.steps, func(s step) bool { return s.rate >= 1 }) {
		return nil, fmt.Errorf("%s: no step has a rate of at least 1 kbit/s", file)
	}
	return t, nil
}

// largestNumber is a day in ms, and more kbit/s than the link can carry.
const largestNumber = 86_400_000

func (t *trace) addLine(fields []string) error {
	if len(fields) == 0 {
		return nil
	}
	var numbers [3]float64
	if len(fields) != len(numbers) {
		return errors.New("write three numbers with spaces between them: a duration in ms, a rate in kbit/s and a round trip in ms")
	}
	for i, field := range fields {
		n, err := strconv.ParseFloat(field, 64)
		if err != nil || math.IsNaN(n) || n < 0 || n > largestNumber {
			return fmt.Errorf("%.20q is no number from 0 to %d", field, largestNumber)
		}
		numbers[i] = n
	}
	if length := milliseconds(numbers[0]); length > 0 {
		t.add(length, numbers[1], milliseconds(numbers[2]))
	}
	return nil
}

func milliseconds(n float64) time.Duration { return time.Duration(n * float64(time.Millisecond)) }
