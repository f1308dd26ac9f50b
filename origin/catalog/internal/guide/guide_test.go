package guide

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"encoding/xml"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/simplifiedchinese"
	"golang.org/x/text/encoding/unicode"
	"pgregory.net/rapid"
)

func wantsNews(sources ...string) Wants {
	return Wants{Sources: sources, Zone: time.UTC, Every: time.Hour, Limit: 1 << 30, Channels: map[string]time.Duration{"news.example": 48 * time.Hour}}
}

func readNews(r io.Reader, languages ...string) (*reading, error) {
	w := wantsNews()
	w.Languages = languages
	return read(context.Background(), r, "", &w, Disk{})
}

// allOf returns all programmes of a channel with their texts.
func allOf(t testing.TB, c *Channel) []Programme {
	t.Helper()
	from, to := time.Unix(-1, 0), time.Unix(1<<40, 0)
	all := c.WithOthers(c.Between(from, to), from, to)
	if err := Load(all); err != nil {
		t.Fatal(err)
	}
	return all
}

func item(start, stop, title string) string {
	return fmt.Sprintf("<programme start=%q stop=%q channel=\"News.Example\"><title>%s</title></programme>\n", start, stop, title)
}

func file(charset string, items ...string) string {
	return `<?xml version="1.0" encoding="` + charset + "\"?>\n<tv>\n" + strings.Join(items, "") + "</tv>\n"
}

func show(all []Programme) string {
	var out []string
	for _, p := range all {
		out = append(out, p.Start.Format("15:04")+"-"+p.End.Format("15:04")+" "+p.Title)
	}
	return strings.Join(out, "; ")
}

func zipped(text string) string {
	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	z.Write([]byte(text))
	z.Close()
	return b.String()
}

// Viewers get the same programmes however the file was saved, and whatever its grabber got wrong.
func TestFilesAsGrabbersWriteThem(t *testing.T) {
	f := func(text, want string) {
		t.Helper()
		g, err := readNews(strings.NewReader(text))
		if err != nil {
			t.Fatal(err)
		}
		if got := show(allOf(t, g.Channels["news.example"])); got != want || len(g.Channels) != 1 {
			t.Errorf("got %q of %d channels, want %q", got, len(g.Channels), want)
		}
	}
	one := func(charset, title string) string { return file(charset, item("202611252000", "202611252015", title)) }
	in := func(e encoding.Encoding, text string) string {
		out, err := e.NewEncoder().String(text)
		if err != nil {
			t.Fatal(err)
		}
		return out
	}
	const cafe = "20:00-20:15 Café"
	f(one("UTF-8", "Café"), cafe)
	f("\ufeff"+strings.ReplaceAll(one("utf-8", "Café"), "\n", "\r\n"), cafe)
	f("\ufeff"+one("ISO-8859-1", "Café"), cafe) // an editor has saved it anew
	f(zipped(one("UTF-8", "Café")), cafe)
	f(zipped(zipped(one("UTF-8", "Café"))), cafe) // by the server once more
	for _, name := range []string{"cafe.xml.xz", "cafe.xml.bz2"} {
		text, err := os.ReadFile(filepath.Join("testdata", name))
		if err != nil {
			t.Fatal(err)
		}
		f(string(text), cafe)
	}
	f(zipped(in(charmap.ISO8859_1, one("ISO-8859-1", "Café"))), cafe)
	f(in(charmap.Windows1252, one("UTF-8", "Café")), cafe)
	f(one("UTF-16", "Café"), cafe)
	for _, order := range []unicode.Endianness{unicode.LittleEndian, unicode.BigEndian} {
		f(in(unicode.UTF16(order, unicode.UseBOM), one("UTF-8", "Café")), cafe)
		f(in(unicode.UTF16(order, unicode.IgnoreBOM), one("UTF-16", "Café")), cafe)
	}
	f(in(charmap.Windows1251, one("windows-1251", "Время")), "20:00-20:15 Время")
	f(in(simplifiedchinese.GBK, one("GB2312", "新闻")), "20:00-20:15 新闻")
	f(one("UTF-8", "\n  Caf&eacute;\x01"), cafe)
	f(one("UTF-8", "<![CDATA[Café]]></title><title lang='de'>Kaffee"), cafe)
	f(one("UTF-8", "Tom & Jerry<br>again"), "20:00-20:15 Tom & Jerry again")
	f(one("UTF-8", "Café")+strings.ReplaceAll(one("UTF-8", "Other"), "News.", "sport."), cafe)

	f(file("UTF-8", item("202611252100", "", "C"), item("202611252000", "", "A"), item("202611252030", "202611251900", "B")), "20:00-20:30 A; 20:30-21:00 B; 21:00-22:00 C")
	f(file("UTF-8", item("202611252000", "202611252045", "A"), item("202611252000", "202611252010", "twice"), item("202611252030", "202611252100", "B")), "20:00-20:30 A; 20:00-20:10 twice; 20:30-21:00 B")
	f(file("UTF-8", item("202611252000", "202611252100", "Magazine"), item("202611252000", "202611252030", "A"), item("202611252030", "202611252100", "B")),
		"20:00-20:30 A; 20:00-21:00 Magazine; 20:30-21:00 B")
	f(file("UTF-8", item("202611252000", "", "A"), item("202611252000", "202611252010", " A "), item("202611252000", "202611252020", "B")), "20:00-20:20 B; 20:00-20:10 A")
	f(file("UTF-8", item("202611252000", "", "A"), item("202611272000", "202611272000", "empty"), item("202611272000", "202611272010", "B")), "20:00-21:00 A; 20:00-20:10 B; 20:00-20:00 empty")
}

