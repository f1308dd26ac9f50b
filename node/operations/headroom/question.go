package headroom

import (
	"fmt"
	"math"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"time"

	"weir/internal/format/duration"
	"weir/internal/format/units"
	"weir/internal/protocol/api"
	"weir/node/config"
)

// A Question describes the audience that an operator expects.
type Question struct {
	Channel string
	Viewers int64
	BitRate int64    // the mean of a viewer, in bits a second; 0: that of the best rendition
	MPEGTS  *float64 // the share of the viewers who play endless MPEG-TS, from 0 to 1; nil: it is assumed

	Ramp time.Duration // within which they arrive
}

// ParseQuestion reads the parameters of [api.HeadroomPath]. Its error is an [api.FieldError].
func ParseQuestion(query url.Values) (q Question, err error) {
	invalid := func(field string, err error) (Question, error) {
		return Question{}, api.FieldError{Field: field, Text: err.Error()}
	}
	q.Channel = plain(query.Get("channel"))
	if err := config.CheckChannelName(q.Channel); err != nil {
		return invalid("channel", err)
	}
	if q.Viewers, err = ParseViewers(query.Get("viewers")); err != nil {
		return invalid("viewers", err)
	}
	if q.BitRate, err = parseBitRate(query.Get("bitrate")); err != nil {
		return invalid("bitrate", err)
	}
	if q.MPEGTS, err = parseShare(query.Get("mpegts")); err != nil {
		return invalid("mpegts", err)
	}
	if q.Ramp, err = parseRamp(query.Get("ramp")); err != nil {
		return invalid("ramp", err)
	}
	return q, nil
}

// mostViewers keeps all sums within what the kernel's settings can hold.
const mostViewers = 100_000_000

// mostBitRate is the highest that a ladder may have.
const mostBitRate = 200e6

// The forms of numbers, in lower case and with plain spaces.
var (
	// 500000, 500,000, 500.000, 500 000 or India's 5,00,000
	wholeForm = regexp.MustCompile(`^(?:\d{1,15}|[1-9]\d{0,2}(?:[,. _'’]\d{3}){1,4}|[1-9]\d?(?:,\d\d){1,3},\d{3})$`)
	// 500k, 1.5m or 1,5 million. Three digits after the mark could be a fraction or thousands.
	scaledForm = regexp.MustCompile(`^(\d{1,6}(?:[.,]\d\d?)?) ?(k|thousand|m|mio|million)$`)
	shareForm  = regexp.MustCompile(`^(\d{1,3}|\d{1,3}[.,]\d\d? ?%)(?: ?%)?$`)
)

// plain returns text in lower case, with one plain space for each run of white space within it.
func plain(text string) string { return strings.ToLower(strings.Join(strings.Fields(text), " ")) }

// decimal reads digits with a point or a comma before their fraction, which a form has matched.
func decimal(text string) float64 {
	n, _ := strconv.ParseFloat(strings.Replace(text, ",", ".", 1), 64)
	return n
}

// factorOf returns what a unit such as k or million stands for.
func factorOf(unit string) float64 {
	switch unit {
	case "k", "thousand":
		return 1e3
	}
	return 1e6
}

// ParseViewers reads a number of viewers as people type it.
func ParseViewers(text string) (int64, error) {
	const examples = "write it as 500000, 500,000 or 500k"
	var n float64
	typed := plain(text)
	scaled := scaledForm.FindStringSubmatch(typed)
	switch {
	case typed == "":
		return 0, fmt.Errorf("the number of viewers is missing: %s", examples)
	case scaled != nil:
		n = math.Round(decimal(scaled[1]) * factorOf(scaled[2]))
	case wholeForm.MatchString(typed):
		n = decimal(strings.NewReplacer(",", "", ".", "", " ", "", "_", "", "'", "", "’", "").Replace(typed))
	default:
		return 0, fmt.Errorf("%.40q is no number of viewers: %s", text, examples)
	}
	if n < 1 || n > mostViewers {
		return 0, fmt.Errorf("%.0f is out of range: allowed is 1 to %d", n, mostViewers)
	}
	return int64(n), nil
}

// parseBitRate returns 0 for an empty text.
func parseBitRate(text string) (int64, error) {
	if plain(text) == "" {
		return 0, nil
	}
	n, err := units.ParseBitRate(text)
	if err != nil || n < 32e3 || n > mostBitRate { // a bare 5 or 5000 lacks its unit
		return 0, fmt.Errorf("%.40q is no bit rate from 32kbit/s to 200Mbit/s: write it with its unit, as in 5Mbit/s or 800kbit/s", text)
	}
	return n, nil
}

// parseRamp returns usualRamp for an empty text.
func parseRamp(text string) (time.Duration, error) {
	if plain(text) == "" {
		return usualRamp, nil
	}
	d, err := duration.Parse(plain(text))
	if err != nil || d < shortestRamp || d > 24*time.Hour {
		return 0, fmt.Errorf("%.40q is no duration from %v to 24h: write it with its unit, as in 30s or 2m", text, shortestRamp)
	}
	return d, nil
}

// parseShare reads a percentage, and returns nil for an empty text. A fraction needs the sign, since 0.3 may mean 30 %.
func parseShare(text string) (*float64, error) {
	if plain(text) == "" {
		return nil, nil
	}
	if m := shareForm.FindStringSubmatch(plain(text)); m != nil {
		if percent := decimal(strings.TrimRight(m[1], " %")); percent <= 100 {
			return new(percent / 100), nil
		}
	}
	return nil, fmt.Errorf("%.40q is no percentage from 0 to 100: write it as in 30%%", text)
}
