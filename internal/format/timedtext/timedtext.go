// Package timedtext reads subtitles as people have them, and writes them as WebVTT.
//
// It reads SubRip, WebVTT, ASS and SSA, SubViewer and SBV, MicroDVD, MPL2, SAMI and TTML, in any common encoding. It
// promises that a line that cannot be read costs at most its cue, and that a cue has only words, emphasis and a position.
package timedtext

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"weir/internal/format/bom"
	"weir/internal/format/textfile"
)

const (
	// MaxBytes bounds a file. ASS with fonts and drawings is that large.
	MaxBytes = 32 << 20

	maxText = 4 << 10 // of a cue
	maxTime = 1000 * time.Hour
	// usualLength is how long a cue is shown if neither it nor the next one says when it ends.
	usualLength = 5 * time.Second
	atTop       = "line:0"
)

// A Cue is a text that is shown for a while.
type Cue struct {
	ID         string // "": it has none
	Start, End time.Duration
	Settings   string // of WebVTT: where it is shown
	Text       string // of WebVTT
}

// Append appends the cue as WebVTT, behind an empty line.
func (c Cue) Append(b []byte) []byte {
	start, end := Stamp(c.Start), Stamp(c.End)
	if start == end {
		return b
	}
	if c.ID != "" {
		b = fmt.Appendf(b, "\n%s", c.ID)
	}
	b = fmt.Appendf(b, "\n%s --> %s", start, end)
	if c.Settings != "" {
		b = fmt.Appendf(b, " %s", c.Settings)
	}
	return fmt.Appendf(b, "\n%s\n", c.Text)
}

// Stamp writes a time as WebVTT has it.
func Stamp(d time.Duration) string {
	return fmt.Sprintf("%02d:%02d:%02d.%03d", d/time.Hour, d/time.Minute%60, d/time.Second%60, d/time.Millisecond%1000)
}

var writtenTimes = regexp.MustCompile(`(?m)^\S+ --> \S+`)

// Delay returns cues that [Cue.Append] has written, with later times.
func Delay(cues string, by time.Duration) string {
	return writtenTimes.ReplaceAllStringFunc(cues, func(times string) string {
		start, end, _ := strings.Cut(times, " --> ")
		return Stamp(parseClock(start)+by) + " --> " + Stamp(parseClock(end)+by)
	})
}

// Parse returns the cues of a file in the order in which they start. The language helps to guess its encoding, and the
// video's frame rate serves formats that count frames. Either may be zero.
func Parse(file []byte, language string, frameRate float64) ([]Cue, error) {
	if len(file) > MaxBytes {
		return nil, fmt.Errorf("it has more than %d MiB", MaxBytes>>20)
	}
	if strings.HasPrefix(string(file[:min(len(file), 4)]), "\x00\x00\x01\xba") || strings.HasPrefix(string(file[:min(len(file), 3)]), "PG\x00") {
		return nil, errors.New("it has bitmaps and no text")
	}
	file = textfile.Decode(file, textfile.Options{Language: language})
	text := strings.NewReplacer("\r\r\n", "\n", "\r\n", "\n", "\r", "\n", "\x00", "", bom.Mark, "", "\x1a", "", "\u00a0", " ").Replace(string(file))
	var cues []Cue
	for _, read := range []func(string) []Cue{readASS, readBlocks, func(s string) []Cue { return readFrames(s, frameRate) }, readSAMI, readTTML} {
		if found := read(text); len(found) > len(cues) { // a cue may quote another format
			cues = found
		}
	}
	cues = settle(cues)
	if len(cues) == 0 {
		return nil, errors.New("it has no subtitles in a format such as SRT, ASS or WebVTT")
	}
	return cues, nil
}

// settle sorts cues, ends those that state no end, drops those that cannot be shown, and joins those that show the
// same text at once or one after the other, as the layers and frames of a sign do.
func settle(cues []Cue) (settled []Cue) {
	slices.SortStableFunc(cues, func(a, b Cue) int { return cmp.Compare(a.Start, b.Start) })
	last := map[string]int{} // by text
	for i, c := range cues {
		if c.End == 0 && i+1 < len(cues) {
			c.End = min(cues[i+1].Start, c.Start+2*usualLength)
		} else if c.End == 0 {
			c.End = c.Start + usualLength
		}
		c.Start = max(c.Start, 0)
		if c.Text == "" || len(c.Text) > maxText || c.End <= c.Start || c.End > maxTime {
			continue
		}
		words := emphasis.Replace(c.Text)
		if at, ok := last[words]; ok && c.Start <= settled[at].End {
			settled[at].End = max(settled[at].End, c.End)
			continue
		}
		last[words], settled = len(settled), append(settled, c)
	}
	return settled
}

var emphasis = strings.NewReplacer("<b>", "", "</b>", "", "<i>", "", "</i>", "", "<u>", "", "</u>", "")

// clock matches a time with or without hours and a fraction. Some programs write a colon before the milliseconds.
const clock = `-?\d+ ?: ?\d+(?: ?: ?\d+)?(?: ?[.,:] ?\d+)?`

var clockParts = regexp.MustCompile(`^(-?)(?:(\d+):)?(\d+):(\d+)(?:[.,:](\d+))?$`)

// parseClock returns a time beyond maxTime for what is none.
func parseClock(s string) time.Duration {
	m := clockParts.FindStringSubmatch(strings.ReplaceAll(s, " ", ""))
	if m == nil {
		return 2 * maxTime
	}
	t := number(m[2])*3600 + number(m[3])*60 + number(m[4]) + number("0."+m[5])
	if m[1] != "" {
		t = -t
	}
	return seconds(t)
}

// number returns 0 for what is none.
func number(s string) float64 {
	f, _ := strconv.ParseFloat(strings.TrimSpace(s), 64)
	return f
}

func seconds(s float64) time.Duration {
	if !(s < 2*maxTime.Seconds()) {
		return 2 * maxTime
	}
	return time.Duration(max(s, -1) * float64(time.Second)).Round(time.Millisecond)
}
