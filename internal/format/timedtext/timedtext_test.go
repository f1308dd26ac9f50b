package timedtext

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/encoding/unicode"
)

// shown returns cues as "START-END[ SETTINGS] TEXT", in seconds, with | for a line break.
func shown(t *testing.T, file, encoding string) string {
	t.Helper()
	f, err := Parse([]byte(file), encoding, 25)
	if err != nil {
		return err.Error()
	}
	var all []string
	for _, c := range f.Cues {
		all = append(all, strings.TrimSpace(c.Start.String()+"-"+c.End.String()+" "+c.Settings)+" "+strings.ReplaceAll(c.Text, "\n", "|"))
	}
	return strings.Join(all, "; ")
}

const assHeader = "[Script Info]\n[V4+ Styles]\nFormat: Name, Italic, Alignment\nStyle: Default,0,2\nStyle: Thought,-1,8\n[Events]\nFormat: Layer, Start, End, Style, Name, MarginL, MarginR, MarginV, Effect, Text\n"

func ass(texts ...string) string {
	return assHeader + "Dialogue: 0,0:00:01.00,0:00:02.00,Default,,0,0,0,," + strings.Join(texts, "\nDialogue: 0,0:00:01.00,0:00:02.00,Default,,0,0,0,,")
}

var formats = []struct{ name, file, want string }{
	{"SubRip", "1\r\n00:00:01,000 --> 00:00:02,500\r\nOne\r\n<I>two\r\n\r\n2\r\n00:00:03,000 --> 00:00:04,000 X1:10 X2:20\r\n<font color=\"red\">1984</font>\r\n\r\n", "1s-2.5s One|<i>two</i>; 3s-4s 1984"},
	{"SubRip by hand", "\ufeff1\r0:0:3.5-->0:0:4\r{\\an8}a < b && <Tom> &amp; x\r\rgoes on\r2\r00:00:01:250 -> 00:00:02:000\r42", "1.25s-2s 42; 3.5s-4s line:0 a &lt; b &amp;&amp; &lt;Tom&gt; &amp; x|goes on"},
	{"SubRip with double spacing, cut short", "1\n\n00:00:01,000 --> 00:00:02,000\n\nOne\n\n\n\n2\n\n00:00:03,000 --> 00:00:04,000\n\n42\n\n\n\n3\n", "1s-2s One; 3s-4s 42"},
	{"SubRip from a word processor", "1\n00:00:01,000\u00a0–>\u00a000:00:02,000\nOne\n\n2\n00:00:03,000 → 00:00:04,000\nTwo", "1s-2s One; 3s-4s Two"},
	{"SubRip from a converter", "1\n00:00:01,000 --> 00:00:02,000\n<I see> {b}{sic}{/b}<br />{c:$ff}<strong>a</strong> <i class=\"x\">b</i> {Y:i}c", "1s-2s &lt;I see&gt; <b>{sic}|a</b> <i>b c</i>"},
	{"automatic captions", "WEBVTT\n\n00:01.000 --> 00:02.000\n \nso<00:01.500><c> yes</c>\n \nnext\n00:03.000 --> 00:04.000\nEnd", "1s-2s so yes; 3s-4s End"},
	{"a wrong byte order mark", "\ufeff{25}{50}K\xf6ln\n{75}{100}Gr\xfc\xdfe", "1s-2s Köln; 3s-4s Grüße"},
	{"bad cues", "1\n00:00:01,000 --> 00:00:02,000\nGood\n\n2\n00:00:0x,000 --> 00:00:03,000\nLost\n\n3\n00:00:05,000 --> 00:00:04,000\nBackwards\n\n4\n00:00:06,000 --> 00:00:07,000\n\n5\n00:00:08,000 --> 00:00:09,000\nA --> B\n", "1s-2s Good; 8s-9s A --&gt; B"},
	{"WebVTT", "WEBVTT\n\nSTYLE\n::cue {color: red}\n\nfirst\n00:01.000 --> 00:02.000 line:10% region:x align:start\n<v Ann><c.loud>Hi</c> <00:01.500><ruby>東<rt>ひがし</rt></ruby>\n\nNOTE no text\n", "1s-2s line:10% align:start Hi <ruby>東<rt>ひがし</rt></ruby>"},
	{"SubViewer", "[INFORMATION]\n[END INFORMATION]\n00:00:01.00,00:00:02.50\nOne[br]two\n", "1s-2.5s One|two"},
	{"MicroDVD", "{25}{50}{y:i}One|two\n{100}{}Open\n{150}{175}{c:$ff}End", "1s-2s <i>One</i>|two; 4s-6s Open; 6s-7s End"},
	{"MicroDVD with its rate", "{1}{1}50\n{50}{100}One", "1s-2s One"},
	{"MPL2", "[10][25]/One|two", "1s-2.5s <i>One</i>|two"},
	{"SAMI", "<SAMI><BODY>\n<SYNC Start=1000><P Class=KRCC>One<br>\ntwo<P Class=ENCC>other\n<SYNC Start=1500><P Class=ENCC>other\n<SYNC Start=2000><P Class=KRCC>&nbsp;\n</BODY></SAMI>", "1s-2s One|two"},
	{"TTML", `<?xml version="1.0" encoding="UTF-16"?><tt xmlns="http://www.w3.org/ns/ttml" ttp:tickRate="10"><body><div><p begin="10t" end="00:00:02:15">A &lt; B<br/><span tts:fontStyle="italic">two</span></p><p begin="3s" dur="500ms">End</p><p`, "1s-2.5s A &lt; B|<i>two</i>; 3s-3.5s End"},
	{"ASS", ass(`Good{check this} morning,\hSato\N\N{\i1\blur2}Come{\i0} in\nnow`), "1s-2s Good morning, Sato|<i>Come</i> in now"},
	{"signs", ass(`{\p1}m 0 0 l 100 0{\p0}`, `{\pos(1,2)\bord3\b1}Bakery`, `{\bord0}Bakery`, `{\alpha&HFF&}hidden`, `{\an7\p2}m 1 1{\p0}Top`) + "\nDialogue: 0,0:00:02.00,0:00:02.04,Default,,0,0,0,,Bakery", "1s-2.04s <b>Bakery</b>; 1s-2s line:0 Top"},
	{"styles and karaoke", assHeader + "Dialogue: 0,0:00:01.00,0:00:02.00,Thought,,0,0,0,,Hm\nComment: 0,0:00:03.00,0:00:04.00,Default,,0,0,0,,note\nDialogue: broken\n" +
		"Comment: 0,0:00:05.00,0:00:06.00,Default,,0,0,0,karaoke,{\\k20}la{\\k20}la\nDialogue: 0,0:00:05.00,0:00:05.20,Default,,0,0,0,fx,la", "1s-2s line:0 <i>Hm</i>; 5s-6s lala"},
	{"SSA", "[V4 Styles]\nFormat: Name, Alignment\nStyle: A,6\n[Events]\nFormat: Marked, Start, End, Style, Text\nDialogue: Marked=0,0:00:01.00,0:00:02.00,*A,One, two", "1s-2s line:0 One, two"},
	{"VobSub", "\x00\x00\x01\xba", "it has bitmaps and no text"},
	{"HTML", "<html>Not found</html>", "it has no subtitles in a format such as SRT, ASS or WebVTT"},
}

