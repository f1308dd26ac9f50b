package textfile

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/iotest"

	"golang.org/x/text/encoding/htmlindex"
)

func savedAs(t testing.TB, name, text string) []byte {
	t.Helper()
	e, err := htmlindex.Get(name)
	if err != nil {
		t.Fatal(name, err)
	}
	file, err := e.NewEncoder().Bytes([]byte(text))
	if err != nil {
		t.Fatal(name, err)
	}
	return file
}

func listOf(names []string) string {
	list := "#EXTM3U\r\n"
	for i, name := range names {
		list += fmt.Sprintf("#EXTINF:-1 tvg-id=\"c%d\" tvg-logo=\"http://cdn.example.com/station/images/logo.png\" group-title=\"Entertainment\",%s\r\n"+
			"http://stream.example.com/live/the-station/and/its/long/address/%d/index.m3u8?token=0123456789abcdef\r\n", i, name, i)
	}
	return list
}

var channelNames = [][2]string{
	{"windows-1251", "Первый канал,Россия 1,Матч ТВ,НТВ,Пятый канал,Культура,Карусель,ОТР,ТВ Центр,РЕН ТВ,Спас,СТС,Домашний,ТВ-3,Пятница!,Звезда,Мир,ТНТ,Муз-ТВ," +
		"Discovery Наука HD,Дом кино,Охота и рыбалка,Моя планета,Телеканал «Дождь»,Новий канал,Україна 24,Інтер,Кинопремьера,National Geographic Россия,БНТ 1"},
	{"windows-1254", "TRT Çocuk,TRT Müzik,Habertürk,Ülke TV,Kanal Fırat,Eğitim TV,Şampiyon Spor,İstanbul TV,Doğa ve Yaşam,Akıllı TV,Işık TV,Kadırga TV,Köy TV," +
		"National Geographic Türkiye,Beşiktaş TV,Fenerbahçe TV,Diyarbakır TV,Altaş TV,Güneydoğu TV,Çiftçi TV,Sinema Yerli Aşk,Discovery Channel Canlı,Elazığ Kanal 23"},
	{"windows-1252", "Télé Québec,France Ô,Chérie 25,L’Équipe,Ciné+ Émotion,RMC Découverte,Été TV,Südwest,München TV,WDR Köln,Österreich 1,Fußball Größen,Aragón TV," +
		"España Directo,Canal Sur Andalucía,TV Canção Nova,RTP Memória,SIC Notícias,RTP Açores,TV 2 Østjylland,Kunskapskanalen Växjö,Città TV,Sjónvarp Símans,Yle Älä,Caméra à la une"},
}

// read decodes a file both at once and as it arrives, which must agree.
func read(t testing.TB, file, given string) (string, Guess) {
	t.Helper()
	text, guess := Decode([]byte(file), given)
	r, err := NewReader(iotest.HalfReader(strings.NewReader(file)), given)
	if err != nil {
		t.Fatal(err)
	}
	if streamed, err := io.ReadAll(r); err != nil || !bytes.Equal(streamed, text) || r.Guess() != guess {
		t.Fatalf("%.80q: the reader has %.80q with %+v and %v, and Decode %.80q with %+v", file, streamed, r.Guess(), err, text, guess)
	}
	return string(text), guess
}

// Viewers see the names of channels as the list's author typed them, and the operator learns of the guess.
func TestListsOfChannelsAreDecoded(t *testing.T) {
	for _, c := range channelNames {
		list := listOf(strings.Split(c[1], ","))
		isKnown := c[0] != "windows-1254" // ICU takes Turkish names for Western ones
		if got, guess := read(t, string(savedAs(t, c[0], list)), ""); guess.Line != 2 || isKnown && (got != list || guess.Encoding != c[0]) {
			t.Errorf("%s is read as %+v", c[0], guess)
		}
		if got, guess := read(t, list, ""); got != list || guess != (Guess{}) {
			t.Errorf("the names of %s in UTF-8 are read as %+v", c[0], guess)
		}
	}
}

