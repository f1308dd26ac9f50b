package timedtext

import (
	"cmp"
	"encoding/xml"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"
)

const (
	maxDepth    = 64
	maxElements = 500_000
	maxRows     = 15 // of the screen
	// maxValue bounds an attribute, which each cue within its element may read again. Only images are longer.
	maxValue = 1 << 10
	// maxSteps bounds the work for a document. A paragraph is gone through again whenever something in it changes.
	maxSteps = 5_000_000
)

// An element is one of TTML, or a text.
type element struct {
	name       string // "": it is a text
	text       string
	attrs      map[string]string // by their local names
	children   []*element
	begin, end float64 // in seconds, whatever its parents allow

	styles properties // those that it states or refers to; nil: not looked up yet
	sets   []*element // its children that change a style for a time
}

func (e *element) hasWords() bool { return strings.TrimSpace(e.text) != "" }

// A document is TTML that is being read.
type document struct {
	File
	root            *element
	body            *element
	styles, regions map[string]*element // by ID
	initial         properties
	colours         map[string]bool
	paragraphs      int
	steps           int
}

// readTTML reads TTML and its profiles, such as IMSC, EBU-TT and DFXP, up to the first fault of the XML.
func readTTML(text string) File {
	if !strings.Contains(text, "/ttml") && !strings.Contains(text, "/ttaf1") {
		return File{}
	}
	d := document{styles: map[string]*element{}, regions: map[string]*element{}, initial: properties{}, colours: map[string]bool{}}
	start := d.decode(text)
	if d.root == nil || d.body == nil {
		return File{}
	}
	base := timeBaseOf(d.root.attrs)
	d.hour = time.Duration(base.parse("10:00:00:00") / 10 * float64(time.Second))
	if at := base.parse(start); at > 0 {
		d.programme = seconds(at)
	}
	if d.root.attrs["timeBase"] == "clock" {
		d.note("it has times of day, which are read as times in the video")
	}
	base.schedule(d.body, 0, false)
	for _, r := range d.regions {
		base.schedule(r, 0, false)
	}
	d.readBlock([]*element{d.body})
	if len(d.colours) > 1 {
		d.note(noColours)
	}
	return d.File
}

var paragraphTag = regexp.MustCompile(`<(?:\w+:)?p[\s>]`)

// decode builds the elements, and returns the start of the programme as EBU-TT states it.
func (d *document) decode(text string) (start string) {
	x := xml.NewDecoder(strings.NewReader(text))
	x.Strict, x.Entity = false, xml.HTMLEntity
	x.CharsetReader = func(_ string, r io.Reader) (io.Reader, error) { return r, nil } // it is UTF-8 by now
	open := []*element{{name: "file"}}
	for count := 0; ; count++ {
		token, err := x.Token()
		if err == io.EOF {
			return start
		}
		if err != nil || len(open) > maxDepth || count > 2*maxElements {
			line, _ := x.InputPos()
			d.note(fmt.Sprintf("it is read only up to line %d, where its XML is damaged or too large", line))
			d.Unreadable += len(paragraphTag.FindAllStringIndex(text[min(int(x.InputOffset()), len(text)):], -1))
			return start
		}
		parent := open[len(open)-1]
		switch t := token.(type) {
		case xml.StartElement:
			e := &element{name: t.Name.Local, attrs: map[string]string{}}
			for _, a := range t.Attr {
				e.attrs[a.Name.Local] = strings.TrimSpace(a.Value[:min(len(a.Value), maxValue)])
			}
			if strings.Contains(t.Name.Space, ":") && !strings.Contains(t.Name.Space, "w3.org/") && e.name != "documentStartOfProgramme" {
				e.name = "foreign"
			}
			d.add(e, parent)
			if e.name == "br" { // what follows one that is not closed belongs to its parent
				e = parent
			}
			open = append(open, e)
		case xml.EndElement:
			open = open[:len(open)-1]
		case xml.CharData:
			if parent.name == "documentStartOfProgramme" {
				start = strings.TrimSpace(string(t))
			} else if isInline(parent.name) {
				parent.children = append(parent.children, &element{text: string(t)})
			}
		}
	}
}

// isInline reports whether an element has text. Some programs write the tags of HTML.
func isInline(name string) bool {
	return slices.Contains([]string{"p", "span", "i", "b", "u", "font"}, name)
}

// add puts an element where it belongs. Metadata and foreign elements belong nowhere.
func (d *document) add(e, parent *element) {
	switch {
	case e.name == "tt":
		d.root = cmp.Or(d.root, e)
	case e.name == "body" && d.body == nil:
		d.body = e
	case e.name == "body":
		d.note("only the first of its documents is read")
	case e.name == "initial":
		maps.Copy(d.initial, d.stylesOf(e))
	case e.name == "style" && parent.name == "region":
		maps.Copy(d.stylesOf(parent), d.stylesOf(e))
		parent.styles.take(parent.attrs)
	case e.name == "style":
		d.styles[e.attrs["id"]] = e
	case e.name == "region":
		d.regions[e.attrs["id"]] = e
		if parent.name != "layout" && parent.attrs != nil { // it stands within what it shows
			parent.attrs["region"] = cmp.Or(e.attrs["id"], fmt.Sprint(" ", len(d.regions)))
			d.regions[parent.attrs["region"]] = e
		}
	case e.name == "set":
		parent.children, parent.sets = append(parent.children, e), append(parent.sets, e)
	case e.name == "div", e.name == "br", isInline(e.name):
		parent.children = append(parent.children, e)
	}
	if e.name == "image" && parent.name == "div" || e.attrs["backgroundImage"] != "" {
		d.note("its images are left out")
		d.Unreadable++
	}
	if e.name == "animate" || e.name == "audio" || e.attrs["animate"]+e.attrs["condition"] != "" {
		d.note("its animations, conditions and sounds are not followed")
	}
	if e.name == "p" {
		d.paragraphs++
	}
}

