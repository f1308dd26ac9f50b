package multivariant

import "weir/internal/format/language"

// LanguageTag returns the tag that HLS requires in place of a code that encoders write: "de" for "ger" and "deu".
func LanguageTag(code string) string {
	tag, _ := language.Tag(code)
	return tag
}