func TestDates(t *testing.T) {
	zone := time.FixedZone("", 2*3600)
	for _, text := range []string{"20261125201500 +0000", "20261125211500 +0100", "20261125211500+0100", "202611252115 +01:00", "20261126014500 +0530",
		"20261125151500 -05", "20261125211500 BST", "20261125201500 utc", "20261125201500Z", "20261125231500 GMT+3", " 20261125221500 ", "202611252215",
		"2026-11-25T21:15:00+01:00", "2026-11-25T20:15:00.000Z", "2026-11-25 22:15", "2026/11/25 22:15:00", "20261125T201500Z"} {
		if got, err := parseDate(text, zone); err != nil || got != time.Date(2026, 11, 25, 20, 15, 0, 0, time.UTC) {
			t.Errorf("%q is %v, %v", text, got, err)
		}
	}
	if got, _ := parseDate("20261125240000 +0000", zone); got != time.Date(2026, 11, 26, 0, 0, 0, 0, time.UTC) {
		t.Errorf("midnight is %v", got)
	}
	for _, text := range []string{"", "25.11.2026 20:15", "25112026201500", "20261131201500", "20261125251500", "20261125201500 CST", "20261125201500 +2500", "1795637700"} {
		if got, err := parseDate(text, zone); err == nil {
			t.Errorf("%q is read as %v", text, got)
		}
	}
}

// The quick way to read a date changes no programme's time, and lets no wrong date pass.
func TestUsualDatesAreReadLikeAnyOther(t *testing.T) {
	const usual = "20261125201500 +0100"
	if _, ok := parseUsualDate(usual); !ok {
		t.Fatalf("%q is not usual", usual)
	}
	random := rand.New(rand.NewPCG(1, 2))
	for range 20_000 {
		text := []byte(usual)
		for range 1 + random.IntN(3) {
			const signs = "0123456789 +-.Z"
			text[random.IntN(len(text))] = signs[random.IntN(len(signs))]
		}
		got, ok := parseUsualDate(string(text))
		if want, err := parseAnyDate(string(text), time.UTC); ok && (err != nil || got != want) {
			t.Fatalf("%q is %v, and else %v, %v", text, got, want, err)
		}
	}
}

