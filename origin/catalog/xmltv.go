package catalog

import (
	"bytes"
	"strings"
	"time"
)

const xmltvTime = "20060102150405 -0700"

var xmlReplacer = strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;", `"`, "&quot;")

func xmlText(s string) string { return xmlReplacer.Replace(oneLine(s)) }

// An xmltv is an EPG that is being written.
type xmltv struct{ bytes.Buffer }

// xmltv renders the EPG as it is in the hour that begins at hour. Each channel and each programme is one line, and a
// channel's last display-name is its name: edges rely on both.
func (v *view) xmltv(hour time.Time) []byte {
	x := &xmltv{}
	x.WriteString("<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<!DOCTYPE tv SYSTEM \"xmltv.dtd\">\n<tv generator-info-name=\"weir\">\n")
	for _, c := range v.all.channels {
		x.WriteString(`<channel id="` + xmlText(c.id) + `">`)
		x.element("display-name", c.Title)
		x.element("display-name", c.Name)
		x.icon(c.Image)
		x.WriteString("</channel>\n")
	}
	for _, c := range v.all.channels {
		all := v.programmes(c, hour.Add(-c.past()), hour.Add(ahead))
		if len(all) == 0 && c.CatchUp > 0 { // apps offer catch-up by programme
			for t := hour.Add(-min(c.CatchUp, maxPast)).Truncate(time.Hour); t.Before(hour.Add(48 * time.Hour)); t = t.Add(time.Hour) {
				all = append(all, Programme{Title: c.Title, Start: t, End: t.Add(time.Hour)})
			}
		}
		for i := range all {
			x.programme(c.id, &all[i])
		}
	}
	x.WriteString("</tv>\n")
	return x.Bytes()
}

// programme writes one, with its elements in the order that xmltv.dtd demands.
func (x *xmltv) programme(id string, p *Programme) {
	x.WriteString(`<programme start="` + p.Start.UTC().Format(xmltvTime) + `" stop="` + p.End.UTC().Format(xmltvTime) + `" channel="` + xmlText(id) + `">`)
	x.WriteString("<title>" + xmlText(p.Title) + "</title>")
	x.element("sub-title", p.Subtitle)
	x.element("desc", p.Description)
	for _, category := range p.Categories {
		x.element("category", category)
	}
	x.icon(p.Image)
	if p.Episode != "" {
		x.WriteString(`<episode-num system="xmltv_ns">` + xmlText(p.Episode) + "</episode-num>")
	}
	x.WriteString("</programme>\n")
}

func (x *xmltv) element(name, text string) {
	if text = xmlText(text); text != "" {
		x.WriteString("<" + name + ">" + text + "</" + name + ">")
	}
}

// icon writes an image unless it is on this origin: its URL would need the viewer's token, and the M3U has that.
func (x *xmltv) icon(image string) {
	if image != "" && !isPath(image) {
		x.WriteString(`<icon src="` + xmlText(image) + `"/>`)
	}
}
