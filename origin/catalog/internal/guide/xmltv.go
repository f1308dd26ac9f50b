package guide

import (
	"cmp"
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"
)

// Bounds of an XMLTV file.
const (
	maxToken      = 4 << 20   // bytes of one tag or text
	maxKept       = 256 << 20 // bytes of memory for the programmes of the wanted channels
	maxIDs        = 200_000   // channels that are remembered
	maxDepth      = 32
	maxTitle      = 1024
	maxText       = 8192
	maxCategories = 16
)

// A Channel is what a file says of one channel.
type Channel struct {
	Title      string      `json:"title,omitempty"`
	Logo       string      `json:"logo,omitempty"`
	Programmes []Programme `json:"programmes,omitempty"` // settled
}

// A Guide is the wanted part of a file. It never changes.
type Guide struct {
	Channels map[string]*Channel `json:"channels"` // by [Key]

	ids     map[string]bool // of all channels in the file, also those that were not wanted
	skipped int             // programmes of wanted channels that cannot be used
	why     error           // of the first of those
}

// Key returns a channel's XMLTV ID as it is compared: apps disregard case, so EPGs do not keep to one.
func Key(id string) string { return strings.ToLower(strings.TrimSpace(id)) }

// A parser reads one file.
type parser struct {
	d      *xml.Decoder
	in     *budget
	open   []string // the elements that have not ended
	wanted func(key string) bool
	zone   *time.Location
	guide  *Guide
	kept   int
}

// Read reads an XMLTV file, and keeps the channels that are wanted. Dates without a zone are in zone. Errors name
// the line.
func Read(ctx context.Context, r io.Reader, wanted func(key string) bool, zone *time.Location) (*Guide, error) {
	text, err := asUTF8(r)
	if err != nil {
		return nil, err
	}
	p := &parser{in: &budget{ctx: ctx, r: text}, wanted: wanted, zone: zone, guide: &Guide{Channels: map[string]*Channel{}, ids: map[string]bool{}}}
	p.d = xml.NewDecoder(p.in)
	p.d.Strict, p.d.Entity = false, xml.HTMLEntity // grabbers leave a bare & and &nbsp; in texts
	p.d.CharsetReader = func(_ string, r io.Reader) (io.Reader, error) { return r, nil }
	if err := p.document(); err != nil {
		if e, ok := errors.AsType[*xml.SyntaxError](err); ok {
			err = errors.New(strings.Replace(e.Msg, "unexpected EOF", "the file is cut short", 1))
		}
		return nil, fmt.Errorf("line %d: %w", p.line(), err)
	}
	usable := false
	for _, c := range p.guide.Channels {
		c.Programmes = slices.Clip(Settle(c.Programmes))
		usable = usable || len(c.Programmes) > 0
	}
	if !usable && p.guide.why != nil {
		return nil, p.guide.why
	}
	return p.guide, nil
}

func (p *parser) line() int {
	line, _ := p.d.InputPos()
	return line
}

// token returns the next token. io.EOF comes only outside all elements.
func (p *parser) token() (xml.Token, error) {
	p.in.left = maxToken
	t, err := p.d.RawToken()
	if len(p.open) > 0 && (err == io.EOF || errors.Is(err, io.ErrUnexpectedEOF)) {
		return nil, fmt.Errorf("the file is cut short within <%.40s>", p.open[len(p.open)-1])
	}
	switch t := t.(type) {
	case xml.StartElement:
		if p.open = append(p.open, t.Name.Local); len(p.open) > maxDepth {
			return nil, fmt.Errorf("elements are nested more than %d deep", maxDepth)
		}
	case xml.EndElement:
		// Markup of HTML in a text, as <br>, may lack its end. Channels and programmes may not.
		i := len(p.open) - 1
		for i > 2 && p.open[i] != t.Name.Local {
			i--
		}
		if i < 0 || p.open[i] != t.Name.Local {
			return nil, fmt.Errorf("</%.40s> ends no element that is open", t.Name.Local)
		}
		p.open = p.open[:i]
	}
	return t, err
}

// document reads the file. Files that were joined have several roots.
func (p *parser) document() error {
	for programmes := 0; ; {
		t, err := p.token()
		if err == io.EOF && programmes == 0 {
			return errors.New("there is no <programme> in it")
		}
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
		switch e, ok := t.(xml.StartElement); {
		case !ok:
		case len(p.open) == 1 && e.Name.Local != "tv":
			err = fmt.Errorf("this is not XMLTV: it begins with <%.40s>, not with <tv>", e.Name.Local)
		case len(p.open) == 2 && e.Name.Local == "channel":
			err = p.channel(e)
		case len(p.open) == 2 && e.Name.Local == "programme":
			programmes++
			err = p.programme(e)
		}
		if err != nil {
			return err
		}
	}
}

