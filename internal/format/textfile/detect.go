package textfile

import (
	"bytes"
	"cmp"
	"math"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/gogs/chardet"
	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/htmlindex"
)

// An alphabet is the letters of some languages beyond ASCII, and encodings for them that ICU does not tell apart.
type alphabet struct {
	languages, encodings string
	letters              string              // in lower case
	script               *unicode.RangeTable // has the other letters; nil: they are those of ASCII
}

// Of two alphabets or encodings that fit alike, the first counts.
var alphabets = []alphabet{
	{"af ca da de es eu fi fr gl it nb nl nn no pt sq sv", "windows-1252 iso-8859-15", "àáâãäåæçèéêëìíîïñòóôõöøùúûüœß", nil},
	{"az tr", "windows-1254", "âçğıİîöşü", nil},
	{"be bg mk ru sr uk", "windows-1251", "", unicode.Cyrillic},
	{"be bg mk ru sr uk", "koi8-u koi8-r", "", unicode.Cyrillic},
	{"be bg mk ru sr uk", "iso-8859-5", "", unicode.Cyrillic},
	{"be bg mk ru sr uk", "ibm866", "", unicode.Cyrillic},
	{"fo is", "windows-1252", "áæðéíóöøúýþ", nil},
	{"pl", "windows-1250 iso-8859-2", "ąćęłńóśźż", nil},
	{"cs", "windows-1250 iso-8859-2", "áčďéěíňóřšťúůýž", nil},
	{"sk", "windows-1250 iso-8859-2", "áäčďéíĺľňóôŕšťúýž", nil},
	{"hu", "windows-1250 iso-8859-2", "áéíóöőúüű", nil},
	{"bs hr sl sr", "windows-1250 iso-8859-2", "ćčđšž", nil},
	{"ro", "windows-1250 iso-8859-2 iso-8859-16", "ăâîşșţț", nil},
	{"lt", "windows-1257 iso-8859-13 iso-8859-4", "ąčęėįšūųž", nil},
	{"lv", "windows-1257 iso-8859-13 iso-8859-4", "āčēģīķļņšūž", nil},
	{"et", "windows-1257 iso-8859-13 iso-8859-4", "äõöšüž", nil},
	{"vi", "windows-1258", "àáâăđèéêíóôơùúư\u0300\u0301\u0303\u0309\u0323", nil},
	{"el", "windows-1253 iso-8859-7", "", unicode.Greek},
	{"he", "windows-1255 iso-8859-8 iso-8859-8-i", "", unicode.Hebrew},
	{"ar fa ur", "windows-1256 iso-8859-6", "\u0640\u064b\u064c\u064d\u064e\u064f\u0650\u0651\u0652", unicode.Arabic},
	{"th", "windows-874", "", unicode.Thai},
	{"zh", "gb18030", "", unicode.Lo},
	{"zh", "big5", "", unicode.Lo},
	{"ja", "shift_jis", "ー々", unicode.Lo},
	{"ja", "euc-jp", "ー々", unicode.Lo},
	{"ko", "euc-kr", "", unicode.Lo},
}

const (
	maxSample = 8 << 10 // ICU reads no more
	// ICU counts a language's 64 most frequent trigrams. Below these bounds its result is chance.
	minSample      = 40
	minLatinSample = 100
	minConfidence  = 20

	validUTF8    = 80 // ICU's confidence if nine characters in ten are valid
	labelWorth   = 2  // the misspelled words that a stated language makes up for
	foreignEvery = 50 // one word in so many may be a foreign name
)

// sampleOf appends the words of a text that are not ASCII, each once. ICU would take URLs and tags for English.
func sampleOf(sample, text []byte) []byte {
	for word := range bytes.FieldsFuncSeq(text, func(r rune) bool { return r < '@' }) { // Shift JIS, GBK and Big5 use the bytes from @ on
		if len(sample) >= maxSample {
			break
		}
		if slices.Max(word) >= utf8.RuneSelf && !bytes.Contains(sample, word) {
			sample = append(append(sample, ' '), word[:min(len(word), maxSample)]...)
		}
	}
	return sample
}

// detect returns ICU's best result among the encodings in which a sample is spelled in one alphabet. Where ICU has none,
// it returns the encoding with the fewest misspelled words. ICU knows neither CP866 nor Windows-1257, 1258 and 874, and
// it cannot tell a language from a few names.
func detect(sample []byte, language string) encoding.Encoding {
	results, _ := chardet.NewTextDetector().DetectAll(sample) // the only error is that there are none
	confidence := map[encoding.Encoding]int{}
	for _, r := range results {
		e, err := htmlindex.Get(strings.Replace(r.Charset, "GB-", "GB", 1))
		if r.Charset == "UTF-8" && r.Confidence >= validUTF8 {
			return e
		}
		if err == nil {
			confidence[e] = max(confidence[e], r.Confidence)
		}
	}
	type candidate struct {
		encoding.Encoding
		misspelled, confidence int
	}
	var all []candidate
	language, _, _ = strings.Cut(language, "-")
	for _, a := range alphabets {
		c := candidate{misspelled: math.MaxInt}
		for name := range strings.FieldsSeq(a.encodings) {
			e, _ := htmlindex.Get(name)             // a test asks for each
			text, _ := e.NewDecoder().Bytes(sample) // it replaces what is invalid
			if n := a.misspelled(text); n < c.misspelled {
				c.Encoding, c.misspelled = e, n
			}
			c.confidence = max(c.confidence, confidence[e])
		}
		if c.confidence < minConfidence {
			c.confidence = 0
		}
		if slices.Contains(strings.Fields(a.languages), language) {
			c.misspelled -= labelWorth
		} else if len(sample) < minSample || a.script == nil && len(sample) < minLatinSample {
			c.confidence = 0
		}
		all = append(all, c)
	}
	slices.SortStableFunc(all, func(a, b candidate) int { return cmp.Compare(a.misspelled, b.misspelled) })
	most := max(all[0].misspelled, 0) + bytes.Count(sample, []byte(" "))/foreignEvery
	all = slices.DeleteFunc(all, func(c candidate) bool { return c.misspelled > most })
	return slices.MaxFunc(all, func(a, b candidate) int { return cmp.Compare(a.confidence, b.confidence) }).Encoding
}

// misspelled counts the words that have a character of another alphabet.
func (a alphabet) misspelled(text []byte) (n int) {
	isASCII := func(r rune) bool { return r < utf8.RuneSelf }
	isForeign := func(r rune) bool {
		own := strings.ContainsRune(a.letters, r) || strings.ContainsRune(a.letters, unicode.ToLower(r))
		return !own && (a.script == nil && !isASCII(r) || a.script != nil && !unicode.Is(a.script, r))
	}
	for word := range bytes.FieldsFuncSeq(text, func(r rune) bool {
		return isASCII(r) && !unicode.IsLetter(r) || strings.ContainsRune("\u00a0«»¿¡°", r) || r > unicode.MaxLatin1 && unicode.IsPunct(r)
	}) {
		isRun := a.script == nil && utf8.RuneCount(word) > 1 && !bytes.ContainsFunc(word, isASCII) // Latin words have plain letters too
		if isRun || bytes.ContainsFunc(word, isForeign) && utf8.RuneCount(word) < len(word) {
			n++
		}
	}
	return n
}
