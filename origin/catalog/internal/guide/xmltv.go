package guide

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"weir/internal/format/textfile"
)

// Bounds of a source.
const (
	maxElement    = 64 << 10  // bytes of one element's text; the rest is cut off
	maxProgramme  = 512 << 10 // bytes of a programme, as it is written
	maxChannel    = 16 << 10  // bytes of a channel's names, and of its links
	maxElements   = 4096      // in a programme
	maxOfChannel  = 100_000   // programmes
	maxProgrammes = 4_000_000 // of all wanted channels
	maxIDs        = 200_000   // channels that are remembered
	maxID         = 128       // bytes of one that can be wanted
)

// A reading is the result of reading a source.
type reading struct {
	Channels map[string]*Channel // the wanted ones, by [Key]

	spool   *Spool
	ids     map[string]bool // of all channels in the source, also those that were not wanted; nil: unknown
	skipped int             // programmes that cannot be used, but for those of channels that are not wanted
	why     error           // of the first of those
	guess   textfile.Guess  // about its encoding

	overruled string // as [textfile.Reader.Overruled] returns it

	stations map[string]*Station // by [Key]; nil: an earlier release has read it
	byCore   map[string][]alias  // as aliases returns it

	// settle sets these, as [Status] describes them.
	channels, programmes int
	ends                 time.Time
}

func newReading(d Disk) *reading {
	return &reading{Channels: map[string]*Channel{}, spool: &Spool{Disk: d}}
}

// channel returns that of a key, which it adds if need be.
func (r *reading) channel(key string) *Channel {
	if r.Channels[key] == nil {
		r.Channels[key] = &Channel{spool: r.spool}
	}
	return r.Channels[key]
}

func (r *reading) settle() error {
	r.channels, r.programmes = 0, 0
	for _, c := range r.Channels {
		if err := c.settle(); err != nil {
			return err
		}
		r.channels, r.programmes = r.channels+min(len(c.settled), 1), r.programmes+len(c.settled)+len(c.others)
		if c.Ends().After(r.ends) {
			r.ends = c.Ends()
		}
	}
	return nil
}

// A parser reads one source.
type parser struct {
	*reading
	s          *scanner
	wants      *Wants
	rankOf     func(lang string) int
	seen, kept int // programmes
	begun      int // channels and programmes
	buffer     []byte
	names      map[string][]string // of all channels, by [Key]
	nameBytes  int
	elements   []*element // which each channel or programme uses again

	// Of the channel or programme that is being read:
	key         string
	into        *Channel   // nil: it is not wanted
	open        []*element // the outermost first
	size, count int        // of its texts and elements
	used        int        // of elements
	line        int
	start, stop string
}

// read reads XMLTV, and keeps the channels that are wanted. The encoding may be "". Errors name the line.
func read(ctx context.Context, r io.Reader, encoding string, w *Wants, d Disk) (_ *reading, err error) {
	if r, err = unpacked(r); err != nil {
		return nil, err
	}
	text, err := textfile.NewReader(&limited{ctx: ctx, r: r, limit: w.Limit}, encoding)
	if errors.Is(err, io.ErrUnexpectedEOF) {
		return nil, errCutShort
	} else if errors.Is(err, textfile.ErrZeros) {
		return nil, fmt.Errorf("%w, or give it utf-16le or utf-16be in catalog.guide_encodings", err)
	} else if err != nil {
		return nil, err
	}
	p := &parser{reading: newReading(d), s: newScanner(text), wants: w, rankOf: ranks(w.Languages)}
	p.ids, p.stations, p.names = map[string]bool{}, map[string]*Station{}, map[string][]string{}
	if err := p.document(); err != nil {
		return nil, fmt.Errorf("line %d: %w", p.s.line, err)
	}
	if p.kept == 0 && p.why != nil {
		return nil, p.why
	}
	for key, s := range p.stations {
		s.Names = p.names[key]
	}
	p.guess, p.overruled = text.Guess(), text.Overruled()
	return p.reading, p.settle()
}

// document reads the file. Files that were joined have several roots.
func (p *parser) document() (err error) {
	s, roots, inRoot := p.s, 0, false
	for err == nil && s.next() {
		switch name := string(s.name); {
		case name == "tv" && (s.ends || !s.nested):
			roots, inRoot, err = roots+1, !s.ends && !s.empty, p.end()
		case name == "":
		case roots == 0:
			return fmt.Errorf("this is not XMLTV: it begins with <%.40s>, not with <tv>", s.name)
		case name == "programme" && s.ends && !s.nested:
			p.skip(s.line, errors.New("the programme's first tag is broken"))
		case name == "programme" && (s.ends || len(s.attributes) > 0), name == "channel" && (s.ends || len(s.attributes) > 0):
			if err = p.end(); err == nil && !s.ends { // a lost end tag costs nothing
				err = p.begin()
			}
		case p.into != nil:
			p.child()
		}
		if p.into != nil {
			p.appendText(s.verbatim, s.text)
		}
	}
	err = cmp.Or(err, s.in.Err())
	switch {
	case errors.Is(err, io.ErrUnexpectedEOF), err == nil && inRoot:
		return errCutShort
	case err == nil && roots == 0:
		return errors.New("this is not XMLTV: there is no <tv> in it")
	case err == nil && p.seen == 0:
		return errors.New("there is no <programme> in it")
	}
	return err
}

