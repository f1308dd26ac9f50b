package timedtext

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func ttml(parameters, head, body string) string {
	return `<tt xmlns="http://www.w3.org/ns/ttml" ` + parameters + `><head>` + head + `</head>` + body + `</tt>`
}

const (
	film  = `ttp:frameRate="24" ttp:frameRateMultiplier="1000 1001"`
	ntsc  = `ttp:timeBase="smpte" ttp:frameRate="30" ttp:frameRateMultiplier="1000 1001"`
	smpte = `ttp:timeBase="smpte" ttp:frameRate="25"`
)

func paragraph(begin, end string) string {
	return fmt.Sprintf(`<body><div><p begin="%s" end="%s">A</p></div></body>`, begin, end)
}

var documents = []struct{ name, file, want string }{
	{"timecodes of film", ttml(film+` ttp:timeBase="smpte"`, "", paragraph("01:30:00:00", "01:30:01:12")), "1h30m5.4s-1h30m6.902s A"},
	{"frames in media time", ttml(film, "", paragraph("240f", "01:30:01:12")), "10.01s-1h30m1.501s A"},
	{"dropped numbers", ttml(ntsc+` ttp:dropMode="dropNTSC"`, "", paragraph("00:01:00:02", "01:00:00:00")), "1m0.06s-59m59.996s A"},
	{"those of PAL-M", ttml(ntsc+` ttp:dropMode="dropPAL"`, "", paragraph("00:02:00:04", "01:00:00:00")), "2m0.12s-59m59.996s A"},
	{"parts of frames, and their ticks", ttml(`ttp:frameRate="25" ttp:subFrameRate="2"`, "", paragraph("00:00:01:05.1", "100t")), "1.22s-2s A"},
	{"nested times", ttml("", "", `<body begin="10s"><div begin="10s" dur="5s"><p begin="1s">A <span begin="1s" end="2s">B</span></p></div></body>`), "21s-22s A; 22s-23s A B; 23s-25s A"},
	{"times only on spans", ttml("", "", `<body><div><p> <span begin="1s" end="2s">A</span><br/><span begin="3s" end="4s">B</span> </p></div></body>`), "1s-2s A; 3s-4s B"},
	{"a sequence", ttml("", "", `<body><div timeContainer="seq"><p dur="2s">A</p><div><p begin="1s" end="2s">B</p></div><p end="1s">C</p></div></body>`), "0s-2s A; 3s-4s B; 4s-5s C"},
	{"labels of frames", ttml(smpte+` ttp:markerMode="discontinuous"`, "", `<body><div begin="00:00:10:00"><p begin="00:00:11:00" end="00:00:12:00">A</p></div></body>`), "11s-12s A"},
	{"a region's times", ttml("", `<layout><region xml:id="r" begin="2s" end="3s"/></layout>`, `<body region="r"><div><p>A</p></div></body>`), "2s-3s A"},
	{"text that is shown later", ttml("", "", `<body><div><p end="5s" tts:display="none"><set begin="2s" tts:display="auto"/>A<metadata>B</metadata><x:span xmlns:x="urn:x">C</x:span></p></div></body>`), "2s-5s A"},
	{"no ends", ttml("", "", `<body><div><p begin="1s">A<br>B</p><p begin="3s">C</p></div></body>`), "1s-1000h0m0s A|B; 3s-1000h0m0s C"},
	{"no ends in a whole film", ttml("", "", `<body><div><p begin="1s">A</p>`+strings.Repeat(`<p begin="3s">C</p>`, maxRows)+`</div></body>`), "1s-3s A; 3s-8s C"},
	{"styles and regions", ttml(`tts:extent="1920px 1080px"`, `<styling><style xml:id="a" style="b" tts:fontWeight="bold"/><style xml:id="b" style="b" tts:fontStyle="italic"/></styling>
		<layout><region xml:id="top" tts:origin="0px 54px"/><region xml:id="low" style="b" tts:origin="10% 10%" tts:extent="80% 80%"><style tts:displayAlign="after"/></region></layout>`,
		`<body><div end="1s"><p region="top" style="a" tts:textAlign="left">A <span tts:fontStyle="normal">B</span></p><p region="low" xml:space="preserve">C
		D</p></div></body>`), "0s-1s line:0 align:left <b><i>A</i> B</b>; 0s-1s <i>C|D</i>"},
	{"images", ttml("", "", `<body><div end="1s" smpte:backgroundImage="a.png"/></body>`), "it has no text that can be shown: its images are left out"},
	{"SCC", "Scenarist_SCC V1.0\n\n01:00:00:00\t9420", "it has closed captions in SCC, which weir does not read: export them as SRT or TTML"},
	{"EBU STL", stl("10000000", tti(10, 1, 0xff, 0, "\x0d\x0b\x0bK\xc8oln\x0a\x8a\x8a\x80two\x81, \xfb"), tti(10, 3, 0xff, 1, "comment")), "10h0m1s-10h0m2.2s Köln|<i>two</i>, ß"},
	{"a word in two blocks", stl("", tti(0, 1, 0, 0, "Caf\xc2"), tti(0, 1, 0xff, 0, "e"), tti(0, 3, 0, 0, "A"), tti(0, 5, 0, 0, "B")), "1s-2.2s Café; 3s-4.2s A; 5s-6.2s B"},
	{"a short start of the programme", stl("0", tti(0, 1, 0xff, 0, "A")), "1s-2.2s A"},
	{"24 frames a second", strings.Replace(stl("", tti(0, 1, 0xff, 0, "A")), "STL25", "STL24", 1), "1s-2.208s A"},
}