// readBlock reads the paragraphs within the last element of a path from the body.
func (d *document) readBlock(path []*element) {
	e := path[len(path)-1]
	if isInline(e.name) {
		d.readParagraph(path)
		return
	}
	for _, child := range e.children {
		d.readBlock(append(path, child))
	}
}

// A run is a text or a line break, with the elements from the body down to it.
type run struct {
	path   []*element
	region *element // nil: it has none
	interval
}

func (d *document) runsOf(path []*element, runs []run) []run {
	e := path[len(path)-1]
	d.steps += len(path)
	if d.steps > maxSteps {
		return runs
	}
	if e.name != "" && e.name != "br" {
		for _, child := range e.children {
			runs = d.runsOf(append(path, child), runs)
		}
		return runs
	}
	r := run{path: slices.Clone(path), interval: interval{0, maxTime}}
	for _, above := range path {
		r.interval = r.within(above.interval())
		if id := above.attrs["region"]; id != "" {
			r.region = d.regions[id]
		}
	}
	if r.region != nil {
		r.path, r.interval = slices.Insert(r.path, 0, r.region), r.within(r.region.interval())
	}
	return append(runs, r)
}

func (r run) leaf() *element { return r.path[len(r.path)-1] }

// readParagraph adds a cue for each region of a paragraph, and for each time in which nothing in it changes.
func (d *document) readParagraph(path []*element) {
	runs := d.runsOf(path, nil)
	var changes []time.Duration
	isLost := false
	for _, r := range runs {
		isLost = isLost || r.leaf().hasWords() && r.start >= r.end
		changes = append(changes, r.start, r.end)
		for _, e := range r.path {
			d.steps += len(e.sets)
			for i := 0; i < len(e.sets) && d.steps <= maxSteps; i++ {
				changes = append(changes, e.sets[i].interval().start, e.sets[i].interval().end)
			}
		}
	}
	slices.Sort(changes)
	changes = slices.Compact(changes)
	for i := 1; i < len(changes) && d.steps <= maxSteps; i++ {
		for _, c := range d.cuesAt(runs, changes[i-1]) {
			c.Start, c.End = changes[i-1], changes[i]
			// TTML would pile such paragraphs up until the video ends, which nobody means of more than fit the screen.
			if c.End == maxTime && d.paragraphs > maxRows && path[len(path)-1].attrs["begin"] != "" {
				c.End = 0
				d.note("cues without an end are shown until the next, or for some seconds")
			} else if c.End == maxTime {
				d.note("cues without an end stay until the video ends")
			}
			d.Cues = append(d.Cues, c)
		}
	}
	if d.steps > maxSteps {
		d.note("it changes too often to be read whole")
	}
	if isLost || d.steps > maxSteps {
		d.Unreadable++
	}
}

// cuesAt returns the text and the position of what the runs of a paragraph show at a time, for each region.
func (d *document) cuesAt(runs []run, t time.Duration) (cues []Cue) {
	var regions []*element
	for _, r := range runs {
		d.steps += 1 + len(regions) + len(r.leaf().text)/8
		if r.has(t) && r.leaf().hasWords() && !slices.Contains(regions, r.region) && d.steps <= maxSteps {
			regions = append(regions, r.region)
		}
	}
	for _, region := range regions {
		if region == nil && len(regions) > 1 { // TTML shows nothing outside regions, but whole files forget to name theirs
			continue
		}
		var c Cue
		var w writer
		for _, r := range runs {
			d.steps++
			if r.region != region || !r.has(t) || d.steps > maxSteps {
				continue
			}
			p := d.propertiesAt(r.path, t)
			if r.leaf().hasWords() && w.Len() == 0 {
				c.Settings = d.settingsOf(p)
			}
			d.write(&w, r.leaf(), p)
		}
		w.closeTo(0)
		c.Text = w.String()
		cues = append(cues, c)
	}
	return cues
}

// write adds a text or a line break to a cue.
func (d *document) write(w *writer, e *element, p properties) {
	if p["display"] == "none" || !e.hasWords() && strings.HasSuffix(strings.ToLower(p["ruby"]), "container") {
		return
	}
	if e.name == "br" {
		w.gap = '\n'
	} else if e.hasWords() {
		d.colours[p["color"]] = true
	}
	for line := range strings.Lines(e.text) {
		w.words(line, p.style())
		if p["space"] == "preserve" && strings.HasSuffix(line, "\n") {
			w.gap = '\n'
		}
	}
}
