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

// A family is encodings that ICU does not tell apart, and the languages that use them. Of two that fit, the first counts.
type family struct {
	encodings, languages string
	latin                bool
}

const cyrillicLanguages = "be bg mk ru sr uk"

var (
	western  = family{"windows-1252", "af ca da de es eu fi fo gl is it nb nl nn no pt sq sv", true}
	turkish  = family{"windows-1254", "az tr", true}
	cyrillic = family{"windows-1251 ibm866", cyrillicLanguages, false}

	families = []family{
		western, turkish, cyrillic,
		{"windows-1252 iso-8859-15", "fr", true},
		{"iso-8859-2 windows-1250", "bs cs hr hu sk sl sr", true},
		{"windows-1250 iso-8859-2", "pl", true},
		{"windows-1250 iso-8859-2 iso-8859-16", "ro", true},
		{"koi8-u koi8-r", cyrillicLanguages, false},
		{"iso-8859-5", cyrillicLanguages, false},
		{"windows-1253 iso-8859-7", "el", false},
		{"windows-1255 iso-8859-8 iso-8859-8-i", "he", false},
		{"windows-1256", "ar fa ur", false},
		{"iso-8859-6", "ar", false},
		{"gb18030", "zh", false},
		{"big5", "zh", false},
		{"shift_jis", "ja", false},
		{"euc-jp", "ja", false},
		{"euc-kr", "ko", false},

		// ICU does not know these, so only a language leads to them.
		{"windows-1257 iso-8859-13 iso-8859-4", "et lt lv", true},
		{"windows-1258", "vi", true},
		{"windows-874", "th", false},
	}
)

const (
	maxSample = 8 << 10 // ICU reads no more
	// noEvidence is the confidence that ICU gives an encoding just because the bytes are valid in it.
	noEvidence = 10
)

// A detector finds the encoding of a file from the parts that it has seen.
type detector struct {
	// sample has each phrase that is not UTF-8, once. From a whole file, ICU would learn only that URLs and tags
	// are English, and it takes UTF-8 with few accents for Latin-1.
	sample  []byte
	phrases map[string]bool
	found   encoding.Encoding
	foundAt int // the length of the sample at that time
}

// detect takes a part that is not valid UTF-8. It asks ICU again whenever the sample has doubled.
func (d *detector) detect(part []byte, language string) encoding.Encoding {
	if d.phrases == nil {
		d.phrases = map[string]bool{}
	}
	for from, to := range foreignRuns(part, func(c byte) bool { return c != ' ' && endsWord(c) }) {
		if len(d.sample) >= maxSample {
			break
		}
		phrase := part[from:min(to, from+maxSample)]
		if !d.phrases[string(phrase)] && !utf8.Valid(part[from:to]) {
			d.phrases[string(phrase)] = true
			d.sample = append(append(d.sample, ' '), phrase...)
		}
	}
	if len(d.sample) >= 2*d.foundAt {
		d.found, _ = choose(d.sample, candidates(d.sample, language)).member(d.sample)
		d.foundAt = len(d.sample)
	}
	return d.found
}

// candidates returns the families among which ICU chooses. The first counts where ICU has too little to go by. ICU
// counts a language's 64 most frequent trigrams, and a few names of channels have none of them.
func candidates(sample []byte, language string) []family {
	usual := usualFor(sample)
	language, _, _ = strings.Cut(language, "-")
	all := slices.DeleteFunc(slices.Clone(families), func(f family) bool { return !slices.Contains(strings.Fields(f.languages), language) })
	switch {
	case len(all) > 0 && !slices.Contains(all, usual):
		return all
	case len(all) > 0, usual == turkish:
	default:
		all = slices.DeleteFunc(slices.Clone(families), func(f family) bool { return f.latin && !usual.latin })
	}
	return slices.Insert(all, 0, usual)
}

// usualFor tells the three most common encodings of lists apart. A word in another script has no letter of ASCII, and
// Turkish has ĞİŞğış where Windows-1252 has letters of Icelandic.
func usualFor(sample []byte) family {
	otherScript, onlyTurkish := 0, 0 // votes for, less votes against
	for from, to := range foreignRuns(sample, endsWord) {
		if slices.Min(sample[from:to]) < utf8.RuneSelf {
			otherScript--
		} else if to-from > 1 {
			otherScript++
		}
	}
	for _, c := range sample {
		if strings.IndexByte("\xd0\xdd\xde\xf0\xfd\xfe", c) >= 0 {
			onlyTurkish++
		} else if c >= utf8.RuneSelf && strings.IndexByte("\xc7\xd6\xdc\xe2\xe7\xf6\xfc\x92", c) < 0 { // Turkish also has ÇÖÜâçöü’
			onlyTurkish--
		}
	}
	switch {
	case otherScript > 0:
		return cyrillic
	case onlyTurkish > 0:
		return turkish
	}
	return western
}

// choose returns the family that ICU prefers, or the first one if the lead over that may be chance.
func choose(sample []byte, among []family) family {
	results, _ := chardet.NewTextDetector().DetectAll(sample) // the only error is that there are none
	confidence := func(f family) (most int) {
		for _, r := range results {
			e, _ := htmlindex.Get(r.Charset) // the WHATWG's list lacks some, and so do the families
			if name, err := htmlindex.Name(e); err == nil && slices.Contains(strings.Fields(f.encodings), name) {
				most = max(most, r.Confidence)
			}
		}
		return most
	}
	// ICU skips symbols, and so may prefer an encoding in which half of the text is those.
	_, usual := among[0].member(sample)
	readable := slices.DeleteFunc(slices.Clone(among), func(f family) bool {
		_, symbols := f.member(sample)
		return symbols > usual+len(sample)/20
	})
	best := slices.MaxFunc(readable, func(a, b family) int { return cmp.Compare(confidence(a), confidence(b)) })
	// A confidence is 300 times the share of trigrams that ICU knows. Such a count varies by its square root, and
	// each further candidate is a further chance of a lucky lead.
	known := func(f family) float64 { return float64(confidence(f)*len(sample)) / 300 }
	chance := math.Sqrt((known(best) + known(among[0])) * math.Log(float64(len(among))))
	if confidence(best) > noEvidence && known(best)-known(among[0]) > chance {
		return best
	}
	return among[0]
}

// member returns the family's encoding in which a sample has the fewest symbols and control characters, and their number.
func (f family) member(sample []byte) (best encoding.Encoding, fewest int) {
	fewest = math.MaxInt
	for name := range strings.FieldsSeq(f.encodings) {
		e, _ := htmlindex.Get(name)             // a test asks for each
		text, _ := e.NewDecoder().Bytes(sample) // it replaces what is invalid
		symbols := 0
		for _, r := range bytes.Runes(text) {
			isPunctuation := unicode.Is(unicode.Quotation_Mark, r) || r > unicode.MaxLatin1 && unicode.IsPunct(r)
			if r >= utf8.RuneSelf && !isPunctuation && !unicode.In(r, unicode.L, unicode.M, unicode.Z) {
				symbols++
			}
		}
		if symbols < fewest {
			best, fewest = e, symbols
		}
	}
	return best, fewest
}