// stl returns a file of open subtitles with 25 frames a second.
func stl(programme string, blocks ...string) string {
	return fmt.Sprintf("%-251s40231%-768s", "850STL25.0100008", programme) + strings.Join(blocks, "")
}

func tti(hour, second, extension, comment byte, text string) string {
	return string([]byte{0, 0, 0, extension, 0, hour, 0, second, 0, hour, 0, second + 1, 5, 20, 2, comment}) + text + strings.Repeat("\x8f", 112-len(text))
}

func TestTheTimesOfBroadcastersFormatsAreReadWhole(t *testing.T) {
	for _, c := range documents {
		if got := shown(t, c.file, ""); got != c.want {
			t.Errorf("%s:\n got %s\nwant %s", c.name, got, c.want)
		}
	}
}

func TestWhatIsNotReadIsCounted(t *testing.T) {
	f := func(file string, want int, note string) {
		t.Helper()
		read, err := Parse([]byte(file), "", 25)
		if notes := strings.Join(read.Notes, ";"); err != nil || read.Unreadable != want || !strings.Contains(notes, note) || note == "" && notes != "" {
			t.Errorf("%d unreadable, %q, %v in %.200s", read.Unreadable, notes, err, file)
		}
	}
	const good = "1\n00:00:01,000 --> 00:00:02,000\nAt 10:30 --> there\n\n"
	f(good, 0, "")
	f(good+"2\n00:00:0x,000 --> 00:00:03,000\nA\n\n3\n00:00:05,000 --> 00:00:04,000\nB\n\n4\n00:00:06,000 00:00:07,000\nC\n\n5\n?? --> 00:00:09,000\nD", 4, "")
	f(ass("A")+"\nDialogue: broken", 1, "")
	f("{25}{50}A\n{7x}{99}B", 1, "")
	f("<SAMI><SYNC Start=1000><P Class=A>A<P Class=B>B<SYNC Start=x><P Class=A>C", 1, "first of its languages")
	f(stl("00000000", tti(0, 1, 0xff, 0, "A"), "cut"), 1, "")
	const p = `<p begin="1s" end="2s">A</p>`
	f(ttml("", "", `<body><div end="5s">`+p+`<p begin="soon" end="3s">B</p><p begin="6s" end="7s">C</p></div></body>`), 2, "")
	f(ttml("", "", `<body><div>`+p+`<<`+p+p+`</div></body>`), 2, "up to line 1")
	f(ttml("", "", `<body><div>`+p+`<p end="1s" tts:color="red">B</p></div></body>`), 0, "colours")
}

// What is read again for each cue or each change is short, or counts towards the bound of the work.
func TestTheWorkForTTMLIsBounded(t *testing.T) {
	var d document
	d.decode(ttml("", "", `<body tts:origin="`+strings.Repeat("0", 2*maxValue)+`"/>`))
	if n := len(d.body.attrs["origin"]); n > maxValue {
		t.Errorf("an attribute has %d bytes", n)
	}
	blank := strings.Repeat(" ", maxSteps/10)
	for i := range 100 {
		blank += fmt.Sprintf(`<set begin="%ds"/>`, i)
	}
	if f := readTTML(ttml("", "", "<body><p>"+blank+"</p></body>")); !strings.Contains(fmt.Sprint(f.Notes), "too often") {
		t.Errorf("notes: %q", f.Notes)
	}
}

func TestATimecodeIsToldFromSubtitlesThatBeginLate(t *testing.T) {
	f := func(file string, minutes int, want time.Duration) {
		t.Helper()
		read, err := Parse([]byte(file), "", 25)
		if got := read.Origin(time.Duration(minutes) * time.Minute); err != nil || got != want {
			t.Errorf("in %d minutes: %v, %v, want %v", minutes, got, err, want)
		}
	}
	at := func(minutes ...int) (file string) {
		for _, m := range minutes {
			file += fmt.Sprintf("%02d:%02d:05,000 --> %02[1]d:%02[2]d:08,000\n%dx\n\n", m/60, m%60, m)
		}
		return file
	}
	f(at(60, 90, 120, 150), 95, time.Hour)
	f(at(0, 59, 60, 90, 120, 150), 95, 0) // the shift would show no more
	f(at(0, 59, 60, 90, 110, 120, 150), 95, time.Hour)
	f(at(61), 20, time.Hour)
	f(at(600, 690), 95, 10*time.Hour)
	f(at(60, 90, 120, 150, 188), 130, time.Hour)
	f(at(60, 90, 120), 130, 0) // both fit
	f(at(680), 95, 10*time.Hour)
	f(at(70, 80), 95, 0)                     // forced subtitles
	f(at(70, 80, 96, 97), 95, 0)             // with the translators' names
	f(at(70, 80, 110), 95, 0)                // with a stray cue
	f(at(30, 61, 110, 120, 130, 140), 95, 0) // those of a longer cut
	f(at(200), 20, 0)
	start := func(s string) string {
		return `<metadata><ebuttm:documentStartOfProgramme>` + s + `</ebuttm:documentStartOfProgramme></metadata>`
	}
	f(ttml(smpte, start("01:00:00:00"), paragraph("01:10:00:00", "01:10:01:00")), 95, time.Hour)
	f(ttml(smpte, start("10:00:00:00"), paragraph("00:10:00:00", "00:10:01:00")), 95, 0) // a converter has taken it off
	f(ttml(ntsc, "", paragraph("01:00:00:00", "01:00:01:00")), 20, 3603600*time.Millisecond)
	f(stl("02000000", tti(2, 1, 0xff, 0, "A")), 20, 2*time.Hour)
}
