package wvtt

import (
	"bytes"
	"encoding/xml"
	"strings"
	"testing"
	"time"

	"weir/internal/format/cmaf"
	"weir/internal/transport/web"
)

// A television shows each cue at its media time, with its emphasis, in the half of the picture where it belongs.
func TestATwinInTTML(t *testing.T) {
	f := func(cues, want string) {
		t.Helper()
		x := newTrack("e", "WEBVTT\nX-TIMESTAMP-MAP=MPEGTS:900000,LOCAL:00:00:00.000\n\n"+cues)
		twin := TTML.Of(x.segments[0], date.Add(-10*time.Second))
		read := func(name string) []byte {
			t.Helper()
			file, err := Open(t.Context(), x, "en", name)
			if err != nil {
				t.Fatal(err)
			}
			p, _ := web.ReadAll(t.Context(), file.Body, maxFile)
			return p
		}
		raw := read(twin.Init.Name)
		if init, err := cmaf.ParseInit(raw); err != nil || !strings.HasPrefix(init.Tracks[0].Codec, "stpp") || !bytes.Contains(raw, []byte("subt")) {
			t.Errorf("the init segment has %+v, %v", init, err)
		}
		_, text, _ := bytes.Cut(read(twin.Name()), []byte("mdat"))
		var document struct {
			Div struct {
				Text string `xml:",innerxml"`
			} `xml:"body>div"`
		}
		if err := xml.Unmarshal(text, &document); err != nil || strings.TrimSpace(document.Div.Text) != want {
			t.Errorf("%v in\n%s\nwant\n%s", err, text, want)
		}
	}
	f("", "")
	f("00:00.500 --> 00:03.000\nTom &amp; <i>Je<b>rry</b></i>\n<v A>a &lt; b\x01",
		`<p xml:id="c1" style="cue" region="bottom" begin="00:00:10.500" end="00:00:12.000"><span style="text">Tom &amp; </span>`+
			`<span style="text i">Je</span><span style="text b i">rry</span><br/><span style="text">a &lt; b`+"\ufffd</span></p>")
	f("00:00.000 --> 00:01.000 line:0 align:left\n<ruby>a<rt>b</ruby>c <",
		`<p xml:id="c1" style="cue" region="top" begin="00:00:10.000" end="00:00:11.000"><span style="text">a</span><span style="text">c </span></p>`)
	f("00:00.000 --> 00:01.000 line:85%\na",
		`<p xml:id="c1" style="cue" region="bottom" begin="00:00:10.000" end="00:00:11.000"><span style="text">a</span></p>`)
}
