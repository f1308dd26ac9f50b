package playlist

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"math"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"weir/internal/format/m3u8/syntax"
	"weir/internal/format/scte35"
)

// Broadcast encoders mark advertising breaks with tags that are in no version of HLS, before the
// segment that they apply to: EXT-X-CUE-OUT, -CONT and -IN, Adobe's EXT-X-CUE, and SCTE 35 messages
// in base64, with those or alone. [Segment.Marks] has them unchanged, [ReadCues] interprets them.
// The standard has EXT-X-DATERANGE for the same purpose (HLSbis 4.4.5.1).
// weir's own encoder adds EXT-X-SPLICE-LATE after a mark whose splice had no key frame.

// Limits of the marks of one segment.
const (
	maxMarks     = 16
	maxMarkBytes = 2048 // of one tag
)

// CueKind is the meaning of a mark for the segment that follows it.
type CueKind uint8

// The kinds of cues.
const (
	CueOther CueKind = iota // a message that neither begins nor ends a break
	CueOut                  // the first segment of a break
	CueCont                 // a segment within a break
	CueIn                   // the first segment after a break
)

// A Cue is a parsed mark.
type Cue struct {
	Kind     CueKind
	Duration time.Duration // planned duration of the whole break; 0: not known
	Elapsed  time.Duration // duration of the break before the segment; only for CueCont
	Late     time.Duration // how long before the segment the splice was
	// Splice is the SCTE 35 message, as a hexadecimal sequence (HLSbis 4.2); "": none.
	Splice string
}

// lateTag has the seconds of [Cue.Late], for the cue before it.
const lateTag = "EXT-X-SPLICE-LATE"

// isMark reports whether a tag of this name marks a break.
func isMark(name string) bool {
	switch name {
	case "EXT-X-CUE-OUT", "EXT-X-CUE-OUT-CONT", "EXT-X-CUE-IN", "EXT-X-CUE",
		"EXT-OATCLS-SCTE35", "EXT-X-SCTE35", "EXT-X-SPLICEPOINT-SCTE35", "EXT-X-ASSET", lateTag:
		return true
	}
	return false
}

// markOf returns a tag in the form of [Segment.Marks].
func markOf(name, value string) string {
	if value == "" {
		return "#" + name
	}
	return "#" + name + ":" + value
}

// SplitMarks returns the marks among tags that are separated by spaces, within the limits of one segment.
func SplitMarks(tags string) (marks []string) {
	for tag := range strings.FieldsSeq(tags) {
		if name, value := syntax.SplitTag(tag); isMark(name) && len(marks) < maxMarks && len(tag) <= maxMarkBytes {
			marks = append(marks, strings.Clone(markOf(name, value)))
		}
	}
	return marks
}

// appendMarks writes the marks that can be read again.
func appendMarks(dst []byte, marks []string) []byte {
	for _, m := range marks[:min(len(marks), maxMarks)] {
		if name, value := syntax.SplitTag(m); isMark(name) && len(m) <= maxMarkBytes && utf8.ValidString(m) && strings.IndexFunc(m, syntax.IsControl) < 0 && strings.TrimSpace(value) == value {
			dst = append(append(dst, Literal(markOf(name, value))...), '\n')
		}
	}
	return dst
}

// ReadCues interprets the marks of one segment, in their order. A message before another tag
// belongs to that tag.
func ReadCues(marks []string) (cues []Cue) {
	message := ""
	flush := func() {
		if message != "" {
			cues, message = append(cues, aloneCue(message)), ""
		}
	}
	for _, tag := range marks {
		name, value := syntax.SplitTag(tag)
		if name == lateTag {
			flush()
			if len(cues) > 0 {
				cues[len(cues)-1].Late, _ = readSeconds(value)
			}
		}
		c, ok := readCue(name, value)
		if !ok {
			continue
		}
		if c.Kind == CueOther {
			flush()
			message = c.Splice
			continue
		}
		if c.Splice == "" {
			c.Splice = message
		}
		message = ""
		cues = append(cues, c)
	}
	flush()
	return cues
}

// aloneCue returns the cue of a message without another tag.
func aloneCue(message string) Cue {
	kind, length := readSplice(message)
	return Cue{Kind: kind, Duration: length, Splice: message}
}

