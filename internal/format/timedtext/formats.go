package timedtext

import (
	"cmp"
	"regexp"
	"strings"
)

var (
	timing = regexp.MustCompile(`^(` + clock + `)\s*(?:[-–—]+ ?>|→|,)\s*(` + clock + `)(\s.*)?$`)
	// A time at the start of a line with an arrow, a time behind an arrow, or two times with something else between.
	damagedTiming = regexp.MustCompile(`^.?\d\S*:\S+[:.,].*-->|-->\s*\d+:\d\d[:.]\d|^\d+:\d\d:\d\d[,.]\d+\W+\d+:\d\d:\d\d[,.]\d+$`)
	counter       = regexp.MustCompile(`^\d+$`)
	loneCounter   = regexp.MustCompile(`(.)\n\n+\d+\n*$`)
	settings      = regexp.MustCompile(`\b(?:vertical|line|position|size|align):[\w%,.-]*[\w%]`)
)

// readBlocks reads the formats in which text follows a line with two times: SubRip, WebVTT, SubViewer and SBV. Only in
// WebVTT does an empty line end a cue.
func readBlocks(text string) (f File) {
	isVTT := strings.HasPrefix(strings.TrimSpace(text), "WEBVTT")
	var lines []string
	open := false
	end := func(beforeTimes bool) {
		// The number of the next cue stands right above its times, or else alone below the text.
		text := strings.Join(lines, "\n")
		if n := len(lines); beforeTimes && n > 1 && counter.MatchString(lines[n-1]) {
			text = strings.Join(lines[:n-1], "\n")
		} else {
			text = loneCounter.ReplaceAllString(text, "$1")
		}
		if open {
			c := &f.Cues[len(f.Cues)-1]
			c.setText(strings.ReplaceAll(text, "[br]", "\n"), false, style{})
		}
		lines, open = nil, false
	}
	for line := range strings.Lines(text) {
		if isVTT && len(lines) == 0 && line == " \n" { // automatic captions begin so
			continue
		}
		line = strings.TrimSpace(line)
		switch m := timing.FindStringSubmatch(line); {
		case m != nil && (m[3] == "" || strings.ContainsAny(line, ">→")):
			end(true)
			f.Cues, open = append(f.Cues, Cue{Start: parseClock(m[1]), End: parseClock(m[2]), Settings: strings.Join(settings.FindAllString(m[3], 5), " ")}), true
		case damagedTiming.MatchString(line):
			end(true)
			f.Unreadable++
		case line == "" && isVTT:
			end(false)
		case open:
			lines = append(lines, line)
		}
	}
	end(false)
	return f
}

var (
	frames      = regexp.MustCompile(`^([{\[])(\d+)[}\]][{\[](\d*)[}\]](.*)`)
	frameMarkup = regexp.MustCompile(`\{[A-Za-z]:[^}]*\}`)
)

// readFrames reads MicroDVD, which counts frames, and MPL2, which counts tenths of a second.
func readFrames(text string, frameRate float64) (f File) {
	for line := range strings.Lines(text) {
		m := frames.FindStringSubmatch(strings.TrimSpace(line))
		if m == nil {
			if strings.ContainsAny(line, "{}[]") {
				f.Unreadable++
			}
			continue
		}
		if stated := number(m[4]); f.Cues == nil && number(m[2]) <= 1 && stated > 5 && stated <= 120 {
			frameRate = stated
			continue
		}
		rate := cmp.Or(frameRate, 24000.0/1001)
		if m[1] == "[" {
			rate = 10
		}
		lines := strings.Split(m[4], "|")
		for i, l := range lines {
			lines[i] = strings.TrimPrefix(frameMarkup.ReplaceAllString(l, ""), "/")
			if strings.HasPrefix(l, "/") || strings.Contains(l, "{y:i") || strings.Contains(m[4], "{Y:i") {
				lines[i] = "<i>" + lines[i] + "</i>"
			}
		}
		c := Cue{Start: seconds(number(m[2]) / rate), End: seconds(number(m[3]) / rate)}
		c.setText(strings.Join(lines, "\n"), false, style{})
		f.Cues = append(f.Cues, c)
	}
	return f
}

var (
	samiSync  = regexp.MustCompile(`(?i)<sync\s[^>]*?start\s*=\s*["']?(\d+)[^>]*>`)
	samiClass = regexp.MustCompile(`(?i)<p\s[^>]*?class\s*=\s*["']?(\w+)`)
	samiOther = regexp.MustCompile(`(?is)<!--.*?-->|</?(?:p|sync|body|sami)\b[^>]*>`)
)

// readSAMI reads the first language of a SAMI file.
func readSAMI(text string) (f File) {
	syncs, first := samiSync.FindAllStringSubmatchIndex(text, -1), ""
	f.Unreadable = strings.Count(strings.ToLower(text), "<sync") - len(syncs)
	for i, at := range syncs {
		body := text[at[1]:]
		if i+1 < len(syncs) {
			body = text[at[1]:syncs[i+1][0]]
		}
		for _, m := range samiClass.FindAllStringSubmatchIndex(body, -1) {
			first = cmp.Or(first, body[m[2]:m[3]])
			if !strings.EqualFold(first, body[m[2]:m[3]]) {
				f.note("only the first of its languages is read")
				body = body[:m[0]]
				break
			}
		}
		if strings.TrimSpace(body) == "" {
			continue // it is another language's
		}
		c := Cue{Start: seconds(number(text[at[2]:at[3]]) / 1000)}
		c.setText(strings.ReplaceAll(samiOther.ReplaceAllString(body, ""), "\n", " "), false, style{})
		f.Cues = append(f.Cues, c)
	}
	return f
}

// readASS reads ASS and SSA.
func readASS(text string) (f File) {
	styles := map[string]style{}
	format := assFormat("Layer,Start,End,Style,Name,MarginL,MarginR,MarginV,Effect,Text")
	events, isSSA := format, strings.Contains(text, "[V4 Styles]")
	for line := range strings.Lines(text) {
		kind, rest, _ := strings.Cut(strings.TrimSpace(line), ":")
		var values []string
		field := func(of map[string]int, name string) string {
			if values == nil {
				values = strings.SplitN(rest, ",", len(of))
			}
			if i, ok := of[name]; ok && i < len(values) {
				return strings.TrimSpace(values[i])
			}
			return ""
		}
		switch kind {
		case "Format":
			format = assFormat(rest)
			if format["text"] > 0 {
				events = format
			}
		case "Style":
			alignment := number(field(format, "alignment"))
			styles[field(format, "name")] = style{italic: number(field(format, "italic")) != 0, top: isSSA && int(alignment)&4 != 0 || !isSSA && alignment >= 7}
		case "Dialogue", "Comment":
			// A karaoke template turns each line into a comment, and adds an event for each syllable and layer.
			if effect := field(events, "effect"); effect == "fx" || kind == "Comment" && effect != "karaoke" {
				continue
			}
			c := Cue{Start: parseClock(field(events, "start")), End: parseClock(field(events, "end"))}
			if c.End > c.Start {
				c.setText(field(events, "text"), true, styles[strings.TrimPrefix(field(events, "style"), "*")])
				f.Cues = append(f.Cues, c)
			} else if c.End < c.Start || c.Start > maxTime { // a line without a length is a way to hide it
				f.Unreadable++
			}
		}
	}
	return f
}

// assFormat returns the places of the fields that a Format line names.
func assFormat(line string) map[string]int {
	places := map[string]int{}
	for i, name := range strings.Split(strings.ToLower(line), ",") {
		places[strings.TrimSpace(name)] = i
	}
	return places
}
