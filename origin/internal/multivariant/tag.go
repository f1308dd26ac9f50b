package multivariant

// LanguageTag returns the tag that HLS asks for in place of a code that encoders write: "de" for "ger" and "deu".
func LanguageTag(code string) string {
	tag, _ := language(code)
	return tag
}