// However files were joined, no name in UTF-8 is garbled, and the right encoding mends all the others.
func TestALineInUTF8StaysBesideAnyOther(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	forms := []string{"#EXTINF:-1,%s\n", "%s\r\n", "%s\r", "<title>%s</title>", `{"name":"%s"},`}
	for n := range 300 {
		old, form := channelNames[n%len(channelNames)], forms[n%len(forms)]
		var file, want string
		var inUTF8 []string
		for range 1 + random.IntN(12) {
			from := channelNames[random.IntN(len(channelNames))]
			names := strings.Split(from[1], ",")
			line := fmt.Sprintf(form, names[random.IntN(len(names))])
			want += line
			if from == old && random.IntN(3) > 0 {
				line = string(savedAs(t, old[0], line))
			} else {
				inUTF8 = append(inUTF8, line)
			}
			file += line
		}
		got, guess := read(t, file, "")
		for _, line := range inUTF8 {
			if !strings.Contains(got, line) {
				t.Fatalf("%q is garbled in %q", line, got)
			}
		}
		if (guess == Guess{}) != (file == want) {
			t.Fatalf("%q has the guess %+v", file, guess)
		}
		if got, guess := read(t, file, old[0]); got != want || guess != (Guess{}) {
			t.Fatalf("as %s: %q with %+v, want %q", old[0], got, guess, want)
		}
	}
}

func TestWhatDecidesAboutTheEncoding(t *testing.T) {
	f := func(file, given, want string, wantGuess Guess) {
		t.Helper()
		if got, guess := read(t, file, given); got != want || guess != wantGuess {
			t.Errorf("%.80q as %q: it ends in %q with %+v", file, given, got[max(0, len(got)-80):], guess)
		}
	}
	in := func(name, text string) string { return string(savedAs(t, name, text)) }
	xml := func(name, text string) string {
		return `<?xml version="1.0" encoding="` + name + `"?><a>` + text + "</a>\n"
	}
	stated := func(name, text, given string) {
		t.Helper()
		f(in(name, text), given, text, Guess{})
	}
	f("", "", "", Guess{})
	f("\uFEFFTélé\r\n\r\nT\xe9l\xe9", "", "Télé\r\n\r\nTélé", Guess{Western, 3})
	f("a\rb\rGr\xfc\xdfe", "", "a\rb\rGrüße", Guess{Western, 3})
	f("Télé\nРосси\xd1 1\nМатч", "", "Télé\nРосси\uFFFD 1\nМатч", Guess{"utf-8", 2})
	f("Caf\xe9", "utf-8", "Caf\uFFFD", Guess{})
	stated("windows-1257", "Žinios", "cp1257")
	stated("utf-16be", "Žinios\n", "utf-16be")
	f("\xff\xfe"+in("utf-16le", "Žinios"), "gbk", "Žinios", Guess{})

	stated("windows-1257", xml("windows-1257", "Žinios"), "")
	stated("windows-1257", xml("ISO-8859-1", "Žinios"), "windows-1257")
	stated("utf-8", xml("ISO-8859-1", "Télé"), "")
	stated("utf-16le", xml("UTF-16", "Время"), "")
	stated("iso-2022-jp", xml("ISO-2022-JP", "ニュース"), "")
	gbk := xml("GBK", "什么</a><a>新闻") // the first is valid UTF-8 by chance
	f(xml("UTF-8", "Télé")+in("gbk", gbk)+xml("UTF-8", "Télé"), "", xml("UTF-8", "Télé")+gbk+xml("UTF-8", "Télé"), Guess{})
	f("\uFEFF"+gbk, "", gbk, Guess{})

	// An EPG is read in parts. Its first accent may come at the end of one, and a character may lie across two.
	const line = "<title>The News</title>\n"
	ascii := strings.Repeat(line, partSize/len(line)-1)
	russian := "<title>Я</title>\n" + strings.Repeat("<title>Вечерние новости на первом канале</title>\n", 20)
	f(in("windows-1251", ascii+russian+ascii+russian), "", ascii+russian+ascii+russian, Guess{"windows-1251", partSize / len(line)})
	stated("utf-8", "a"+strings.Repeat("新闻", partSize/5), "")
	stated("gbk", xml("GBK", ascii+"什么</a><a>新闻"+strings.Repeat(line, 5)+"<a>什么"), "")
}

