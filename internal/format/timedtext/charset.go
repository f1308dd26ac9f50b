package timedtext

import (
	"bytes"
	"math"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/htmlindex"
	wide "golang.org/x/text/encoding/unicode"
	"golang.org/x/text/unicode/norm"
)

// A spelling is how some languages are written in files that are not Unicode.
type spelling struct {
	languages, encodings string
	letters              string              // that are not ASCII, in lower case, roughly by how frequent they are
	script               *unicode.RangeTable // of the rest of its characters, if there are thousands
}

const (
	western  = "windows-1252"
	central  = "windows-1250 iso-8859-2"
	cyrillic = "windows-1251 koi8-u iso-8859-5 ibm866"
	baltic   = "windows-1257 iso-8859-13 iso-8859-4"
)

// Of two spellings that fit alike, the first counts.
var spellings = []spelling{
	{"fr en", western + " iso-8859-15", "éàèêçôîùâûœëï", nil},
	{"es gl eu", western, "áíóéñúü", nil},
	{"pt", western, "ãéçáêóíõúàâô", nil},
	{"de", western, "üäöß", nil},
	{"it ca", western, "èàòéùìíóçúïü", nil},
	{"nl af sq", western, "ëéïçèóê", nil},
	{"sv fi", western, "äöåé", nil},
	{"da no nb nn", western, "åøæé", nil},
	{"is fo", western, "ðáíþéóæöúýø", nil},
	{"pl", central, "łęążóśćńź", nil},
	{"cs", central, "íáěéřžýčšůúňťďó", nil},
	{"sk", central, "áíčýžšúéťľôňďäóĺŕ", nil},
	{"hu", central, "éáöóőíüúű", nil},
	{"hr sr bs sl", central, "šćčžđ", nil},
	{"ro", central + " iso-8859-16", "ăţşîâțș", nil},
	{"tr az", "windows-1254", "ıüşçğöİâî", nil},
	{"lt", baltic, "ėšųįžąūčę", nil},
	{"lv", baltic, "āēīšūņļžķģč", nil},
	{"et", baltic, "äõüöšž", nil},
	{"vi", "windows-1258", "\u0301\u0323\u0300ôđê\u0309ươàáâă\u0303óúéùíè", nil},
	{"ru bg", cyrillic, "оеаинтсрвлкмдпуяыьзбгчйжхшюъцэщфё", nil},
	{"uk be", cyrillic, "оаниіетвркслудмпязьбгчйхжцшюєїщфыўэёґ", nil},
	{"sr mk", cyrillic, "аиоентрсјвдкумплзгбшчцћжњљхђфќѓџѕ", nil},
	{"el", "windows-1253 iso-8859-7", "αοετνισρπκμυηςλίάέόδγήωύχθώφβξζψϊΐϋ", nil},
	{"he", "windows-1255", "יוהאלתמרבשנעכדםחקפסןזגצטךףץ", nil},
	{"ar fa ur", "windows-1256 iso-8859-6", "اليمنوتهرأبدكعسفةقحذجشطصخىإزضثغءئظآؤکگپچژ\u064b\u064e\u064f\u0650\u0651\u0652\u0640", nil},
	{"th", "windows-874", "า่นรอ้กเมงัยวีดลทไคตหะสิบแขปจุพืช็ใู์ำโถึผณญซษศธฟภฉๆ๊ฐฝฮ๋", nil},
	{"zh", "gb18030", "的我你是了不一们这他么有在好来没个就那到要说吗会什人为以吧能上去她很想看知道得可对啊都也还子过事样生时现下大里做出怎和真点把中用给天后", unicode.Han},
	{"zh", "big5", "的我你是了不一們這他麼有在好來沒個就那到要說嗎會什人為以吧能上去她很想看知道得可對啊都也還子過事樣生時現下大裡做出怎和真點把中用給天後", unicode.Han},
	{"ja", "shift_jis euc-jp", "いのなたてっしかはだとにんうるでがすまらもこれをあーりくよそきさおけどねンえわちスつせ", unicode.Han},
	{"ko", "euc-kr", "이다는어가지그고요아에하을나은해리니서도게있한거내기사야로를의말시수자네만여라까면들안데했마제", unicode.Hangul},
}

