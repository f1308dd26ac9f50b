package wvtt

import (
	"bytes"
	"encoding/xml"
	"fmt"
	"html"
	"regexp"
	"strconv"
	"strings"
	"time"

	"weir/internal/format/cmaf"
	"weir/internal/format/timedtext"
)

// ttmlHead begins a document of EBU-TT-D (EBU Tech 3380), which is also one of IMSC 1's text profile.
const ttmlHead = `<?xml version="1.0" encoding="UTF-8"?>
<tt xmlns="` + cmaf.TTML + `" xmlns:ttp="http://www.w3.org/ns/ttml#parameter" xmlns:tts="http://www.w3.org/ns/ttml#styling"` +
	` xmlns:ebuttm="urn:ebu:tt:metadata" ttp:timeBase="media" ttp:cellResolution="32 20" xml:lang="">
<head>
<metadata><ebuttm:documentMetadata><ebuttm:conformsToStandard>urn:ebu:tt:distribution:2014-01</ebuttm:conformsToStandard></ebuttm:documentMetadata></metadata>
<styling>
<style xml:id="cue" tts:textAlign="center" tts:fontFamily="proportionalSansSerif" tts:lineHeight="125%"/>
<style xml:id="text" tts:color="#ffffff" tts:backgroundColor="#000000c0"/>
<style xml:id="b" tts:fontWeight="bold"/>
<style xml:id="i" tts:fontStyle="italic"/>
<style xml:id="u" tts:textDecoration="underline"/>
</styling>
<layout>
<region xml:id="top" tts:origin="10% 5%" tts:extent="80% 45%" tts:displayAlign="before"/>
<region xml:id="bottom" tts:origin="10% 50%" tts:extent="80% 45%" tts:displayAlign="after"/>
</layout>
</head>
`

// ttmlFragment returns one sample for the time from one whole millisecond to another. Its document has media times.
func ttmlFragment(cues []timedtext.Cue, from, to time.Duration) ([]byte, error) {
	var body bytes.Buffer
	n := 0
	for view := range views(cues, from, to) {
		for _, c := range view.cues {
			n++
			fmt.Fprintf(&body, `<p xml:id="c%d" style="cue" region="%s" begin="%s" end="%s">`, n, regionOf(c.Settings), timedtext.Stamp(view.from), timedtext.Stamp(view.to))
			writeSpans(&body, c.Text)
			body.WriteString("</p>\n")
			if body.Len() > maxFragment {
				return nil, errOverlap
			}
		}
	}
	text := []byte(ttmlHead)
	if n > 0 { // a div may not be empty
		text = fmt.Appendf(text, "<body><div>\n%s</div></body>\n", body.Bytes())
	}
	text = append(text, "</tt>\n"...)
	sample := cmaf.Frame{Duration: uint32((to - from).Milliseconds()), Size: uint32(len(text)), Key: true}
	return cmaf.WriteFragment(1, uint64(from.Milliseconds()), []cmaf.Frame{sample}, text)
}

// lineSetting matches a line that counts from the top, or a percentage of the height.
var lineSetting = regexp.MustCompile(`(?:^|\s)line:([\d.]+)(%?)`)

// regionOf returns the half of the picture in which a cue with these settings is shown.
func regionOf(settings string) string {
	const middleLine, middlePercent = 8, 50
	m := lineSetting.FindStringSubmatch(settings)
	if m == nil {
		return "bottom"
	}
	if n, err := strconv.ParseFloat(m[1], 64); err == nil && (n < middleLine || m[2] == "%" && n < middlePercent) {
		return "top"
	}
	return "bottom"
}

// token matches a tag of WebVTT with its name, a line break, or text.
var token = regexp.MustCompile(`<(/?)(\w*)[^>]*>?|\n|[^<\n]+`)

// writeSpans writes the text of a cue with its emphasis, and without the readings of ruby. Spans may not be nested.
func writeSpans(out *bytes.Buffer, text string) {
	open := map[string]bool{}
	for _, m := range token.FindAllStringSubmatch(text, -1) {
		switch {
		case m[0] == "\n":
			out.WriteString("<br/>")
		case m[0][0] == '<':
			open[m[2]] = m[1] == ""
			open["rt"] = open["rt"] && open["ruby"] // its end tag may be left out
		case !open["rt"]:
			styles := []string{"text"}
			for _, name := range []string{"b", "i", "u"} {
				if open[name] {
					styles = append(styles, name)
				}
			}
			out.WriteString(`<span style="` + strings.Join(styles, " ") + `">`)
			_ = xml.EscapeText(out, []byte(html.UnescapeString(m[0]))) // a bytes.Buffer does not fail
			out.WriteString("</span>")
		}
	}
}
