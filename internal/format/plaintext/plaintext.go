// Package plaintext makes the texts of EPGs readable, which are often copied from web pages with their markup.
//
// It promises that a text without markup stays as it is, such as "a < b" and "AT&T". A result is no safe HTML: it is a
// text like any other.
package plaintext

import (
	"html"
	"regexp"
	"strings"
	"unicode"
)

var (
	// An entity needs its semicolon here. Browsers also find one in "Rock&regroup".
	entity = regexp.MustCompile(`&#?[0-9A-Za-z]{1,32};`)
	// Only tags with these names are markup, so "<Live>" stays.
	inline = regexp.MustCompile(`(?i)<!\[CDATA\[|\]\]>|</?(a|abbr|b|big|cite|code|em|font|i|mark|s|small|span|strong|sub|sup|u)([\s/][^<>]*)?>`)
	block  = regexp.MustCompile(`(?is)<(script|style)\b.*?(</(script|style)\s*>|$)|<!--.*?-->|` +
		`</?(blockquote|body|br|center|div|embed|h[1-6]|hr|html|iframe|img|li|link|meta|object|ol|p|pre|svg|table|tbody|td|th|tr|ul|video)([\s/][^<>]*)?>`)
)

// Of returns a text in one line, without HTML's tags and entities.
func Of(text string) string {
	for range 2 { // some sources escape what is escaped already
		if strings.Contains(text, "&") {
			text = entity.ReplaceAllStringFunc(text, html.UnescapeString)
		}
	}
	if strings.Contains(text, ">") {
		text = inline.ReplaceAllString(block.ReplaceAllString(text, " "), "")
	}
	if strings.Contains(text, "  ") || strings.ContainsFunc(text, isBreak) {
		text = strings.Join(strings.FieldsFunc(text, func(r rune) bool { return r == ' ' || isBreak(r) }), " ")
	}
	return strings.Trim(text, " ")
}

// isBreak also counts the characters that reverse all that follows them.
func isBreak(r rune) bool { return unicode.IsControl(r) || r == '\u202d' || r == '\u202e' }
