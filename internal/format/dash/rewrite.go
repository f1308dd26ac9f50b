package dash

import (
	"bytes"
	"cmp"
	"encoding/xml"
	"errors"
	"regexp"
	"slices"
	"strings"

	"weir/internal/protocol/utc"
)

// Changes say how an MPD is rewritten for many viewers. What differs between them goes into holes: a query if Query is
// set, and else what stands between Site and Path.
type Changes struct {
	Height  int   // representations with more lines are left out; 0: no limit
	Bitrate int64 // likewise
	Query   bool  // every URL that leads to the host of the MPD gets a query

	// Site and Path are the MPD's own URL, such as "https://tv.example.com" and "/live/news/index.mpd". Players do not
	// resolve the URL of a licence or steering server, and can move only absolute URLs to another host. Without a
	// Site, all URLs stay relative.
	Site, Path string
	// Clock is a site whose URL for weir's time source is added behind the relative one, which dash.js and Media3 do not
	// resolve. That one stays for viewers who cannot reach the site.
	Clock string

	Steering string // URL of a steering server, relative to the MPD; "": none is added
	Pathway  string // the service location that the MPD's own host has there

	// Pathways are listed beside that one, for players that ignore the clones of a steering manifest. The rest is zero.
	Pathways [MaxPathways]Pathway
}

// MaxPathways is low, since each pathway repeats the viewer's token twice in every version of a live MPD.
const MaxPathways = 8

// A Pathway is a service location with the same scheme, port and paths as the MPD's own.
type Pathway struct{ ID, Host string }

// Touch reports whether the changes may alter an MPD. If they cannot, it need not be read.
func (c *Changes) Touch(text []byte) bool {
	return *c != Changes{Site: c.Site, Path: c.Path, Clock: c.Clock} || c.Clock != "" && bytes.Contains(text, []byte(utc.Name)) || c.UseSite(text)
}

// UseSite reports whether the changes may write the Site into an MPD.
func (c *Changes) UseSite(text []byte) bool {
	return c.Steering != "" || bytes.Contains(text, []byte("aurl")) || bytes.Contains(text, []byte("Certurl"))
}

// ErrNothingLeft says that all representations of a period exceed the limits.
var ErrNothingLeft = errors.New("no representation is within the limits")

// hole stands for a hole in the text of an edit. XML cannot contain it.
const hole = "\x00"

// An edit replaces the bytes between two positions.
type edit struct {
	from, to int
	text     string
}

type rewriter struct {
	Changes
	text  []byte
	edits []edit
	bytes int // of all edits
}

// Rewrite returns the MPD with the changes, and the positions of its holes. All other bytes stay as they are. The text
// is nil if nothing changes.
func (m *MPD) Rewrite(c Changes) (text []byte, holes []int, err error) {
	return m.RewriteWithin(c, func(*Period) (int, int64) { return c.Height, c.Bitrate })
}

// RewriteWithin is Rewrite with limits for each period, in the place of those of c.
func (m *MPD) RewriteWithin(c Changes, limits func(*Period) (height int, bitrate int64)) (text []byte, holes []int, err error) {
	w := rewriter{Changes: c, text: m.text}
	if c.Site != "" && c.Steering != "" && m.steerable() {
		w.steer(m)
	}
	for i := range m.Periods {
		w.Height, w.Bitrate = limits(&m.Periods[i])
		if !w.limit(&m.Periods[i]) {
			return nil, nil, ErrNothingLeft
		}
	}
	w.urls(m.root, false)
	if w.bytes > 2*MaxBytes {
		return nil, nil, errors.New("the MPD has too many URLs to be rewritten")
	}
	if len(w.edits) == 0 {
		return nil, nil, nil
	}
	slices.SortStableFunc(w.edits, func(a, b edit) int { return cmp.Compare(a.from, b.from) })
	text = make([]byte, 0, len(m.text)+w.bytes)
	at := 0
	for _, e := range w.edits {
		if e.from < at { // it is in an element that is left out
			continue
		}
		text, at = append(text, m.text[at:e.from]...), e.to
		for more := true; more; {
			var piece string
			piece, e.text, more = strings.Cut(e.text, hole)
			text = append(text, piece...)
			if more {
				holes = append(holes, len(text))
			}
		}
	}
	return append(text, m.text[at:]...), holes, nil
}

func (w *rewriter) replace(from, to int, text string) {
	w.bytes += len(text)
	if w.bytes <= 2*MaxBytes {
		w.edits = append(w.edits, edit{from, to, text})
	}
}

// limit leaves out the representations that exceed the limits, and the adaptation sets that have no others. It reports
// false if that leaves nothing to play.
func (w *rewriter) limit(p *Period) bool {
	kept, out, left := map[*element]bool{}, []*Representation(nil), false
	for i := range p.Representations {
		r := &p.Representations[i]
		if w.Height > 0 && r.Height > w.Height || w.Bitrate > 0 && r.Bitrate > w.Bitrate {
			out = append(out, r)
		} else {
			kept[r.set], left = true, left || r.Bitrate > 0 || r.Height > 0
		}
	}
	for _, r := range out {
		e := r.element
		if !kept[r.set] {
			e = r.set
		}
		w.replace(e.start, e.end, "")
	}
	return left || len(out) == 0
}

// steerable reports whether all media are on the host of the MPD, and it has no choice of locations of its own.
func (m *MPD) steerable() bool {
	has := func(name string) bool { return m.root.child(name) != nil }
	return !m.root.foreign && m.root.Name.Space == "" && has("Period") && !slices.ContainsFunc([]string{"BaseURL", "Location", "PatchLocation"}, has) &&
		!bytes.Contains(m.text, []byte("ContentSteering")) && !bytes.Contains(m.text, []byte("serviceLocation"))
}

