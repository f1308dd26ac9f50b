package guide

import (
	"cmp"
	"net/url"
	"slices"
	"strings"

	"golang.org/x/text/language"

	"weir/internal/base/redact"
)

// A form is what xmltv.dtd allows in an element.
type form struct {
	text       bool
	attributes []string
	children   []string // in their order
	once       bool     // its parent has at most one
}

const roles = "director actor writer adapter producer composer editor presenter commentator guest"

// forms has all elements of XMLTV below <tv>. The attributes that identify a channel or a programme are left out.
var forms = func() map[string]*form {
	all := map[string]*form{}
	add := func(names string, text bool, attributes, children string) {
		for name := range strings.FieldsSeq(names) {
			name, once := strings.CutSuffix(name, "?")
			all[name] = &form{text, strings.Fields(attributes), strings.Fields(children), once}
		}
	}
	add("channel", false, "", "display-name icon url")
	add("programme", false, "pdc-start vps-start showview videoplus clumpidx", `title sub-title desc credits date category keyword language
		orig-language length icon url country episode-num video audio previously-shown premiere last-chance new subtitles rating star-rating review image`)
	add("display-name title sub-title desc category keyword language? orig-language? country premiere? last-chance?", true, "lang", "")
	add("date? present? colour? aspect? quality? stereo? value?", true, "", "")
	add("url episode-num", true, "system", "")
	add("icon", false, "src width height", "")
	add("credits?", false, "", roles)
	add(roles, true, "", "image url")
	add("actor", true, "role guest", "image url")
	add("length?", true, "units", "")
	add("video?", false, "", "present colour aspect quality")
	add("audio?", false, "", "present stereo")
	add("previously-shown?", false, "start channel", "")
	add("new?", false, "", "")
	add("subtitles", false, "type", "language")
	add("rating star-rating", false, "system", "value icon")
	add("review", true, "type source reviewer lang", "")
	add("image", true, "type size orient system", "")
	return all
}()

// choices has the values of the attributes that allow only some.
var choices = map[[2]string][]string{
	{"actor", "guest"}:    {"no", "yes"},
	{"length", "units"}:   {"seconds", "minutes", "hours"},
	{"subtitles", "type"}: {"teletext", "onscreen", "deaf-signed"},
	{"review", "type"}:    {"text", "url"},
	{"image", "type"}:     {"poster", "backdrop", "still", "person", "character"},
	{"image", "size"}:     {"1", "2", "3"},
	{"image", "orient"}:   {"P", "L"},
}

// An element is a channel, a programme or a part of one, with only what its form allows.
type element struct {
	name       string
	form       *form
	order      int // among the children of its parent's form
	rank       int // of its language; 0 is the preferred one
	attributes [][2]string
	raw        []byte // its text while it is read
	text       string
	children   []*element
}

// read makes e the element that the scanner's tag begins. It keeps its memory.
func (e *element) read(name string, s *scanner) {
	*e = element{name: name, form: forms[name], attributes: e.attributes[:0], raw: e.raw[:0], children: e.children[:0]}
	for _, key := range e.form.attributes {
		value := s.attribute(key)
		if value == "" {
			continue
		}
		if allowed := choices[[2]string{name, key}]; allowed != nil {
			i := slices.IndexFunc(allowed, func(a string) bool { return strings.EqualFold(a, value) })
			if i < 0 {
				continue
			}
			value = allowed[i]
		}
		e.attributes = append(e.attributes, [2]string{key, value})
	}
}

func (e *element) attribute(name string) string {
	for _, a := range e.attributes {
		if a[0] == name {
			return a[1]
		}
	}
	return ""
}

// child returns the first child of a name, or nil.
func (e *element) child(name string) *element {
	for _, c := range e.children {
		if c.name == name {
			return c
		}
	}
	return nil
}