func TestViewersReadTheWordsOfEachFormatAndNothingElse(t *testing.T) {
	for _, c := range formats {
		if got := shown(t, c.file, ""); got != c.want {
			t.Errorf("%s:\n got %s\nwant %s", c.name, got, c.want)
		}
	}
}

// Viewers read the right letters if the operator gives the encoding, and often without that. A guess is reported.
func TestTheEncodingIsGivenOrGuessed(t *testing.T) {
	misread := []string{"ru ibm866", "uk koi8-u", "el windows-1253", "lt windows-1257", "th windows-874"} // by ICU
	for _, c := range [][3]string{
		{"de", "windows-1252", "Ich weiß nicht, wo die Schlüssel sind.|Wir müssen früh nach Köln fahren.|Das wäre schön, aber ich höre nichts.|Grüße an die Brüder!"},
		{"fr", "windows-1252", "Je ne sais pas où sont les clés.|À bientôt, mon cœur.|Ça va être un très bel été.|Il est déjà parti à la gare."},
		{"pl", "windows-1250 iso-8859-2", "Nie wiem, gdzie są moje książki.|Może już śpią i nie przyjdą na kolację.|Powiedział, że nie ma pieniędzy na podróż.|Przepraszam, ale muszę się przygotować do pracy.|Dziękuję, że się pani o mnie nie martwiła.|To się nie stanie, dopóki jesteśmy w domu."},
		{"cs", "windows-1250 iso-8859-2", "Nevím, kde jsou moje klíče.|Proč jsi mi to neřekl, když jsme přišli domů?|Myslím, že se na to podíváme později.|Potřebuji, aby ses o něj postaral.|Je to pro nás poslední příležitost.|Přijde na nádraží a počká na ostatní."},
		{"hu", "windows-1250", "Először a tűzről beszélünk.|Nem tudom, hogy hol van a kulcs és a pénz.|Azt mondta, hogy megvárja az első vonatot.|Ez egy nagyon szép és erős történet.|Meg kell találnunk az öreg házat az erdőben.|Szeretnék még egy kérdést feltenni az ügyről."},
		{"tr", "windows-1254", "Yarın ışıkları açacağız, değil mi?|Anahtarların nerede olduğunu bilmiyorum.|Çocuklar için bir şey aldım."},
		{"ru", "windows-1251 koi8-r iso-8859-5 ibm866", "Привет, как у тебя сегодня дела?|Я не знаю, что он сказал на работе.|Почему ты не пришёл домой после этого?|Нам надо поговорить о том, что произошло."},
		{"uk", "windows-1251 koi8-u", "Ми їдемо до міста, і це є добре.|Я не знаю, що він сказав на роботі.|Чому ти не прийшов додому після того?|Нам треба поговорити про те, що сталося."},
		{"el", "windows-1253 iso-8859-7", "Άκου, δεν ξέρω πού είναι το σπίτι.|Πρέπει να πάμε στην πόλη με το τρένο.|Αυτό είναι για τον πατέρα και τη μητέρα του."},
		{"he", "windows-1255", "אני לא יודע איפה הבית שלך|הוא אמר את זה לכל הילדים של השכנים|אנחנו צריכים לדבר על מה שהיה שם"},
		{"ar", "windows-1256 iso-8859-6", "لا أعرف أين هو المنزل|يجب أن نذهب إلى المدينة في الصباح|هذا هو الرجل الذي كان في السيارة"},
		{"lt", "windows-1257", "Nežinau, kur yra mano raktai.|Aš tavęs laukiau prie upės.|Jų vaikai grįžo į mokyklą.|Ačiū, kad atėjai."},
		{"th", "windows-874", "ฉันไม่รู้ว่าบ้านของคุณอยู่ที่ไหน|พรุ่งนี้เราจะไปโรงเรียนด้วยกัน|ผู้หญิงคนนั้นเป็นเพื่อนของฉัน"},
		{"zh", "gbk", "我不知道你们的房子在哪里。|他说明天会来这个地方。"},
		{"zh-Hant", "big5", "我不知道你們的房子在哪裡。|他說明天會來這個地方。"},
		{"ja", "shift_jis euc-jp", "あなたの家がどこにあるか知りません。|明日また来てください。"},
		{"ko", "euc-kr", "나는 당신의 집이 어디에 있는지 모릅니다.|그는 내일 다시 온다고 했습니다."},
	} {
		for name := range strings.FieldsSeq(c[1]) {
			e, _ := htmlindex.Get(name)
			file, err := e.NewEncoder().String("1\n00:00:01,000 --> 00:00:02,000\n" + strings.ReplaceAll(c[2], "|", "\n"))
			if got := shown(t, file, name); err != nil || got != "1s-2s "+c[2] {
				t.Errorf("%s as %s: %s, %v", c[0], name, got, err)
			}
			read, _ := Parse([]byte(file), "", 25)
			isRight := shown(t, file, "") == "1s-2s "+c[2]
			if read.Guess.Line != 3 || isRight == slices.Contains(misread, c[0]+" "+name) {
				t.Errorf("%s in %s is guessed as %+v, which is right: %t", c[0], name, read.Guess, isRight)
			}
		}
	}
}