// siteForm matches what stands before and after the host of a Site.
var siteForm = regexp.MustCompile(`^(\w+://).+?(:\d+)?$`)

// steer adds content steering (ETSI TS 103 998). By its Location, a player also reloads the MPD where it is sent.
func (w *rewriter) steer(m *MPD) {
	var bases, locations string
	add := func(id, site string) {
		start := ` serviceLocation="` + escape(id) + `">`
		bases += "<BaseURL" + start + w.absolute(site, "") + "</BaseURL>"
		if name := w.Path[strings.LastIndexByte(w.Path, '/')+1:]; m.Dynamic() {
			locations += "<Location" + start + w.absolute(site, name) + w.query(name) + "</Location>"
		}
	}
	add(w.Pathway, w.Site)
	site := siteForm.FindStringSubmatch(w.Site)
	for _, p := range w.Pathways {
		if p.ID != "" && site != nil {
			add(p.ID, site[1]+p.Host+site[2])
		}
	}
	first := m.root.children[slices.IndexFunc(m.root.children, func(e *element) bool { return e.Name.Local != "ProgramInformation" })]
	w.replace(first.start, first.start, bases+locations)
	w.replace(m.root.closing, m.root.closing, `<ContentSteering defaultServiceLocation="`+escape(w.Pathway)+`">`+
		w.absolute(w.Site, w.Steering)+w.query(w.Steering)+"</ContentSteering>")
}

// absolute returns a URL that is relative to the MPD's directory as an absolute one, escaped.
func (w *rewriter) absolute(site, url string) string {
	path := escape(w.Path[:strings.LastIndexByte(w.Path, '/')+1] + url)
	if w.Query {
		return escape(site) + path
	}
	return escape(site) + hole + path
}

// query returns what has to follow a URL for it to have the viewer's query.
func (w *rewriter) query(url string) string {
	switch {
	case !w.Query:
		return ""
	case strings.Contains(url, "?"):
		return "&amp;" + hole
	}
	return "?" + hole
}

// withQuery returns a URL with the viewer's query, escaped.
func (w *rewriter) withQuery(url string) string {
	url, _, _ = strings.Cut(strings.TrimSpace(url), "#")
	return escape(url) + w.query(url)
}

// urls rewrites the URLs in an element. Foreign says that they may be relative to another host.
func (w *rewriter) urls(e *element, foreign bool) {
	for _, c := range e.children {
		foreign = foreign || c.Name.Local == "BaseURL" && c.foreign
	}
	for _, c := range e.children {
		switch c.Name.Local {
		case "Laurl", "laurl", "Certurl":
			if url := c.value(); w.Site != "" && url != "" && onHost(url) && url[0] != '/' {
				w.replace(c.content, c.closing, w.absolute(w.Site, url)+w.query(url))
			}
		case "UTCTiming":
			if url := c.attr("value"); w.Clock != "" && strings.HasPrefix(url, utc.Name) { // it needs no token
				url = w.Clock + w.Path[:strings.LastIndexByte(w.Path, '/')+1] + url
				w.replace(c.end, c.end, `<UTCTiming schemeIdUri="`+escape(c.attr("schemeIdUri"))+`" value="`+escape(url)+`"/>`)
			}
			w.addToAttributes(c, foreign)
		case "BaseURL": // the query of a directory is not inherited
			if e.Name.Local == "Representation" && !strings.HasSuffix(c.value(), "/") {
				w.addToText(c, foreign)
			}
		case "Location", "PatchLocation", "ContentSteering":
			w.addToText(c, false)
		case "SegmentTemplate", "SegmentBase", "SegmentList": // they hold for all representations of e
			w.addToAttributes(c, foreign || e.foreign)
			w.urls(c, foreign || e.foreign)
		default:
			w.addToAttributes(c, foreign)
			w.urls(c, foreign)
		}
	}
}

func (w *rewriter) addToText(e *element, foreign bool) {
	if url := e.value(); w.Query && !foreign && url != "" && onHost(url) {
		w.replace(e.content, e.closing, w.withQuery(url))
	}
}

// attributeValue matches each value in a start tag, with its quotes.
var attributeValue = regexp.MustCompile(`"[^"]*"|'[^']*'`)

func (w *rewriter) addToAttributes(e *element, foreign bool) {
	if !w.Query || foreign {
		return
	}
	var values [][]int
	for i, a := range e.Attr {
		if !isURL(e, a) || strings.TrimSpace(a.Value) == "" || !onHost(a.Value) {
			continue
		}
		if values == nil {
			values = attributeValue.FindAllIndex(w.text[e.start:e.content], -1)
		}
		w.replace(e.start+values[i][0]+1, e.start+values[i][1]-1, w.withQuery(a.Value))
	}
}

// isURL reports whether an attribute is a URL that players request.
func isURL(e *element, a xml.Attr) bool {
	switch a.Name.Local {
	case "media", "index", "initialization", "bitstreamSwitching":
		return e.Name.Local == "SegmentTemplate" || e.Name.Local == "SegmentURL"
	case "value":
		return e.Name.Local == "UTCTiming" && strings.Contains(e.attr("schemeIdUri"), ":utc:http-") && !strings.HasPrefix(a.Value, utc.Name) && !strings.Contains(a.Value, " ")
	}
	return a.Name.Local == "sourceURL" || a.Name.Local == "href" && a.Name.Space == "xlink"
}

func escape(text string) string {
	var b strings.Builder
	_ = xml.EscapeText(&b, []byte(text)) // a Builder does not fail
	return b.String()
}
