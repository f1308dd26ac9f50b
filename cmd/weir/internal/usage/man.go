// Package usage makes man pages and shell completions from kong's model of a
// command line. Nothing about a command is written down a second time: a new
// command or flag appears in both, and a hidden one in neither.
package usage

import (
	"fmt"
	"go/doc/comment"
	"strings"
	"time"

	"github.com/alecthomas/kong"
)

// A Page is one man page of section 1.
type Page struct {
	Name string // of its file: weir-token-sign.1
	Text string // roff, in ASCII
}

// A Manual is what man pages say beyond the command line's own texts.
type Manual struct {
	Version string
	Date    time.Time // zero: the pages have none
	Summary string    // of the program, for whatis
	More    []Section // of the program's own page
}

// A Section is a heading and its text, in which indented lines are kept as they are.
type Section struct{ Title, Text string }

// Pages returns the page of the program, and one for each of its commands. They depend on nothing but
// m and app.
func (m Manual) Pages(app *kong.Application) []Page { return m.pages(app.Node) }

func (m Manual) pages(n *kong.Node) []Page {
	pages := []Page{{Name: pageName(n) + ".1", Text: m.page(n)}}
	for _, c := range commands(n) {
		pages = append(pages, m.pages(c)...)
	}
	return pages
}

func (m Manual) page(n *kong.Node) string {
	var r roff
	program, date, summary := root(n).Name, "", strings.TrimSuffix(n.Help, ".")
	if !m.Date.IsZero() {
		date = m.Date.UTC().Format(time.DateOnly)
	}
	if n.Parent == nil {
		summary = m.Summary
	}
	r.line(`.TH "%s" 1 "%s" "%s" "%s manual"`, escape(strings.ToUpper(pageName(n))), date, escape(program+" "+m.Version), escape(program))
	r.line(".nh\n.ad l") // a hyphen within a flag or URL would be typed
	r.line(".SH NAME\n%s \\- %s", escape(pageName(n)), escape(summary))
	r.line(".SH SYNOPSIS\n\\fB%s\\fR%s", escape(n.FullPath()), escape(synopsis(n)))
	detail, examples, _ := strings.Cut("\n"+n.Detail, "\nExamples:\n")
	r.section("DESCRIPTION", n.Help+"\n"+detail)
	for i, c := range commands(n) {
		if i == 0 {
			r.line(".SH COMMANDS")
		}
		r.item(`\fB`+escape(pageName(c))+`\fR(1)`, c.Help)
	}
	for i, p := range n.Positional {
		if i == 0 {
			r.line(".SH ARGUMENTS")
		}
		r.item(`\fI`+escape(p.ShortSummary())+`\fR`, p.Help)
	}
	r.line(".SH OPTIONS")
	for _, f := range flags(n) {
		r.item(term(f), explained(f))
	}
	r.section("EXAMPLES", examples)
	if n.Parent == nil {
		for _, s := range m.More {
			r.section(s.Title, s.Text)
		}
		return r.String()
	}
	var above []string
	for p := n.Parent; p != nil; p = p.Parent {
		above = append(above, `\fB`+escape(pageName(p))+`\fR(1)`)
	}
	r.line(".SH SEE ALSO\n%s", strings.Join(above, ", "))
	return r.String()
}

// synopsis is what follows the command in the first line of its --help.
func synopsis(n *kong.Node) string {
	if n.Parent == nil {
		return " <command> [flags]"
	}
	return strings.TrimPrefix(n.Summary(), n.Path())
}

// term is the head of a flag's entry, in roff.
func term(f *kong.Flag) string {
	s := `\fB` + escape("--"+f.Name) + `\fR`
	if f.Short != 0 {
		s = `\fB` + escape("-"+string(f.Short)) + `\fR, ` + s
	}
	switch {
	case f.Enum != "":
		s += `=\fI` + escape(strings.Join(f.EnumSlice(), "|")) + `\fR`
	case takesValue(f):
		s += `=\fI` + escape(f.FormatPlaceHolder()) + `\fR`
	}
	return s
}

// explained is a flag's help, with its default unless the help names it.
func explained(f *kong.Flag) string {
	if f.HasDefault && !strings.Contains(strings.ToLower(f.Help), "default") {
		return f.Help + " Default: " + f.Default + "."
	}
	return f.Help
}

func pageName(n *kong.Node) string { return strings.ReplaceAll(n.FullPath(), " ", "-") }

func root(n *kong.Node) *kong.Node {
	for n.Parent != nil {
		n = n.Parent
	}
	return n
}

// roff is a page while it is written.
type roff struct{ strings.Builder }

func (r *roff) line(format string, args ...any) { fmt.Fprintf(r, format+"\n", args...) }

func (r *roff) item(term, text string) { r.line(".TP\n%s\n%s", term, escape(text)) }

// section writes text as --help does, which reads it as a Go comment: paragraphs are filled, and
// indented lines are kept. Without text it writes nothing.
func (r *roff) section(title, text string) {
	if strings.TrimSpace(text) == "" {
		return
	}
	r.line(".SH %s", escape(title))
	var printer comment.Printer
	printer.TextWidth = -1
	// The first paragraph keeps the parser from taking the indent off a text that is all code.
	for i, block := range new(comment.Parser).Parse("-\n\n" + text).Content[1:] {
		if i > 0 {
			r.line(".PP")
		}
		if code, ok := block.(*comment.Code); ok {
			r.line(".RS 2\n.nf\n%s\n.fi\n.RE", escape(strings.TrimSuffix(code.Text, "\n")))
			continue
		}
		r.line("%s", escape(strings.TrimSpace(string(printer.Text(&comment.Doc{Content: []comment.Block{block}})))))
	}
}

// escape returns text as roff that prints it unchanged: no line is taken for a request, and no sign is
// replaced by a typographic one that a shell does not know.
func escape(text string) string {
	var b strings.Builder
	last := '\n'
	for _, c := range text {
		switch name := glyph(c); {
		case c == '.' && last == '\n':
			b.WriteString(`\&.`)
		case name != "":
			b.WriteString(name)
		case c > '~':
			fmt.Fprintf(&b, `\[u%04X]`, c)
		default:
			b.WriteRune(c)
		}
		last = c
	}
	return b.String()
}

// glyph returns how groff_char(7) spells the ASCII signs that roff would change, and "" for others.
func glyph(c rune) string {
	switch c {
	case '\\':
		return `\(rs`
	case '-':
		return `\-`
	case '\'':
		return `\(aq`
	case '"':
		return `\(dq`
	case '`':
		return `\(ga`
	case '^':
		return `\(ha`
	case '~':
		return `\(ti`
	}
	return ""
}
