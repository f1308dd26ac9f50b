package timedtext

import (
	"cmp"
	"math"
	"regexp"
	"strings"
	"time"
)

// A timeBase has the parameters by which a document of TTML counts time: TTML2 7.2.
type timeBase struct {
	frames    float64 // in a second, as they are numbered
	rate      float64 // frames in a second of the clock
	subFrames float64
	ticks     float64
	smpte     bool   // times are timecodes
	drop      string // which numbers of frames they skip
	labels    bool   // they name frames of the video, and are not counted from the start of their parent
}

func timeBaseOf(tt map[string]string) timeBase {
	positive := func(s string) float64 {
		if n := number(s); n > 0 {
			return n
		}
		return 0
	}
	b := timeBase{frames: cmp.Or(positive(tt["frameRate"]), 30), subFrames: cmp.Or(positive(tt["subFrameRate"]), 1), ticks: 1,
		smpte: tt["timeBase"] == "smpte", drop: tt["dropMode"]}
	b.labels = b.smpte && tt["markerMode"] != "continuous"
	b.rate, b.frames = b.frames, math.Ceil(b.frames) // some programs write 23.976
	if by := strings.Fields(strings.ReplaceAll(tt["frameRateMultiplier"], ":", " ")); len(by) == 2 && positive(by[0])*positive(by[1]) > 0 {
		b.rate = b.frames * number(by[0]) / number(by[1])
	} else if b.smpte && b.frames == 30 && strings.HasPrefix(b.drop, "drop") { // only that rate drops numbers
		b.rate = 30000.0 / 1001
	}
	if tt["frameRate"] != "" {
		b.ticks = b.rate * b.subFrames
	}
	b.ticks = cmp.Or(positive(tt["tickRate"]), b.ticks)
	return b
}

var (
	ttmlOffset = regexp.MustCompile(`^(\d+\.?\d*|\.\d+)(h|ms|m|s|f|t)?$`)
	ttmlClock  = regexp.MustCompile(`^(?:(\d+):)?(\d+):(\d+)(?:[.,](\d+)|[:;](\d+)(?:\.(\d+))?)?s?$`)
)

// parse returns the seconds of a time expression (TTML2 12.3.1 and appendix I), and NaN for what is none.
func (b timeBase) parse(s string) float64 {
	if m := ttmlOffset.FindStringSubmatch(s); m != nil {
		second := 1.0
		if b.smpte && !strings.HasPrefix(b.drop, "drop") {
			second = b.frames / b.rate
		}
		return number(m[1]) * map[string]float64{"h": 3600 * second, "m": 60 * second, "s": second, "": second, "ms": second / 1000, "f": 1 / b.rate, "t": 1 / b.ticks}[m[2]]
	}
	m := ttmlClock.FindStringSubmatch(s)
	if m == nil {
		return math.NaN()
	}
	minutes := number(m[1])*60 + number(m[2])
	whole, frames := minutes*60+number(m[3])+number("0."+m[4]), number(m[5])+number(m[6])/b.subFrames
	if len(m[5]) == 3 && frames >= b.frames { // some programs write a colon before the milliseconds
		return whole + frames/1000
	}
	if !b.smpte {
		return whole + frames/b.rate
	}
	switch b.drop {
	case "dropNTSC": // two numbers in each minute but every tenth, and four at 60 frames
		frames -= math.Round(b.frames/15) * (minutes - math.Floor(minutes/10))
	case "dropPAL": // four in each even minute but every twentieth
		frames -= 4 * (math.Floor(minutes/2) - math.Floor(minutes/20))
	}
	return (whole*b.frames + frames) / b.rate
}

// schedule gives an element and all within it their times (TTML2 12.4). Its own are counted from the start of its parent,
// or in a sequence from the end of the element before. It returns from when it no longer keeps its parent active.
func (b timeBase) schedule(e *element, from float64, inSequence bool) float64 {
	zero := from
	if b.labels {
		zero = 0
	}
	e.begin, e.end = from, math.Inf(1)
	if at := e.attrs["begin"]; at != "" {
		e.begin = zero + b.parse(at)
	}
	if at := e.attrs["end"]; at != "" {
		e.end = zero + b.parse(at)
	}
	if length := e.attrs["dur"]; length != "" {
		e.end = min(e.end, e.begin+b.parse(length))
	}
	if math.IsNaN(e.begin + e.end) {
		e.begin, e.end = from, from
	}
	isSequence := e.attrs["timeContainer"] == "seq"
	last := e.begin
	for _, child := range e.children {
		if isSequence {
			last = b.schedule(child, last, true)
		} else {
			last = max(last, b.schedule(child, e.begin, false))
		}
	}
	switch {
	case e.name == "br" || e.name == "" && !e.hasWords(): // they only part the words of others
		return from
	case !math.IsInf(e.end, 1), e.name == "region":
	case e.name != "" && e.name != "set":
		e.end = last
	case inSequence:
		e.end = e.begin
	}
	return max(e.end, e.begin)
}

// An interval is the time from its start until before its end. That of maxTime has no end.
type interval struct{ start, end time.Duration }

func (e *element) interval() interval {
	return interval{min(seconds(e.begin), maxTime), min(seconds(e.end), maxTime)}
}

func (i interval) has(t time.Duration) bool { return i.start <= t && t < i.end }

func (i interval) within(other interval) interval {
	return interval{max(i.start, other.start), min(i.end, other.end)}
}
