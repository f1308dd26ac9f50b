package muxed

import (
	"html"
	"regexp"
	"slices"
	"strings"
	"time"

	"weir/internal/base/abridge"
	"weir/internal/format/cmaf"
	"weir/internal/format/timedtext"
)

const (
	maxAtOnce     = 32       // cues
	maxSampleText = 32 << 10 // bytes
)

// overlapping returns the samples from one time to another for cues by their start. Each has all that are shown during it.
func overlapping(cues []timedtext.Cue, from, to time.Duration) (samples []cmaf.TextSample) {
	cuts, phrases := []time.Duration{from, to}, make([][]cmaf.Phrase, len(cues))
	for i, c := range cues {
		cuts, phrases[i] = append(cuts, c.Start, c.End), phrasesOf(c.Text)
	}
	slices.Sort(cuts)
	cuts = slices.Compact(cuts)
	for k, end := range cuts[1:] {
		s, shown := cmaf.TextSample{End: end}, 0
		for i, c := range cues {
			if c.Start > cuts[k] || c.End < end || shown == maxAtOnce {
				continue
			}
			shown++
			if shown > 1 {
				s.Phrases = append(s.Phrases, cmaf.Phrase{Text: "\n"})
			}
			s.Phrases = append(s.Phrases, phrases[i]...)
		}
		samples = append(samples, s)
	}
	return samples
}

// inTurn is overlapping for too little room. It has each text once and without emphasis: a cue ends when the next starts.
func inTurn(cues []timedtext.Cue, from, to time.Duration) (samples []cmaf.TextSample) {
	at := from
	for len(cues) > 0 {
		start, end := cues[0].Start, cues[0].End
		var lines []string
		for ; len(cues) > 0 && cues[0].Start == start; cues = cues[1:] {
			lines = append(lines, html.UnescapeString(tags.ReplaceAllString(cues[0].Text, "")))
			end = max(end, cues[0].End)
		}
		if len(cues) > 0 {
			end = min(end, cues[0].Start)
		}
		if at < start {
			samples = append(samples, cmaf.TextSample{End: start})
		}
		text := strings.Join(lines, "\n")
		text = abridge.Text(text, maxSampleText)
		samples, at = append(samples, cmaf.TextSample{Phrases: []cmaf.Phrase{{Text: text}}, End: end}), end
	}
	if at < to {
		samples = append(samples, cmaf.TextSample{End: to})
	}
	return samples
}

var (
	tags  = regexp.MustCompile(`<(/?)([^\s.>]*)[^>]*>`)
	faces = map[string]cmaf.Face{"b": cmaf.Bold, "i": cmaf.Italic, "u": cmaf.Underlined}
)

// phrasesOf returns the text of a WebVTT cue with its emphasis, and without other tags.
func phrasesOf(text string) (list []cmaf.Phrase) {
	var face cmaf.Face
	at := 0
	add := func(until int) {
		if until > at {
			list = append(list, cmaf.Phrase{Text: html.UnescapeString(text[at:until]), Face: face})
		}
	}
	for _, m := range tags.FindAllStringSubmatchIndex(text, -1) {
		add(m[0])
		at = m[1]
		if named := faces[text[m[4]:m[5]]]; m[3] > m[2] {
			face &^= named
		} else {
			face |= named
		}
	}
	add(len(text))
	return list
}
