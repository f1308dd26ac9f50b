package guide

import (
	"regexp"
	"slices"
	"strings"
	"unicode"

	"golang.org/x/text/language"
	"golang.org/x/text/unicode/norm"
)

// A spelling is a channel's name in the forms in which names are compared.
type spelling struct {
	whole   string // without case, accents, spaces and punctuation
	bare    string // also without a country
	core    string // also without notes on the stream, such as HD. "+1" and "East" stay: they have other programmes
	country string // that it names, such as GB; or ""
}

var (
	// As in "UK: One", "|UK| One", "[UK] One", "UK - One" and "One (UK)".
	countryBefore = regexp.MustCompile(`^[\[(|\s]*([a-z]{2,3})(?:\s*[\])|:•]|\s+[-–]\s)`)
	countryAfter  = regexp.MustCompile(`[\[(]([a-z]{2,3})[\])]`)
	// As in one.uk and One.uk@HD.
	countryOfID = regexp.MustCompile(`\.([a-z]{2})(?:@.*)?$`)
	streamNotes = regexp.MustCompile(`\b(?:(?:full|ultra) ?hd|[fuq]?hd|sd|[hl]q|[48]k|hdr|hevc|[hx]\.?26[45]|\d{3,4}[pi]\d{0,2}|\d\d ?fps|backup|raw|geo-blocked|not 24/7)\b`)

	plainLetters = strings.NewReplacer("_", " ", "&", " and ", "+", " plus ", "ß", "ss", "ı", "i", "ø", "o", "ł", "l", "đ", "d", "æ", "ae", "ς", "σ")
)

func spell(name string) (s spelling) {
	name = strings.Map(func(r rune) rune {
		if unicode.Is(unicode.So, r) { // lists mark streams with Ⓢ or ★, and NFKD would make letters of some
			return '|'
		}
		return r
	}, name)
	name = plainLetters.Replace(strings.Map(func(r rune) rune {
		if r >= 0x300 && r <= 0x36f { // accents; the marks of other scripts are parts of letters
			return -1
		}
		return unicode.ToLower(r)
	}, norm.NFKD.String(strings.TrimSpace(name))))
	s.whole = joined(name)
	for _, pattern := range []*regexp.Regexp{countryBefore, countryAfter} {
		m := pattern.FindStringSubmatch(name)
		if m == nil {
			continue
		}
		if country := countryOf(m[1]); country != "" || m[1] == "vip" || m[1] == "en" {
			name, s.country = strings.Replace(name, m[0], " ", 1), country
		}
	}
	s.bare, s.core = joined(name), joined(streamNotes.ReplaceAllString(name, " "))
	if s.core == "" {
		s.core = s.whole
	}
	return s
}

// joined returns the letters and digits of a name. Two numbers stay apart.
func joined(name string) string {
	var text []byte
	isDigit := func(b byte) bool { return b >= '0' && b <= '9' }
	for word := range strings.FieldsFuncSeq(name, func(r rune) bool { return !unicode.In(r, unicode.Letter, unicode.Digit, unicode.Mark) }) {
		if len(text) > 0 && isDigit(text[len(text)-1]) && isDigit(word[0]) {
			text = append(text, '.')
		}
		text = append(text, word...)
	}
	return string(text)
}

// cutCountry returns a key without the country that it ends with, and that country or "".
func cutCountry(key string) (stem, country string) {
	if m := countryOfID.FindStringSubmatch(key); m != nil {
		return strings.TrimSuffix(key, m[0]), countryOf(m[1])
	}
	return key, ""
}

// countryOf returns the country of a code in lower case, or "".
func countryOf(code string) string {
	if code == "ger" {
		return "DE"
	}
	region, err := language.ParseRegion(code)
	if err != nil || slices.Contains([]string{"tv", "fm", "sd"}, code) || !region.Canonicalize().IsCountry() {
		return ""
	}
	return region.Canonicalize().String()
}