// The right encoding gives the right letters also to a short line that is UTF-8 by chance, and spares real UTF-8.
func TestAStatedEncodingTakesTheLinesThatAreUTF8ByChance(t *testing.T) {
	const inUTF8 = "Télé\nKöln\nÉté\nРоссия\n新闻\n"
	for _, c := range [][4]string{
		{"gbk", "什么\n- 为什么?\n#EXTINF:-1,谢谢 HD\n", "我不知道\n", inUTF8},
		{"windows-1251", "Ні\n<i>Ці!</i>\nЯ…\n", "Добре\n", inUTF8 + "Ми\nTom и Jerry\nFace à face\n"},
		{"windows-1250", "", "Dača\n", inUTF8 + "Мир\nНТВ\nŚląsk\n"},
		{Western, "", "Grüße\n", inUTF8 + "Ivan М.\n"},
	} {
		chance, other := string(savedAs(t, c[0], c[1])), string(savedAs(t, c[0], c[2]))
		if got, _ := read(t, chance+c[3]+other+c[3]+chance, c[0]); got != c[1]+c[3]+c[2]+c[3]+c[1] {
			t.Errorf("%s: %q", c[0], got)
		}
		if got, _ := read(t, chance, c[0]); got != chance {
			t.Errorf("%s: a file that is all UTF-8 has become %q", c[0], got)
		}
		if got, _ := read(t, chance+other, ""); !strings.HasPrefix(got, chance) {
			t.Errorf("%s: a guess has overruled UTF-8 in %q", c[0], got)
		}
	}
	declared := `<?xml version="1.0" encoding="windows-1251"?><a>Добре</a>` + strings.Repeat("<a>b</a>", partSize/8) + "<a>Ні</a>"
	if got, _ := read(t, string(savedAs(t, "windows-1251", declared)), ""); got != declared {
		t.Errorf("a later part ends in %q", got[len(got)-20:])
	}
}

// A damaged byte at the start of an EPG does not decide about a part in another encoding that follows.
func TestDamageDecidesOnlyAboutItsPart(t *testing.T) {
	r, err := NewReader(strings.NewReader("Росси\xd1\n"+strings.Repeat("<a>b</a>", partSize/8)+"T\xe9l\xe9"), "")
	if err != nil {
		t.Fatal(err)
	}
	text, err := io.ReadAll(r)
	if err != nil || !bytes.HasPrefix(text, []byte("Росси\uFFFD\n")) || !bytes.HasSuffix(text, []byte("Télé")) || r.Guess() != (Guess{Western, 1}) {
		t.Errorf("%.20q with %+v, %v", text, r.Guess(), err)
	}
}

func TestEncodingsHaveStandardNames(t *testing.T) {
	for given, want := range map[string]string{"": "", " CP1251": "windows-1251", "latin2": "iso-8859-2", "UTF8": "utf-8"} {
		if got, err := EncodingName(given); got != want || err != nil {
			t.Errorf("%q: %q, %v", given, got, err)
		}
	}
	for _, given := range []string{"russian", " ", "iso-2022-kr", "x-user-defined"} {
		if _, err := EncodingName(given); err == nil {
			t.Errorf("%q is taken", given)
		}
	}
}

func TestOtherLettersAreToldFromAnotherTitle(t *testing.T) {
	for _, c := range [][3]string{
		{"Россия", "Ðîññèÿ", "windows-1251"},
		{"T茅l茅", "Télé", "gb18030"}, // UTF-8 beside a line that was not
		{"Россия", "Ìàò÷", ""},
		{"Télé", "Télé", ""},
		{"News", "Sport", ""},
	} {
		if got := (Guess{Western, 1}).Respells(c[0], c[1]); got != c[2] {
			t.Errorf("%s to %s: %q", c[0], c[1], got)
		}
	}
}

func BenchmarkReader(b *testing.B) {
	for _, name := range []string{"utf-8", "windows-1251"} {
		file := savedAs(b, name, strings.Repeat("<programme start=\"20260101\"><title>Вечерние новости на первом канале</title></programme>\n", 1<<17))
		b.Run(name, func(b *testing.B) {
			b.SetBytes(int64(len(file)))
			for b.Loop() {
				r, err := NewReader(bytes.NewReader(file), "")
				if err == nil {
					_, err = io.Copy(io.Discard, r)
				}
				if err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
