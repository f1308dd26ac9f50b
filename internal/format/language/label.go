package language

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// A Label is what a video's file, or the name of a file beside it, says of a track.
type Label struct {
	Language, Title                               string `json:",omitempty"`
	Default, Forced, Impaired, Describes, Comment bool   `json:",omitempty"`
}

// SDH are the characteristics of subtitles for the deaf and hard of hearing (HLSbis 4.4.6.1).
const SDH = "public.accessibility.transcribes-spoken-dialog,public.accessibility.describes-music-and-sound"

func phrases(all string) *regexp.Regexp {
	return regexp.MustCompile(`(?i)(?:^|[^\pL\pN])(?:` + all + `)(?:$|[^\pL\pN])`)
}

// The words by which titles and file names state roles, and those that tell viewers nothing.
var (
	forced    = phrases(`forced|foreign(?: parts)?(?: only)?|erzwungen\pL*|forc[ée]e?s?|for[zç]ad[oa]s?|forzat[io]|форс\pL*`)
	notForced = phrases(`(?:non|not|no)[ -]?forced`)
	impaired  = phrases(`sdh|cc|hi|hoh|hearing[ _-]impaired|hard of hearing|closed captions?|hörgeschädigt\pL*|(?:mal)?entendants|sordos|non udenti`)
	describes = phrases(`(?-i:AD)|dvs|audio[ -]?des[ck]ri\pL+|descriptive(?: audio| video)?|described(?: video)?|visually[ _-]impaired|hörfilm\pL*|тифлокомментари\pL+`)
	comment   = phrases(`commentar(?:y|ies)|(?:audio|regie)?kommentar\pL*|commentaires?|coment[aá]rios?|commento|комментари\pL+`)
	technical = regexp.MustCompile(`(?i)^(?:\d+(?:k|ch|kbps|khz|bit)?|mono|st[eé]r[eé]o|surround|sound|audio|track|subs?|subtitles?|full|default|original|main|` +
		`aac|lc|he|e|e?ac3?|dd|ddp|dts|hd|ma|es|x|master|truehd|atmos|dolby|digital|plus|flac|l?pcm|opus|vorbis|mp[23]|kbps|kb|kbit|s|khz|bit|ch|channels?|srt|subrip|ass|ssa|utf|text)$`)
	region = regexp.MustCompile(`^([A-Za-z]{2,3})[-_]([A-Za-z]{2}|\d{3}|[Hh]an[st]|[Ll]atn|[Cc]yrl)$`)
)

func wordsOf(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return !unicode.In(r, unicode.L, unicode.N, unicode.M) })
}

// find returns the tag of a language and its name for itself, for a code or a name in that language or in English.
// It knows more languages than [Tag].
func find(word string) (tag, name string) {
	tag, name = Tag(word)
	if name != "" || word == "" || word[0] == '-' {
		return tag, name
	}
	base, rest, more := strings.Cut(word, "-")
	for line := range strings.Lines(languages + rarer) {
		codes, own, _ := strings.Cut(strings.TrimSpace(line), " ")
		all := strings.Split(codes, ",")
		if slices.ContainsFunc(append(all, own), func(c string) bool { return strings.EqualFold(c, base) }) {
			tag, name = all[0], own
			if name == "" {
				tag, name = Tag(tag)
			}
			if more {
				return tag + "-" + rest, name + " (" + rest + ")"
			}
			return tag, name
		}
	}
	return word, ""
}

// rarer has more languages in the form of languages, and then other words for those that are there.
const rarer = `af,afr,afrikaans Afrikaans
am,amh,amharic አማርኛ
az,aze,azerbaijani Azərbaycanca
be,bel,belarusian Беларуская
bs,bos,bosnian Bosanski
eo,epo,esperanto Esperanto
fil,tl,tgl,tagalog Filipino
fo,fao,faroese Føroyskt
gu,guj,gujarati ગુજરાતી
km,khm,khmer ខ្មែរ
kn,kan,kannada ಕನ್ನಡ
ku,kur,kurdish Kurdî
ky,kir,kyrgyz Кыргызча
lb,ltz,luxembourgish Lëtzebuergesch
lo,lao ລາວ
ml,mal,malayalam മലയാളം
mn,mon,mongolian Монгол
mr,mar,marathi मराठी
my,mya,bur,burmese မြန်မာ
nb,nob,bokmal,bokmål Norsk bokmål
ne,nep,nepali नेपाली
nn,nno,nynorsk Norsk nynorsk
pa,pan,punjabi ਪੰਜਾਬੀ
ps,pus,pashto پښتو
si,sin,sinhala සිංහල
so,som,somali Soomaali
sw,swa,swahili Kiswahili
tg,tgk,tajik Тоҷикӣ
uz,uzb,uzbek Oʻzbekcha
yue,cantonese 粵語
zu,zul,zulu isiZulu
ar,arabic
bg,bulgarian
bn,bengali
ca,catalan
cs,czech,cz
cy,welsh
da,danish
de,german
el,greek
es,spanish,espanol,castellano
es-419,latino
et,estonian
eu,basque
fa,persian,farsi
fi,finnish
fr,french,francais
ga,irish
gl,galician
he,hebrew,iw
hi,hindi
hr,croatian,scr
hu,hungarian
hy,armenian
id,indonesian
is,icelandic
it,italian
ja,japanese,jp
ka,georgian
kk,kazakh
ko,korean
lt,lithuanian
lv,latvian
mk,macedonian
ms,malay
mt,maltese
nl,dutch
no,norwegian
pl,polish
pt,portuguese
pt-BR,brazilian,pob,pb,ptbr
ro,romanian
ru,russian
sk,slovak
sl,slovenian
sq,albanian
sr,serbian,scc
sv,swedish
ta,tamil
te,telugu
th,thai
tr,turkish
uk,ukrainian
ur,urdu
vi,vietnamese
zh,chinese,mandarin
zh-Hans,chs,sc
zh-Hant,cht,tc
`

