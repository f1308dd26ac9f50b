package textfile

import (
	"bytes"
	"strings"
	"unicode/utf8"

	"github.com/gogs/chardet"
)

const (
	maxSample  = 8 << 10 // ICU reads no more
	noEvidence = 10      // ICU's confidence in an encoding that only allows the bytes
)

// detect returns the name of the encoding that ICU finds for the lines of a text that are not UTF-8, or else [Western].
func detect(text []byte) string {
	// DetectBest would break ties by chance, and so change titles from one refresh to the next.
	results, _ := chardet.NewTextDetector().DetectAll(sampleOf(text)) // the only error is that there are none
	best, confidence := Western, noEvidence
	for _, r := range results {
		name, err := EncodingName(strings.Replace(r.Charset, "GB-", "GB", 1))
		wins := r.Confidence > confidence || r.Confidence == confidence && best != Western && (name == Western || name > best)
		if err == nil && wins {
			best, confidence = name, r.Confidence
		}
	}
	return best
}

// sampleOf returns the values in a text that are not UTF-8. ICU would take the URLs and tags around them for English.
func sampleOf(text []byte) (sample []byte) {
	for value := range bytes.FieldsFuncSeq(text, func(r rune) bool { return strings.ContainsRune("\r\n\"<>,", r) }) {
		if len(sample) >= maxSample {
			break
		}
		if !utf8.Valid(value) {
			sample = append(append(sample, value[:min(len(value), maxSample)]...), ' ')
		}
	}
	return sample
}

// isDamagedUTF8 reports whether the lines of a text that are not UTF-8 have as many of its characters beyond ASCII as
// they have bad bytes. A tool has then cut a text within a character.
func isDamagedUTF8(text []byte) bool {
	good, bad := 0, 0
	for line := range lines(text) {
		if utf8.Valid(line) {
			continue
		}
		for len(line) > 0 {
			r, size := utf8.DecodeRune(line)
			line = line[size:]
			if size > 1 {
				good++
			} else if r == utf8.RuneError {
				bad++
			}
		}
	}
	return good >= bad
}