func TestUTF16NeedsAByteOrderMarkOrItsName(t *testing.T) {
	marked, _ := unicode.UTF16(unicode.BigEndian, unicode.UseBOM).NewEncoder().String("1\n00:00:01,000 --> 00:00:02,000\nKöln")
	for _, c := range [][3]string{{marked, "", "1s-2s Köln"}, {marked[2:], "utf-16be", "1s-2s Köln"}, {marked[2:], "", "give it the encoding utf-16le or utf-16be"}} {
		if got := shown(t, c[0], c[1]); !strings.HasSuffix(got, c[2]) {
			t.Errorf("%q as %q: %s", c[0], c[1], got)
		}
	}
}

var ownTags = regexp.MustCompile(`</?(?:b|i|u|ruby|rt)>`)

func FuzzCuesAreValidWebVTT(f *testing.F) {
	for _, c := range formats {
		f.Add([]byte(c.file))
	}
	for _, c := range documents {
		f.Add([]byte(c.file))
	}
	f.Add([]byte(stl("10000000", tti(10, 1, 0xff, 0, "One"))))
	f.Fuzz(func(t *testing.T, file []byte) {
		read, _ := Parse(file, "", 0)
		cues := read.Cues
		for i, c := range cues {
			if bare := ownTags.ReplaceAllString(c.Text, ""); !utf8.ValidString(c.Text) || strings.ContainsAny(bare, "<>\r") || strings.Contains("\n"+c.Text+"\n", "\n\n") ||
				strings.Contains(c.Text+c.Settings, "-->") || c.Start < 0 || c.End <= c.Start || i > 0 && c.Start < cues[i-1].Start {
				t.Fatalf("%+v", c)
			}
		}
	})
}
