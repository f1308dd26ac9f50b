// Package timedtext reads subtitles as people have them, and writes them as WebVTT.
//
// It reads SubRip, WebVTT, ASS and SSA, SubViewer and SBV, MicroDVD, MPL2, SAMI and TTML, in any common encoding, and
// EBU STL. It promises that a line that cannot be read costs at most its cue and is counted, and that a cue has only words,
// emphasis and a position.
package timedtext

import (
	"bytes"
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
	noColours   = "its colours are left out"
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

// ReadWritten returns the cues without IDs that [Cue.Append] has written.
func ReadWritten(text string) (cues []Cue) {
	for block := range strings.SplitSeq(strings.Trim(text, "\n"), "\n\n") {
		times, words, _ := strings.Cut(block, "\n")
		if start, rest, ok := strings.Cut(times, " --> "); ok {
			end, settings, _ := strings.Cut(rest, " ")
			cues = append(cues, Cue{Start: parseClock(start), End: parseClock(end), Settings: settings, Text: words})
		}
	}
	return cues
}

// A File is what has been read of subtitles.
type File struct {
	Cues       []Cue    // in the order in which they start
	Unreadable int      // cues that are damaged, or have times at which nothing can be shown
	Notes      []string // for the operator: what else is not read as the file has it

	Guess textfile.Guess // about its encoding

	programme time.Duration // the time at which it says that the video starts
	hour      time.Duration // how long an hour of its timecode lasts; 0: an hour
}

func (f *File) note(text string) {
	if !slices.Contains(f.Notes, text) {
		f.Notes = append(f.Notes, text)
	}
}

// Parse reads a file. The encoding is as for [textfile.Decode], and the video's frame rate serves formats that count
// frames. Either may be zero.
func Parse(file []byte, encoding string, frameRate float64) (f File, err error) {
	switch {
	case len(file) > MaxBytes:
		return f, fmt.Errorf("it has more than %d MiB", MaxBytes>>20)
	case bytes.HasPrefix(file, []byte("\x00\x00\x01\xba")), bytes.HasPrefix(file, []byte("PG\x00")):
		return f, errors.New("it has bitmaps and no text")
	case isSTL(file):
		f, err = readSTL(file)
	default:
		text, guess := textfile.Decode(file, encoding)
		if bytes.Count(text, []byte{0}) > len(text)/4 {
			return f, errors.New("it has many zero bytes: if it is UTF-16 without a byte order mark, give it the encoding utf-16le or utf-16be")
		}
		f, err = readText(text, frameRate)
		f.Guess = guess
	}
	f.settle()
	switch {
	case err != nil || len(f.Cues) > 0:
		return f, err
	case f.Notes != nil:
		return f, fmt.Errorf("it has no text that can be shown: %s", strings.Join(f.Notes, "; "))
	}
	return f, errors.New("it has no subtitles in a format such as SRT, ASS or WebVTT")
}

// readText reads a text in the format that finds the most cues, since a cue may quote another format.
func readText(file []byte, frameRate float64) (File, error) {
	text := strings.NewReplacer("\r\r\n", "\n", "\r\n", "\n", "\r", "\n", "\x00", "", bom.Mark, "", "\x1a", "", "\u00a0", " ").Replace(string(file))
	if strings.HasPrefix(strings.TrimSpace(text), "Scenarist_SCC") {
		return File{}, errors.New("it has closed captions in SCC, which weir does not read: export them as SRT or TTML")
	}
	all := []File{readTTML(text), readASS(text), readBlocks(text), readFrames(text, frameRate), readSAMI(text)}
	return slices.MaxFunc(all, func(a, b File) int { return cmp.Compare(len(a.Cues), len(b.Cues)) }), nil
}

// settle sorts the cues, ends those that state no end, drops those that cannot be shown, and joins those that show the
// same text at once or one after the other, as the layers and frames of a sign do.
func (f *File) settle() {
	cues := f.Cues
	slices.SortStableFunc(cues, func(a, b Cue) int { return cmp.Compare(a.Start, b.Start) })
	f.Cues = nil
	last := map[string]int{} // by text
	next := 0                // the first cue that starts later
	for _, c := range cues {
		for next < len(cues) && cues[next].Start <= c.Start {
			next++
		}
		if c.End == 0 && next < len(cues) {
			c.End = min(cues[next].Start, c.Start+2*usualLength)
		} else if c.End == 0 {
			c.End = c.Start + usualLength
		}
		c.Start = max(c.Start, 0)
		if c.Text == "" {
			continue
		}
		if len(c.Text) > maxText || c.End <= c.Start || c.End > maxTime {
			f.Unreadable++
			continue
		}
		words := emphasis.Replace(c.Text)
		if at, ok := last[words]; ok && c.Start <= f.Cues[at].End {
			f.Cues[at].End = max(f.Cues[at].End, c.End)
			continue
		}
		last[words], f.Cues = len(f.Cues), append(f.Cues, c)
	}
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