// ParseLabel reads what the name of a subtitle file has beside the video's, such as de.forced, pt_BR or English (SDH).
func ParseLabel(text string) (l Label) {
	var rest []string
	for part := range strings.SplitSeq(text, ".") {
		words := wordsOf(part)
		if m := region.FindStringSubmatch(part); m != nil && !impaired.MatchString(m[2]) {
			if sub := strings.ToUpper(m[2]); len(sub) == 4 {
				words = []string{m[1] + "-" + sub[:1] + strings.ToLower(sub[1:])}
			} else {
				words = []string{m[1] + "-" + sub}
			}
		}
		for i, word := range words {
			// A code within a phrase is rather a word, as in "made by no one".
			if tag, name := find(word); name != "" && l.Language == "" && (len(word) > 3 || len(words) <= 2 || i == 0 && len(word) == 3) {
				l.Language = tag
			} else if strings.EqualFold(word, "default") {
				l.Default = true
			} else {
				rest = append(rest, word)
			}
		}
	}
	l.Title = strings.Join(rest, " ")
	l = l.Completed(false)
	if !l.titleInforms() {
		l.Title = ""
	}
	return l
}

// Completed returns the label with the language and the roles that only its title states.
func (l Label) Completed(isAudio bool) Label {
	for _, word := range wordsOf(l.Title) {
		if tag, name := find(word); l.Language == "" && name != "" && len(word) > 3 {
			l.Language = tag
		}
	}
	if isAudio {
		l.Forced, l.Describes = false, l.Describes || describes.MatchString(l.Title)
	} else {
		l.Forced = l.Forced || forced.MatchString(l.Title) && !notForced.MatchString(l.Title)
		l.Impaired = l.Impaired || impaired.MatchString(l.Title)
	}
	l.Comment = l.Comment || comment.MatchString(l.Title)
	return l
}

// Tag returns the tag of its language.
func (l Label) Tag() string {
	tag, _ := find(l.Language)
	return tag
}

func (l Label) namesLanguage(word string) bool {
	tag, name := find(word)
	base, _, _ := strings.Cut(l.Tag(), "-")
	return name != "" && (tag == base || tag == l.Tag())
}

// titleInforms reports whether the title says more than the language, the role and the format.
func (l Label) titleInforms() bool {
	title := l.Title
	for _, role := range []*regexp.Regexp{notForced, forced, impaired, describes, comment} {
		title = role.ReplaceAllString(title, " ")
	}
	return slices.ContainsFunc(wordsOf(title), func(word string) bool { return !technical.MatchString(word) && !l.namesLanguage(word) })
}

// Role returns the word for what the track is for, or "" for the usual one.
func (l Label) Role() string {
	role, _ := l.role()
	return role
}

func (l Label) role() (string, *regexp.Regexp) {
	switch {
	case l.Forced:
		return "forced", forced
	case l.Describes:
		return "AD", describes
	case l.Impaired:
		return "SDH", impaired
	case l.Comment:
		return "commentary", comment
	}
	return "", nil
}

// Name returns what menus call the track: its language and role, and its title if that says more. unknown stands for a
// language that is not known.
func (l Label) Name(unknown string) string {
	tag, name := find(l.Language)
	name, title := cmp.Or(name, tag), ""
	if l.titleInforms() || name == "" && l.Role() == "" {
		title = strings.ReplaceAll(l.Title, `"`, "'") // a playlist cannot quote them
	}
	switch {
	case title == "":
		name = cmp.Or(name, unknown)
	case name == "" || slices.ContainsFunc(wordsOf(title), func(word string) bool { return len(word) > 3 && l.namesLanguage(word) }):
		name = title
	default:
		name += " - " + title
	}
	if role, stated := l.role(); role != "" && !stated.MatchString(title) {
		name += " (" + role + ")"
	}
	return name
}
