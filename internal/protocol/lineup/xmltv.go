package lineup

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"html"
	"strings"
	"time"

	"weir/internal/format/agerating"
)

// These functions read a programme as an origin writes it: in one line, with the elements in the order of xmltv.dtd, and
// the preferred language first.

// PlaceholderComment is in a programme that is only there for media servers, which leave out a channel without any.
const PlaceholderComment = "<!--placeholder-->"

// ProgrammeIn reads a line of an origin's XMLTV, without the description. ok is false unless it is a programme, and no
// placeholder.
func ProgrammeIn(line []byte) (p Programme, ok bool) {
	const layout = "20060102150405 -0700"
	if !bytes.HasPrefix(line, []byte("<programme")) || bytes.Contains(line, []byte(PlaceholderComment)) {
		return p, false
	}
	start, badStart := time.Parse(layout, string(between(line, ` start="`, `"`)))
	end, badEnd := time.Parse(layout, string(between(line, ` stop="`, `"`)))
	_, title, rest := nextElement(line, "<title")
	_, subtitle, _ := nextElement(rest, "<sub-title")
	p = Programme{Title: html.UnescapeString(string(title)), Subtitle: html.UnescapeString(string(subtitle)), Start: start, End: end}
	p.Categories, p.Image, p.Age = categoriesIn(rest), imageDigestIn(rest), AgeIn(rest)
	return p, badStart == nil && badEnd == nil
}

// DescriptionIn returns the description in a programme's line, or "".
func DescriptionIn(line []byte) string {
	_, text, _ := nextElement(line, "<desc")
	return html.UnescapeString(string(text))
}

// between returns what follows the first opening, up to a closing.
func between(text []byte, opening, closing string) []byte {
	_, text, _ = bytes.Cut(text, []byte(opening))
	text, _, _ = bytes.Cut(text, []byte(closing))
	return text
}

// nextElement returns the parts of the first element that has an opening. Without one, all are empty.
func nextElement(xmltv []byte, opening string) (attributes, text, rest []byte) {
	_, rest, _ = bytes.Cut(xmltv, []byte(opening))
	attributes, rest, _ = bytes.Cut(rest, []byte(">"))
	text, _, _ = bytes.Cut(rest, []byte("<"))
	return attributes, text, rest[len(text):]
}

// maxCategories is how many categories of a programme viewers get.
const maxCategories = 5

// categoriesIn returns the first categories that are in the language of the first one, or in none.
func categoriesIn(xmltv []byte) (all []string) {
	first, text, rest := nextElement(xmltv, "<category")
	for language := first; len(text) > 0 && len(all) < maxCategories; language, text, rest = nextElement(rest, "<category") {
		if len(language) == 0 || bytes.Equal(language, first) {
			all = append(all, html.UnescapeString(string(text)))
		}
	}
	return all
}

// ImageIn returns the http or https URL of the image in a programme's XMLTV, or "". That is its icon, or else its first
// image that is no poster, or else its poster.
func ImageIn(xmltv []byte) string {
	if _, rest, ok := bytes.Cut(xmltv, []byte("</credits>")); ok { // their images show people
		xmltv = rest
	}
	own, _, _ := bytes.Cut(xmltv, []byte("<rating")) // ratings have icons too
	own, _, _ = bytes.Cut(own, []byte("<star-rating"))
	if icon := webURL(between(own, `<icon src="`, `"`)); icon != "" {
		return icon
	}
	poster := ""
	for attributes, text, rest := nextElement(xmltv, "<image"); len(text) > 0; attributes, text, rest = nextElement(rest, "<image") {
		switch url, kind := webURL(text), string(between(attributes, ` type="`, `"`)); {
		case url == "" || kind == "person" || kind == "character":
		case kind == "poster":
			poster = cmp.Or(poster, url)
		default:
			return url
		}
	}
	return poster
}

const maxURL = 2048 // bytes

// webURL returns an escaped text as a URL, or "" unless that has the scheme http or https.
func webURL(escaped []byte) string {
	scheme, _, _ := bytes.Cut(escaped, []byte("://"))
	isWeb := bytes.EqualFold(scheme, []byte("http")) || bytes.EqualFold(scheme, []byte("https"))
	if !isWeb || len(escaped) > maxURL {
		return ""
	}
	return html.UnescapeString(string(escaped))
}

const imageComment = "<!--image "

// ImageComment returns the comment by which a programme's XMLTV stands for an image that is on the origin. An icon
// cannot name that, since the EPG is the same for all hosts and viewers.
func ImageComment(path string) string {
	digest := DigestOfImage(path)
	return imageComment + hex.EncodeToString(digest[:]) + "-->"
}

func imageDigestIn(xmltv []byte) (digest ImageDigest) {
	if text := between(xmltv, imageComment, "-->"); len(text) == 2*len(digest) {
		if _, err := hex.Decode(digest[:], text); err == nil {
			return digest
		}
	}
	return DigestOfImage(ImageIn(xmltv))
}

// AgeIn returns the highest age among the ratings in a programme's XMLTV, or 0.
func AgeIn(xmltv []byte) (highest uint8) {
	for {
		_, rest, found := bytes.Cut(xmltv, []byte("<rating"))
		if !found {
			return highest
		}
		rating, after, _ := bytes.Cut(rest, []byte("</rating>"))
		attributes, value, _ := bytes.Cut(rating, []byte("<value>"))
		value, _, _ = bytes.Cut(value, []byte("<"))
		_, system, _ := bytes.Cut(attributes, []byte(`system="`))
		system, _, _ = bytes.Cut(system, []byte(`"`))
		highest = max(highest, uint8(ageOf(string(system), html.UnescapeString(string(value)))))
		xmltv = after
	}
}

// ageOf returns the age of one rating, or 0.
func ageOf(system, value string) int {
	switch strings.ToUpper(system) {
	case "ADVISORY": // it names themes, such as "Adult Situations"
		return 0
	case "ES", "MX", "DK", "NO": // their A is for all ages
		value = system + " " + value
	}
	age, _ := agerating.Parse(value)
	return age
}