// of returns where the channel of an ID is kept; nil: it is not wanted.
func (p *parser) of(id string) *Channel {
	key := Key(id)
	if len(p.guide.ids) < maxIDs && len(key) <= maxTitle {
		p.guide.ids[key] = true
	}
	if p.guide.Channels[key] == nil && p.wanted(key) {
		p.guide.Channels[key] = &Channel{}
	}
	return p.guide.Channels[key]
}

func (p *parser) channel(e xml.StartElement) error {
	c := p.of(attribute(e, "id"))
	if c == nil {
		return nil
	}
	return p.children(func(e xml.StartElement, text string) {
		switch e.Name.Local {
		case "display-name":
			c.Title = cmp.Or(c.Title, cut(text, maxTitle))
		case "icon":
			c.Logo = cmp.Or(c.Logo, image(e))
		}
	})
}

// programme reads one. Of texts in several languages the first counts.
func (p *parser) programme(e xml.StartElement) error {
	c := p.of(attribute(e, "channel"))
	if c == nil {
		return nil
	}
	line, g := p.line(), Programme{}
	err := p.children(func(e xml.StartElement, text string) {
		switch e.Name.Local {
		case "title":
			g.Title = cmp.Or(g.Title, cut(text, maxTitle))
		case "sub-title":
			g.Subtitle = cmp.Or(g.Subtitle, cut(text, maxTitle))
		case "desc":
			g.Description = cmp.Or(g.Description, cut(text, maxText))
		case "category":
			if text = cut(text, maxTitle); text != "" && len(g.Categories) < maxCategories && !slices.Contains(g.Categories, text) {
				g.Categories = append(g.Categories, text)
				p.kept += len(text) + 16
			}
		case "episode-num":
			if attribute(e, "system") == "xmltv_ns" {
				g.Episode = cut(text, 64)
			}
		case "icon":
			g.Image = cmp.Or(g.Image, image(e))
		}
	})
	if err != nil {
		return err
	}
	g.Start, err = parseDate(attribute(e, "start"), p.zone)
	if stop := strings.TrimSpace(attribute(e, "stop")); err == nil && stop != "" {
		g.End, err = parseDate(stop, p.zone)
	}
	if err == nil && g.Title == "" {
		err = errors.New("the programme has no <title>")
	}
	if err != nil {
		if p.guide.skipped++; p.guide.why == nil {
			p.guide.why = fmt.Errorf("line %d: %w", line, err)
		}
		return nil
	}
	if p.kept += 200 + len(g.Title) + len(g.Subtitle) + len(g.Description) + len(g.Image); p.kept > maxKept {
		return fmt.Errorf("the programmes of this origin's channels take more than %d MiB: make the file for fewer days", maxKept>>20)
	}
	c.Programmes = append(c.Programmes, g)
	return nil
}

// children calls visit with each child of the element that has just begun, and with the text in it, on one line.
func (p *parser) children(visit func(e xml.StartElement, text string)) error {
	var child xml.StartElement
	var text []byte
	for depth := len(p.open); len(p.open) >= depth; {
		t, err := p.token()
		if err != nil {
			return err
		}
		switch t := t.(type) {
		case xml.StartElement:
			if len(p.open) == depth+1 {
				child, text = t, text[:0]
			} else if len(text) <= 2*maxText {
				text = append(text, ' ')
			}
		case xml.CharData:
			if len(text) <= 2*maxText {
				text = append(text, t...)
			}
		case xml.EndElement:
			if len(p.open) == depth {
				visit(child, strings.Join(strings.Fields(string(text)), " "))
			}
		}
	}
	return nil
}

func attribute(e xml.StartElement, name string) string {
	for _, a := range e.Attr {
		if a.Name.Local == name {
			return a.Value
		}
	}
	return ""
}

// image returns the URL of an icon, if viewers can fetch it.
func image(e xml.StartElement) string {
	src := strings.TrimSpace(attribute(e, "src"))
	if len(src) > 2*maxTitle || !strings.HasPrefix(src, "http://") && !strings.HasPrefix(src, "https://") {
		return ""
	}
	return src
}

// cut returns at most n bytes of a text, in whole characters and in memory of their own.
func cut(text string, n int) string {
	return strings.Clone(strings.ToValidUTF8(text[:min(n, len(text))], ""))
}

// A budget bounds what the XML decoder buffers for one token, and ends the reading with its context.
type budget struct {
	ctx  context.Context
	r    io.Reader
	left int
}

// Read implements [io.Reader].
func (b *budget) Read(p []byte) (int, error) {
	if b.left <= 0 {
		return 0, fmt.Errorf("a tag or text has more than %d MiB", maxToken>>20)
	}
	if err := b.ctx.Err(); err != nil {
		return 0, err
	}
	n, err := b.r.Read(p)
	b.left -= n
	return n, err
}