// finish makes an element valid, with the preferred languages first. It reports whether anything is left of it.
func (e *element) finish(rankOf func(lang string) int) bool {
	e.text, e.raw, e.rank = plain(e.raw), e.raw[:0], rankOf(e.attribute("lang"))
	e.children = slices.DeleteFunc(e.children, func(c *element) bool { return !c.finish(rankOf) })
	slices.SortStableFunc(e.children, func(a, b *element) int { return cmp.Or(a.order-b.order, a.rank-b.rank) })
	e.children = slices.CompactFunc(e.children, func(a, b *element) bool { return a.form.once && a.form == b.form })
	switch e.name {
	case "programme":
		e.dropLogins()
		return e.child("title") != nil
	case "rating", "star-rating":
		if e.child("value") == nil && e.text != "" { // <rating>PG</rating>
			e.children = slices.Insert(e.children, 0, &element{name: "value", form: forms["value"], text: e.text})
		}
		return e.child("value") != nil
	case "review":
		if e.attribute("type") == "" {
			e.attributes = append(e.attributes, [2]string{"type", "text"})
		}
	case "length":
		return e.text != "" && e.attribute("units") != ""
	case "icon":
		return isImage(e.attribute("src"))
	case "image":
		return isImage(e.text)
	case "premiere", "last-chance":
		return true
	}
	return !e.form.text || e.text != "" || len(e.children) > 0
}

// dropLogins removes the images and URLs below an element that have a login, since viewers receive its text.
func (e *element) dropLogins() {
	e.children = slices.DeleteFunc(e.children, func(c *element) bool {
		c.dropLogins()
		return c.name == "icon" && redact.HasLogin(c.attribute("src")) || (c.name == "image" || c.name == "url") && redact.HasLogin(c.text)
	})
}

// isImage reports whether apps may receive the URL of an image. One such as file: or smb: leads into the viewer's home.
func isImage(src string) bool {
	scheme, _, _ := strings.Cut(src, ":")
	return src != "" && !strings.HasPrefix(src, `\`) && (scheme == src || strings.Contains(scheme, "/") ||
		slices.Contains([]string{"http", "https", "data"}, strings.ToLower(scheme)))
}

// absolute returns the URL of an image if pages and lists can show it, and else "".
func absolute(src string) string {
	if u, err := url.Parse(src); err != nil || len(src) > 2*maxTitle || u.Scheme != "http" && u.Scheme != "https" {
		return ""
	}
	return src
}

// Escape returns a text as XML has it in an element or between double quotes.
func Escape(text string) string { return escaper.Replace(text) }

var (
	escaper   = strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;", `"`, "&quot;")
	unescaper = strings.NewReplacer("&amp;", "&", "&lt;", "<", "&gt;", ">", "&quot;", `"`)
)

// append appends a finished element as XML.
func (e *element) append(b []byte) []byte {
	b = e.appendRest(append(append(b, '<'), e.name...))
	if (!e.form.text || e.text == "") && len(e.children) == 0 {
		return append(b[:len(b)-1], "/>"...)
	}
	return append(append(append(b, "</"...), e.name...), '>')
}

// appendRest appends what follows the element's name, without its end tag.
func (e *element) appendRest(b []byte) []byte {
	for _, a := range e.attributes {
		b = append(append(append(append(append(b, ' '), a[0]...), `="`...), Escape(a[1])...), '"')
	}
	b = append(b, '>')
	if e.form.text {
		b = append(b, Escape(e.text)...)
	}
	for _, c := range e.children {
		b = c.append(b)
	}
	return b
}

// ranks returns a function that gives the place of a language among the preferred ones. de, DE, deu, ger and de-AT are
// all German, but the region that is preferred comes first.
func ranks(preferred []string) func(lang string) int {
	tagOf := func(lang string) (whole, base string) {
		whole = strings.ToLower(strings.ReplaceAll(lang, "_", "-"))
		base, _, _ = strings.Cut(whole, "-")
		if tag, err := language.All.Parse(base); err == nil {
			return tag.String() + whole[len(base):], tag.String()
		}
		return whole, base
	}
	known := map[string]int{}
	return func(lang string) int {
		rank, ok := known[lang]
		if ok {
			return rank
		}
		whole, base := tagOf(lang)
		for _, p := range preferred {
			if w, b := tagOf(p); w == whole {
				break
			} else {
				rank++
				if b == base {
					break
				}
			}
			rank++
		}
		if len(known) < 1000 && len(lang) < 64 {
			known[lang] = rank
		}
		return rank
	}
}
