// Package ladder decides which renditions a source gets, and how FFmpeg encodes them.
//
// It promises that all renditions have their key frames at the same times, and that video is scaled up only to keep the
// format that viewers play already.
package ladder

import (
	"errors"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"weir/internal/format/units"
)

// The words of a ladder, besides heights such as 720p.
const (
	Copy   = "copy"   // the source as it is, and nothing else
	Source = "source" // the source as it is where players can play that, in the place of the best rendition
	Audio  = "audio"  // audio only
)

// Expand returns the renditions that one word stands for: 720p is that and everything below it.
func Expand(word string) ([]string, error) {
	word = strings.ToLower(strings.TrimSpace(word))
	switch word {
	case Copy, Audio:
		return []string{word}, nil
	}
	r, err := parseRung(word)
	if err != nil || !slices.Contains(heights, r.height) || r.rate != 0 {
		err := fmt.Errorf("%q is no ladder: allowed are %s, copy, audio, and a list of renditions, as in [720p: 3Mbit/s, 360p]", word, presets())
		if meant := meant(word); meant != "" {
			err = fmt.Errorf("%w; did you mean %s?", err, meant)
		}
		return nil, err
	}
	return append([]string{Source}, from(r.height)...), nil
}

// otherNames are those by which people know heights.
var otherNames = map[string]string{"8k": "2160p", "4k": "2160p", "uhd": "2160p", "2k": "1440p", "qhd": "1440p", "fhd": "1080p", "fullhd": "1080p", "hd": "720p", "sd": "480p", "source": Copy}

// meant returns the height that the operator probably meant; "": unknown.
func meant(word string) string {
	word = strings.ToLower(word)
	if slices.ContainsFunc(heights, func(h int) bool { return word == strconv.Itoa(h) || word == strconv.Itoa(h)+"i" }) {
		return word[:len(word)-strings.Count(word, "i")] + "p"
	}
	return otherNames[word]
}

func presets() string {
	names := make([]string, len(heights))
	for i, h := range heights {
		names[i] = strconv.Itoa(h) + "p"
	}
	return strings.Join(names, ", ")
}

// A rung is a rendition that is requested.
type rung struct {
	height int
	rate   int64 // bits a second; 0: what is usual
}

var rungForm = regexp.MustCompile(`^(?i)(\d{2,4})p(?:\s*:\s*(.+))?$`)

func parseRung(word string) (r rung, err error) {
	m := rungForm.FindStringSubmatch(strings.TrimSpace(word))
	if m == nil {
		err := fmt.Errorf("%q is no rendition: allowed are a height with or without a bit rate, as in 720p and 720p: 3Mbit/s, and the words source, copy and audio", word)
		if meant := meant(word); meant != "" {
			err = fmt.Errorf("%w; did you mean %s?", err, meant)
		}
		return r, err
	}
	r.height, _ = strconv.Atoi(m[1])
	if r.height < 90 || r.height > 4320 || r.height%2 != 0 {
		return r, fmt.Errorf("%q: a height is an even number from 90 to 4320", word)
	}
	if m[2] != "" {
		if r.rate, err = units.ParseBitRateWithUnit(m[2]); err != nil {
			return r, fmt.Errorf("%q is no rendition: %w", word, err)
		}
		if r.rate < 50e3 || r.rate > 200e6 {
			return r, fmt.Errorf("%q: a bit rate is 50kbit/s to 200Mbit/s", word)
		}
	}
	return r, nil
}

// storedForm matches a bit rate as records have it.
var storedForm = regexp.MustCompile(`(?i):\s*[0-9.]+\s*[kM]bit/s\s*$`)

// Stored returns a word of a ladder as records have it: 720p:2.5M becomes 720p:2500kbit/s. A word that [Parse] refuses
// stays as it is.
func Stored(word string) string {
	r, err := parseRung(word)
	if err != nil || r.rate == 0 || storedForm.MatchString(word) {
		return word
	}
	return fmt.Sprintf("%dp:%gkbit/s", r.height, float64(r.rate)/1000)
}

