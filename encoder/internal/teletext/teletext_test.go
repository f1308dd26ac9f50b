package teletext_test

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/encoder/internal/teletext"
	"weir/encoder/internal/teletext/teletexttest"
	"weir/internal/format/mpegts"
)

// film has FFmpeg make a transport stream, and adds the captions.
func film(t *testing.T, seconds int, captions ...teletexttest.Caption) []byte {
	t.Helper()
	out, err := exec.Command("ffmpeg", "-v", "error", "-f", "lavfi", "-i", fmt.Sprint("color=black:size=64x36:rate=25:d=", seconds), "-f", "lavfi", "-i", fmt.Sprint("anullsrc=d=", seconds),
		"-c:v", "libx264", "-preset", "ultrafast", "-c:a", "aac", "-f", "mpegts", "-").Output()
	if err != nil {
		t.Fatal(err)
	}
	return teletexttest.Add(t, out, captions...)
}

// A viewer reads a caption from its time on, and nothing when it has been cleared, each language by itself.
func TestCaptionsOfEachPageBeginAndEnd(t *testing.T) {
	stream := teletexttest.Stream(teletexttest.Caption{Text: "one & <two>"}, teletexttest.Caption{At: time.Second, Impaired: true, Text: "\x03(music) \x07who?"},
		teletexttest.Caption{At: 2 * time.Second}, teletexttest.Caption{At: 3 * time.Second, Option: 4, Text: "}ber"})
	r := teletext.NewReader(bytes.NewReader(stream))
	pages, err := r.Pages()
	if err != nil || len(pages) != 2 || pages[0].Language != "deu" || pages[0].Impaired || !pages[1].Impaired {
		t.Fatal(pages, err)
	}
	for _, want := range []teletext.Caption{{0, 0, "one &amp; &lt;two&gt;"}, {1, time.Second, "<c.yellow>(music)</c>  who?"}, {0, 2 * time.Second, ""}, {0, 3 * time.Second, "über"}} {
		c, err := r.Next()
		if err != nil {
			t.Fatal(err)
		}
		if c.Page != want.Page || c.Text != want.Text || (c.At-want.At).Abs() > time.Millisecond {
			t.Errorf("%+v, want %+v", c, want)
		}
	}
}

// captions returns the text of each caption in a stream, separated by "|".
func captions(stream []byte) string {
	var all []string
	r := teletext.NewReader(bytes.NewReader(stream))
	for c, err := r.Next(); err == nil; c, err = r.Next() {
		all = append(all, c.Text)
	}
	return strings.Join(all, "|")
}