// decode returns a file as UTF-8. Where that is not its encoding, it chooses the one in which the text is most likely.
func decode(file []byte, language string) string {
	var zeros [2]int
	for i, b := range file[:min(len(file), 4096)] {
		if b == 0 {
			zeros[i%2]++
		}
	}
	// Half of the bytes of each time are zero in UTF-16, and always the same half.
	if bytes.HasPrefix(file, []byte("\xff\xfe")) || bytes.HasPrefix(file, []byte("\xfe\xff")) || zeros[1] > 8+4*zeros[0] {
		return convert(wide.UTF16(wide.LittleEndian, wide.UseBOM), file)
	} else if zeros[0] > 8+4*zeros[1] {
		return convert(wide.UTF16(wide.BigEndian, wide.UseBOM), file)
	}
	file = bytes.TrimPrefix(file, []byte("\ufeff")) // it may stand before another encoding
	var sample []byte
	good, bad := 0, 0 // lines that are not ASCII, by whether they are UTF-8
	for line := range bytes.Lines(file) {
		if !utf8.Valid(line) {
			bad++
		} else if utf8.RuneCount(line) < len(line) {
			good++
		} else {
			continue
		}
		sample = append(sample, line[:min(len(line), 16<<10-len(sample))]...)
	}
	if bad == 0 {
		return string(file)
	}
	if good < bad {
		return guess(sample, language)(file)
	}
	// An editor or a muxer has put lines of another encoding into UTF-8.
	var text strings.Builder
	other := guess(bytes.Join(slices.DeleteFunc(bytes.Split(sample, []byte("\n")), utf8.Valid), []byte("\n")), language)
	for line := range bytes.Lines(file) {
		if valid := bytes.ToValidUTF8(line, nil); len(valid) == len(line) || utf8.RuneCount(valid) < len(valid) {
			text.Write(valid)
		} else {
			text.WriteString(other(line))
		}
	}
	return text.String()
}

func convert(e encoding.Encoding, p []byte) string {
	text, _ := e.NewDecoder().Bytes(p) // it replaces what is invalid
	return string(text)
}

// guess returns the decoder for a sample. The language decides unless the text is clearly in another.
func guess(sample []byte, language string) func([]byte) string {
	language, _, _ = strings.Cut(language, "-")
	var best encoding.Encoding
	least := math.Inf(1)
	for _, s := range spellings {
		for i, name := range strings.Fields(s.encodings) {
			e, _ := htmlindex.Get(name) // a test asks for each
			cost := s.cost(convert(e, sample)) + float64(i)
			if slices.Contains(strings.Fields(s.languages), language) {
				cost = 0.8*cost - 10
			}
			if cost < least {
				best, least = e, cost
			}
		}
	}
	return func(p []byte) string { return norm.NFC.String(convert(best, p)) } // Windows-1258 has accents apart
}

// cost returns roughly how many bits a text needs for what is not ASCII, if it is in this spelling.
func (s *spelling) cost(text string) (bits float64) {
	ranks := map[rune]float64{}
	for i, r := range []rune(s.letters) {
		ranks[r] = float64(i)
	}
	isLatin := strings.ContainsFunc(s.letters, func(r rune) bool { return unicode.Is(unicode.Latin, r) })
	last := ' '
	for _, r := range text {
		rank, known := ranks[r]
		if !known {
			rank, known = ranks[unicode.ToLower(r)]
			if known {
				rank = 2*rank + 8
			}
		}
		switch {
		case r < utf8.RuneSelf:
		case known:
			bits += 2 + math.Log2(rank+2)
		case s.script != nil && (unicode.In(r, s.script, unicode.Hiragana, unicode.Katakana) && r < 0xff00 || r >= 0x3000 && r <= 0x303f || r > 0xff00 && r < 0xff60):
			bits += 13
		case strings.ContainsRune("‘’“”„«»–—…¿¡°€\u00a0،؟؛♪", r):
			bits += 6
		case unicode.IsControl(r) || r == utf8.RuneError:
			bits += 40
		default:
			bits += 20
		}
		if unicode.IsLetter(last) && unicode.IsLetter(r) && max(last, r) >= utf8.RuneSelf {
			switch mixed := min(last, r) < utf8.RuneSelf; {
			case unicode.IsLower(last) && unicode.IsUpper(r), mixed && !isLatin:
				bits += 8
			case !mixed && isLatin:
				bits += 4
			}
		}
		if last == '’' && unicode.Is(unicode.Greek, r) { // the byte is Ά in the other encoding of Greek
			bits += 8
		}
		last = r
	}
	return bits
}
