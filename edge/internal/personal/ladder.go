package personal

import (
	"bytes"
	"strconv"
	"strings"

	"weir/edge/internal/quality"
	"weir/edge/internal/request"
	"weir/internal/format/dash"
	"weir/token"
)

const variantTag = "#EXT-X-STREAM-INF:"

// LadderOf returns the variants of a multivariant playlist. An attribute that cannot be read counts as absent.
func LadderOf(text []byte) (ladder []quality.Rendition) {
	for line := range bytes.Lines(text) {
		if attributes, ok := bytes.CutPrefix(bytes.TrimSpace(line), []byte(variantTag)); ok {
			ladder = append(ladder, variantOf(string(attributes)).Rendition)
		}
	}
	return ladder
}

func variantOf(attributes string) (r Variant) {
	for attributes != "" {
		var attribute string
		attribute, attributes = request.CutUnquoted(attributes, ',', true)
		switch name, value, _ := strings.Cut(strings.TrimSpace(attribute), "="); name {
		case "BANDWIDTH":
			r.Bitrate, _ = strconv.ParseInt(value, 10, 64)
		case "RESOLUTION":
			_, lines, _ := strings.Cut(value, "x")
			r.Height, _ = strconv.Atoi(lines)
		case "CODECS":
			r.Codecs = value
		case "AUDIO":
			r.separateAudio = true
		case "STABLE-VARIANT-ID":
			r.ID = strings.Trim(value, `"`)
		}
	}
	return r
}

// ladderOfPeriod returns the representations that a viewer can watch.
func ladderOfPeriod(p *dash.Period) (ladder []quality.Rendition) {
	for i := range p.Representations {
		if r := &p.Representations[i]; !r.IsTrickMode() {
			ladder = append(ladder, quality.Rendition{Quality: token.Quality{Height: r.Height, Bitrate: r.Bitrate}, Codecs: r.Codecs()})
		}
	}
	return ladder
}
