package teletext

// The character sets of EN 300 706 section 15. Latin ones differ in thirteen characters, which are in the places
// of these.
const national = "#$@[\\]^_`{|}~"

// latin are these characters by language.
var latin = map[string]string{
	"english":    "£$@←½→↑#―¼‖¾÷",
	"german":     "#$§ÄÖÜ^_°äöüß",
	"swedish":    "#¤ÉÄÖÅÜ_éäöåü",
	"italian":    "£$é°ç→↑#ùàòèì",
	"french":     "éïàëêùî#èâôûç",
	"spanish":    "ç$¡áéíóú¿üñèà",
	"czech":      "#ůčťžýířéáěúš",
	"polish":     "#ńąŻŚŁćóężśłź",
	"turkish":    "₺ğİŞÖÇÜĞışöçü",
	"croatian":   "#ËČĆŽĐŠëčćžđš",
	"romanian":   "#¤ȚÂȘĂÎıțâșăî",
	"estonian":   "#õŠÄÖŽÜÕšäöžü",
	"lithuanian": "#$ŠėęŽčūšąųžį",
}

// others are characters 0x40 to 0x7e of sets that are not Latin.
var others = map[string]string{
	"serbian":   "ЧАБЦДЕФГХИЈКЛМНОПЌРСТУВЃЉЊЗЋЖЂШЏчабцдефгхијклмнопќрстувѓљњзћжђш",
	"russian":   "ЮАБЦДЕФГХИЙКЛМНОПЯРСТУЖВЬЪЗШЭЩЧЫюабцдефгхийклмнопярстужвьъзшэщч",
	"ukrainian": "ЮАБЦДЕФГХИЙКЛМНОПЯРСТУЖВЬІЗШЄЩЧЇюабцдефгхийклмнопярстужвьізшєщч",
	"greek":     "ΐΑΒΓΔΕΖΗΘΙΚΛΜΝΞΟΠΡ΄ΣΤΥΦΧΨΩΪΫάέήίΰαβγδεζηθικλμνξοπρςστυφχψωϊϋόύώ",
}

// sets are the character sets by region and by what the page's header says.
var sets = map[int][8]string{
	0: {"english", "german", "swedish", "italian", "french", "spanish", "czech"},
	1: {"polish", "german", "swedish", "italian", "french", "", "czech"},
	2: {"english", "german", "swedish", "italian", "french", "spanish", "turkish"},
	3: {5: "croatian", 7: "romanian"},
	4: {"serbian", "german", "estonian", "lithuanian", "russian", "ukrainian", "czech"},
	6: {6: "turkish", 7: "greek"},
}

// regionOf is the region that receivers in a language's countries are set to: many broadcasters do not signal it.
var regionOf = map[string]int{"pol": 1, "tur": 2, "hrv": 3, "slv": 3, "bos": 3, "ron": 3, "rum": 3, "srp": 4,
	"est": 4, "lav": 4, "lit": 4, "rus": 4, "bul": 4, "ukr": 4, "ell": 6, "gre": 6}

// charset returns characters 0x20 to 0x7f.
func charset(region, option int) *[96]rune {
	name := sets[region][option]
	if name == "" {
		name = sets[0][option]
	}
	var set [96]rune
	for i := range set {
		set[i] = rune(0x20 + i)
	}
	set[0x7f-0x20] = '■'
	replace := []rune(latin[name])
	for i, c := range national {
		if i < len(replace) {
			set[c-0x20] = replace[i]
		}
	}
	for i, c := range []rune(others[name]) {
		set[0x20+i] = c
	}
	switch name {
	case "russian":
		set['&'-0x20] = 'ы'
	case "ukrainian":
		set['&'-0x20] = 'ї'
	case "greek":
		set['<'-0x20], set['>'-0x20] = '«', '»'
	}
	return &set
}

// marks are the accents of lines X/26, by mode.
var marks = [15]rune{'\u0300', '\u0301', '\u0302', '\u0303', '\u0304', '\u0306', '\u0307', '\u0308', '\u0323', '\u030a', '\u0327', '\u0332', '\u030b', '\u0328', '\u030c'}

// supplement is the second Latin set, from 0x20 on. "": there is none in that place.
var supplement = [96]string{
	" ", "¡", "¢", "£", "$", "¥", "#", "§", "¤", "‘", "“", "«", "←", "↑", "→", "↓",
	"°", "±", "²", "³", "×", "µ", "¶", "·", "÷", "’", "”", "»", "¼", "½", "¾", "¿",
	"", "`", "´", "ˆ", "˜", "¯", "˘", "˙", "¨", "", "˚", "¸", "_", "˝", "˛", "ˇ",
	"―", "¹", "®", "©", "™", "♪", "₠", "‰", "α", "", "", "", "⅛", "⅜", "⅝", "⅞",
	"Ω", "Æ", "Đ", "ª", "Ħ", "", "IJ", "Ŀ", "Ł", "Ø", "Œ", "º", "Þ", "Ŧ", "Ŋ", "ŉ",
	"ĸ", "æ", "đ", "ð", "ħ", "ı", "ij", "ŀ", "ł", "ø", "œ", "ß", "þ", "ŧ", "ŋ", "■",
}
