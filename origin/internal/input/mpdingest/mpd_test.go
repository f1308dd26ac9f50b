package mpdingest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/origin/internal/input/paths"
)

// ladderMPD is what FFmpeg 5.1's dash muxer pushes, shortened.
const ladderMPD = `<?xml version="1.0" encoding="utf-8"?>
<MPD xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xmlns="urn:mpeg:dash:schema:mpd:2011" type="dynamic" id="all">
	<ProgramInformation></ProgramInformation>
	<Period id="0" start="PT0.0S">
		<AdaptationSet id="0" contentType="video" startWithSAP="1" frameRate="25/1">
			<Representation id="0" mimeType="video/mp4" codecs="avc1.4d400d" bandwidth="800000" width="640">
				<SegmentTemplate timescale="1000000" duration="2000000" initialization="init-stream$RepresentationID$.m4s" media="chunk-stream$RepresentationID$-$Number%05d$.m4s" startNumber="1"/>
			</Representation>
			<Representation id="1" mimeType="video/mp4" bandwidth="300000">
				<SegmentTemplate initialization="init-stream$RepresentationID$.m4s" media="chunk-stream$RepresentationID$-$Number%05d$.m4s"></SegmentTemplate>
			</Representation>
		</AdaptationSet>
		<AdaptationSet id="1" contentType="audio" lang="ger">
			<Representation id="2" mimeType="audio/mp4" bandwidth="96000">
				<SegmentTemplate initialization="init-stream$RepresentationID$.m4s" media="chunk-stream$RepresentationID$-$Number%05d$.m4s"/>
			</Representation>
		</AdaptationSet>
	</Period>
</MPD>`

// The files of an encoder that pushes no HLS playlists are told apart by its MPD.
func TestAnMPDSaysWhichFilesMakeARendition(t *testing.T) {
	m, err := Parse("c", "live/x.mpd", []byte(ladderMPD))
	if err != nil || len(m.Representations) != 3 {
		t.Fatalf("%+v, %v", m, err)
	}
	f := func(path, id string, init bool, number uint64) {
		t.Helper()
		x := m.Find(path)
		switch {
		case id == "" && x.Representation != nil:
			t.Errorf("%s is %q", path, x.Representation.id)
		case id != "" && (x.Representation == nil || x.Representation.id != id || x.Init != init || x.Number != number):
			t.Errorf("%s is %+v", path, x)
		}
	}
	f("live/init-stream0.m4s", "0", true, 0)
	f("live/init-stream2.m4s", "2", true, 0)
	f("live/chunk-stream1-00001.m4s", "1", false, 1)
	f("live/chunk-stream1-99999.m4s", "1", false, 99999)
	f("live/chunk-stream1-100000.m4s", "1", false, 100000)
	f("live/chunk-stream1-0001.m4s", "", false, 0)
	f("live/chunk-stream1-000001.m4s", "", false, 0)
	f("live/chunk-stream1-.m4s", "", false, 0)
	f("live/chunk-stream1-00001.m4sx", "", false, 0)
	f("live/chunk-stream1-99999999999999999999.m4s", "", false, 0)
	f("live/chunk-stream3-00001.m4s", "", false, 0)
	f("chunk-stream1-00001.m4s", "", false, 0)
	if a := m.Representations[2]; a.kind != "audio" || a.Language != "ger" || a.bandwidth != 96000 {
		t.Errorf("sound is %+v", a)
	}
	if v := m.Representations[1]; v.kind != "video" || v.Language != "" || v.bandwidth != 300000 {
		t.Errorf("pictures are %+v", v)
	}
}