// Viewers see all accents of a caption, and none of the previous caption.
func TestEnhancementPackets(t *testing.T) {
	f := func(want string, list ...teletexttest.Caption) {
		t.Helper()
		if got := captions(teletexttest.Stream(list...)); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
	var acute []teletexttest.Accent
	for i := range 15 { // more than one packet holds
		acute = append(acute, teletexttest.Accent{Column: i, Mark: 2, Letter: 'e'})
	}
	f(strings.Repeat("é", 15), teletexttest.Caption{Text: strings.Repeat("e", 15), Accents: acute})
	f("és|né", teletexttest.Caption{Text: "es", Accents: acute[:1]}, teletexttest.Caption{Text: "ne", Accents: acute[1:2], Update: true})
	f("&lt;b", teletexttest.Caption{Text: "ab", Accents: []teletexttest.Accent{{Letter: '<'}}})
}

// With bad reception, the rows of another page must not appear as subtitles.
func TestDamagedHeaderEndsThePreviousPage(t *testing.T) {
	stream := teletexttest.Stream(teletexttest.Caption{Text: "one"}, teletexttest.Caption{Impaired: true, Text: "other"})
	headers := bytes.SplitAfter(stream, []byte{0xe4, 0x40, 0xa8})[1:] // framing code, magazine 1, row 0
	for _, h := range headers[1:3] {                                  // those between the two pages
		h[0] ^= 3
	}
	if got := captions(stream); got != "one" {
		t.Errorf("%q", got)
	}
}

// All characters of all sets are those that FFmpeg's decoder, libzvbi, reads.
func TestCharactersAreThoseOfLibzvbi(t *testing.T) {
	tier.Long(t)
	tier.FFmpegWith(t, "decoder", "libzvbi_teletextdec")
	var captions []teletexttest.Caption
	for option := range byte(8) {
		for from := byte(0x21); from < 0x7f; from += 32 {
			var text []byte
			for c := from; c < from+32 && c < 0x7f; c++ {
				text = append(text, c)
			}
			captions = append(captions, teletexttest.Caption{At: time.Duration(len(captions)) * 200 * time.Millisecond, Text: string(text), Option: option<<2&4 | option&2 | option>>2})
		}
	}
	accented := teletexttest.Caption{At: time.Duration(len(captions)) * 200 * time.Millisecond, Text: "..........."}
	for i, mark := range []byte{1, 2, 3, 4, 7, 8, 10, 11, 13, 14, 15} {
		accented.Accents = append(accented.Accents, teletexttest.Accent{Column: i, Mark: mark, Letter: "eeanzoacues"[i]})
	}
	captions = append(captions, accented)
	stream := film(t, 7, captions...)
	name := filepath.Join(t.TempDir(), "a.ts")
	if err := os.WriteFile(name, stream, 0o600); err != nil {
		t.Fatal(err)
	}
	// libzvbi uses lookalikes for these characters.
	alike := strings.NewReplacer("—", "―", "Ƶ", "Ż", "\ue800", "₺", "Ð", "Đ", "ð", "đ", "Ţ", "Ț", "ţ", "ț", "Ş", "Ș", "ş", "ș", "Ǎ", "Ă", "ǎ", "ă", "Í", "Î",
		"ȩ", "ę", "Ѝ", "Й", "ѝ", "й", "ï", "ї", "ʹ", "΄", "\u0374", "΄", `\`, "")
	f := func(language string, region int, options string) {
		t.Helper()
		out, err := exec.Command("ffmpeg", "-v", "error", "-txt_format", "text", "-txt_default_region", fmt.Sprint(region<<3), "-i", name, "-map", "0:s", "-f", "webvtt", "-").Output()
		if err != nil {
			t.Fatal(err)
		}
		var want []string
		for line := range strings.Lines(string(out)) {
			line = strings.TrimSpace(line)
			if line != "" && line != "WEBVTT" && !strings.Contains(line, " --> ") {
				want = append(want, line)
			}
		}
		r := teletext.NewReader(bytes.NewReader(teletexttest.InLanguage(stream, language)))
		for i := 0; ; i++ {
			c, err := r.Next()
			if err != nil {
				if i != len(want) {
					t.Errorf("%s: %d captions, libzvbi reads %d", language, i, len(want))
				}
				break
			}
			got := strings.NewReplacer("&amp;", "&", "&lt;", "<", "&gt;", ">").Replace(c.Text)
			if i < len(want) && (i == len(want)-1 || strings.Contains(options, fmt.Sprint(i/3))) && alike.Replace(got) != alike.Replace(want[i]) {
				t.Errorf("%s, option %d:\n%s, libzvbi reads\n%s", language, i/3, got, want[i])
			}
		}
	}
	f("deu", 0, "0123456")
	f("pol", 1, "0")
	f("tur", 2, "6")
	f("hrv", 3, "57")
	f("rus", 4, "02345")
	f("ell", 6, "7")
}

// Whatever a broadcaster sends, the reader comes to its end, and writes WebVTT that has no empty line.
func FuzzReader(f *testing.F) {
	f.Add(teletexttest.Stream(teletexttest.Caption{Text: "one"}, teletexttest.Caption{At: time.Second, Option: 3, Text: "\x01a\x0d\x11b"}))
	f.Add(bytes.Repeat([]byte{0x47}, 3*188))
	f.Fuzz(func(t *testing.T, stream []byte) {
		r := teletext.NewReader(bytes.NewReader(stream))
		pages, err := r.Pages()
		for err == nil {
			var c teletext.Caption
			if c, err = r.Next(); c.Page >= len(pages) && err == nil || strings.Contains(c.Text, "\n\n") || strings.Contains(c.Text, "-->") {
				t.Errorf("%+v", c)
			}
		}
	})
}

// MPEG-TS gets the lines of the listed page with the header that ends it, and none of the other pages.
func TestOnlyTheLinesOfSubtitlesAreKept(t *testing.T) {
	var units payloads
	d := mpegts.NewDemuxer(&units, mpegts.DemuxerOptions{})
	d.Write(teletexttest.Stream(teletexttest.Caption{Text: "listed"}, teletexttest.Caption{At: time.Second, Impaired: true, Text: "another page"}), time.Time{})
	pages := []mpegts.Page{{Number: 0x150}}
	source, receiver := teletext.NewDecoder(pages), teletext.NewDecoder(pages)
	source.Decode(0, units[0])
	if got := receiver.Decode(0, source.Subtitles()); len(source.Subtitles()) != 1+3*46 || len(got) != 1 || got[0].Text != "listed" {
		t.Errorf("%d bytes give %+v", len(source.Subtitles()), got)
	}
	source.Decode(time.Second, units[1])
	if kept := source.Subtitles(); kept != nil {
		t.Errorf("%d bytes of another page are kept", len(kept))
	}
}

// payloads is a sink that keeps those of all units.
type payloads [][]byte

func (*payloads) Streams([]mpegts.Stream) {}
func (p *payloads) Unit(u *mpegts.Unit)   { *p = append(*p, bytes.Clone(u.Data)) }
