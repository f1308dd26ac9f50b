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

// Viewers see the names of channels as the list's author typed them, however few of them have other letters than ASCII.
func TestListsOfChannelsAreDecoded(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for _, c := range channelNames {
		names := strings.Split(c[1], ",")
		f := func(some ...string) {
			t.Helper()
			list := listOf(some)
			if got := Decode(savedAs(t, c[0], list), Options{}); string(got) != list {
				t.Errorf("%s: %q are garbled", c[0], some[max(0, len(some)-12):])
			}
		}
		f(names...)
		for _, name := range names {
			f(name)
		}
		for n := range 200 {
			random.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
			f(names[:2+n%10]...)
		}
		f(append(strings.Split(strings.Repeat("The News Channel,", 600), ","), names[:3]...)...)
	}
}

// A tool that cuts a text within a character does not garble the rest.
func TestUTF8WithADamagedByteStaysUTF8(t *testing.T) {
	text := channelNames[0][1]
	if got := Decode([]byte(text+"\xd0\n"), Options{}); string(got) != text+"\uFFFD\n" {
		t.Errorf("%q", got)
	}
}

func TestEachAlphabetNamesEncodingsThatExist(t *testing.T) {
	for _, a := range alphabets {
		for name := range strings.FieldsSeq(a.encodings) {
			savedAs(t, name, "")
		}
	}
}

// An EPG is read as it arrives. Its first accent may come late, and a character may lie across two parts.
func TestAReaderDecodesEachPart(t *testing.T) {
	f := func(name, text string) {
		t.Helper()
		r, err := NewReader(iotest.HalfReader(bytes.NewReader(savedAs(t, name, text))))
		if err != nil {
			t.Fatal(err)
		}
		if got, err := io.ReadAll(r); err != nil || string(got) != text {
			t.Errorf("%s, %.50q: %v, it ends in %q", name, text, err, got[max(0, len(got)-50):])
		}
	}
	ascii := strings.Repeat("<title>The News</title>\n", partSize/8)
	f("utf-8", "")
	f("utf-8", ascii+"<title>Café</title>")
	f("utf-8", strings.Repeat("新闻", partSize))
	f("utf-16le", ascii+"<title>Время</title>")
	f("windows-1252", `<?xml version="1.0" encoding="UTF-8"?>`+ascii+"<title>Café</title>")
	f("windows-1251", ascii+strings.Repeat("<title>Вечерние новости</title>\n", partSize/8))
	f("windows-1257", `<?xml version="1.0" encoding="windows-1257"?>`+ascii+"<title>Žinios ir dėžė</title>")
}
