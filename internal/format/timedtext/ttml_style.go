package timedtext

import (
	"cmp"
	"fmt"
	"maps"
	"strings"
	"time"
)

// properties are the styles of TTML that bear on what WebVTT can show, by their local names.
type properties map[string]string

// take adds those among the attributes of an element.
func (p properties) take(attrs map[string]string) {
	for _, name := range []string{"fontStyle", "fontWeight", "textDecoration", "ruby", "display", "visibility", "color", "space",
		"textAlign", "writingMode", "origin", "position", "extent", "displayAlign"} {
		if value := attrs[name]; value != "" {
			p[name] = value
		}
	}
}

// stylesOf returns what an element states, over the styles that it refers to: TTML2 10.4.1.
func (d *document) stylesOf(e *element) properties {
	return d.lookUp(e, 0)
}

func (d *document) lookUp(e *element, depth int) properties {
	if e.styles != nil || depth > maxDepth {
		return e.styles
	}
	e.styles = properties{} // before the others, since styles may refer to each other
	for id := range strings.FieldsSeq(e.attrs["style"]) {
		if other := d.styles[id]; other != nil {
			maps.Copy(e.styles, d.lookUp(other, depth+1))
		} else {
			d.note("it refers to styles that it does not have")
		}
	}
	switch e.name {
	case "i":
		e.styles["fontStyle"] = "italic"
	case "b":
		e.styles["fontWeight"] = "bold"
	case "u":
		e.styles["textDecoration"] = "underline"
	}
	e.styles.take(e.attrs)
	return e.styles
}

// propertiesAt returns the styles that the last element of a path has at a time.
func (d *document) propertiesAt(path []*element, t time.Duration) properties {
	p := maps.Clone(d.initial)
	p["space"] = d.root.attrs["space"]
	for _, e := range path[:len(path)-1] {
		d.steps += 1 + len(e.sets)
		isHidden := p["display"] == "none"
		maps.Copy(p, d.stylesOf(e))
		for _, set := range e.sets {
			if set.interval().has(t) {
				p.take(set.attrs)
			}
		}
		if isHidden { // nothing within can undo that
			p["display"] = "none"
		}
	}
	return p
}

func (p properties) style() style {
	return style{
		italic:    p["fontStyle"] == "italic" || p["fontStyle"] == "oblique",
		bold:      p["fontWeight"] == "bold",
		underline: strings.Contains(p["textDecoration"], "underline"),
		ruby:      p["ruby"] == "base" || p["ruby"] == "text",
		reading:   p["ruby"] == "text",
		invisible: p["visibility"] == "hidden" || p["ruby"] == "delimiter",
	}
}

// settingsOf returns where WebVTT shows a paragraph. One in the lowest third is left to the player, which keeps it clear of
// its controls.
func (d *document) settingsOf(p properties) string {
	switch p["writingMode"] {
	case "tb", "tbrl":
		return "vertical:rl"
	case "tblr":
		return "vertical:lr"
	}
	var settings []string
	top, isPlaced := d.share(p["origin"])
	height, hasHeight := d.share(p["extent"])
	if !hasHeight {
		height = 1 - top
	}
	if p["position"] != "" && !isPlaced {
		top, isPlaced = 1-height, true
		if strings.Contains(p["position"], "top") {
			top = 0
		}
	}
	switch y := top + height*map[string]float64{"center": 0.5, "after": 1}[p["displayAlign"]]; {
	case !isPlaced && p["displayAlign"] == "":
	case y < 0.25:
		settings = append(settings, atTop)
	case y < 0.66:
		settings = append(settings, fmt.Sprintf("line:%.0f%%", 100*y))
	}
	switch p["textAlign"] {
	case "left", "right", "start", "end":
		settings = append(settings, "align:"+p["textAlign"])
	}
	return strings.Join(settings, " ")
}

// share returns the second of two lengths as a share of the video's height.
func (d *document) share(lengths string) (float64, bool) {
	second := func(pair string) string {
		_, s, _ := strings.Cut(pair, " ")
		return strings.TrimSpace(s)
	}
	length := second(lengths)
	digits := strings.TrimRight(length, "%abcdefghijklmnopqrstuvwxyz")
	var whole float64
	switch length[len(digits):] {
	case "%", "rh":
		whole = 100
	case "px":
		whole = number(strings.TrimSuffix(second(d.root.attrs["extent"]), "px"))
	case "c":
		whole = cmp.Or(number(second(d.root.attrs["cellResolution"])), 15)
	}
	if !(whole > 0) {
		return 0, false
	}
	return number(digits) / whole, true
}
