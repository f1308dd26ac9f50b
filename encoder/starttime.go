package encoder

import (
	"regexp"
	"strconv"
	"strings"
	"time"

	"weir/encoder/ffmpeg"
)

// A startTime is the first timestamp of FFmpeg's input, taken from its log. FFmpeg maps it to zero in its output.
type startTime struct {
	parsed chan time.Duration // has room for one; closed when FFmpeg starts to write
	over   bool
}

func newStartTime() *startTime { return &startTime{parsed: make(chan time.Duration, 1)} }

var startLine = regexp.MustCompile(`^ *Duration: .*, start: (-?[0-9.]+)`)

// read looks for the start time in a line of FFmpeg's log.
func (s *startTime) read(l ffmpeg.Line) {
	if s.over {
		return
	}
	if m := startLine.FindStringSubmatch(l.Text); m != nil {
		if seconds, err := strconv.ParseFloat(m[1], 64); err == nil {
			s.parsed <- time.Duration(seconds * float64(time.Second))
			s.over = true
		}
	}
	if s.over || strings.HasPrefix(l.Text, "Output #") {
		s.over = true
		close(s.parsed)
	}
}

// get waits for the start time. It returns usual if FFmpeg logs none.
func (s *startTime) get(proc *ffmpeg.Process, usual time.Duration) time.Duration {
	select {
	case at, ok := <-s.parsed:
		if ok {
			return at
		}
	case <-proc.Ended():
	}
	return usual
}
