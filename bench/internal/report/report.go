// Package report writes the results of a load run as one HTML file, with plots over time.
//
// The file has no script and loads nothing, so it can be mailed or archived. It follows the reader's
// light or dark theme. All strings are written as text, never as markup.
package report

import (
	"encoding/xml"
	"io"
	"strings"
)

// A Report is a page.
type Report struct {
	Title    string
	Sections []Section
}

// A Section is a heading with paragraphs, figures, plots and a list, in that order. Each may be empty.
type Section struct {
	Title   string
	Text    []string
	Figures []Figure
	Plots   []Plot
	List    []string // such as what was simulated, and what was real
}

// A Figure is one result.
type Figure struct {
	Name   string
	Value  string // with its unit
	Bar    string // what the value has to reach, such as "under 2 s"; "": nothing
	Missed bool   // the value does not reach the bar
}

const pageStyle = `:root{color-scheme:light dark}
body{font:16px/1.5 system-ui,sans-serif;max-width:1240px;margin:2em auto;padding:0 1em;overflow-wrap:anywhere}
p,li{max-width:52em}h2{margin-top:1.8em}
.figures,.plots{display:grid;gap:12px;margin:1em 0}
.figures{grid-template-columns:repeat(auto-fill,minmax(220px,1fr))}
.plots{grid-template-columns:repeat(auto-fill,minmax(min(100%,520px),1fr))}
.figures div,.plots svg{border:1px solid #8885;border-radius:6px}
.figures div{padding:.6em .8em}dt,.bar{font-size:.85em}dd{margin:0}.value{font-size:1.5em;font-weight:600}
.met{color:light-dark(#116329,#56d364)}.missed{color:light-dark(#b3261e,#ff7b72);font-weight:700}
.plots svg{width:100%;height:auto;box-sizing:border-box}`

// WriteHTML writes the page.
func (r Report) WriteHTML(w io.Writer) error {
	var b strings.Builder
	b.WriteString(`<!DOCTYPE html>
<html lang="en"><meta charset="utf-8"><meta name="viewport" content="width=device-width,initial-scale=1">
<meta http-equiv="Content-Security-Policy" content="default-src 'none';style-src 'unsafe-inline'">
<title>` + escape(r.Title) + "</title>\n<style>" + pageStyle + plotStyle + "</style>\n<h1>" + escape(r.Title) + "</h1>\n")
	for _, s := range r.Sections {
		if s.Title != "" {
			b.WriteString("<h2>" + escape(s.Title) + "</h2>\n")
		}
		each(&b, "", "", s.Text, func(p string) string { return "<p>" + escape(p) + "</p>" })
		each(&b, `<dl class="figures">`, "</dl>", s.Figures, Figure.html)
		each(&b, `<div class="plots">`, "</div>", s.Plots, func(p Plot) string { return svg(1, "", []Plot{p}) })
		each(&b, "<ul>", "</ul>", s.List, func(p string) string { return "<li>" + escape(p) + "</li>" })
	}
	_, err := io.WriteString(w, b.String()+"</html>\n")
	return err
}

// each writes items between two tags, and nothing if there are no items.
func each[T any](b *strings.Builder, start, end string, items []T, markup func(T) string) {
	if len(items) == 0 {
		return
	}
	b.WriteString(start)
	for _, item := range items {
		b.WriteString(markup(item) + "\n")
	}
	b.WriteString(end)
}

func (f Figure) html() string {
	verdict := ""
	switch {
	case f.Missed:
		verdict = `<dd class="bar missed">Missed: ` + escape(f.Bar) + "</dd>"
	case f.Bar != "":
		verdict = `<dd class="bar met">Met: ` + escape(f.Bar) + "</dd>"
	}
	return "<div><dt>" + escape(f.Name) + `</dt><dd class="value">` + escape(f.Value) + "</dd>" + verdict + "</div>"
}

// escape makes s text in both HTML and XML. It replaces the characters that XML does not allow.
func escape(s string) string {
	var b strings.Builder
	_ = xml.EscapeText(&b, []byte(s)) // a Builder does not fail
	return b.String()
}
