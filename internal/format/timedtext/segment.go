package timedtext

import (
	"regexp"
	"strconv"
	"strings"
	"time"
)

// clockWrap is when the 33 bits of the clock in an X-TIMESTAMP-MAP start anew: after 26.5 hours.
const clockWrap = (1 << 33) * time.Second / 90000

var (
	cueTimes   = regexp.MustCompile(`(?m)^[ \t]*([\d:.]+)[ \t]*-->[ \t]*([\d:.]+)(.*)`)
	mapMedia   = regexp.MustCompile(`X-TIMESTAMP-MAP=.*MPEGTS:(\d+)`)
	mapLocal   = regexp.MustCompile(`X-TIMESTAMP-MAP=.*LOCAL:([\d:.]+)`)
	lineBreaks = strings.NewReplacer("\r\n", "\n", "\r", "\n")
)

// A Segment is what a WebVTT segment of HLS shows for some time. Unlike [Parse], it keeps the cues as they are written.
type Segment struct {
	Mapped bool     // it has an X-TIMESTAMP-MAP
	Styles []string // the blocks of styles and regions
	Cues   []Cue    // with media times
}

// ReadSegment returns what a file shows from one media time to another.
func ReadSegment(text string, from, to time.Duration) (s Segment) {
	header, body, _ := strings.Cut(lineBreaks.Replace(text), "\n\n")
	var zero time.Duration // the media time of cue time 0: HLSbis 3.1.4
	if m := mapMedia.FindStringSubmatch(header); m != nil {
		ticks, _ := strconv.ParseUint(m[1], 10, 64) // it has only digits
		zero, s.Mapped = time.Duration(ticks%(1<<33))*time.Second/90000, true
	}
	if m := mapLocal.FindStringSubmatch(header); m != nil {
		local, _ := ParseStamp(m[1])
		zero -= local
	}
	for block := range strings.SplitSeq(body, "\n\n") {
		block = strings.Trim(block, "\n")
		if !strings.Contains(block, "-->") {
			if strings.HasPrefix(block, "STYLE") || strings.HasPrefix(block, "REGION") {
				s.Styles = append(s.Styles, block)
			}
			continue
		}
		m := cueTimes.FindStringSubmatchIndex(block)
		if m == nil {
			continue
		}
		start, ok1 := ParseStamp(block[m[2]:m[3]])
		end, ok2 := ParseStamp(block[m[4]:m[5]])
		// Of the times that the clock can mean, the one that is nearest to the middle counts.
		by := zero + (from + (to-from)/2 - zero - start).Round(clockWrap)
		if ok1 && ok2 && start+by < to && end+by > from {
			s.Cues = append(s.Cues, Cue{ID: strings.TrimSpace(block[:m[0]]), Start: start + by, End: end + by,
				Settings: strings.TrimSpace(block[m[6]:m[7]]), Text: strings.TrimPrefix(block[m[1]:], "\n")})
		}
	}
	return s
}

var stampParts = regexp.MustCompile(`^(?:(\d{1,6}):)?([0-5]?\d):([0-5]?\d)\.(\d{1,3})\d*$`)

// ParseStamp reads a time of WebVTT, whose hours are optional.
func ParseStamp(s string) (d time.Duration, ok bool) {
	m := stampParts.FindStringSubmatch(s)
	if m == nil {
		return 0, false
	}
	for i, unit := range []time.Duration{time.Hour, time.Minute, time.Second, time.Millisecond} {
		d += time.Duration(number(m[i+1])) * unit
	}
	return d, true
}