// Whatever level a template stands on and however it is written.
func TestTemplatesOfAnMPD(t *testing.T) {
	f := func(template, path, id string, number uint64) {
		t.Helper()
		for _, text := range []string{
			`<MPD><SegmentTemplate initialization="i" media="@@"/><Period><AdaptationSet><Representation id="a b" bandwidth="7"/></AdaptationSet></Period></MPD>`,
			`<d:MPD xmlns:d="x"><d:Period><d:SegmentTemplate media="@@"/><d:AdaptationSet id="9" mimeType="video/mp4"><d:Representation id="a b" bandwidth="7"></d:Representation></d:AdaptationSet></d:Period></d:MPD>`,
			`<MPD><Period><AdaptationSet><SegmentTemplate media="no-$Number$"/><Representation id="a b" bandwidth="7"><!-- x --><SegmentTemplate media="@@"><SegmentTimeline><S d="1"/></SegmentTimeline></SegmentTemplate></Representation></AdaptationSet></Period></MPD>`,
		} {
			m, err := Parse("c", "x.mpd", []byte(strings.ReplaceAll(text, "@@", template)))
			if err != nil {
				t.Fatal(err)
			}
			x := m.Find(path)
			if got := x.Representation != nil; got != (id != "") || got && (x.Representation.id != id || x.Number != number) {
				t.Errorf("%s of %s: %+v", path, template, x)
			}
		}
	}
	f("$RepresentationID$/$Number$.m4s", "a b/12.m4s", "a b", 12)
	f("$RepresentationID$/$Number$.m4s", "a b/012.m4s", "", 0)
	f("$RepresentationID$/$Number$.m4s", "a b/.m4s", "", 0)
	f("./v-$Bandwidth%04d$/$Time$.cmfv", "v-0007/18446744073709551615.cmfv", "a b", 1<<64-1)
	f("v$$-$Time$-$Number%03d$.m4s", "v$-900-004.m4s", "a b", 4)
	f("x/../$Number$.m4s", "3.m4s", "a b", 3)
	f("a%20b/$Number$.m4s", "a b/3.m4s", "a b", 3)
	f("/ingest/c/z/$Number$.m4s", "z/3.m4s", "a b", 3)
	f("n&amp;m-$Number$.m4s", "n&m-3.m4s", "a b", 3)
	// what can be no media
	f("../$Number$.m4s", "3.m4s", "", 0)
	f("http://evil.example/$Number$.m4s", "3.m4s", "", 0)
	f("/ingest/other/$Number$.m4s", "3.m4s", "", 0)
	f("x/$Number$/../$Number$.m4s", "x/3.m4s", "", 0)
	f("one.m4s", "one.m4s", "", 0)
	f("$Number$.m4s$", "3.m4s", "", 0)
	f("$Number%05x$.m4s", "00003.m4s", "", 0)
	f("$Number%99d$.m4s", "3.m4s", "", 0)
	f("$SubNumber$.m4s", "3.m4s", "", 0)
	f("$Number$0.m4s", "30.m4s", "", 0)
	f("$Number$-$Number$-$Number$-$Number$-$Number$", "1-1-1-1-1", "", 0)
	f("\ue000$Number$", "\ue0003", "", 0)
}

