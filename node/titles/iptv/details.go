package iptv

import (
	"cmp"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"weir/encoder/input"
	"weir/internal/protocol/api"
)

// readAttributes are those of EXTINF that an entry keeps, besides the vlcOptions.
var readAttributes = []string{"tvg-id", "tvg-name", "tvg-logo", "logo", "tvg-shift", "tvg-type", "media", "radio", "group-title",
	"tvg-chno", "channel-number", "tvg-num", "ch-number"}

const (
	catchUp    = "the provider's catch-up"
	maxDropped = 16 // of one entry
)

var (
	channelNumber = regexp.MustCompile(`^\+?(\d{1,6})(?:[.,_-](\d{1,4}))?\.?$`)
	hoursMinutes  = regexp.MustCompile(`^([+-]?\d\d?):?([0-5]\d)$`)
	// A name that is reported must not be a piece of a URL.
	plainName = regexp.MustCompile(`^[A-Za-z][A-Za-z._-]{0,63}$`)
)

// drop notes something that the list says, and the entry does not keep.
func (p *pending) drop(what string) {
	if len(p.dropped) < maxDropped && !slices.Contains(p.dropped, what) {
		p.dropped = append(p.dropped, what)
	}
}

// dropNamed is drop for an attribute or an option, whose name the list has chosen.
func (p *pending) dropNamed(kind, name string) {
	if plainName.MatchString(name) {
		p.drop("the " + kind + " " + name)
	} else {
		p.drop("an unreadable " + kind)
	}
}

func isCatchUp(attribute string) bool {
	return strings.HasPrefix(attribute, "catchup") || attribute == "timeshift" || attribute == "tvg-rec"
}

// inherit takes the attributes of EXTM3U that hold for each entry without its own.
func (p *pending) inherit(header map[string]string) {
	for name, value := range header {
		if p.attributes[name] == "" && (name == "tvg-shift" || isCatchUp(name) || vlcOptions[name] != "") {
			p.attributes[name] = value
		}
	}
}

// checkAttribute reports an attribute that says something, and that weir has no use for.
func (p *pending) checkAttribute(name, value string) {
	switch {
	case value == "", value == "0", slices.Contains(readAttributes, name):
	case isCatchUp(name):
		p.drop(catchUp)
	default:
		p.dropNamed("attribute", name)
	}
}

// number reads 7, 7.1 as broadcasters count, and 12.0 as spreadsheets write.
func (p *pending) number() (number, sub int) {
	a := p.attributes
	text := cmp.Or(a["tvg-chno"], a["channel-number"], a["tvg-num"], a["ch-number"])
	if m := channelNumber.FindStringSubmatch(text); m != nil {
		number, _ = strconv.Atoi(m[1]) // they are digits
		sub, _ = strconv.Atoi(cmp.Or(m[2], "0"))
	} else if text != "" {
		p.drop("a channel number that is not like 7 or 7.1")
	}
	return number, sub
}

// shift reads tvg-shift: +1, -3.5 or +05:30.
func (p *pending) shift() api.Seconds {
	text := cmp.Or(p.attributes["tvg-shift"], "0")
	text = strings.ReplaceAll(strings.ReplaceAll(text, ",", "."), "−", "-")
	if m := hoursMinutes.FindStringSubmatch(text); m != nil && len(strings.TrimLeft(text, "+-")) > 3 { // 120 may be minutes
		text = m[1] + "h" + m[2] + "m"
	} else {
		text = strings.TrimSuffix(text, "h") + "h"
	}
	shift, err := time.ParseDuration(text)
	if err != nil || math.Abs(shift.Hours()) > 24 {
		p.drop("a tvg-shift that is not from -24 to 24 hours")
		return 0
	}
	return api.Seconds(shift.Round(time.Second))
}

// input returns the text of an input with the programme and the options that it can use.
func (p *pending) input(in input.Input, options []input.Option) string {
	if p.program != "" && in.Program == 0 {
		in = p.withProgram(in)
	}
	for _, o := range options {
		if o.Value != "" && in.With([]input.Option{o}) == in.Text {
			p.dropNamed("option", o.Name)
		}
	}
	return in.With(options)
}

func (p *pending) withProgram(in input.Input) input.Input {
	between := "?"
	if strings.Contains(in.Text, "?") {
		between = "&"
	}
	number, _ := strconv.Atoi(p.program) // no input takes 0
	chosen, err := Check(in.Text + between + "program=" + strconv.Itoa(number))
	if err != nil || chosen.Program == 0 {
		p.drop("the option program, which needs a number and a UDP, RTP or SRT input")
		return in
	}
	return chosen
}