// A Ladder is what an operator requests.
type Ladder struct {
	Dolby string // of a video: AC3 or EAC3, in which it has a second audio group; "": the source decides

	copy, source, audio bool
	rungs               []rung // highest first
	written             []int  // their heights in the operator's order
	named               bool   // it ends in the floor, which is not among the rungs
}

// Parse reads a list of renditions.
func Parse(words []string) (l Ladder, err error) {
	for _, w := range words {
		switch strings.ToLower(strings.TrimSpace(w)) {
		case Copy:
			l.copy = true
		case Source:
			l.source = true
		case Audio:
			l.audio = true
		default:
			r, err := parseRung(w)
			if err != nil {
				return l, err
			}
			if slices.ContainsFunc(l.rungs, func(o rung) bool { return o.height == r.height }) {
				return l, fmt.Errorf("%dp is there twice", r.height)
			}
			l.rungs = append(l.rungs, r)
			l.written = append(l.written, r.height)
		}
	}
	l.named = isNamed(l.rungs)
	if l.named {
		l.rungs = l.rungs[:len(l.rungs)-1]
	}
	slices.SortFunc(l.rungs, func(a, b rung) int { return b.height - a.height })
	var above rung
	for _, r := range l.rungs {
		if above.rate > 0 && r.rate >= above.rate {
			return l, fmt.Errorf("%dp has as many bits a second as %dp, or more", r.height, above.height)
		}
		if r.rate > 0 {
			above = r
		}
	}
	switch {
	case len(words) == 0:
		return l, errors.New("a ladder without renditions")
	case len(l.rungs) > 12:
		return l, errors.New("a ladder has 12 renditions at most")
	case l.copy && len(words) > 1:
		return l, errors.New("copy publishes the source as it is, and stands alone: with other renditions, write source")
	case l.audio && len(words) > 1:
		return l, errors.New("audio publishes audio only, and stands alone: every ladder has separate audio renditions")
	case l.source && len(l.rungs) == 0:
		return l, errors.New("source stands for the best of other renditions: write copy to publish the source as it is")
	}
	return l, nil
}

// Copies reports whether only that is encoded which players could not play.
func (l *Ladder) Copies() bool { return l.copy }

// KeepsSource reports whether viewers can get the source's video as it is.
func (l *Ladder) KeepsSource() bool { return l.copy || l.source }

// AudioOnly reports whether there is no video.
func (l *Ladder) AudioOnly() bool { return l.audio }

// Top returns the height of the best rendition; 0: that of the source.
func (l *Ladder) Top() int {
	if len(l.rungs) == 0 {
		return 0
	}
	return l.rungs[0].height
}

// rate returns the bit rate of a height. Where the operator gave none, it falls with the heights as the others do:
// between two that were given it lies between, and beyond them it is the usual one, if that fits.
func (l *Ladder) rate(height int, usual func(height int) float64) int64 {
	var above, below rung
	for _, r := range l.rungs {
		switch {
		case r.rate == 0:
		case r.height == height:
			return r.rate
		case r.height > height:
			above = r
		case below.rate == 0:
			below = r
		}
	}
	rate := usual(height)
	switch {
	case above.rate > 0 && below.rate > 0:
		share := math.Log(float64(height)/float64(below.height)) / math.Log(float64(above.height)/float64(below.height))
		rate = float64(below.rate) * math.Pow(float64(above.rate)/float64(below.rate), share)
	case above.rate > 0:
		rate = min(rate, float64(above.rate)*rate/usual(above.height))
	case below.rate > 0:
		rate = max(rate, float64(below.rate)*rate/usual(below.height))
	}
	return int64(rate)
}

// UsualRate is a bit rate at which H.264 of that height looks good.
func UsualRate(height int, frames float64) int64 {
	rate := 5.5e6 * math.Pow(float64(height)/1080, 1.6)
	if frames > 35 {
		rate *= 1.5
	}
	step := math.Pow(10, math.Floor(math.Log10(rate))-1)
	return int64(math.Round(rate/step) * step)
}