// An MPD is refused where it is none, and costs what its bytes do.
func TestHostileMPDs(t *testing.T) {
	f := func(want, text string) {
		t.Helper()
		var err error
		tier.WithinCPU(t, 5*time.Second, func() { _, err = Parse("c", "x.mpd", []byte(text)) })
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
	f("no MPD", "")
	f("no MPD", "#EXTM3U\n")
	f("no MPD", "<html/>")
	f("no MPD", "<MPD/><MPD/>")
	f("no MPD", "<MPD><Period></MPD></Period>")
	f("it is cut", "<MPD><Period>")
	f("document type", `<!DOCTYPE MPD [<!ENTITY a "aaaaaaaaaa">]><MPD/>`)
	f("invalid character entity", "<MPD>&a;</MPD>")
	f("at most 1048576", "<MPD>"+strings.Repeat(" ", maxMPD)+"</MPD>")
	f("16 deep", strings.Repeat("<MPD>", 17))
	f("16 deep", strings.Repeat("<MPD>", 200000))
	f("it is cut", "<MPD "+strings.Repeat("a='' ", 200000)+">")
	f("it is cut", "<MPD><Period>"+strings.Repeat("<Representation id='1'><SegmentTemplate media='$Number$'/></Representation>", 13000))
	m, err := Parse("c", "x.mpd", []byte("<MPD>"+strings.Repeat("<Representation id='1'/>", 1000)+"</MPD>"))
	if err != nil || len(m.Representations) != 0 {
		t.Errorf("%+v %v", m, err)
	}
}

// FuzzMPD: what is read of an MPD is within bounds, and a path that it names lies in the
// channel.
func FuzzMPD(f *testing.F) {
	f.Add([]byte(ladderMPD), "live/chunk-stream1-00001.m4s")
	f.Add([]byte(`<MPD><Period><AdaptationSet><SegmentTemplate media="$$../$Time%09d$/$Number$" initialization="/ingest/c/$Bandwidth$"/><Representation id="../" bandwidth="9"/></AdaptationSet></Period></MPD>`), "0")
	f.Fuzz(func(t *testing.T, text []byte, path string) {
		m, err := Parse("c", "live/x.mpd", text)
		if err != nil {
			return
		}
		if len(m.Representations) > maxRepresentations {
			t.Errorf("%d representations", len(m.Representations))
		}
		if x := m.Find(path); x.Representation != nil && !paths.Clean(path) {
			t.Errorf("%q is a file of %+v", path, x.Representation)
		}
		for i := range m.Representations {
			r := &m.Representations[i]
			// a path that is made from the template is found by it
			p := r.media.Literals[0]
			for k, fl := range r.media.Fields {
				p += strings.Repeat("0", fl.Width-1) + "1" + r.media.Literals[k+1]
			}
			if fl := r.media.Fields; len(fl) == 1 && fl[0].Width > 0 {
				if n, ok := r.media.Match(p); (!ok || n != 1) && (r.media.Literals[1] == "" || r.media.Literals[1][0] < '0' || r.media.Literals[1][0] > '9') {
					t.Errorf("%q is none of %+v", p, r.media)
				}
			}
		}
	})
}

// Representations are called as their encoder calls their files.
func TestARepresentationIsNamedByItsFiles(t *testing.T) {
	f := func(media, id, want string) {
		t.Helper()
		m, err := Parse("c", "x.mpd", []byte(`<MPD><Period><AdaptationSet><Representation id="`+id+`"><SegmentTemplate media="`+media+`"/></Representation></AdaptationSet></Period></MPD>`))
		if err != nil || len(m.Representations) != 1 {
			t.Fatal(media, err)
		}
		if got := paths.Rendition(m.Representations[0].Playlist()); got != want {
			t.Errorf("%s of %s is %s, want %s", media, id, got, want)
		}
	}
	f("chunk-stream$RepresentationID$-$Number%05d$.m4s", "0", "stream0")
	f("$RepresentationID$/$Number$.m4s", "video1", "video1")
	f("$RepresentationID$-$Time$.cmfv", "video1", "video1")
	f("seg-$Number$-$RepresentationID$.m4s", "v", "v")
	f("live/seg_$RepresentationID$_$Number$.m4s", "v", "live~v")
	f("live/$Number$/$RepresentationID$.m4s", "v", "live~v")
	f("segments$RepresentationID$-$Number$.m4s", "1", "segments1")
}

// An encoder that lists all since its beginning has a line for each segment in its MPD.
func TestMPDOfDaysIsReadWithoutItsTimes(t *testing.T) {
	for _, n := range []int{0, 100, 5000, 172_800} {
		var b strings.Builder
		for i, rep := range []string{"0", "1", "2"} {
			fmt.Fprintf(&b, `<AdaptationSet><Representation id=%q><SegmentTemplate timescale="1000" initialization="i$RepresentationID$.m4s" media="c$RepresentationID$-$Number$.m4s">`, rep)
			b.WriteString([]string{"<SegmentTimeline>", `<SegmentTimeline >`, "<SegmentTimeline\n>"}[i])
			for k := range n {
				fmt.Fprintf(&b, "\n\t<S t=\"%d\" d=\"2%03d\" />", 2000*k, k%9)
			}
			b.WriteString("</SegmentTimeline></SegmentTemplate></Representation></AdaptationSet>")
		}
		text, err := ReadUntimed(strings.NewReader(`<MPD type="static"><!-- SegmentTimeline --><Period><SegmentTimeline/>` + b.String() + "</Period></MPD>"))
		if err != nil || len(text) > wholeMPD+4096 {
			t.Errorf("%d segments: %d bytes, %v", n, len(text), err)
		}
		m, err := Parse("c", "x.mpd", text)
		if err != nil || len(m.Representations) != 3 || !m.Static || m.Find("c2-17.m4s").Number != 17 {
			t.Errorf("%d segments: %+v, %v", n, m, err)
		}
	}
	for _, text := range []string{strings.Repeat("x", 2<<20), "<MPD><SegmentTimeline>" + strings.Repeat("<S/>", 10<<20)} {
		if _, err := ReadUntimed(strings.NewReader(text)); err == nil {
			t.Errorf("%.30s... was read to its end", text)
		}
	}
}