// An operator learns where a file is broken.
func TestBrokenFilesNameTheLine(t *testing.T) {
	f := func(text, want string) {
		t.Helper()
		if _, err := readNews(strings.NewReader(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	a := item("202611252000", "", "A")
	good := file("UTF-8", a, a)
	f(strings.TrimSuffix(good, "</tv>\n"), "line 5: the file is cut short")
	f(good[:len(good)-50], "line 4: the file is cut short")
	f(strings.TrimSuffix(zipped(good), "\x00"), "the file is cut short")
	f("", "there is no <tv>")
	f(`{"error": "expired"}`, "there is no <tv>")
	f("<tv></tv>", "no <programme>")
	f("<!DOCTYPE html>\n<html lang=en>\n<body>404</body></html>", "line 2: this is not XMLTV: it begins with <html>")
	f("<\x00t\x00v\x00>\x00", "utf-16le or utf-16be in catalog.guide_encodings")
	f("PK\x03\x04", "use gzip or xz")
	f(file("EBCDIC", a), `encoding "EBCDIC" is unknown`)
	f(file("UTF-8", item("25.11.2026", "", "A")), `line 3: "25.11.2026" is not a date`)
	f(file("UTF-8", item("202611252000", "", "A"+strings.Repeat("</title><title>B", maxElements))), "line 3: the programme has more than")

	w := wantsNews()
	w.Limit = 1 << 20
	for _, text := range []string{zipped("<tv>" + strings.Repeat(" ", 2<<20)), file("UTF-8", strings.Repeat(item("202611252000", "", strings.Repeat("&", 8000)), 40))} {
		if _, err := read(t.Context(), strings.NewReader(text), "", &w, Disk{}); err == nil || !strings.Contains(err.Error(), "1 MiB of catalog.guide_limit") {
			t.Errorf("got %v", err)
		}
	}
}

// Whatever stands in the place of any character of a programme, viewers get the programmes around it.
func TestOneBadCharacterCostsAtMostItsProgramme(t *testing.T) {
	middle := `<programme start="202611252100" channel="news.example"><title lang='de'>B</title><!-- c --><desc><![CDATA[d]]> &amp;</desc><new/></programme>`
	for i := range len(middle) {
		for _, bad := range []string{"", "<", ">", "&", `"`, "'", "/", "\x00", "\xff", "&#26;", "&#xd83d;", "]]>", "<b"} {
			broken := middle[:i] + bad + middle[i+1:]
			g, err := readNews(strings.NewReader(file("UTF-8", item("202611252000", "202611252100", "A"), broken, item("202611252200", "", "C"))))
			if err != nil {
				t.Fatalf("%s: %v", broken, err)
			}
			if got := show(allOf(t, g.Channels["news.example"])); !strings.Contains(got, "20:00-21:00 A") || !strings.Contains(got, "22:00-23:00 C") {
				t.Fatalf("%s: %s", broken, got)
			}
		}
	}
}

// Apps receive all that XMLTV defines, in the order of its DTD and with the preferred language first.
func TestElementsArePassedOn(t *testing.T) {
	f := func(given, want string, languages ...string) {
		t.Helper()
		g, err := readNews(strings.NewReader(`<?xml version="1.1"?><tv><programme channel="news.example" start="20261125"`+given+`</programme></tv>`), languages...)
		if err != nil {
			t.Fatal(err)
		}
		if got, _ := AppendXMLTV(nil, &allOf(t, g.Channels["news.example"])[0]); string(got) != cmp.Or(want, given) {
			t.Errorf("got  %s\nwant %s", got, cmp.Or(want, given))
		}
	}
	f(everything, "")
	f(` x-a="b"><new/><x-b>c</x-b><credits><actor>A</actor></credits><title>T</title><credits><director>D</director></credits><new/><desc/>`,
		`><title>T</title><credits><director>D</director><actor>A</actor></credits><new/>`)
	f(`><title>T</title><rating>PG</rating><length>5</length><review>Good</review><subtitles type="other"/><icon src="smb://host/a"/><image orient="p">a.jpg</image>`,
		`><title>T</title><subtitles/><rating><value>PG</value></rating><review type="text">Good</review><image orient="P">a.jpg</image>`)
	f(`><title>a < 12 &#26; ]]> <b and c &#55357;&#56832; &#146; AT&T; ?a&reg=1</title><credits><actor role="the "Boss"">A</credits><date>1999`,
		`><title>a &lt; 12 ]]&gt; &lt;b and c 😀 ’ AT&amp;T; ?a&amp;reg=1</title><credits><actor role="the &quot;Boss&quot;">A</actor></credits><date>1999</date>`)
	title := func(langs ...string) (all string) {
		for _, lang := range langs {
			all += `<title lang="` + lang + `">T</title>`
		}
		return ">" + all
	}
	f(title("en", "it", "fr", "ger", "de-AT"), title("de-AT", "ger", "fr", "en", "it"), "de-at", "fra")
	f(title("en", "de"), "")
}

// everything is a programme with each element and attribute of XMLTV.
const everything = ` pdc-start="20261125" vps-start="20261125" showview="1" videoplus="2" clumpidx="0/2">` +
	`<title lang="de">Fall</title><title lang="en">Case</title><sub-title lang="de">S</sub-title><desc lang="de">D &amp; E</desc>` +
	`<credits><director>A</director><actor role="R" guest="yes">B<image type="person">http://a/b</image><url system="s">http://a/c</url></actor>` +
	`<writer>C</writer><adapter>D</adapter><producer>E</producer><composer>F</composer><editor>G</editor><presenter>H</presenter>` +
	`<commentator>I</commentator><guest>J</guest></credits><date>1999</date><category lang="de">Krimi</category><keyword lang="de">K</keyword>` +
	`<language lang="de">L</language><orig-language lang="de">O</orig-language><length units="minutes">5</length>` +
	`<icon src="http://a/i?a&amp;b" width="1" height="2"/><url>http://a/u</url><country lang="de">DE</country>` +
	`<episode-num system="onscreen">S1E2</episode-num><episode-num system="xmltv_ns">0.1.</episode-num>` +
	`<video><present>yes</present><colour>no</colour><aspect>4:3</aspect><quality>HDTV</quality></video><audio><present>yes</present><stereo>mono</stereo></audio>` +
	`<previously-shown start="2001" channel="c"/><premiere lang="de">P</premiere><last-chance/><new/>` +
	`<subtitles type="teletext"><language lang="de">L</language></subtitles><rating system="FSK"><value>18</value><icon src="r.png"/></rating>` +
	`<star-rating system="s"><value>3/5</value><icon src="s.png"/></star-rating><review type="url" source="s" reviewer="r" lang="de">http://a/r</review>` +
	`<image type="poster" size="3" orient="P" system="s">http://a/p</image>`

// foreign is a file with many programmes of other channels. It notes the most memory in use while it is read.
type foreign struct {
	left  int
	chunk string
	most  uint64
	r     strings.Reader
}

func (f *foreign) Read(p []byte) (int, error) {
	if f.r.Len() == 0 {
		f.left--
		if f.left < 0 {
			return 0, io.EOF
		}
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		f.most = max(f.most, m.HeapAlloc)
		f.r.Reset(f.chunk)
	}
	return f.r.Read(p)
}

func readLarge(t testing.TB, megabytes int, channel string) (most uint64) {
	other := strings.Replace(item("202611252000", "202611252100", "A</title><desc>"+strings.Repeat("word ", 800)), "News.", channel, 1)
	f := &foreign{left: megabytes, chunk: strings.Repeat(other, 1<<20/len(other))}
	g, err := readNews(io.MultiReader(strings.NewReader("<tv>"), f, strings.NewReader(item("202611252000", "", "A")+"</tv>")))
	if err != nil || !strings.HasSuffix(show(allOf(t, g.Channels["news.example"])), "20:00-21:00 A") {
		t.Fatal(g, err)
	}
	return f.most
}

func TestMemoryDoesNotGrowWithTheTexts(t *testing.T) {
	for _, channel := range []string{"other.", "news."} {
		if small, large := readLarge(t, 1, channel), readLarge(t, 6, channel); large > small+2<<20 {
			t.Errorf("%s: %d bytes in use for 1 MB, %d for 6 MB", channel, small, large)
		}
	}
}

func BenchmarkRead300MB(b *testing.B) {
	b.SetBytes(300 << 20)
	for b.Loop() {
		b.ReportMetric(float64(readLarge(b, 300, "other.")>>20), "heap-MB")
	}
}

// At each minute the guide has the upper programme if there is one, else the lower.
func TestOverlay(t *testing.T) {
	minute := func(n int) time.Time { return time.Unix(int64(n)*60, 0).UTC() }
	titleAt := func(all []Programme, n int) string {
		if on := Between(all, minute(n), minute(n+1)); len(on) > 0 {
			return on[0].Title
		}
		return ""
	}
	rapid.Check(t, func(t *rapid.T) {
		layer := func(name string) (all []Programme) {
			for i := range rapid.IntRange(0, 6).Draw(t, "n") {
				start := rapid.IntRange(0, 30).Draw(t, "start")
				all = append(all, Programme{Title: fmt.Sprint(name, i), Start: minute(start), End: minute(start + rapid.IntRange(1, 15).Draw(t, "length"))})
			}
			return Settle(all)
		}
		top, below := layer("top"), layer("below")
		got := Overlay(top, below)
		if show(Settle(slices.Clone(got))) != show(got) {
			t.Fatalf("not in order: %s", show(got))
		}
		for n := range 50 {
			want := titleAt(top, n)
			if want == "" {
				want = titleAt(below, n)
			}
			if titleAt(got, n) != want {
				t.Fatalf("minute %d is not %q: %s", n, want, show(got))
			}
		}
	})
}

func FuzzRead(f *testing.F) {
	f.Add(file("UTF-8", `<channel id="news.example"><display-name>N</display-name><icon src="http://a/b"/></channel>`, item("202611252000 +0100", "", "A & <b>B")))
	f.Add(zipped(file("KOI8-R", item("2026-11-25T20:00Z", "20261126", "A"))))
	f.Add(`<tv><programme channel="news.example" start="20261125"` + everything + `<![CDATA[<]]>&#xd83d;&#xde00;</programme></tv>`)
	if packed, err := os.ReadFile("testdata/cafe.xml.xz"); err == nil {
		f.Add(string(packed))
	}
	f.Fuzz(func(t *testing.T, text string) {
		w := wantsNews()
		w.Limit = 4 << 20
		g, err := read(context.Background(), strings.NewReader(text), "", &w, Disk{})
		if err != nil || g.Channels["news.example"] == nil {
			return
		}
		c := g.Channels["news.example"]
		var end time.Time
		for _, p := range c.programmes(c.settled) {
			if p.Start.Before(end) || !p.End.After(p.Start) {
				t.Fatalf("%+v follows %v", p, end)
			}
			end = p.End
		}
		all := []byte("<tv>" + c.Names + c.Links)
		for _, p := range allOf(t, c) {
			all, _ = AppendXMLTV(append(all, "<programme"...), &p)
			all = append(all, "</programme>"...)
			if p.Title == "" {
				t.Fatalf("no title: %s", all)
			}
		}
		if err := xml.Unmarshal(append(all, "</tv>"...), new(struct{})); err != nil || bytes.ContainsAny(all, "\r\n") {
			t.Fatalf("%v: %q", err, all)
		}
	})
}
