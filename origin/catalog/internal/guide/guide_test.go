package guide

import (
	"bytes"
	"compress/gzip"
	"context"
	"fmt"
	"io"
	"log/slog"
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

func news(key string) bool { return key == "news.example" }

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
		g, err := Read(t.Context(), strings.NewReader(text), news, time.UTC)
		if err != nil {
			t.Fatal(err)
		}
		if got := show(g.Channels["news.example"].Programmes); got != want || len(g.Channels) != 1 {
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
	f(file("UTF-8", item("202611252000", "202611252045", "A"), item("202611252000", "202611252010", "twice"), item("202611252030", "202611252100", "B")), "20:00-20:30 A; 20:30-21:00 B")
	f(file("UTF-8", item("202611252000", "", "A"), item("202611272000", "202611272000", "empty"), item("202611272000", "202611272010", "B")), "20:00-21:00 A; 20:00-20:10 B")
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

// An operator learns where a file is broken.
func TestBrokenFilesNameTheLine(t *testing.T) {
	f := func(text, want string) {
		t.Helper()
		if _, err := Read(t.Context(), strings.NewReader(text), news, time.UTC); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	a := item("202611252000", "", "A")
	good := file("UTF-8", a, a)
	f(strings.TrimSuffix(good, "</tv>\n"), "line 5: the file is cut short")
	f(good[:len(good)-50], "line 4: the file is cut short")
	f(strings.TrimSuffix(zipped(good), "\x00"), "unexpected EOF")
	f(strings.Replace(good, "</programme>", "", 1), "line 5: </tv> ends no element")
	f("", "no <programme>")
	f("<html>\n<body>404</body></html>", "line 1: this is not XMLTV")
	f("\xfd7zXZ\x00", "use gzip")
	f(file("EBCDIC", a), `encoding "EBCDIC" is unknown`)
	f(file("UTF-8", item("25.11.2026", "", "A")), `line 3: "25.11.2026" is not a date`)
	f(file("UTF-8", item("202611252000", "", strings.Repeat("a", maxToken+9000))), "line 3: a tag or text has more than")
	f("<tv>"+strings.Repeat("<a>", 100), "nested")
}

// foreign is a file with many programmes of other channels. It notes the most memory in use while it is read.
type foreign struct {
	left  int
	chunk string
	most  uint64
	r     strings.Reader
}

func (f *foreign) Read(p []byte) (int, error) {
	if f.r.Len() == 0 {
		if f.left--; f.left < 0 {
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

func readLarge(t testing.TB, megabytes int) (most uint64) {
	other := strings.Replace(item("202611252000", "202611252100", strings.Repeat("word ", 80)), "News.", "other.", 1)
	f := &foreign{left: megabytes, chunk: strings.Repeat(other, 1<<20/len(other))}
	g, err := Read(t.Context(), io.MultiReader(strings.NewReader("<tv>"), f, strings.NewReader(item("202611252000", "", "A")+"</tv>")), news, time.UTC)
	if err != nil || show(g.Channels["news.example"].Programmes) != "20:00-21:00 A" {
		t.Fatal(g, err)
	}
	return f.most
}

func TestMemoryDoesNotGrowWithOtherChannels(t *testing.T) {
	if small, large := readLarge(t, 1), readLarge(t, 6); large > small+2<<20 {
		t.Errorf("%d bytes in use for 1 MB, %d for 6 MB", small, large)
	}
}

func BenchmarkRead300MB(b *testing.B) {
	b.SetBytes(300 << 20)
	for b.Loop() {
		b.ReportMetric(float64(readLarge(b, 300)>>20), "heap-MB")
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

// The guide follows its file, outlasts a broken one and a restart, and keeps yesterday for catch-up.
func TestFileKeepsTheLastGoodGuide(t *testing.T) {
	dir, reads := t.TempDir(), map[bool]int{}
	w := Wants{File: filepath.Join(dir, "guide.xml"), Zone: time.UTC, Channels: map[string]time.Duration{"news.example": 48 * time.Hour}}
	open := func() *File {
		return NewFile(filepath.Join(dir, "store", "guide.json"), 0, slog.New(slog.DiscardHandler), func(ok bool) { reads[ok]++ })
	}
	f, today := open(), time.Now().UTC()
	on := func(day int, title string) string {
		return item(today.AddDate(0, 0, day).Format("20060102150405"), "", title)
	}
	step := func(text, titles, warning string) {
		t.Helper()
		if text != "" {
			if err := os.WriteFile(w.File, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		f.Refresh(t.Context(), w)
		f.Refresh(t.Context(), w)
		var got []string
		if c := f.Guide().Channels["news.example"]; c != nil {
			for _, p := range c.Programmes {
				got = append(got, p.Title)
			}
		}
		if strings.Join(got, " ") != titles || !strings.Contains(f.Warning(), warning) || warning == "" && f.Warning() != "" {
			t.Fatalf("got %q with warning %q, want %q with %q", got, f.Warning(), titles, warning)
		}
	}
	step("", "", "no such file")
	step(file("UTF-8", on(-5, "old"), on(-1, "yesterday"), on(1, "planned")), "old yesterday planned", "")
	step("<tv>\n<programme", "old yesterday planned", "guide.xml cannot be used, so the last good EPG stays: line 2")
	f = open()
	step("", "old yesterday planned", "line 2")
	step(file("UTF-8", on(2, "later"), item("soon", "", "bad"), strings.Replace(on(1, "match"), "News.", "sport.", 1)), "yesterday later", "left out (1), the first on line 4")
	w.Channels = map[string]time.Duration{"news.example": 48 * time.Hour, "absent": 0}
	step("", "yesterday later", "left out")
	if reads[true] != 2 || reads[false] != 3 {
		t.Errorf("read %v times", reads)
	}
	w.Channels = map[string]time.Duration{"news.example": 48 * time.Hour, "sport.example": 0}
	if step("", "yesterday later", "left out"); f.Guide().Channels["sport.example"] == nil {
		t.Error("a channel that began has no programmes")
	}
	step(file("UTF-8", strings.Replace(on(1, "a day without the news"), "News.", "sport.", 1)), "yesterday", "")
	step(file("UTF-8", on(2, "later")), "yesterday later", "")
	f.keepFree = 1 << 60
	step(file("UTF-8", on(3, "unsaved")), "yesterday unsaved", "")
	f = open()
	step("broken", "yesterday later", "no <programme>")
}

func FuzzRead(f *testing.F) {
	f.Add(file("UTF-8", `<channel id="news.example"><display-name>N</display-name><icon src="http://a/b"/></channel>`, item("202611252000 +0100", "", "A & <b>B")))
	f.Add(zipped(file("KOI8-R", item("2026-11-25T20:00Z", "20261126", "A"))))
	f.Fuzz(func(t *testing.T, text string) {
		g, err := Read(context.Background(), strings.NewReader(text), news, time.UTC)
		if err != nil || g.Channels["news.example"] == nil {
			return
		}
		var end time.Time
		for _, p := range g.Channels["news.example"].Programmes {
			if p.Title == "" || p.Start.Before(end) || !p.End.After(p.Start) {
				t.Fatalf("%+v follows %v", p, end)
			}
			end = p.End
		}
	})
}
