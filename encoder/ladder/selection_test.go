package ladder

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"weir/encoder/ffmpeg"
	"weir/internal/format/cmaf"
)

// sport has the stadium in AC-3, the commentary in AAC, and two more languages in dual mono.
func sport() *Media {
	return &Media{Video: &VideoInfo{Width: 1920, Height: 1080, Codec: "avc1.640028", FrameRate: 25}, Audio: []AudioInfo{
		{Language: "eng", Codec: "ac-3", Channels: 6},
		{Language: "eng", Codec: "mp4a.40.2", Channels: 1},
		{Language: "qaa", Codec: "mp4a.40.2", Channels: 2, Role: cmaf.Description},
	}}
}

func copyOf(t *testing.T, m *Media, s Settings) *Plan {
	t.Helper()
	s.Codec, s.Segment, s.Tools = "h264", 2*time.Second, &ffmpeg.Tools{}
	p, err := New(&Ladder{copy: true}, m, &s)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// menuOf shows each audio rendition with its title and the number of its source track, and with * if it is copied.
func menuOf(p *Plan) string {
	var all []string
	for _, x := range p.Tracks {
		if x.Kind == "audio" {
			all = append(all, fmt.Sprintf("%s %q %d%s%s", x.Name, x.Title, x.Source+1, x.side, map[bool]string{true: "*"}[x.Copied]))
		}
	}
	return strings.Join(all, ", ")
}

// Viewers of either codec can hear the commentary and the stadium, and the operator can choose, split and name tracks.
func TestViewersGetTheSelectedTracks(t *testing.T) {
	f := func(s Settings, want, note string) {
		t.Helper()
		m := sport()
		if s.Audio == nil {
			m.Audio = m.Audio[:2]
		}
		p := copyOf(t, m, s)
		if got := menuOf(p); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
		if notes := strings.Join(p.Notes, "; "); !strings.Contains(notes, note) || note == "" && notes != "" {
			t.Errorf("notes %q, want %q", notes, note)
		}
	}
	const pair = `eng "eng" 2*, eng-ac3 "eng" 1*`
	f(Settings{}, `eng "eng" 2*, eng-2 "eng 2" 1, eng-ac3 "eng" 1*, eng-2-ac3 "eng 2" 2`, "")
	f(Settings{Thrift: LeastAudio}, pair, "encoder.capacity")
	f(Settings{Thrift: LeastAudio, Audio: []Selection{{Track: 1}, {Track: 2}}}, pair, "")
	f(Settings{Audio: []Selection{{Track: 2}, {Track: 1, Name: "Stadium"}}}, `eng "eng" 2*, eng-2 "Stadium" 1, eng-ac3 "eng" 2, eng-2-ac3 "Stadium" 1*`, "")
	f(Settings{Audio: []Selection{{Track: 3, Side: Left, Language: "deu", Role: MainRole}, {Track: 3, Side: Right, Language: "fra", Role: "commentary"}}},
		`deu "deu" 3left, fra-commentary "fra (commentary)" 3right`, "")
	f(Settings{Audio: []Selection{{Track: 4}, {Track: 2}}}, `eng "eng" 2*`, "selects track 4, but the source has 3")
	f(Settings{Audio: []Selection{{Track: 2, Side: Right}}}, `eng "eng" 2*`, "that is mono")
}

// A failover to the slate leaves the viewers' menu as it is.
func TestASlateKeepsTheMenu(t *testing.T) {
	for _, selection := range [][]Selection{nil, {{Track: 1}, {Track: 2}}, {{Track: 1, Name: "Stadium"}, {Track: 2}}} {
		was := copyOf(t, sport(), Settings{Audio: selection})
		slate := &Media{Video: was.StandIn().Video}
		for _, s := range was.StandIn().Audio {
			slate.Audio = append(slate.Audio, AudioInfo{Language: s.Language, Codec: s.Codec, Channels: s.Channels, Role: s.Role})
		}
		p := copyOf(t, slate, Settings{Audio: selection, Slate: true, Published: Published{}.With(was, false)})
		if got, want := menuOf(p), menuOf(was); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}
