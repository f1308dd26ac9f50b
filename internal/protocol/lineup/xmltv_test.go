package lineup

import "testing"

func TestTheImageOfAProgrammeIsItsOwn(t *testing.T) {
	f := func(xmltv, want string) {
		t.Helper()
		if got := ImageIn([]byte(xmltv)); got != want {
			t.Errorf("%s: got %q, want %q", xmltv, got, want)
		}
	}
	f(`<icon src="http://a/?b&amp;c" width="1"/><image>http://a/d</image>`, "http://a/?b&c")
	f(`<icon src="data:image/png,x"/><image type="poster">http://a/p</image><image type="still">https://a/s</image>`, "https://a/s")
	f(`<image type="person">http://a/x</image><image type="poster">http://a/p</image>`, "http://a/p")
	f(`<credits><actor>A<image>http://a/x</image></actor></credits><rating><value>6</value><icon src="http://a/6"/></rating>`, "")
	f(`<icon src="javascript://a/%0aalert(1)"/>`, "")
}

func FuzzProgrammeIn(f *testing.F) {
	f.Add([]byte(`<programme start="20000101000000 +0000" stop="20000101010000 +0000" channel="a"><title>A</title><sub-title>B</sub-title>` +
		`<category lang="en">C</category><rating><value>6</value></rating><image>http://a/</image>` + ImageComment("/a") + `</programme>`))
	f.Fuzz(func(t *testing.T, line []byte) {
		if p, _ := ProgrammeIn(line); len(p.Categories) > maxCategories {
			t.Errorf("it has %d categories", len(p.Categories))
		}
	})
}