// readCue reads one tag; ok is false if it is not about a break. A tag with nothing but a message
// is CueOther.
func readCue(name, value string) (c Cue, ok bool) {
	switch name {
	case "EXT-OATCLS-SCTE35", "EXT-X-SPLICEPOINT-SCTE35":
		c.Splice = messageOf(value)
		return c, c.Splice != ""
	case "EXT-X-CUE-IN":
		c.Kind = CueIn
	case "EXT-X-CUE-OUT":
		c.Kind = CueOut
	case "EXT-X-CUE-OUT-CONT":
		c.Kind = CueCont
	case "EXT-X-CUE":
	case "EXT-X-SCTE35":
		c.Splice = messageOf(value)
	default:
		return c, false
	}
	// All of "30", "DURATION=30", "8.308/30" and "ElapsedTime=8.308,Duration=30,SCTE35=..." are in
	// use, with quotes and without, and further fields may follow each.
	bare, _, _ := strings.Cut(value, ",")
	bare = strings.Trim(bare, `" `)
	if elapsed, length, both := strings.Cut(bare, "/"); both && c.Kind == CueCont {
		if seconds, known := readSeconds(elapsed); known {
			c.Elapsed, bare = seconds, length
		}
	}
	c.Duration, _ = readSeconds(bare)
	if c.Kind == CueIn {
		c.Duration = 0
	}
	for field := range strings.SplitSeq(value, ",") {
		key, text, _ := strings.Cut(strings.TrimSpace(field), "=")
		text = strings.Trim(text, `" `)
		switch strings.ToUpper(key) {
		case "DURATION":
			c.Duration, _ = readSeconds(text)
		case "ELAPSEDTIME", "ELAPSED":
			c.Elapsed, _ = readSeconds(text)
		case "SCTE35", "CUE":
			c.Splice = messageOf(text)
		case "TYPE": // Adobe's
			switch {
			case strings.EqualFold(text, "SpliceOut"):
				c.Kind = CueOut
			case strings.EqualFold(text, "SpliceIn"):
				c.Kind = CueIn
			}
		case "CUE-OUT":
			if strings.EqualFold(text, "CONT") {
				c.Kind = CueCont
			} else if !strings.EqualFold(text, "NO") {
				c.Kind = CueOut
			}
		case "CUE-IN":
			if !strings.EqualFold(text, "NO") {
				c.Kind = CueIn
			}
		}
	}
	if name == "EXT-X-CUE" && c.Kind == CueOther && c.Duration > 0 {
		c.Kind = CueOut
	}
	if name == "EXT-X-CUE" && c.Kind == CueOut && c.Elapsed > 0 { // the packager repeats the tag with each segment
		c.Kind = CueCont
	}
	return c, c.Kind != CueOther || c.Splice != ""
}

// readSeconds reads a duration of at most a day.
func readSeconds(s string) (time.Duration, bool) {
	s = strings.TrimSpace(s)
	f, err := strconv.ParseFloat(s, 64)
	if err != nil || !syntax.IsDecimal(s) || f > syntax.MaxSeconds {
		return 0, false
	}
	return time.Duration(math.Round(f*1e3)) * time.Millisecond, true
}

// messageOf returns an SCTE 35 message, in base64 or hexadecimal, in the form of date ranges; "" if
// it is not one.
func messageOf(s string) string {
	s = strings.Trim(s, `" `)
	raw, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(s, "="))
	if rest, isHex := strings.CutPrefix(strings.ToLower(s), "0x"); isHex {
		raw, err = hex.DecodeString(rest)
	}
	if err != nil || len(raw) < 15 || raw[0] != scte35.TableID {
		return ""
	}
	return "0x" + string(bytes.ToUpper([]byte(hex.EncodeToString(raw))))
}

// readSplice returns whether a message begins or ends a break, and its planned duration. Encrypted,
// damaged and other messages are CueOther.
func readSplice(message string) (kind CueKind, length time.Duration) {
	raw, _ := hex.DecodeString(strings.TrimPrefix(message, "0x"))
	m, _ := scte35.Decode(raw)
	for _, e := range m.Events {
		switch e.Kind {
		case scte35.Out:
			return CueOut, e.Duration
		case scte35.In:
			return CueIn, 0
		}
	}
	return CueOther, 0
}