// begin begins a channel or a programme.
func (p *parser) begin() error {
	if err := p.checkMemory(); err != nil {
		return err
	}
	s, name, id := p.s, "channel", "id"
	if string(s.name) == "programme" {
		name, id = "programme", "channel"
		p.seen++
	}
	key := Key(s.attribute(id))
	if len(p.ids) < maxIDs && len(key) <= maxID {
		p.ids[key] = true
	}
	if name == "programme" && p.stations[key] == nil && key != "" && p.ids[key] {
		p.stations[key] = &Station{ID: strings.Clone(strings.TrimSpace(s.attribute(id)))}
	}
	if _, wanted := p.wants.Channels[key]; wanted {
		p.into = p.channel(key)
	} else if name == "channel" { // only its names are kept
		p.into = &Channel{}
	}
	if p.into != nil {
		p.key, p.size, p.count, p.used = key, 0, 0, 0
		p.open = append(p.open[:0], p.element(name))
		p.line, p.start, p.stop = s.line, s.attribute("start"), s.attribute("stop")
	}
	s.nested = true
	if s.empty {
		return p.end()
	}
	return nil
}

// maxReused bounds the memory of a parser's elements, each of which may have had a long text.
const maxReused = 32

// element returns the one that the scanner's tag begins. It is valid until the next channel or programme begins.
func (p *parser) element(name string) (e *element) {
	if p.used < len(p.elements) {
		e = p.elements[p.used]
	} else {
		e = new(element)
	}
	if p.used == len(p.elements) && p.used < maxReused {
		p.elements = append(p.elements, e)
	}
	p.used++
	e.read(name, p.s)
	return e
}

// child takes a tag within a channel or programme. One that XMLTV does not define there, such as <br>, is a space.
func (p *parser) child() {
	s := p.s
	for depth, parent := range slices.Backward(p.open) { // the end tag of a sibling may be lost
		if s.ends && parent.name == string(s.name) {
			p.open = p.open[:depth]
			return
		}
		order := slices.IndexFunc(parent.form.children, func(name string) bool { return name == string(s.name) })
		if s.ends || order < 0 {
			continue
		}
		e := p.element(parent.form.children[order])
		for _, a := range e.attributes {
			p.size += len(a[1])
		}
		p.count++
		if p.isFull() {
			return
		}
		if first := parent.child("credits"); first != nil && e.name == first.name {
			e = first
		} else {
			e.order, parent.children = order, append(parent.children, e)
		}
		p.open = p.open[:depth+1]
		if !s.empty {
			p.open = append(p.open, e)
		}
		return
	}
	p.appendText([]byte{' '}, nil)
}

func (p *parser) isFull() bool { return p.count > maxElements || p.size > maxProgramme }

func (p *parser) appendText(verbatim, escaped []byte) {
	if e := p.open[len(p.open)-1]; len(p.open) > 1 && !p.isFull() {
		before := len(e.raw)
		e.raw = appendUnescaped(append(e.raw, verbatim...), escaped)
		e.raw = e.raw[:min(len(e.raw), maxElement)]
		p.size += len(e.raw) - before
	}
}

// end ends the channel or programme that is open, if there is one.
func (p *parser) end() error {
	c := p.into
	p.into, p.s.nested = nil, false
	if c == nil {
		return nil
	}
	e := p.open[0]
	hasTitle := e.finish(p.rankOf)
	if e.name == "channel" {
		c.describe(e)
		p.noteNames(e)
		return nil
	}
	var end time.Time
	start, err := parseDate(p.start, p.wants.Zone)
	if err == nil && p.stop != "" {
		end, err = parseDate(p.stop, p.wants.Zone)
	}
	p.buffer = e.appendRest(p.buffer[:0])
	switch {
	case err != nil:
		p.skip(p.line, err)
	case p.isFull() || len(p.buffer) > maxProgramme:
		p.skip(p.line, fmt.Errorf("the programme has more than %d KiB or %d elements", maxProgramme>>10, maxElements))
	case start.Unix() < 0 || start.Year() > 2100:
		p.skip(p.line, fmt.Errorf("%.40q is not from 1970 to 2100", p.start))
	case !hasTitle:
		p.skip(p.line, errors.New("the programme has no <title>"))
	case p.kept >= maxProgrammes:
		return fmt.Errorf("this origin's channels have more than %d programmes in it", maxProgrammes)
	case p.spool.Len()+int64(len(p.buffer)) > p.wants.Limit: // references make a text longer
		return tooLarge(p.wants.Limit)
	default:
		p.kept++
		return c.add(start, end, p.buffer)
	}
	return nil
}

func (p *parser) skip(line int, why error) {
	p.skipped++
	if p.why == nil {
		p.why = fmt.Errorf("line %d: %w", line, why)
	}
}

// describe takes what a <channel> says, unless an earlier one has said it.
func (c *Channel) describe(e *element) {
	var names, links []byte
	for _, child := range e.children {
		to := &links
		if child.name == "display-name" {
			to, c.Title = &names, cmp.Or(c.Title, cut(child.text, maxTitle))
		}
		if more := child.append(*to); len(more) <= maxChannel {
			*to = more
		}
		c.Logo = cmp.Or(c.Logo, absolute(child.attribute("src")))
	}
	c.Names, c.Links = cmp.Or(c.Names, string(names)), cmp.Or(c.Links, string(links))
}

// A limited reader fails beyond a limit, and when its context is done.
type limited struct {
	ctx         context.Context
	r           io.Reader
	limit, read int64
}

// Read implements [io.Reader].
func (l *limited) Read(p []byte) (int, error) {
	if err := context.Cause(l.ctx); err != nil {
		return 0, err
	}
	n, err := l.r.Read(p)
	l.read += int64(n)
	if l.read > l.limit {
		return 0, tooLarge(l.limit)
	}
	return n, err
}

func tooLarge(limit int64) error {
	return fmt.Errorf("it has more than the %d MiB of catalog.guide_limit", limit>>20)
}
